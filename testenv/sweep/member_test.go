//go:build full || soak

package sweep

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// fate is the result that the writer of an item got.
type fate uint8

const (
	failed  fate = iota // nothing happened
	unknown             // it may have happened
	acked
)

func fateOf(err error) fate {
	if err == nil {
		return acked
	}
	if _, ok := errors.AsType[*command.UnknownOutcomeError](err); ok {
		return unknown
	}
	return failed
}

// memory is what one member has acknowledged: its identity, its vote, and the results of writes.
type memory struct {
	member datadir.Member // as of the last boot that came so far
	vote   datadir.Vote

	from *restore.Backup // that the cluster begins with; nil: none

	mu    sync.Mutex
	fates map[string]fate
	boots int
}

// room is that of a cluster of one.
func (k *memory) room() *room {
	r := newRoom(1)
	r.restore = k.from
	return r
}

func (k *memory) clone() *memory {
	return &memory{member: k.member, vote: k.vote, from: k.from, fates: maps.Clone(k.fates), boots: k.boots}
}

// meet compares a member that has started with what it had acknowledged.
func (k *memory) meet(d *datadir.Dir) error {
	m, vote := d.Member(), d.Vote(0)
	switch was := k.member; {
	case !was.Incarnation.IsZero() && m.Incarnation != was.Incarnation:
		return fmt.Errorf("incarnation %s, was %s", m.Incarnation, was.Incarnation)
	case was.ID != 0 && (m.ID != was.ID || m.Cluster != was.Cluster):
		return fmt.Errorf("member %s of cluster %s, was member %s of cluster %s", m.ID, m.Cluster, was.ID, was.Cluster)
	case m.BootEpoch <= was.BootEpoch:
		return fmt.Errorf("boot epoch %d, was %d", m.BootEpoch, was.BootEpoch)
	case len(m.Groups) < len(was.Groups):
		return fmt.Errorf("groups %v, were %v", m.Groups, was.Groups)
	case vote.Term < k.vote.Term, vote.Term == k.vote.Term && k.vote.Vote != 0 && vote.Vote != k.vote.Vote:
		return fmt.Errorf("vote %+v, was %+v", vote, k.vote)
	}
	return nil
}

// note records the identity and vote of a member: they are durable now.
func (k *memory) note(d *datadir.Dir) { k.member, k.vote = d.Member(), d.Vote(0) }

