package copies_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv/simfs"
)

func TestManager_NeedsTheLogUntilItsCopiesAreFlushed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(1))
	m := c.start(1, simfs.New())
	m.Flush()
	flushed := c.Last()
	c.Fill(2)
	m.Round()
	m.wantAt(1, c.Last())
	m.wantAt(2, c.Last())
	if got := m.Need(); got != flushed+1 {
		t.Errorf("Need() = %d before the flush, want %d", got, flushed+1)
	}
	for _, r := range m.Reports() {
		if r.Applied != c.Last() || r.Durable != flushed {
			t.Errorf("the report is %+v, want index %d applied and %d durable", r, c.Last(), flushed)
		}
	}
	m.Flush()
	if got := m.Need(); got != c.Last()+1 {
		t.Errorf("Need() = %d after the flush, want %d", got, c.Last()+1)
	}
}

func TestManager_ContinuesAfterAPowerLoss(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m := c.start(1, simfs.New())
	m.Flush()
	c.Fill(2)
	m.Round()
	for _, class := range simfs.Crashes() {
		c.start(1, m.fs.Crash(class, 1)).wantAt(1, c.Last())
	}
}

func TestManager_ReadWaitsForItsIndex(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m := c.start(1, simfs.New())
	m.wantNone(2)
	c.Fill(1)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	read := func(*state.View) error { return nil }
	if err := m.Read(ended, 1, c.Last(), 0, read); !errors.Is(err, context.Canceled) {
		t.Errorf("a read ahead of the copy returned %v, want the cause of its context", err)
	}
	last, done := c.Last(), make(chan error)
	go func() { done <- m.Read(t.Context(), 1, last, 0, read) }()
	m.Round()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

func TestManager_StopsBeforeTheDiskIsFull(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m := c.start(1, simfs.New())
	before, appliedBytes := c.Last(), m.AppliedBytes()
	m.fs.SetQuota(1 << 30)
	m.reserve = 4 << 30
	c.Fill(2)
	m.Round()
	m.wantAt(1, before)
	if got, want := m.LagBytes(), m.AppliedBytes()-appliedBytes; got != want {
		t.Errorf("LagBytes() = %d, want %d", got, want)
	}
	m.reserve = 0
	m.Round()
	m.wantAt(1, c.Last())
	if got := m.LagBytes(); got != 0 {
		t.Errorf("LagBytes() = %d after the copy has caught up, want 0", got)
	}
}

func TestManager_CatchesUpFromAnotherLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m := c.start(1, simfs.New())
	c.Fill(5)
	m.compact()
	m.Round()
	m.wantNone(1)
	if why := m.NotReady(1, true); len(why) != 1 || !m.has("1") {
		t.Errorf("NotReady() = %q, and the copy is on the disk: %t; want one reason, and the copy", why, m.has("1"))
	}

	c.start(2, simfs.New())
	m.Round()
	m.wantAt(1, c.Last())
	if r := m.Reports()[0]; r.Durable != c.Last() {
		t.Errorf("the copy is durable at index %d, want %d: the log of its member lacks these entries", r.Durable, c.Last())
	}
}

func TestManager_RebuildsAShardWithoutCopiesFromAnotherLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(3))
	m := c.start(1, simfs.New())
	c.move(2, 1)
	m.first = applytest.FirstIndex + 2
	m.Round()
	m.wantNone(2)
	c.start(2, simfs.New())
	m.Round()
	m.wantAt(2, c.Last())
}

func TestManager_FetchesACopyAndGivesItUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m, other := c.start(1, simfs.New()), c.start(2, simfs.New())
	m.compact() // Without a log, the copy can only be fetched.
	other.compact()
	c.move(2, 1, 2)
	c.report()
	m.Round()
	m.wantAt(2, c.Last())

	c.move(2, 1)
	c.Fill(1)
	m.Round()
	other.Round()
	m.wantAt(2, c.Last())
	other.wantNone(2)
	if other.has("2") {
		t.Error("the copy that was given up is still on the disk")
	}
}

func TestManager_KeepsTheCopyFromBeforeAReset(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	m := c.start(1, simfs.New())
	c.Append(command.EncodePlacement(c.Placement().Reset(1, 1, ident.EntryID{Term: applytest.Term, Index: c.Last() - 1}).Encode()))
	kept := fmt.Sprint("kept/1-before-", c.Last())
	m.Round()
	m.wantAt(1, c.Last())
	if !m.has(kept) {
		t.Errorf("%s does not exist", kept)
	}
}

func TestManager_ReportsTheDigestAtACheck(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1), on(2))
	c.Append(command.EncodeCheck(0))
	check := c.Last()
	c.Fill(1) // The log offers this entry in the same batch as the check.
	m := c.start(1, simfs.New())
	m.wantAt(1, c.Last())
	if r, want := m.Reports()[0], [32]byte(c.Sum(1, check).Append(nil)); r.Checked != check || r.Sum != want {
		t.Errorf("the report has the digest %x at index %d, want %x at index %d", r.Sum, r.Checked, want, check)
	}
}

func TestManager_ReplacesACopyThatDiffersFromTheMajority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, on(1, 2, 3), on(2))
	m := c.start(1, simfs.New())
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}

	// The copy skips an entry while its member is stopped.
	c.Fill(1)
	store, err := state.Open(state.Options{FS: m.fs, Dir: "/data/shards/1", Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	wrong, err := apply.NewCopy(store)
	if err == nil {
		err = wrong.Apply(nil, c.Schemas(), ident.EntryID{Term: applytest.Term, Index: c.Last()})
	}
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}

	c.Append(command.EncodeCheck(0))
	m = c.start(1, m.fs)
	c.start(2, simfs.New())
	c.start(3, simfs.New())
	c.report()
	if got := m.Compared(c.Last())[0]; !got.Differs || got.Reported != 3 {
		t.Fatalf("Compared() = %+v, want three reports that differ", got)
	}
	m.Round()
	m.wantAt(1, c.Last())
}
