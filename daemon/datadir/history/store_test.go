package history

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const smallFile = 2000

// process is one boot of a member.
type process struct {
	*Store
	stop func()
}

func start(t *testing.T, fs vfs.FS, boot uint64) process {
	s := New(Options{
		FS: fs, Dir: "/", Member: "a", Journal: journal.New(journal.Options{Boot: boot}), Logger: slog.New(slog.DiscardHandler),
		Names:      Names{Events: datadir.EventsName, OldEvents: datadir.OldEventsName, Checkpoint: datadir.CheckpointName},
		Checkpoint: func() []byte { return []byte(`{"boot":1}`) }, Beat: beat.New(),
	})
	s.fileBytes = smallFile

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return process{s, stop}
}

func (p process) record(n int) process {
	for range n {
		p.opts.Journal.Add(journal.TermRaised{})
		beat.Sleep(context.Background(), time.Millisecond)
	}
	return p
}

// ids lists the history's event ids, and the reasons for its gaps.
func (p process) ids() string {
	var ids []string
	for _, e := range p.Read(time.Time{}, time.Time{}, api.MaxEventsLimit) {
		if e.Kind == api.EventHistoryMissing {
			e.ID = strings.Split(string(e.Fields), `"`)[3]
		}
		ids = append(ids, e.ID)
	}
	return strings.Join(ids, " ")
}

func (p process) check(t *testing.T, want string) {
	t.Helper()
	if got := p.ids(); got != want {
		t.Errorf("the history is %q, want %q", got, want)
	}
}

func TestStore_SurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		first := start(t, fs, 1).record(1)
		first.opts.Journal.Add(journal.RequestRefused{})
		first.record(1).check(t, "earlier 1-1 1-2 1-3")
		first.stop()

		restartedAt := time.Now()
		second := start(t, fs, 2).record(3)
		second.check(t, "earlier 1-1 1-3 2-1 2-2 2-3")
		if got := second.Read(restartedAt, restartedAt.Add(time.Millisecond), 1); len(got) != 1 || got[0].ID != "2-2" {
			t.Errorf("the newest event of the period is %+v, want 2-2", got)
		}
		if got := string(second.StoredCheckpoint()); got != `{"boot":1}` {
			t.Errorf("the checkpoint is %q", got)
		}
	})
}

func TestStore_IsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		start(t, fs, 1).record(100).stop()

		ids := strings.Fields(start(t, fs, 2).record(1).ids())
		if n := len(ids); n < 10 || n > 25 || ids[0] != "earlier" || ids[n-2] != "1-100" {
			t.Errorf("the history is %v, want the newest one or two files", ids)
		}
	})
}

func TestStore_ReportsCorruption(t *testing.T) {
	for want, corrupt := range map[string]func([]byte) []byte{
		"earlier 1-1 unreadable 1-3 2-1 3-1": func(b []byte) []byte { return bytes.Replace(b, []byte(`"1-2"`), []byte(`"1-7"`), 1) },
		"earlier 1-1 1-2 unreadable 2-1 3-1": func(b []byte) []byte { return b[:len(b)-20] },
		"unreadable 2-1 3-1":                 func(b []byte) []byte { return make([]byte, len(b)) },
	} {
		synctest.Test(t, func(t *testing.T) {
			fs := vfs.NewMem()
			start(t, fs, 1).record(3).stop()
			content, err := durable.ReadFile(fs, "/"+datadir.EventsName, smallFile)
			if err != nil {
				t.Fatal(err)
			}
			if err := durable.WriteFile(fs, "/"+datadir.EventsName, corrupt(content)); err != nil {
				t.Fatal(err)
			}

			start(t, fs, 2).record(1).stop()
			start(t, fs, 3).record(1).check(t, want)
		})
	}
}

func TestStore_CatchesUpAfterAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(errorfs.Op) error {
			if full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}))

		p := start(t, fs, 1).record(1)
		full.Store(true)
		p.record(2)
		beat.Sleep(t.Context(), time.Minute)
		full.Store(false)
		p.stop()

		start(t, fs, 2).record(1).check(t, "earlier 1-1 1-2 1-3 2-1")
	})
}

func TestStore_NeverWaitsForAHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repaired := make(chan struct{})
		defer close(repaired)
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(errorfs.Op) error {
			<-repaired
			return nil
		}))

		p := start(t, fs, 1).record(2)
		p.check(t, "unreadable 1-1 1-2")
		if got := p.StoredCheckpoint(); got != nil {
			t.Errorf("the checkpoint is %q", got)
		}
		p.stop()
	})
}

// Whatever precedes it in the file, an intact batch is read.
func FuzzLines(f *testing.F) {
	f.Add([]byte("00000000 \n1234 {"))
	f.Fuzz(func(t *testing.T, garbage []byte) {
		var c collector
		c.addLines(appendLine(append(bytes.Clone(garbage), '\n'), []byte(`{"id":"1-1"}`)), api.Event{ID: "2-1"})
		if len(c.events) == 0 || c.events[len(c.events)-1].ID != "1-1" {
			t.Errorf("read %+v", c.events)
		}
	})
}
