package setup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// Draft returns the operator's working copy of the named file, including changes made since Begin.
func (tx *Tx) Draft(name string) ([]byte, error) {
	if content, staged := tx.staged[name]; staged {
		return content, nil
	}
	return tx.Read(name)
}

// Put replaces both the operator's working copy of the named file and the bundles' version. Publish stores
// them.
func (tx *Tx) Put(name string, content []byte) {
	tx.stage(name, content)
	tx.setWritten(name, content)
}

// PutOwn replaces the operator's copy of the named file, without affecting the bundles. Publish stores it.
func (tx *Tx) PutOwn(name string, content []byte) { tx.stage(name, content) }

// Edit applies change separately to the bundles' version of the named file and to the operator's working
// copy, so that the operator's own edits stay out of the bundles. Publish stores both.
func (tx *Tx) Edit(name string, change func([]byte) ([]byte, error)) error {
	draft, err := tx.Draft(name)
	if err != nil {
		return err
	}
	edited, err := change(draft)
	if err != nil {
		return fmt.Errorf("%s: %w", tx.File(name), err)
	}
	written, err := change(tx.Written(name))
	if err != nil {
		return fmt.Errorf("%s: %w", tx.File(RecordFile), err)
	}

	if !bytes.Equal(edited, draft) {
		tx.stage(name, edited)
	}
	tx.setWritten(name, written)
	return nil
}

func (tx *Tx) stage(name string, content []byte) {
	if tx.staged == nil {
		tx.staged = map[string][]byte{}
	}
	tx.staged[name] = content
}

// setWritten updates a file in the record, and notes whether that requires a new edition.
func (tx *Tx) setWritten(name string, content []byte) {
	former := tx.record.Files[name]
	tx.record.Files[name] = content

	if name != bundle.Settings {
		tx.changed = tx.changed || !bytes.Equal(former, content)
	} else if !bytes.Equal(memberlist.Rest(former), memberlist.Rest(content)) {
		tx.changed = true
		tx.reconfigured = true
	}
}

// Edits returns the files that the operator has changed since the bundles were written.
func (tx *Tx) Edits() (names []string) {
	all := bundle.SharedFiles()
	for _, m := range tx.Members {
		all = append(all, CertificateFile(m.Name))
	}

	for _, name := range all {
		if draft, err := tx.Draft(name); err == nil && !bytes.Equal(draft, tx.Written(name)) {
			names = append(names, name)
		}
	}
	return names
}

// TakeEdits puts the files that the operator has changed into the next bundles.
func (tx *Tx) TakeEdits() error {
	tx.completeDeletions("")

	for _, name := range bundle.SharedFiles() {
		content, err := tx.Draft(name)
		if err != nil {
			return err
		}
		tx.setWritten(name, content)
	}

	for _, m := range tx.Members {
		name := CertificateFile(m.Name)
		content, err := tx.Draft(name)
		if errors.Is(err, fs.ErrNotExist) && tx.IsSpare(m.Name) {
			continue
		}
		if err != nil {
			return err
		}
		if !bytes.Equal(content, tx.Written(name)) {
			tx.PutCertificate(m.Name, content)
		}
	}

	return tx.followScheme()
}

// Absorb records that the directory has adopted some hosts' local edits, so that the next bundles may
// overwrite them. edits holds ids from bundle.Bundle.Edits. Publish stores them.
func (tx *Tx) Absorb(edits []string) {
	tx.record.Absorbed = union(tx.record.Absorbed, edits)
	tx.changed = true
}

// Reconfigures reports whether the next bundles change the settings of a member whose current edition is
// installed, which may be empty.
func (tx *Tx) Reconfigures(installed string) bool {
	if tx.reconfigured {
		return true
	}

	editions := append(slices.Clip(tx.record.Replaces), tx.record.Edition)
	at := slices.Index(editions, installed)
	return at >= 0 && at < slices.Index(editions, tx.record.SettingsSince)
}
