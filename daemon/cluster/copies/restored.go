package copies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// A lost shard can be rebuilt from a backup by a separate process on a running member's host. The two
// communicate through files in the shard directory, so neither needs the other's credentials:
//
//	N.asked      the process's request for shard N
//	N.answer     the member's response
//	N.restoring  the process's work directory
//	N.restored   a complete copy, which the member installs and updates from the logs
//
// If the placement does not assign the shard to the member, the member offers the copy to the leader, in a
// report without an index. A member removes all of these files when it starts.
const (
	asked     = ".asked"
	answered  = ".answer"
	restoring = ".restoring"
	restored  = ".restored"

	maxAnswerBytes = 1 << 20
	// deskPoll is how often the restoring process polls for the member's response.
	deskPoll = 50 * time.Millisecond
)

type answer struct {
	Refusal string `json:",omitempty"`
	Loss    shard.Loss
}

// serveDesk responds to restore requests, and installs, offers or deletes restored copies.
func (m *Manager) serveDesk(ctx context.Context, r Replica) error {
	o, p := &m.opts, m.Placement()
	if p.Version == 0 {
		return nil
	}
	names, err := o.FS.List(o.Dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var offers []int
	for _, name := range names {
		number, kind, _ := strings.Cut(name, ".")
		n, other := strconv.Atoi(number)
		switch {
		case other != nil || n < 1:
		case "."+kind == asked:
			err = errors.Join(err, m.reply(ctx, r, n))
		case "."+kind != restored:
		case n > len(p.Shards) || m.responding(p, n) != 0:
			o.Logger.Warn("restored copy of a shard deleted, because another copy responds", slog.Int("shard", n))
			err = errors.Join(err, o.dropRestored(n))
		case slices.Contains(p.Members(n), o.Self()):
			o.Logger.Info("copy of a shard restored from a backup", slog.Int("shard", n))
			err = errors.Join(err, o.FS.Rename(o.dir(n)+restored, o.dir(n)+received))
		default:
			offers = append(offers, n)
		}
	}
	m.offers.Store(&offers)
	return err
}

// dropRestored deletes shard n's restored copy. It renames it first, so that a later round cannot mistake the
// remains for a complete copy.
func (o *Options) dropRestored(n int) error {
	temp := o.dir(n) + restored + beginning
	if err := o.FS.RemoveAll(temp); err != nil {
		return err
	}
	if err := o.FS.Rename(o.dir(n)+restored, temp); err != nil {
		return err
	}
	return o.FS.RemoveAll(temp)
}

// responding returns a responding member with an intact copy of shard n, or 0 if there is none.
func (k *known) responding(p shard.Placement, n int) ident.MemberID {
	for _, h := range k.Holders(p, n) {
		if !h.Late {
			return h.Member
		}
	}
	return 0
}

func (m *Manager) reply(ctx context.Context, r Replica, n int) error {
	var a answer
	var err error
	a.Loss, err = m.loss(ctx, r, n)
	if err != nil {
		a = answer{Refusal: err.Error()}
	}
	text, err := json.Marshal(a)
	if err == nil {
		err = durable.WriteFile(m.opts.FS, m.opts.dir(n)+answered, text)
	}
	return errors.Join(err, m.opts.FS.RemoveAll(m.opts.dir(n)+asked))
}

// loss describes the lost shard n, or returns the reason why this member would reject a restored copy.
func (m *Manager) loss(ctx context.Context, r Replica, n int) (shard.Loss, error) {
	view := r.View()
	p, errPlacement := apply.Placement(view)
	roster, errRoster := apply.Roster(view)
	lost, errLost := apply.LostIndexes(view)
	applied := view.Position().Applied
	if err := errors.Join(errPlacement, errRoster, errLost, view.Close()); err != nil {
		return shard.Loss{}, err
	}
	if n > len(p.Shards) {
		return shard.Loss{}, fmt.Errorf("there is no shard %d; the shards are numbered from 1 to %d", n, len(p.Shards))
	}
	if id := m.responding(p, n); id != 0 {
		holder, _ := roster.Member(id)
		return shard.Loss{}, fmt.Errorf("shard %d has an intact copy on %s, from which other members get theirs", n, holder.Name)
	}
	if me, _ := roster.Member(m.opts.Self()); !me.MayHoldShards() {
		return shard.Loss{}, errors.New("this member holds no copies: only voters do, and non-voters that were asked to")
	}

	base, err := m.LongestLog(ctx)
	if err != nil {
		return shard.Loss{}, err
	}

	loss := shard.Loss{Number: n, Cluster: m.opts.Cluster().String(), History: roster.History.String(), Placement: p, LogAfter: base}
	if roster.History != (ident.History{}) {
		loss.Lineage, err = m.opts.lineage(ctx, base, applied, lost)
	}
	return loss, err
}

// offered returns the reports that advertise this member's restored copies. They cannot be mistaken for live
// copies, because their index precedes every shard's first entry.
func (m *Manager) offered() (reports []peer.CopyReport) {
	if offers := m.offers.Load(); offers != nil {
		for _, n := range *offers {
			reports = append(reports, peer.CopyReport{Shard: n})
		}
	}
	return reports
}

// Offers reports whether member has a restored copy of the given shard, and is waiting to be assigned it.
func (k *known) Offers(member ident.MemberID, number int) bool {
	offer := func(r peer.CopyReport) bool { return r.Shard == number && r.Applied == 0 }
	if member == k.self() {
		return slices.ContainsFunc(k.own(), offer)
	}
	k.mu.RLock()
	defer k.mu.RUnlock()
	r := k.mu.peers[member]
	return k.now().Sub(r.at) <= lateAfter && slices.ContainsFunc(r.copies, offer)
}

// Desk is the file-based mailbox through which another process passes a restored shard to a running member.
// Only one process may use it at a time.
type Desk struct {
	FS    vfs.FS
	Dir   string // same as Options.Dir
	Shard int
}

func (d Desk) path(suffix string) string { return d.FS.PathJoin(d.Dir, strconv.Itoa(d.Shard)+suffix) }

// WorkDir returns the path at which to build the copy. The caller must create and remove the directory.
func (d Desk) WorkDir() string { return d.path(restoring) }

// RefusedError explains why a member will not accept a restored copy.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return e.Reason }

// Ask requests a description of the lost shard from the member, and waits for the response. It returns a
// *RefusedError if the member would not accept a restored copy.
func (d Desk) Ask(ctx context.Context) (_ shard.Loss, err error) {
	tidy := func() error { return errors.Join(d.FS.RemoveAll(d.path(asked)), d.FS.RemoveAll(d.path(answered))) }
	if err := tidy(); err != nil {
		return shard.Loss{}, err
	}
	defer func() { err = errors.Join(err, tidy()) }()
	if err := durable.WriteFile(d.FS, d.path(asked), nil); err != nil {
		return shard.Loss{}, err
	}
	if err := d.awaitGone(ctx, asked); err != nil {
		return shard.Loss{}, err
	}
	text, err := durable.ReadFile(d.FS, d.path(answered), maxAnswerBytes)
	var a answer
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	if err == nil && a.Refusal != "" {
		err = &RefusedError{a.Refusal}
	}
	return a.Loss, err
}

// HandOver passes the complete, durable copy in dir to the member. It waits until the member has installed
// it, or has deleted it because another copy is responding. If ctx ends first, the member may still install
// it.
func (d Desk) HandOver(ctx context.Context, dir string) error {
	// If an earlier run already left a complete copy here, use that one.
	if err := d.FS.Rename(dir, d.path(restored)); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return d.awaitGone(ctx, restored)
}

func (d Desk) awaitGone(ctx context.Context, suffix string) error {
	for {
		if _, err := d.FS.Stat(d.path(suffix)); errors.Is(err, os.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		if !beat.Sleep(ctx, deskPoll) {
			return context.Cause(ctx)
		}
	}
}
