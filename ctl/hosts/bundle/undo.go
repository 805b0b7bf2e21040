package bundle

import (
	"bytes"
	"os"
	"slices"
)

// Former returns an installation that rolls back Apply, or nil if the directory has no complete installation
// to return to. It must be called before Apply.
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

	// A host that was set up by hand keeps its private key in a separate file. The rollback writes the chain
	// and the key to both files.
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
