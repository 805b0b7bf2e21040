package member

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// asides tracks the directories that restores have left on this host. They are separate from a quarantine's old data,
// which a reseed deletes when it needs the space, because they may be the only copy of writes after a restore's target.
type asides struct {
	find func() []aside.Dir // nil if the member has no host of its own

	mu   sync.Mutex // held while the directories are listed or removed
	seen atomic.Pointer[[]datadir.Kept]
}

// now returns the directories as they were last listed. It does not block.
func (a *asides) now() []datadir.Kept {
	if seen := a.seen.Load(); seen != nil {
		return *seen
	}
	return nil
}

func (a *asides) refresh() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.refreshLocked()
}

func (a *asides) refreshLocked() {
	if a.find == nil {
		return
	}

	var all []datadir.Kept
	for _, dir := range a.find() {
		k := datadir.Kept{Name: dir.Path, Reason: api.KeptByRestore}
		if !dir.SetAside.IsZero() {
			k.Since = dir.SetAside.UnixMilli()
		}

		// Old data does not change, so it is measured once. A copy of a backup may still be growing.
		if i := slices.IndexFunc(a.now(), named(k.Name)); i >= 0 && k.Since != 0 {
			k.Bytes = a.now()[i].Bytes
		}
		if k.Bytes == 0 {
			k.Bytes = dir.Size()
		}
		all = append(all, k)
	}
	a.seen.Store(&all)
}

func named(name string) func(datadir.Kept) bool {
	return func(k datadir.Kept) bool { return k.Name == name }
}

// ClearKept deletes the old data of quarantines and restores, and returns what it has deleted. A restore's directories
// are usually outside the service's sandbox. They then remain in Status, and that is not an error.
func (m *Member) ClearKept() ([]datadir.Kept, error) {
	cleared, err := m.Local.ClearKept()
	if err != nil {
		return cleared, err
	}
	return append(cleared, m.clearAsides()...), nil
}

func (m *Member) clearAsides() (cleared []datadir.Kept) {
	a := &m.asides
	a.mu.Lock()
	defer a.mu.Unlock()

	a.refreshLocked()
	before := a.now()
	for _, k := range before {
		if err := m.removeUnused(k.Name); err != nil {
			m.log.Info("a restore's old data must be removed by root", slog.String("path", k.Name), slog.Any("err", err))
		}
	}
	a.refreshLocked()

	var event journal.KeptCleared
	for _, k := range before {
		if !slices.ContainsFunc(a.now(), named(k.Name)) {
			cleared = append(cleared, k)
			event.Dirs++
			event.Bytes += k.Bytes
		}
	}
	if event.Dirs > 0 {
		m.opts.Journal.Add(event)
	}
	return cleared
}

// removeUnused removes dir, unless an operator has started a member on it, for example to export the writes that a
// restore has left out.
func (m *Member) removeUnused(dir string) error {
	lock, err := m.opts.FS.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(dir), lock.Close())
}
