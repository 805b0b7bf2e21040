package member

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

const (
	// deliverEvery is how often a member looks whether something is left to deliver, beside when it has
	// reason to.
	deliverEvery = 500 * time.Millisecond
	// deliverAgain is how long a delivery may be on its way through the log before it is made again: the
	// leader may be gone with it. Made twice, it counts once.
	deliverAgain = 2 * time.Second
	// deliverForeign is how long operations of another member are left to that member and to the one that
	// brought them.
	deliverForeign = 2 * time.Second
	// forgetEvery is how often the leader looks whether what was delivered of removed members can be forgotten.
	forgetEvery = time.Minute

	defaultOutboxRetention = 7 * 24 * time.Hour
)

// errNoOutbox refuses writes that wait for no leader, before Start.
var errNoOutbox = api.NewError(api.CodeNotReady, "the outbox is not open")

// delivery brings the operations of a member's outbox into the log. One goroutine at a time uses the fields from sent
// on.
type delivery struct {
	box       *outbox.Box
	dir       *datadir.Dir
	local     *Local
	book      *AddressBook
	net       Network
	hello     func() peer.Hello
	early     func() bool // reports that the log is about to activate capabilities, which deliveries wait for
	leads     func() bool
	skipsGaps func() bool // reports whether the log accepts a chain whose earlier operations are lost
	journal   *journal.Journal
	retention time.Duration // of what was delivered of removed members
	now       func() time.Time
	log       *slog.Logger
	wake      chan struct{} // capacity 1

	sent       map[ident.Incarnation]sent
	complained string // the last failure that was logged
	forgetAt   time.Time
	tidyAt     time.Time
}

// openOutbox opens the outbox. Problems of its disk are in its status, and do not prevent the member from serving.
func (m *Member) openOutbox() error {
	o := m.opts
	d := &delivery{
		dir: o.Dir, local: m.Local, book: m.AddressBook, net: m.net, hello: m.handler.SelfHello, early: m.activation.pending,
		retention: cmp.Or(o.OutboxRetention, defaultOutboxRetention), now: o.Now, log: m.log, wake: make(chan struct{}, 1),
		sent: map[ident.Incarnation]sent{}, journal: o.Journal, leads: func() bool { return m.leadership.Leads() != nil },
		skipsGaps: m.skipsOutboxGaps,
	}
	box, err := outbox.Open(outbox.Options{
		FS: o.FS, Dir: o.Dir.OutboxDir(), Owner: o.Dir.Member().Incarnation, MaxBytes: o.OutboxBytes, RunBytes: o.Limits.EntryBytes / 4,
		KeepDelivered: o.Retention.ErasureStep(),
		CheckOwner:    o.Dir.CheckPresent,
		OnChange:      d.poke, Rand: o.Rand, Now: func() time.Time { return m.LogTime(0) }, Logger: m.log, Metrics: o.Metrics,
	})
	if err != nil {
		return err
	}
	d.box, m.delivery = box, d
	return nil
}

// skipsOutboxGaps is apply.SkipsOutboxGaps for this member's state.
func (m *Member) skipsOutboxGaps() bool {
	active, _ := m.activation.active() // A closed replica has no capabilities.
	return apply.SkipsOutboxGaps(m.Roster().History, active)
}

// Outbox returns the outbox, with the writes that this member accepts without the leader.
func (m *Member) Outbox() (*outbox.Box, error) {
	if m.delivery == nil {
		return nil, errNoOutbox
	}
	return m.delivery.box, nil
}

// sent is a delivery that was sent to a leader.
type sent struct {
	first uint64 // place of its first operation
	term  uint64 // of the leader
	at    time.Time
}

// poke wakes the goroutine that delivers. It does not block.
func (d *delivery) poke() { beat.Wake(d.wake) }

// due reports whether a delivery should be sent now: the same one was not sent to this leader a moment ago, and the
// member that accepted the operations has had time to deliver them itself.
func (d *delivery) due(c outbox.Chain, term uint64, now time.Time) bool {
	if s, ok := d.sent[c.Origin]; ok && s.first == c.First && s.term == term && now.Sub(s.at) < deliverAgain && now.Sub(s.at) >= 0 {
		return false
	}
	return c.Own || now.Sub(c.Came) >= deliverForeign || now.Before(c.Came)
}

// run delivers what the outbox holds, until ctx ends.
func (d *delivery) run(ctx context.Context, b beat.Beat) {
	pulse := b.Every(deliverEvery)
	defer pulse.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pulse.C:
			pulse.Took()
		case <-d.wake:
		}
		d.send(ctx)
	}
}

