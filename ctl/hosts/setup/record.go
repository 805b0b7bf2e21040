package setup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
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
func (tx *Tx) loadRecord() error {
	text, err := tx.Read(RecordFile)
	if errors.Is(err, fs.ErrNotExist) {
		return tx.importRecord()
	}
	if err != nil {
		return err
	}

	if json.Unmarshal(text, &tx.record) != nil || tx.record.Files == nil { // The error could quote a secret.
		return fmt.Errorf("%s is corrupt; %w", tx.File(RecordFile), ErrNeedsRefresh)
	}
	if tx.record.Version > recordVersion {
		return fmt.Errorf("%s has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", tx.File(RecordFile), tx.record.Version, recordVersion)
	}

	// StateFile is always written first. If it is behind, someone has copied older files over the directory,
	// and they would be mistaken for edits.
	if tx.record.Serial > tx.Serial {
		return fmt.Errorf("%s is older than %s, so the directory mixes files from two copies; %w", tx.File(StateFile), RecordFile, ErrNeedsRefresh)
	}
	if !tx.Recorded && tx.record.Serial < tx.Serial {
		return tx.importRecord()
	}
	if !tx.Recorded {
		tx.followMembers()
	}
	return nil
}

// importRecord rebuilds the record from the bundles in the directory. If they were deleted, it falls back to
// the operator's files.
func (tx *Tx) importRecord() error {
	former := tx.record
	tx.record = record{Traits: former.Traits, Revoked: former.Revoked, Files: map[string][]byte{}}

	var newest *bundle.Bundle
	for _, m := range tx.Members {
		b := tx.readBundle(m.Name)
		if b == nil {
			tx.record.Files[CertificateFile(m.Name)], _ = tx.Read(CertificateFile(m.Name)) // Check reports a missing one.
			continue
		}

		tx.record.Files[CertificateFile(m.Name)] = b.Files[bundle.Certificate]
		if b.Spare {
			tx.record.Spare = append(tx.record.Spare, m.Name)
		}
		if newest == nil || b.Serial > newest.Serial {
			newest = b
		}
	}

	if newest != nil && newest.Inferred {
		for _, grant := range newest.Credentials().Beyond(credential.Set{}) {
			tx.record.Imported = append(tx.record.Imported, grant.ID)
		}
	}
	if newest == nil {
		// These files may have been edited, so they need not match a host with the last serial number.
		newest = &bundle.Bundle{Manifest: bundle.Manifest{Serial: tx.Serial + 1}, Files: map[string][]byte{}}
		for _, name := range bundle.SharedFiles() {
			content, err := tx.Read(name)
			if err != nil {
				return fmt.Errorf("%s cannot be read; %w", tx.File(name), ErrNeedsRefresh)
			}
			newest.Files[name] = content
		}
		newest.Seal()
		newest.Convert()
	}

	if err := tx.record.take(newest); err != nil {
		return fmt.Errorf("%s: %w", tx.File(bundle.Settings), err)
	}
	if !newest.Inferred {
		tx.record.Lineage = tx.record.After(former.Lineage)
		return nil
	}

	// The files may have returned to an earlier state. If their hash became the hosts' edition again, any
	// copy with that hash in its lineage could undo later revocations.
	if former.Edition != "" {
		tx.record.Lineage = former.Next(tx.record.Lineage)
	}
	tx.followMembers()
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

func (tx *Tx) saveRecord() error {
	tx.record.Version = recordVersion
	tx.record.Serial = tx.Serial
	text, err := json.MarshalIndent(tx.record, "", "  ")
	if err != nil {
		return err
	}
	return tx.Write(RecordFile, append(text, '\n'))
}

// Lineage returns the last bundles' edition and its ancestors.
func (d *Dir) Lineage() edition.Lineage { return d.record.Lineage }

// Written returns the bundles' version of the named file, or nil if there is none.
func (d *Dir) Written(name string) []byte { return d.record.Files[name] }
