package history

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// flushEvery is how often new events are synced, the checkpoint is replaced, and a failed write is retried.
const flushEvery = time.Second

// writer appends the journal's events to the current file. The journal's ring buffer serves as its queue.
type writer struct {
	*Store
	written journal.ID // the last event in the file

	events   vfs.File // nil until it has been opened
	size     int64
	unsynced bool

	checkpoint vfs.File // nil until it has been opened
}

func (w *writer) run(ctx context.Context) {
	pulse := w.opts.Beat.Every(flushEvery)
	defer pulse.Stop()

	for {
		// Events are written at once, so that they survive kill -9. They are synced later, so that they do not
		// compete for the disk with the election that they describe.
		changed := w.opts.Journal.Changed()
		if !w.failing.Load() {
			_ = w.append() // The next flush retries it, and logs the error.
		}

		select {
		case <-changed:
		case <-pulse.C:
			pulse.Took()
			w.flush()
		case <-ctx.Done():
			w.flush()
			closeFile(w.events)
			closeFile(w.checkpoint)
			return
		}
	}
}

func closeFile(f vfs.File) {
	if f != nil {
		_ = f.Close() // Any write error has already been reported.
	}
}

func (w *writer) flush() {
	err := errors.Join(w.saveCheckpoint(), w.append(), w.sync())
	if err != nil && !w.failing.Load() {
		w.opts.Logger.Warn("cannot store the event history; new events will be lost at a restart", slog.Any("err", err))
	}
	w.failing.Store(err != nil)
}

// append writes the events that are not in the file yet. After an error, the next call overwrites whatever part
// of them was written.
func (w *writer) append() error {
	events := w.opts.Journal.Since(w.written)
	if len(events) == 0 {
		return nil
	}
	if err := w.open(); err != nil {
		return err
	}

	// The empty line separates the batch from a line that a crash left incomplete.
	lines := []byte("\n")
	for _, e := range events {
		// Anyone who can reach the port can cause these, and could push everything else out of the history.
		if e.Fact.Kind() == journal.KindRequestRefused {
			continue
		}

		payload, err := json.Marshal(e.Encode(w.opts.Member))
		if err != nil {
			return err
		}
		lines = appendLine(lines, payload)
	}

	if len(lines) > 1 {
		if _, err := w.events.WriteAt(lines, w.size); err != nil {
			return err
		}
		w.size += int64(len(lines))
		w.unsynced = true
	}
	w.written = events[len(events)-1].ID
	return nil
}

// open makes w.events a file with space for more events.
func (w *writer) open() error {
	if w.events != nil && w.size >= w.fileBytes {
		if err := w.rotate(); err != nil {
			return err
		}
	}
	if w.events != nil {
		return nil
	}

	f, err := w.opts.FS.OpenReadWrite(w.path(w.opts.Names.Events), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && info.Size() == 0 {
		err = durable.SyncDir(w.opts.FS, w.opts.Dir)
	}
	if err != nil {
		closeFile(f)
		return err
	}

	w.events = f
	w.size = info.Size()
	return w.open() // The previous process may have filled it.
}

func (w *writer) rotate() error {
	if err := w.sync(); err != nil {
		return err
	}
	closeFile(w.events)
	w.events = nil

	w.disk <- struct{}{}
	defer func() { <-w.disk }()
	return durable.Rename(w.opts.FS, w.path(w.opts.Names.Events), w.path(w.opts.Names.OldEvents))
}

func (w *writer) sync() error {
	if !w.unsynced {
		return nil
	}
	w.unsynced = false
	return w.events.Sync()
}

// saveCheckpoint overwrites the checkpoint. It does not sync it, because an idle member would then flush its disk
// every second.
func (w *writer) saveCheckpoint() error {
	payload := w.opts.Checkpoint()
	if payload == nil {
		return nil
	}

	if w.checkpoint == nil {
		f, err := w.opts.FS.OpenReadWrite(w.path(w.opts.Names.Checkpoint), vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		w.checkpoint = f
	}
	_, err := w.checkpoint.WriteAt(appendLine(nil, payload), 0)
	return err
}