// send sends the operations that the log does not have yet to the leader, if one is known. It does not wait for the
// result.
func (d *delivery) send(ctx context.Context) {
	now := d.now()
	if now.Sub(d.tidyAt) >= time.Second || now.Before(d.tidyAt) {
		d.tidyAt = now
		d.box.Tidy()
	}
	o := d.local.sound()
	if o == nil {
		return
	}
	s := o.Replica.Status()
	if s.Leader == 0 || d.early() {
		return
	}
	if s.State == raft.StateLeader {
		d.forgetRemoved(o.Replica, now)
	}
	if d.box.Status().Pending == 0 {
		clear(d.sent)
		return
	}

	deliveries := d.box.Due
	if d.skipsGaps() {
		deliveries = d.box.DueAcrossGaps
	}
	for _, run := range deliveries(func(c outbox.Chain) bool { return d.due(c, s.Term, now) }) {
		d.sent[run.Origin] = sent{first: run.First, term: s.Term, at: now}
		write := command.EncodeWrite(command.Write{Records: []command.Record{run}})
		if err := d.deliver(ctx, o.Replica, s.Leader, write); err != nil {
			if text := err.Error(); text != d.complained && ctx.Err() == nil {
				d.complained = text
				d.log.Warn("outbox not delivered", slog.Any("origin", run.Origin), slog.Int("operations", len(run.Ops)), slog.Any("err", err))
			}
			return
		}
		d.complained = ""
	}
}

// deliver hands a delivery to the leader: to this member's own replica, or to another member.
func (d *delivery) deliver(ctx context.Context, r *replica.Replica, leader ident.MemberID, write []byte) error {
	if leader == d.dir.Member().ID {
		_, err := r.Begin(write, consensus.AckLeader)
		return err
	}
	x, ok := d.book.Roster().Member(leader)
	if !ok {
		return fmt.Errorf("the leader, member %s, is not in the roster", leader)
	}
	return d.net.SendOutbox(ctx, x.GRPCAddr, peer.OutboxRequest{Hello: d.hello(), Write: write})
}

// applied gets the operations that the log has, when this member's state contains them.
func (d *delivery) applied(all []apply.Delivery) {
	for _, x := range all {
		switch x.Refused {
		case "":
			d.settle(x)
		case command.CodeOutboxGap: // a member that has the missing operations delivers them
		default:
			d.box.Forked(x.Origin, x.Refused)
		}
	}
	d.poke()
}

// settle drops a delivery's operations from the outbox, and records an event if the log has rejected any. The leader records it
// too, because the member that acknowledged them may be gone, or may catch up from a snapshot.
func (d *delivery) settle(x apply.Delivery) {
	var rejected []uint64
	for _, r := range x.Rejected {
		rejected = append(rejected, r.Seq)
	}

	held := d.box.Delivered(x.Origin, x.Delivered, rejected...)
	if len(rejected) == 0 || held == 0 && !d.leads() {
		return
	}

	first := x.Rejected[0]
	f := journal.WritesRejected{Origin: x.Origin.String(), First: first.Seq, Writes: len(rejected), Code: first.Code, Detail: journal.Detail(first.Detail)}
	for _, m := range d.book.Roster().Members {
		if m.Incarnation == x.Owner {
			f.Name = m.Name
		}
	}
	d.journal.Add(f)
}

// opened reports to the outbox which operations an opened state contains.
func (d *delivery) opened(view *state.View) error {
	all, err := apply.Delivered(view)
	for origin, x := range all {
		d.box.Delivered(origin, x)
	}
	return err
}

// forgetRemoved drops from the state, now and then, what was delivered of members that were removed long
// ago. This member leads.
func (d *delivery) forgetRemoved(r *replica.Replica, now time.Time) {
	if now.Before(d.forgetAt) {
		return
	}
	d.forgetAt = now.Add(forgetEvery)
	view := r.View()
	defer view.Close()
	all, err := apply.Delivered(view)
	if err != nil {
		return // the replica meets it too
	}
	stamp := view.Position().Stamp
	before := ident.MakeStamp(max(stamp.Millis()-d.retention.Milliseconds(), 0))
	if !forgettable(all, before) {
		return
	}
	write := command.EncodeWrite(command.Write{Records: []command.Record{command.OutboxForget{Before: before}}})
	if _, err := r.Begin(write, consensus.AckLeader); err != nil {
		d.log.Warn("outboxes of removed members not deleted", slog.Any("err", err))
	}
}

func forgettable(all map[ident.Incarnation]entity.Delivered, before ident.Stamp) bool {
	for _, d := range all {
		if d.Gone != 0 && d.Gone < before {
			return true
		}
	}
	return false
}
