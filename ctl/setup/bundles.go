package setup

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

// WriteBundles writes the bundle of every member from the files as they are now, with the next serial number.
func (d *Dir) WriteBundles() error {
	d.Serial++
	archives := map[string][]byte{}
	for _, m := range d.Members {
		b, err := d.Bundle(m)
		if err != nil {
			return err
		}
		archives[m.Name], err = b.Encode()
		if err != nil {
			return fmt.Errorf("the bundle of %s: %w", m.Name, err)
		}
	}

	// The serial number is stored first, so that no two different bundles of a member have the same one.
	if err := d.Save(); err != nil {
		return err
	}
	for name, archive := range archives {
		if err := d.Write(filepath.Base(d.BundlePath(name)), archive); err != nil {
			return err
		}
	}
	return nil
}

// Bundle returns the bundle of m from the files as they are now.
func (d *Dir) Bundle(m bundle.Member) (*bundle.Bundle, error) {
	b := &bundle.Bundle{
		Manifest: bundle.Manifest{
			Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, CreateUntil: d.CreateUntil,
			Member: m, Joins: !slices.Contains(d.Founders, m.Name),
		},
		Files: map[string][]byte{},
	}

	for _, name := range bundle.Files() {
		source := name
		if name == bundle.Certificate {
			source = CertificateFile(m.Name)
		}

		content, err := d.Read(source)
		if err != nil {
			return nil, err
		}
		b.Files[name] = content
	}
	return b, nil
}
