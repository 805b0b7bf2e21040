package snapshot

import (
	"errors"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// pushBytes is how much of a file is written before its write-back starts. At a low rate the disk then never
	// has a long queue, so syncs of other writers wait only briefly. At a high rate, each push covers all data
	// that arrived during the previous one.
	pushBytes = 256 << 10
	// maxBehind bounds the data that was written but is not on the disk yet.
	maxBehind = 256 << 20
	// fileBytes is added to the size of a file while it is synced, so that the number of small files is bounded
	// too.
	fileBytes = 128 << 10
	// diskCalls is the maximum number of concurrent disk calls. Calls that wait for the file system's journal
	// share its next commit.
	diskCalls = 4
)

// writeback makes files durable while the transfer that fills them continues. Its methods are called by one
// goroutine, whose last call must be wait.
type writeback struct {
	slots chan struct{} // an element for each disk call in progress; nil: foreground, the owner makes the calls
	tasks sync.WaitGroup
	room  sync.Cond // signals that behind has decreased or err was set

	// mu also guards the fields of every landing.
	mu struct {
		sync.Mutex
		behind int64
		err    error // the first disk error
	}
}

// newWriteback returns a writeback. With foreground, the owner waits for every call.
func newWriteback(foreground bool) *writeback {
	w := &writeback{}
	w.room.L = &w.mu
	if !foreground {
		w.slots = make(chan struct{}, diskCalls)
	}
	return w
}

// landing is a file that is being received and written back.
type landing struct {
	vfs.File
	pushes sync.WaitGroup // of the task that pushes it

	written, pushed int64
	pushing, whole  bool
}

// wrote records n more bytes written to f, and waits while more than maxBehind is not on the disk. It returns the
// error of an earlier call.
func (w *writeback) wrote(f *landing, n int) error {
	if w.slots == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f.written += int64(n)
	w.mu.behind += int64(n)
	if !f.pushing && f.written-f.pushed >= pushBytes {
		f.pushing = true
		f.pushes.Add(1)
		w.tasks.Go(func() { w.push(f) })
	}
	for w.mu.behind > maxBehind && w.mu.err == nil {
		w.room.Wait()
	}
	return w.mu.err
}

// push writes back the data of f until little is left, or the file is complete.
func (w *writeback) push(f *landing) {
	defer f.pushes.Done()
	for {
		w.mu.Lock()
		from, to := f.pushed, f.written
		if to-from < pushBytes || f.whole || w.mu.err != nil {
			f.pushing = false
			w.mu.Unlock()
			return
		}
		f.pushed = to
		w.mu.Unlock()
		w.call(to-from, func() error {
			_, err := f.SyncTo(to)
			return err
		})
	}
}

// end makes the complete file f durable and closes it.
func (w *writeback) end(f *landing) error {
	if w.slots == nil {
		return errors.Join(f.Sync(), f.Close())
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f.whole = true
	w.mu.behind += fileBytes
	w.tasks.Go(func() {
		f.pushes.Wait() // before taking a slot, which the pushes need
		w.call(f.written-f.pushed+fileBytes, func() error { return errors.Join(f.Sync(), f.Close()) })
	})
	return w.mu.err
}

// call executes a disk call that writes back the given number of bytes.
func (w *writeback) call(bytes int64, call func() error) {
	w.slots <- struct{}{}
	err := call()
	<-w.slots
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.behind -= bytes
	if w.mu.err == nil {
		w.mu.err = err
	}
	w.room.Signal()
}

// wait waits for all calls and returns the first error.
func (w *writeback) wait() error {
	w.tasks.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.err
}

// abandon closes a file that will be rewritten or removed.
func (f *landing) abandon() {
	f.pushes.Wait()
	_ = f.Close()
}
