package bundle

import (
	"errors"
	"os"
	"path/filepath"
	"time"
)

// Former is a directory as it was before an Installation.
type Former struct {
	Installation
	modified time.Time // of the settings
}

// Former returns what Apply would replace, or nil if the directory has no whole installation to return to.
func (in *Installation) Former() *Former {
	manifest, err := Installed(in.Dir)
	info, statErr := os.Stat(filepath.Join(in.Dir, Settings))
	if errors.Join(err, statErr) != nil {
		return nil
	}

	b := &Bundle{Manifest: manifest, Files: map[string][]byte{}}
	for _, name := range in.Changed {
		b.Files[name], err = os.ReadFile(filepath.Join(in.Dir, name))
		if err != nil {
			return nil
		}
	}
	return &Former{Installation{Dir: in.Dir, Bundle: b, Changed: in.Changed}, info.ModTime()}
}

// Restore puts the files back. The settings get their former time too, by which a later start sees that they have not changed.
func (f *Former) Restore(group int) error {
	if err := f.Apply(group); err != nil {
		return err
	}
	return os.Chtimes(filepath.Join(f.Dir, Settings), time.Time{}, f.modified)
}
