package member

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/testenv"
)

// Power fails at each disk change of a recovery that adds another member's entries. The survivor then either has its old
// log, so that a new plan succeeds, or is recovered. In both cases it ends up with the entries.
func TestRecover_WithAnotherLogCrashesAnywhere(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, cause := range []lifecycle.Cause{"", lifecycle.CauseAmnesia} {
		l := newLab(t, "n1", "n2", "n3")
		l.write()
		source := l.leader()
		x := l.other(source)
		l.until("the write is everywhere", func() bool { return x.applied() == source.applied() })
		if cause != "" {
			x.m.maintainer().Quarantine(x.m.sound(), cause, "what was found", nil)
		}
		ownLast := x.plan().Last
		x.stop()

		l.write()
		l.write()
		tail, err := source.m.LogTail(ownLast.Index)
		if err != nil || len(tail.Entries) < 2 {
			t.Fatalf("the tail has %d entries, %v", len(tail.Entries), err)
		}
		for _, n := range l.nodes {
			n.stop()
		}

		plan := func() recovery.Plan {
			p := x.plan()
			p.Tail = tail
			return p
		}

		disk := x.fs
		interrupted, recovered := 0, 0
		for cut := 1; recovered < 3; cut++ {
			x.fs = disk.Clone()
			x.start()
			p := plan()
			x.fs.CutPowerAt(cut)
			_, _ = x.m.Recover(t.Context(), p) // Without power, the result is meaningless.
			x.losePower()
			x.start()

			if after := plan(); after.Was == p.Was {
				interrupted++
				if after.Last != ownLast {
					t.Fatalf("%q, cut at %d: the log ends at %s without a recovery, want %s", cause, cut, after.Last, ownLast)
				}
				p = after
			} else if x.quarantined() == nil {
				recovered++
			}

			got, err := x.m.Recover(t.Context(), p)
			if err != nil || got.Last != tail.Last() {
				t.Fatalf("%q, cut at %d: %+v, %v", cause, cut, got, err)
			}
			if !got.Unchanged {
				x.open()
			}
			l.write()

			kept, err := x.m.LogTail(tail.Last().Index - 1)
			if err != nil || inspect.IDOf(kept.Entries[0]) != tail.Last() {
				t.Fatalf("%q, cut at %d: the log lacks entry %s: %v", cause, cut, tail.Last(), err)
			}
			x.stop()
		}

		if interrupted == 0 {
			t.Errorf("%q: no crash interrupted the recovery", cause)
		}
	}
}

func TestInspect_FindsCorruptionAnywhereInTheState(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1")
	x := l.nodes[0]
	l.fill(20)
	x.flush()
	dir := x.m.opts.DataDir
	x.stop()

	isCorrupt := func() bool {
		d, err := inspect.ReadDirectory(x.fs, dir, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		if !d.State {
			t.Fatal("the position and the roster must be readable, so that only the verification finds the corruption")
		}

		d.VerifyState(x.fs)
		return slices.ContainsFunc(d.Findings, func(f inspect.Finding) bool { return f.Code == inspect.FindingState })
	}
	if isCorrupt() {
		t.Fatal("a sound state is reported as corrupt")
	}

	var largest string
	var size int64
	for _, file := range x.fs.Files(dir) {
		info, err := x.fs.Stat(file)
		if err == nil && strings.HasSuffix(file, ".sst") && info.Size() > size {
			largest, size = file, info.Size()
		}
	}
	if err := x.fs.Flip(largest, size/2, 0); err != nil {
		t.Fatal(err)
	}

	if !isCorrupt() {
		t.Error("a corrupt state is reported as sound")
	}
}
