package setup

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/config"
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
			Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, CreateUntil: d.CreateUntil, Member: m,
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

	c, err := d.settingsOf(m)
	if err != nil {
		return nil, err
	}
	b.Joins = !c.Declared

	for _, other := range d.Members {
		if other != m && len(b.Seeds) < api.MaxSeeds {
			b.Seeds = append(b.Seeds, other.URL())
			b.Seed = b.Seeds[0]
		}
	}
	return b, nil
}

// settingsOf reads tidal.yaml as m would. A mistake in it would otherwise show only at the next restart of the member.
func (d *Dir) settingsOf(m bundle.Member) (*config.Config, error) {
	flags := config.Flags{Config: d.File(bundle.Settings), Name: m.Name, AdvertiseHTTP: m.HTTPAddr, AdvertiseGRPC: m.GRPCAddr}
	return config.Load(flags, func(string) string { return "" })
}

// Check returns an error if a bundle cannot be written, or a member would refuse its keys or its certificate.
func (d *Dir) Check(now time.Time) error {
	for _, m := range d.Members {
		b, err := d.Bundle(m)
		if err != nil {
			return err
		}
		if err := verify(m, b.Files[bundle.Certificate], b.Files[bundle.Authorities], now); err != nil {
			return fmt.Errorf("%s: %w", d.File(CertificateFile(m.Name)), err)
		}
		if err := d.CheckShared(m); err != nil {
			return err
		}
	}
	return nil
}

// CheckShared returns an error if m would refuse the settings, the files with keys, or the key of the operator.
func (d *Dir) CheckShared(m bundle.Member) error {
	if _, err := d.settingsOf(m); err != nil {
		return err
	}
	if runtime.GOOS == "windows" { // Package auth refuses the modes that all files have there.
		return nil
	}
	if _, err := auth.ReadPeerKeys(d.File(bundle.PeerKeys)); err != nil {
		return err
	}
	keys, err := auth.LoadKeys(d.File(bundle.APIKeys), "")
	if err != nil {
		return err
	}

	secret, err := keyfile.Read(d.File(bundle.OperatorKey), keyfile.MaxBytes)
	if err != nil {
		return err
	}
	if _, known := keys.Find(strings.TrimSpace(string(secret))); !known {
		return fmt.Errorf("%s lacks the key in %s, so the members would refuse tidalctl", d.File(bundle.APIKeys), bundle.OperatorKey)
	}
	return nil
}
