package setup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// recordVersion is the newest version of RecordFile that this program reads.
const recordVersion = 1

// record is the content of RecordFile: everything that the last bundles were built from. The files next to it
// are the operator's working copies, and edits to them reach the bundles only through TakeEdits or
// TakeRevocations. It is a separate file because earlier versions would drop it from StateFile.
type record struct {
	Version int    `json:"version"`
	Serial  uint64 `json:"serial"`
	edition.Lineage
	bundle.Traits

	// Files is keyed by file name within the directory.
	Files map[string][]byte `json:"files"`
	// Spare lists the members whose certificates in Files are not the ones in use. See bundle.Manifest.
	Spare []string `json:"spare,omitempty"`
	// Revoked is as in bundle.Manifest.
	Revoked []string `json:"revoked,omitempty"`
	// Imported lists the ids of grants imported from an earlier version's bundles, until members are seen to
	// accept them.
	Imported []string `json:"imported,omitempty"`
	// SettingsSince is the edition that last changed the settings, or empty if it is unknown.
	SettingsSince string `json:"settings_since,omitempty"`
	// Renewal is reset once the members are seen using the certificates in Files.
	Renewal Renewal `json:"renewal,omitzero"`
}

// Renewal describes certificates that were issued for all members.
type Renewal struct {
	At time.Time `json:"at"`
	// Expired is set if the previous certificates had expired, so the members may be unreachable until they
	// have the new ones.
	Expired bool `json:"expired,omitempty"`
}

// loadRecord reads RecordFile, or reconstructs it if an earlier version wrote the bundles.
func (d *Dir) loadRecord() error {
	text, err := d.Read(RecordFile)
	if errors.Is(err, fs.ErrNotExist) {
		return d.importRecord()
	}
	if err != nil {
		return err
	}

	if json.Unmarshal(text, &d.record) != nil || d.record.Files == nil { // The error could quote a secret.
		return fmt.Errorf("%s is corrupt; %w", d.File(RecordFile), ErrNeedsRefresh)
	}
	if d.record.Version > recordVersion {
		return fmt.Errorf("%s has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", d.File(RecordFile), d.record.Version, recordVersion)
	}

	// StateFile is always written first. If it is behind, someone has copied older files over the directory,
	// and they would be mistaken for edits.
	if d.record.Serial > d.Serial {
		return fmt.Errorf("%s is older than %s, so the directory mixes files from two copies; %w", d.File(StateFile), RecordFile, ErrNeedsRefresh)
	}
	if !d.Recorded && d.record.Serial < d.Serial {
		return d.importRecord()
	}
	if !d.Recorded {
		d.followMembers()
	}
	return nil
}

// importRecord rebuilds the record from the bundles in the directory. If they were deleted, it falls back to
// the operator's files.
func (d *Dir) importRecord() error {
	former := d.record
	d.record = record{Traits: former.Traits, Revoked: former.Revoked, Files: map[string][]byte{}}

	var newest *bundle.Bundle
	for _, m := range d.Members {
		b := d.readBundle(m.Name)
		if b == nil {
			d.record.Files[CertificateFile(m.Name)], _ = d.Read(CertificateFile(m.Name)) // Check reports a missing one.
			continue
		}

		d.record.Files[CertificateFile(m.Name)] = b.Files[bundle.Certificate]
		if b.Spare {
			d.record.Spare = append(d.record.Spare, m.Name)
		}
		if newest == nil || b.Serial > newest.Serial {
			newest = b
		}
	}

	if newest != nil && newest.Inferred {
		for _, grant := range newest.Credentials().Beyond(credential.Set{}) {
			d.record.Imported = append(d.record.Imported, grant.ID)
		}
	}
	if newest == nil {
		// These files may have been edited, so they need not match a host with the last serial number.
		newest = &bundle.Bundle{Manifest: bundle.Manifest{Serial: d.Serial + 1}, Files: map[string][]byte{}}
		for _, name := range bundle.SharedFiles() {
			content, err := d.Read(name)
			if err != nil {
				return fmt.Errorf("%s cannot be read; %w", d.File(name), ErrNeedsRefresh)
			}
			newest.Files[name] = content
		}
		newest.Seal()
		newest.Convert()
	}

	if err := d.record.take(newest); err != nil {
		return fmt.Errorf("%s: %w", d.File(bundle.Settings), err)
	}
	if !newest.Inferred {
		d.record.Lineage = d.record.After(former.Lineage)
		return nil
	}

	// The files may have returned to an earlier state. If their hash became the hosts' edition again, any
	// copy with that hash in its lineage could undo later revocations.
	if former.Edition != "" {
		d.record.Lineage = former.Next(d.record.Lineage)
	}
	d.followMembers()
	return nil
}

// readBundle returns member's bundle from the directory, or nil if it is missing, incomplete or from another
// cluster.
func (d *Dir) readBundle(member string) *bundle.Bundle {
	archive, err := os.ReadFile(d.BundlePath(member))
	if err != nil {
		return nil
	}

	b, err := bundle.Read(bytes.NewReader(archive))
	if err != nil || b.Origin != d.Origin {
		return nil
	}
	return b
}

