package bundle

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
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
		b.Files[name], err = os.ReadFile(in.path(name))
		if err != nil {
			return nil
		}
	}

	// A host that was set up by hand has the private key in a file of its own, and gets both parts back in each.
	if key := in.path(PrivateKey); b.Files[Certificate] != nil && key != in.path(Certificate) && !bytes.Contains(b.Files[Certificate], []byte("PRIVATE KEY")) {
		text, err := os.ReadFile(key)
		if err != nil {
			return nil
		}
		b.Files[Certificate] = slices.Concat(b.Files[Certificate], []byte("\n"), text)
		b.Sums[Certificate] = sum(b.Files[Certificate])
	}
	return &Former{Installation{Dir: in.Dir, Bundle: b, Changed: in.Changed, paths: in.paths}, info.ModTime()}
}

// Restore puts the files back. The settings get their former time too, by which a later start sees that they have not changed.
func (f *Former) Restore(group int) error {
	if err := f.Apply(group); err != nil {
		return err
	}
	return os.Chtimes(filepath.Join(f.Dir, Settings), time.Time{}, f.modified)
}
