package lifecycle

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/simfs"
)

func loneOnSimulatedDisk(t *testing.T) (*lone, *simfs.FS) {
	fs := simfs.New()
	l := &lone{t: t, fs: fs}
	l.begin()
	return l, fs
}

// tryWrite writes one item and flushes the state, and reports whether the item was acknowledged.
func (l *lone) tryWrite(id string) (acknowledged bool) {
	r, err := l.Replica()
	if err != nil {
		return false
	}
	d := r.Drive()
	turn := func() bool {
		d.Tick()
		for err == nil && len(d.TakeAppends()) > 0 {
			err = d.Append()
			d.Turn()
		}
		for err == nil && len(d.TakeApplies()) > 0 {
			err = d.Apply()
			d.Turn()
		}
		return err == nil && l.Sound() != nil
	}
	for r.Status().Leader == 0 {
		if !turn() {
			return false
		}
	}
	data := command.EncodeWrite(command.Write{Records: []command.Record{command.Item{ID: id, Attrs: []byte(`{}`)}}})
	c, err := d.Write(data, consensus.AckQuorum)
	for err == nil && turn() {
		if _, done, failed := c.Done(); done {
			_ = d.Flush() // an error quarantines the replica
			return failed == nil
		}
	}
	return false
}

// rounds plays n rounds of the maintainer, or fewer if the replica is sound before.
func (l *lone) rounds(n int) {
	for ; n > 0 && l.Sound() == nil; n-- {
		l.Round(l.t.Context())
	}
}

// missing returns the items that are not in the state.
func (l *lone) missing(ids []string) []string {
	view := l.Sound().Store.NewView()
	defer func() { _ = view.Close() }()
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		_, ok, err := view.Get(entity.AppendItemKey(nil, entity.DefaultCollection().ID, id))
		return ok && err == nil
	})
}

// The disk fails from any call of an election, a write or a flush on, once or for some rounds. The member heals without a restart and
// without another member. What it has acknowledged before and afterwards survives a power failure.
func TestReopen_AfterAnyFailedCall(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		fails func(simfs.OpKind) bool
		fault simfs.Fault
	}{
		"EIO":                   {func(simfs.OpKind) bool { return true }, simfs.Fault{Err: syscall.EIO}},
		"ENOSPC":                {func(k simfs.OpKind) bool { return k == simfs.OpWrite }, simfs.Fault{Err: syscall.ENOSPC, Short: 13}},
		"sync that drops pages": {func(k simfs.OpKind) bool { return k == simfs.OpSync }, simfs.Fault{Err: syscall.EIO, DropPages: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			causes := map[Cause]bool{}
			for first := int64(1); ; first++ {
				l, fs := loneOnSimulatedDisk(t)
				var seen atomic.Int64
				lasting := first%2 == 0
				fs.SetFault(func(op simfs.Op) simfs.Fault {
					if !c.fails(op.Kind) || seen.Add(1) < first || !lasting && seen.Load() > first {
						return simfs.Fault{}
					}
					return c.fault
				})
				acknowledged := slices.DeleteFunc([]string{"a", "b"}, func(id string) bool { return !l.tryWrite(id) })
				causes[l.quarantined()] = true
				l.rounds(3)
				fs.SetFault(nil)
				if seen.Load() < first {
					break
				}
				if err := l.healsAndKeeps(fs, acknowledged); err != nil {
					t.Errorf("from call %d on (lasting: %t): %v", first, lasting, err)
				}
			}
			if !causes[CauseLogWrite] || !causes[CauseStateError] {
				t.Errorf("causes of quarantines: %v", causes)
			}
		})
	}
}

// healsAndKeeps waits for the member to heal, writes another item, and looks for all items after a power failure.
func (l *lone) healsAndKeeps(fs *simfs.FS, items []string) error {
	if l.rounds(MaxReopenRounds); !l.tryWrite("after") {
		return fmt.Errorf("no write after the disk works again: %+v", l.Current().Quarantine)
	}
	if s := l.status(); s.Reseed != nil || len(s.Kept) > 0 {
		return fmt.Errorf("reseed %+v, kept %v", s.Reseed, s.Kept)
	}
	next := &lone{t: l.t, fs: fs.Crash(simfs.Strict, 0)}
	next.start()
	defer next.end()
	if !next.tryWrite("last") {
		return fmt.Errorf("no write after a power failure: %+v", next.Current().Quarantine)
	}
	if lost := next.missing(append(items, "after")); len(lost) > 0 {
		return fmt.Errorf("lost after a power failure: %v", lost)
	}
	return nil
}