// take copies b's shared files and lineage into r.
func (r *record) take(b *bundle.Bundle) (err error) {
	r.Lineage = b.Lineage
	for _, name := range bundle.SharedFiles() {
		r.Files[name] = b.Files[name]
	}
	if b.Inferred { // A 0.4.0 bundle has no other traits, so keep the record's.
		r.FormerSettings = b.FormerSettings
		return nil
	}

	r.Traits = b.Traits
	r.Revoked = b.Revoked
	r.Files[bundle.Settings], err = memberlist.Paste(b.Files[bundle.Settings], []byte(b.List))
	return err
}

func (d *Dir) saveRecord() error {
	d.record.Version = recordVersion
	d.record.Serial = d.Serial
	text, err := json.MarshalIndent(d.record, "", "  ")
	if err != nil {
		return err
	}
	return d.Write(RecordFile, append(text, '\n'))
}

// Lineage returns the last bundles' edition and its ancestors.
func (d *Dir) Lineage() edition.Lineage { return d.record.Lineage }

// Written returns the bundles' version of the named file, including changes made since Open, or nil if there
// is none.
func (d *Dir) Written(name string) []byte { return d.record.Files[name] }

// Draft returns the operator's working copy of the named file, including changes made since Open.
func (d *Dir) Draft(name string) ([]byte, error) {
	if content, staged := d.staged[name]; staged {
		return content, nil
	}
	return d.Read(name)
}

// Put replaces both the operator's working copy of the named file and the bundles' version. Publish stores
// them.
func (d *Dir) Put(name string, content []byte) {
	d.stage(name, content)
	d.setWritten(name, content)
}

// PutOwn replaces the operator's copy of the named file, without affecting the bundles. Publish stores it.
func (d *Dir) PutOwn(name string, content []byte) { d.stage(name, content) }

// Edit applies change separately to the bundles' version of the named file and to the operator's working
// copy, so that the operator's own edits stay out of the bundles. Publish stores both.
func (d *Dir) Edit(name string, change func([]byte) ([]byte, error)) error {
	draft, err := d.Draft(name)
	if err != nil {
		return err
	}
	edited, err := change(draft)
	if err != nil {
		return fmt.Errorf("%s: %w", d.File(name), err)
	}
	written, err := change(d.Written(name))
	if err != nil {
		return fmt.Errorf("%s: %w", d.File(RecordFile), err)
	}

	if !bytes.Equal(edited, draft) {
		d.stage(name, edited)
	}
	d.setWritten(name, written)
	return nil
}

func (d *Dir) stage(name string, content []byte) {
	if d.staged == nil {
		d.staged = map[string][]byte{}
	}
	d.staged[name] = content
}

// setWritten updates a file in the record, and notes whether that requires a new edition.
func (d *Dir) setWritten(name string, content []byte) {
	former := d.record.Files[name]
	d.record.Files[name] = content

	if name != bundle.Settings {
		d.changed = d.changed || !bytes.Equal(former, content)
	} else if !bytes.Equal(memberlist.Rest(former), memberlist.Rest(content)) {
		d.changed = true
		d.reconfigured = true
	}
}

// Edits returns the files that the operator has changed since the bundles were written.
func (d *Dir) Edits() (names []string) {
	all := bundle.SharedFiles()
	for _, m := range d.Members {
		all = append(all, CertificateFile(m.Name))
	}

	for _, name := range all {
		if draft, err := d.Draft(name); err == nil && !bytes.Equal(draft, d.Written(name)) {
			names = append(names, name)
		}
	}
	return names
}

// TakeEdits puts the files that the operator has changed into the next bundles.
func (d *Dir) TakeEdits() error {
	for _, name := range bundle.SharedFiles() {
		content, err := d.Draft(name)
		if err != nil {
			return err
		}
		d.setWritten(name, content)
	}

	for _, m := range d.Members {
		name := CertificateFile(m.Name)
		content, err := d.Draft(name)
		if errors.Is(err, fs.ErrNotExist) && d.IsSpare(m.Name) {
			continue
		}
		if err != nil {
			return err
		}
		if !bytes.Equal(content, d.Written(name)) {
			d.PutCertificate(m.Name, content)
		}
	}

	return d.followScheme()
}

// Absorb records that the directory has adopted some hosts' local edits, so that the next bundles may
// overwrite them. edits holds ids from bundle.Bundle.Edits. Publish stores them.
func (d *Dir) Absorb(edits []string) {
	d.record.Absorbed = union(d.record.Absorbed, edits)
	d.changed = true
}

// Reconfigures reports whether the next bundles change the settings of a member whose current edition is
// installed, which may be empty.
func (d *Dir) Reconfigures(installed string) bool {
	if d.reconfigured {
		return true
	}

	editions := append(slices.Clip(d.record.Replaces), d.record.Edition)
	at := slices.Index(editions, installed)
	return at >= 0 && at < slices.Index(editions, d.record.SettingsSince)
}
