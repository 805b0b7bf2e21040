package lifecycle

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/testenv"
)

// Whatever was decided, only something graver takes its place.
func TestDecision_TheGravestCounts(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, first := range append(Causes(), reasonCompacted, reasonOperator) {
		for _, then := range append(Causes(), reasonCompacted, reasonOperator) {
			if !first.stored() && first.gravity() > gravityNone || !then.stored() && then.gravity() > gravityNone {
				continue
			}
			k := newLone(t).Maintainer
			want := first
			if then.gravity() > first.gravity() {
				want = then
			}
			for _, c := range []Cause{first, then} {
				if err := k.decision.take(string(c), "", ident.EntryID{}); err != nil {
					t.Fatal(err)
				}
			}
			if r, _, err := k.files.Reseed(); err != nil || r.Reason != string(want) || r.Keep != (want.gravity() > gravityNone && want != CauseNoRoom) {
				t.Errorf("%s, then %s: %+v, %v, want %s", first, then, r, err, want)
			}
		}
	}
}

// If two installs follow each other without a verified state in between, an event says so, and again after each
// further one. A verified state starts the count again.
func TestReseed_AgainIsReported(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	k := &l.reseeder
	for _, step := range []struct {
		what string
		do   func()
		want []int // in a row, of every event so far
	}{
		{"one install", k.installed, nil},
		{"a second one", k.installed, []int{2}},
		{"a third one", k.installed, []int{2, 3}},
		{"a verified state", k.verified, []int{2, 3}},
		{"an install after it", k.installed, []int{2, 3}},
	} {
		step.do()
		var got []int
		for _, f := range recorded[journal.ReseededAgain](l) {
			got = append(got, f.InRow)
		}
		if !slices.Equal(got, step.want) {
			t.Errorf("after %s: events for %v installs in a row, want %v", step.what, got, step.want)
		}
	}
}

// If a new generation was opened but the old one could not be moved away, everything is closed again, so that no
// replica uses a closed log.
func TestOpen_ClosesWhatItCouldNotSettle(t *testing.T) {
	l := newLone(t)
	k := l.Maintainer
	gen, ok, err := k.files.Current()
	if err != nil || !ok {
		t.Fatal(ok, err)
	}
	old := datadir.Generation{Log: gen.Log, State: gen.State + 1}
	decided := datadir.Reseed{Reason: string(CauseLogWrite), Since: 1, Obsolete: old, Keep: true}
	if err := k.files.SetReseed(decided); err != nil {
		t.Fatal(err)
	}
	k.decision.set(&decided, false)
	if err := l.fs.MkdirAll(k.files.StateDir(old), 0o755); err != nil {
		t.Fatal(err)
	}
	// A file blocks the path to which the old generation is moved.
	f, err := l.fs.Create(fmt.Sprintf("/data/groups/0/kept-%d-%s", decided.Since, decided.Reason), vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := l.closeReplica(nil); err != nil {
		t.Fatal(err)
	}
	if o := l.Open(nil); o.Quarantine == nil || o.Replica != nil || l.Participating() != nil {
		t.Fatalf("quarantine %+v, a replica is left: %t", o.Quarantine, o.Replica != nil)
	}
}

// A barrier raises the term of a member whose replica is closed. Its peers then no longer know which entries the
// old log must have, so no start opens that log again: not even where the reason of the reseed would allow it.
func TestDecision_GiveUpLog(t *testing.T) {
	t.Parallel()
	for _, c := range []Cause{CauseStateError, CauseLogWrite, CauseLogCorrupt} {
		k := newLone(t).Maintainer
		gen, _, err := k.files.Current()
		if err != nil {
			t.Fatal(err)
		}
		if err := k.decision.take(string(c), "", ident.EntryID{}); err != nil {
			t.Fatal(err)
		}
		if err := k.decision.forbids(gen); (err == nil) != (c != CauseLogCorrupt) {
			t.Errorf("%s: a start opens the log: %v", c, err)
		}
		if err := k.decision.giveUpLog(); err != nil {
			t.Fatal(err)
		}
		if c == CauseLogWrite { // with its last entry known, the start verifies the log
			l := newLone(t).Maintainer
			last := ident.EntryID{Term: 1, Index: 1}
			if err := errors.Join(l.decision.take(string(c), "", last), l.decision.giveUpLog(), l.decision.forbids(gen)); err != nil {
				t.Errorf("%s after %s: %v", c, last, err)
			}
		}
		again := decision{opts: &k.opts, files: k.files}
		if _, err := again.load(); err != nil {
			t.Fatal(err)
		}
		if err := again.forbids(gen); err == nil {
			t.Errorf("%s: a start opens a log that was given up", c)
		}
		if err := again.forbids(datadir.Generation{Log: gen.Log + 1, State: gen.State + 1}); err != nil {
			t.Errorf("%s: a start does not open the installed data: %v", c, err)
		}
	}
}

// Data that earlier quarantines kept does not prevent a repair.
func TestReseed_MakesRoom(t *testing.T) {
	l := newLone(t)
	path := l.fs.PathJoin(l.fs.PathDir(l.Maintainer.files.ArtifactsDir()), "kept-1000-checksum")
	if err := l.fs.MkdirAll(path, 0o755); err != nil {
		t.Fatal(err)
	}
	l.kept.list()
	if len(l.status().Kept) != 1 {
		t.Fatalf("kept: %+v", l.status().Kept)
	}
	if err := l.reseeder.tidy(); err != nil || len(l.status().Kept) != 0 {
		t.Errorf("a snapshot does not fit, and %+v is still kept, %v", l.status().Kept, err)
	}
}

// A disk that failed while the data was opened is tried again before the log is given up.
func TestReseed_OpensTheDataAgain(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	l := &lone{t: t, fs: errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && strings.Contains(op.Path, "/log-") {
			return syscall.ENOSPC
		}
		return nil
	}))}
	l.begin()
	l.write("i")
	if _, err := l.closeReplica(nil); err != nil {
		t.Fatal(err)
	}
	full.Store(true)
	if o := l.Open(nil); o.TakesPart() || o.Quarantine.Cause != CauseStateError {
		t.Fatalf("opened on a full disk: %+v", o.Quarantine)
	}
	full.Store(false)
	l.Round(t.Context())
	if l.Participating() == nil {
		t.Errorf("still closed: %+v", l.Current().Quarantine)
	}
}
