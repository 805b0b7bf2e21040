package copies

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/tidaldb/tidal/daemon/datadir"
)

// Kept lists the copies retained from before a shard reset. Name is each copy's path. Since is the time of
// its oldest file, because a returning member writes to its outdated copy before moving it aside.
func (m *Manager) Kept() ([]datadir.Kept, error) {
	disk := m.opts.FS
	root := disk.PathJoin(m.opts.Dir, kept)
	names, err := disk.List(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	var all []datadir.Kept
	for _, name := range names {
		k := datadir.Kept{Name: disk.PathJoin(root, name)}
		files, _ := disk.List(k.Name) // On error, Since stays 0 (unknown).
		for _, file := range files {
			if info, err := disk.Stat(disk.PathJoin(k.Name, file)); err == nil {
				changed := info.ModTime().UnixMilli()
				k.Since = min(cmp.Or(k.Since, changed), changed)
			}
		}
		all = append(all, k)
	}
	return all, err
}
