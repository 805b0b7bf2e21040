package bundle

import (
	"bytes"
	"os"
	"slices"
)

// Former returns the installation that puts back what Apply would replace, or nil if the directory has no whole one to return to.
func (in *Installation) Former() *Installation {
	manifest, err := Installed(in.Dir)
	if err != nil {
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
	return &Installation{Dir: in.Dir, Bundle: b, Changed: in.Changed, paths: in.paths}
}