// put writes items concurrently through the leader among nodes.
func (k *memory) put(ctx context.Context, items []string, nodes ...*node) error {
	var wg sync.WaitGroup
	errs := make([]error, len(items))
	for i, item := range items {
		wg.Go(func() {
			k.set(item, unknown)
			errs[i] = write(ctx, item, nodes...)
			k.set(item, fateOf(errs[i]))
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (k *memory) set(item string, f fate) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.fates[item] = f
}

// audit compares the state of n with the results that writers got.
func (k *memory) audit(n *node) error {
	for item, f := range k.fates {
		got, err := n.count(item)
		if err != nil {
			return err
		}
		if f == acked && got != 1 || f == failed && got != 0 || got > 1 {
			return fmt.Errorf("%s is in state %d times, its writer got %s", item[:8], got, [...]string{"failed", "unknown", "acknowledged"}[f])
		}
	}
	return nil
}

// sound returns why a member that runs is closed, or nil.
func sound(n *node) error {
	if s := n.Status().Data; s != nil && s.Quarantine != nil {
		return fmt.Errorf("the replica is quarantined: %s: %s", s.Quarantine.Cause, s.Quarantine.Detail)
	}
	return nil
}

// item returns a name long enough that a few fill a segment.
func item(name string, n int) string {
	return fmt.Sprintf("%6s%02d%s", name, n, strings.Repeat(".", 150))
}

// boot starts a cluster of one on fs.
func (k *memory) boot(fs *simfs.FS) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := k.room().boot("m1", fs)
	if err != nil {
		return err
	}
	defer n.stop()
	if err := errors.Join(k.meet(n.dir), sound(n)); err != nil {
		return err
	}
	k.note(n.dir)
	k.boots++
	last := item("boot", k.boots)
	if err := k.put(ctx, []string{last}, n); err != nil {
		return err
	}
	k.note(n.dir)
	return k.audit(n)
}

// liveAlone runs a cluster of one: its first start, single and concurrent writes until the log starts a new segment,
// a stop with a flush of the state, and a second start.
func liveAlone(fs *simfs.FS, k *memory) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for life := range 2 {
		n, err := k.room().boot("m1", fs)
		if err != nil {
			return err
		}
		k.note(n.dir)
		var batch []string
		for i := range 12 {
			batch = append(batch, item("alone", 20*life+i))
			if i < 4 || len(batch) == 4 {
				if err = k.put(ctx, batch, n); err != nil {
					break
				}
				k.note(n.dir)
				batch = nil
			}
		}
		n.stop()
		if err != nil {
			return err
		}
	}
	return nil
}

func TestMember_CrashEverywhere(t *testing.T) {
	testenv.Slow(t)
	crashEverywhere(t, "a cluster of one, from birth on", stride, 2, func(t *testing.T, fs *simfs.FS) func() boot {
		k := &memory{fates: map[string]fate{}}
		if err := liveAlone(fs, k); err != nil && !fs.Off() {
			t.Fatal(err)
		}
		return func() boot { return k.clone().boot }
	})
}

// If a disk call that a write depends on fails, the replica acknowledges nothing until it is opened again, but the process
// continues. Later writes are refused with the reason, and what was acknowledged is there when the member starts
// again.
func TestMember_FailEverywhere(t *testing.T) {
	testenv.Slow(t)
	failEverywhere(t, "a cluster of one, from birth on", stride, func(t *testing.T, fs *simfs.FS, p *trap) func() boot {
		k := &memory{fates: map[string]fate{}}
		n, err := newRoom(1).boot("m1", fs)
		if err == nil {
			k.note(n.dir)
			err = errors.Join(k.writeUntilRefused(n, p), k.voteAfter(n))
			n.stop()
		}
		if err != nil && p.sprung.Load() == nil {
			t.Fatal(err)
		}
		if _, broken := errors.AsType[*violation](err); broken {
			t.Errorf("a cluster of one: %s: %v", p, err)
		}
		return func() boot { return k.clone().boot }
	})
}

// violation is an acknowledgement after a failed write.
type violation struct{ detail string }

func (e *violation) Error() string { return e.detail }

// writeUntilRefused writes one item after the other, past the moment when the trap springs.
func (k *memory) writeUntilRefused(n *node, p *trap) error {
	first, err := n.Replica()
	if err != nil {
		return err // creating the cluster failed; the process tries again
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	started := p.sprung.Load() == nil
	for i := range 14 {
		before, synced := p.sprung.Load(), p.synced.Load()
		err := k.put(ctx, []string{item("alone", i)}, n)
		after := p.sprung.Load()
		now := n.Participating()
		switch {
		case now != nil && now != first:
			// The member has opened its data again.
		case !started:
			// The failed call was repeated since, or the replica did not depend on it.
		case fatal(before) && err == nil:
			return &violation{fmt.Sprintf("write %d was acknowledged after the error", i)}
		case fatal(after) && before == nil && err == nil && p.synced.Load() == synced:
			// After a sync, the failed call may be that of an entry that the member appends by itself. Whether the
			// write was durable by then shows at the restart.
			return &violation{fmt.Sprintf("write %d was acknowledged though its own call failed", i)}
		case fatal(before) && !refusedByName(err):
			return &violation{fmt.Sprintf("write %d after the error returned: %v", i, err)}
		case !fatal(after) && err != nil:
			return err
		}
		k.note(n.dir)
	}
	return nil
}

// voteAfter stops n and stores a vote in the next term, which one failed call must not prevent: the member would
// stay out of every later term until its process restarts.
func (k *memory) voteAfter(n *node) error {
	_ = n.Stop()
	n.fs.SetFault(nil)
	if len(n.dir.Member().Groups) == 0 {
		return nil // the process ends and starts again where its first start failed
	}
	if err := n.dir.SetVote(0, datadir.Vote{Term: n.dir.Vote(0).Term + 1, Vote: 1}); err != nil {
		return &violation{fmt.Sprintf("no vote can be stored any longer: %v", err)}
	}
	k.note(n.dir)
	return nil
}

// fatal reports whether a write depends on the failed call. Preparing a spare segment does not count: no write
// depends on it.
func fatal(op *simfs.Op) bool {
	if op == nil {
		return false
	}
	return op.Path == dataDir+"/votes" || strings.Contains(op.Path, "/log-") && !strings.HasSuffix(op.Path, "/spare.tmp")
}

func refusedByName(err error) bool {
	_, failed := errors.AsType[*replica.FailedError](err)
	_, closed := errors.AsType[*lifecycle.QuarantinedError](err)
	return failed || closed
}

// A disk that is full from some call on, and stays full over the next start, takes nothing with it:
// once there is room the member starts and has what it acknowledged. (That the member knows how full
// its disk is, and stops before that, is not relied on here.)
func TestMember_DiskFull(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sound, runs, refused := 0, 0, 0
	for from := 1; ; from += (stride + 5) / 6 {
		fs, k := simfs.New(), &memory{fates: map[string]fate{}}
		var calls atomic.Int64
		fs.SetFault(func(op simfs.Op) simfs.Fault {
			switch op.Kind {
			case simfs.OpCreate, simfs.OpMkdir, simfs.OpWrite, simfs.OpLink:
				if calls.Add(1) >= int64(from) {
					return simfs.Fault{Err: syscall.ENOSPC, Short: 1}
				}
			}
			return simfs.Fault{}
		})
		_ = liveAlone(fs, k)
		if calls.Load() < int64(from) {
			break
		}
		runs++
		if err := k.clone().boot(fs); err != nil {
			refused++
		}
		fs.SetFault(nil)
		if err := k.clone().boot(fs); err != nil {
			t.Errorf("full from call %d on, then not: %v", from, err)
			continue
		}
		sound++
	}
	report(t, "a cluster of one on a full disk: %d of %d survived, %d starts refused meanwhile", sound, runs, refused)
}