// failLog has one write of the log fail.
func (l *lone) failLog(fs *simfs.FS) {
	l.t.Helper()
	fs.SetFault(func(op simfs.Op) simfs.Fault {
		if op.Kind == simfs.OpSync && strings.Contains(op.Path, "/log-") {
			return simfs.Fault{Err: syscall.EIO, DropPages: true}
		}
		return simfs.Fault{}
	})
	if l.tryWrite("failed") || l.quarantined() != CauseLogWrite {
		l.t.Fatalf("after a failed sync: %+v", l.Current().Quarantine)
	}
}

// Any call of the attempt itself may fail, a read too. That is no damage, and the next attempt succeeds.
func TestReopen_FailsItself(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for nth := int64(1); ; nth += 3 {
		l, fs := loneOnSimulatedDisk(t)
		l.write("a")
		l.failLog(fs)
		var seen atomic.Int64
		fs.SetFault(func(simfs.Op) simfs.Fault {
			if seen.Add(1) != nth {
				return simfs.Fault{}
			}
			return simfs.Fault{Err: syscall.EIO}
		})
		l.Round(t.Context())
		fs.SetFault(nil)
		if seen.Load() < nth {
			return
		}
		if err := l.healsAndKeeps(fs, []string{"a"}); err != nil {
			t.Errorf("call %d: %v", nth, err)
		}
	}
}

// While the disk fails, attempts become rarer, and the quarantine stays the same one. A reseed waits for the first of them.
func TestReopen_BacksOff(t *testing.T) {
	t.Parallel()
	l, fs := loneOnSimulatedDisk(t)
	l.write("a")
	l.failLog(fs)
	var attempts []int
	for round := 1; round <= 50; round++ {
		if l.Round(t.Context()); l.reopener.attempts > len(attempts) {
			attempts = append(attempts, round)
		}
		if waits := l.status().Reseed.Failure == errReopens.Error(); waits != (len(attempts) < reopenPatience) {
			t.Errorf("after %d attempts the reseed waits: %t", len(attempts), waits)
		}
	}
	if want := []int{1, 3, 7, 15, 31, 47}; !slices.Equal(attempts, want) {
		t.Errorf("attempts in rounds %v, want %v", attempts, want)
	}
	if q := l.Current().Quarantine; q.Cause != CauseLogWrite || !q.Reopens {
		t.Errorf("quarantine %+v", q)
	}
	fs.SetFault(nil)
	l.rounds(MaxReopenRounds)
	began, ended := recorded[journal.Quarantined](l), recorded[journal.QuarantineEnded](l)
	if l.Sound() == nil || len(began) != 1 || len(ended) != 1 || l.quarantineGauge(CauseLogWrite) != 0 {
		t.Errorf("quarantine %+v, events %v and %v", l.Current().Quarantine, began, ended)
	}
}

// A log that lacks an entry which was durable is not used again, and the status no longer promises that.
func TestReopen_RefusesALogThatLostEntries(t *testing.T) {
	t.Parallel()
	l, fs := loneOnSimulatedDisk(t)
	l.write("a")
	last := l.Sound().Replica.Durable()
	if err := l.decision.take(string(CauseLogWrite), "", ident.EntryID{Term: last.Term, Index: last.Index + 2}); err != nil {
		t.Fatal(err)
	}
	l.failLog(fs)
	fs.SetFault(nil)
	l.rounds(3)
	if o := l.Current(); o.TakesPart() || o.Quarantine.Reopens {
		t.Errorf("quarantine %+v", o.Quarantine)
	}
}

// What was known of the state before the log failed is still known afterwards.
func TestReopen_KeepsAnEarlierQuarantine(t *testing.T) {
	t.Parallel()
	l, _ := loneOnSimulatedDisk(t)
	l.write("a")
	o := l.Sound()
	l.Quarantine(o, CauseDivergent, "it differs", nil)
	l.enter(o, &Quarantine{Cause: CauseLogWrite, Reopens: true})
	l.rounds(3)
	if r, _, err := l.Maintainer.files.Reseed(); err != nil || r.Reason != string(CauseDivergent) || l.quarantined() != CauseDivergent {
		t.Errorf("stored %+v, %v; quarantine %+v", r, err, l.Current().Quarantine)
	}
}

// Damage is left to a reseed: to open the data again would only interrupt the votes of the replica.
func TestReopen_NotForDamage(t *testing.T) {
	t.Parallel()
	l, _ := loneOnSimulatedDisk(t)
	l.write("a")
	r := l.Sound().Replica
	r.Fail(errors.New("a checksum differs"))
	if l.rounds(3); l.Participating() == nil || l.Participating().Replica != r {
		t.Errorf("the replica was closed: %+v", l.Current().Quarantine)
	}
}
