package setup

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/filelock"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/config"
)

// writeLock is the lock file that stops two commands from writing bundles at once. It is only held while
// writing.
const writeLock = ".write.lock"

// WriteBundles calls TakeEdits and then Publish.
func (d *Dir) WriteBundles() error {
	if err := d.TakeEdits(); err != nil {
		return err
	}
	return d.Publish()
}

// Publish saves the changes made since Open, and writes every member's bundle with the next serial number.
// After an error, the directory must be reopened.
func (d *Dir) Publish() error {
	lock, err := d.lock()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	d.Serial++
	d.Recorded = true
	if d.changed {
		d.record.Lineage = d.record.Next()
	}
	after := d.inFiles()
	d.record.Revoked = bundle.Revoke(d.record.Revoked, d.before, after)
	d.before = after
	if d.reconfigured {
		d.record.SettingsSince = d.record.Edition
		d.record.FormerSettings = ""
	}

	archives := map[string][]byte{}
	for _, m := range d.Members {
		b, err := d.Bundle(m)
		if err != nil {
			return err
		}
		archives[filepath.Base(d.BundlePath(m.Name))], err = b.Encode()
		if err != nil {
			return fmt.Errorf("the bundle of %s: %w", m.Name, err)
		}
	}
	d.stage(ClientTrust, d.clientTrust())

	// Write the operator's files first: if the record were ahead of them after a crash, a revoked key would
	// look like an edit. Save the serial number before the bundles, so that it is never reused for a
	// different bundle.
	if err := d.writeAll(d.staged); err != nil {
		return err
	}
	if err := d.Save(); err != nil {
		return err
	}
	if err := d.saveRecord(); err != nil {
		return err
	}

	d.staged, d.changed, d.reconfigured = nil, false, false
	return errors.Join(d.writeAll(archives), d.deleteLeftovers())
}

func (d *Dir) writeAll(files map[string][]byte) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := os.MkdirAll(filepath.Dir(d.File(name)), 0o700); err != nil {
			return err
		}
		if err := d.Write(name, files[name]); err != nil {
			return err
		}
	}
	return nil
}

// deleteLeftovers deletes the files that the changes have made obsolete.
func (d *Dir) deleteLeftovers() (err error) {
	for _, name := range d.obsolete {
		err = errors.Join(err, d.Delete(name))
	}
	d.obsolete = nil
	return err
}

// lock acquires writeLock. It fails if another command has written bundles since Open, because d would undo
// those changes.
func (d *Dir) lock() (io.Closer, error) {
	file, err := os.OpenFile(d.File(writeLock), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}

	locked, err := filelock.Wait(file, 5*time.Second)
	stored, unreadable := openState(d.Path)
	if overtaken := unreadable == nil && stored.Serial > d.Serial; err == nil && (!locked || overtaken) {
		err = fmt.Errorf("another command has written bundles in %s in the meantime; rerun this one", d.Path)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// whileLocked calls write, which saves d's state, while holding the lock from d.lock.
func (d *Dir) whileLocked(write func() error) error {
	lock, err := d.lock()
	if err != nil {
		return err
	}
	return errors.Join(write(), lock.Close())
}

// Shared returns the part of the next bundles that is the same for all members.
func (d *Dir) Shared() *bundle.Bundle {
	b := &bundle.Bundle{
		Manifest: bundle.Manifest{
			Cluster: d.Name, Origin: d.Origin, Serial: d.Serial, CreateUntil: d.CreateUntil, LifetimeHours: d.LifetimeHours,
			Lineage: d.record.Lineage, Traits: d.record.Traits, Revoked: d.record.Revoked,
		},
		Files: map[string][]byte{},
	}
	for _, name := range bundle.SharedFiles() {
		b.Files[name] = d.Written(name)
	}
	return b
}

// Bundle builds m's bundle from the directory's current state.
func (d *Dir) Bundle(m bundle.Member) (*bundle.Bundle, error) {
	b := d.Shared()
	b.Member = m
	b.Spare = d.IsSpare(m.Name)
	b.Files[bundle.Certificate] = d.Written(CertificateFile(m.Name))
	if !b.Spare && len(b.Files[bundle.Certificate]) == 0 {
		return nil, fmt.Errorf("%s is missing; tidalctl rotate certificates issues a new one", d.File(CertificateFile(m.Name)))
	}

	list, err := memberlist.Cut(b.Files[bundle.Settings])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}
	b.List = string(list)

	// The initial members bootstrap the cluster without the later ones, which wait for "tidalctl join".
	b.Files[bundle.Settings], err = memberlist.Remove(b.Files[bundle.Settings], d.record.Later...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}
	c, err := d.settingsOf(m, b.Files[bundle.Settings])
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

// settingsOf parses the tidal.yaml in text as m would, to catch mistakes that would otherwise only surface
// when the member restarts.
func (d *Dir) settingsOf(m bundle.Member, text []byte) (*config.Config, error) {
	flags := config.Flags{Name: m.Name, AdvertiseHTTP: m.HTTPAddr, AdvertiseGRPC: m.GRPCAddr}
	return config.Parse(d.File(bundle.Settings), text, flags, func(string) string { return "" })
}

// Check returns an error if any member would reject the settings, keys or certificate in its next bundle.
func (d *Dir) Check(now time.Time) error {
	for _, m := range d.Members {
		// Check the full file, so that line numbers in errors match the operator's copy.
		if _, err := d.settingsOf(m, d.Written(bundle.Settings)); err != nil {
			return err
		}
		if _, err := d.Bundle(m); err != nil {
			return err
		}
	}

	if err := d.CheckCertificates(d.Written(bundle.Authorities), now); err != nil {
		return err
	}
	return d.checkKeys()
}

// checkKeys returns an error if a member would reject the key files or the operator's key.
func (d *Dir) checkKeys() error {
	if size := len(d.Written(bundle.PeerKeys)); size == 0 || size%auth.PeerKeyBytes != 0 {
		return fmt.Errorf("%s has %d bytes; expected %d for each key", d.File(bundle.PeerKeys), size, auth.PeerKeyBytes)
	}
	if _, err := auth.ParseKeys(d.Written(bundle.APIKeys)); err != nil {
		return fmt.Errorf("%s: %w", d.File(bundle.APIKeys), err)
	}
	if !credential.KeyFileOf(d.Written(bundle.APIKeys)).Has(d.OperatorKey()) {
		return fmt.Errorf("%s lacks the key in %s, so the members would refuse tidalctl", d.File(bundle.APIKeys), bundle.OperatorKey)
	}
	return nil
}

// CheckKeyFiles returns an error if the operator's key files are readable by others, or too large for a
// member.
func (d *Dir) CheckKeyFiles() error {
	if runtime.GOOS == "windows" { // Package auth would reject the modes that Windows reports for all files.
		return nil
	}

	_, peerErr := auth.ReadPeerKeys(d.File(bundle.PeerKeys))
	_, apiErr := auth.LoadKeys(d.File(bundle.APIKeys), "")
	return errors.Join(peerErr, apiErr)
}

// OperatorKey returns the API key that tidalctl sends on the hosts.
func (d *Dir) OperatorKey() string { return keyfile.ClientKey(d.Written(bundle.OperatorKey)) }
