package outbox

import (
	"errors"
	"log/slog"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// maxReopenWait is the maximum number of Tidy calls that a failed outbox skips between attempts to reopen.
const maxReopenWait = 7

// load merges the newest file's operations into memory, and rewrites the result to a new file. REQUIRES: io
// held, or exclusive access to b.
func (b *Box) load() error {
	if err := b.opts.CheckOwner(); err != nil {
		return err
	}

	fs, dir := b.opts.FS, b.opts.Dir
	numbers, err := listFiles(fs, dir)
	if err != nil || len(numbers) == 0 && b.pending.Load() == 0 {
		return err
	}
	if len(numbers) > 0 {
		newest := numbers[len(numbers)-1]
		b.io.number = max(b.io.number, newest)
		runs, err := readFile(fs, fs.PathJoin(dir, fileName(newest)))
		if err := errors.Join(err, b.adopt(runs)); err != nil {
			return err
		}
	}
	return b.rewrite()
}

// adopt stores the operations in runs that are neither stored nor delivered yet. REQUIRES: io held, or
// exclusive access to b.
func (b *Box) adopt(runs []command.Outbox) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, run := range runs {
		c, ops := b.chainLocked(run.Origin, run.Owner), opsOf(run)
		fresh, forked := novel(run.Origin, c.ops, ops, b.mu.delivered[run.Origin])
		if forked != nil || c.forked != "" { // The log has different operations at these positions, so keep them all.
			var err error
			fresh, err = novel(run.Origin, c.ops, ops, entity.Delivered{})
			if err != nil {
				if len(c.ops) == 0 {
					delete(b.mu.chains, run.Origin)
				}
				return err
			}
		}
		if b.publishLocked(c, fresh); len(c.ops) == 0 {
			delete(b.mu.chains, run.Origin)
		} else if forked != nil && c.forked == "" {
			b.forkLocked(c, forked.Error())
		}
		b.io.clock.Advance(ops[len(ops)-1].Stamp)
	}
	return nil
}

// reopen recovers the outbox from the error failed, as a restart would, if an attempt is due. It never
// appends to the old file, whose contents may exist only in the page cache. Later operations get a new
// origin, because the failed write may have used the old origin's next sequence numbers. REQUIRES: io held.
func (b *Box) reopen(failed error) {
	if errors.Is(failed, ErrClosed) {
		return
	}
	if b.io.wait > 0 {
		b.io.wait--
		return
	}
	if old := b.io.file; old != nil {
		b.io.file = nil
		_ = old.f.Close() // it has failed already
	}
	origin, err := ident.MakeIncarnation(b.opts.Rand)
	if err == nil {
		err = b.load()
	}
	if err != nil {
		b.io.backoff = min(2*b.io.backoff+1, maxReopenWait)
		b.io.wait, err = b.io.backoff, &FailedError{Err: err}
	} else {
		b.io.origin, b.io.seq, b.io.hash, b.io.backoff = origin, 0, [16]byte{}, 0
		b.log.Info("outbox opened again", slog.String("dir", b.opts.Dir))
	}
	b.mu.Lock()
	b.mu.err = err
	b.mu.Unlock()
	b.opts.OnChange()
}
