package snapshot

import (
	"io"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/state"
)

// erasing is a store whose count of erasures the test sets.
type erasing struct {
	*state.Store
	erasures uint64
}

func (e *erasing) Erasures() uint64 { return e.erasures }

func TestStager_GivesUpArtifactsFromBeforeAnErasure(t *testing.T) {
	t.Parallel()
	m := member(t, vfs.NewMem(), 1, 10)
	store, now := &erasing{Store: m.store}, time.Unix(1e9, 0)
	s := stager(t, m, func(o *StagerOptions) { o.Store, o.Now = store, func() time.Time { return now } })
	lend := func(read bool) string {
		t.Helper()
		l, err := s.Lend(0, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close(false)
		if read {
			if err := l.WriteFile(t.Context(), l.a.manifest.Files[0].Name, io.Discard); err != nil {
				t.Fatal(err)
			}
		}
		return l.a.dir
	}
	expect := func(when string, after time.Duration, f Following, want int) {
		t.Helper()
		now = now.Add(after)
		s.Pinned(f)
		if got := len(artifacts(t, m)); got != want {
			t.Errorf("%s: %d artifacts, want %d", when, got, want)
		}
	}
	first := lend(true)
	expect("without an erasure", time.Minute, Following{}, 1)
	store.erasures++
	if lend(false) == first {
		t.Error("a new backup gets the artifact from before the erasure")
	}
	store.erasures++
	expect("before a backup has read it", time.Minute, Following{}, 1)
	lend(true)
	store.erasures++
	expect("between two files", time.Second, Following{}, 1)
	expect("after the backup", unusedFor, Following{}, 0)
	lend(true)
	expect("while it keeps a log that is to be erased", unusedFor, Following{Erasable: 100}, 0)
}
