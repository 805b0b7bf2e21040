package setup

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Tx is an open transaction on a cluster directory. Its changes stay in memory until Publish stores them, so a
// dry run simply drops the Tx. The exceptions are the methods that replace the signing CA, set files aside or
// confirm a renewal, which write immediately.
//
// Concurrency control is optimistic: Publish fails if another transaction has published since Begin.
type Tx struct {
	// Dir is the transaction's own view of the directory, which includes its changes.
	*Dir

	before credential.Set // the credentials in the last bundles

	// These are the changes that Publish stores.
	staged       map[string][]byte // the operator's files, by name
	obsolete     []string          // the names of files to delete
	changed      bool              // the bundles need a new edition
	reconfigured bool              // that edition changes the settings

	schemeChanged bool                // see ChangesScheme
	removed       []string            // see HasRemoved
	issuers       []*x509.Certificate // see KnowIssuers
	aside         string              // see Aside
}

// Begin opens a transaction on the cluster directory at path. It returns the same errors as Open.
func Begin(path string) (*Tx, error) {
	d, err := openState(path)
	if err != nil {
		return nil, err
	}

	tx := &Tx{Dir: d}
	if err := tx.loadRecord(); err != nil {
		return nil, err
	}

	tx.before = tx.inFiles()
	return tx, nil
}

// writeLock is the lock file that stops two commands from writing bundles at once. It is only held while
// writing.
const writeLock = ".write.lock"

// WriteBundles calls TakeEdits and then Publish.
func (tx *Tx) WriteBundles() error {
	if err := tx.TakeEdits(); err != nil {
		return err
	}
	return tx.Publish()
}

// Publish saves the changes made since Begin, and writes every member's bundle with the next serial number.
// After an error, tx must not be used again.
func (tx *Tx) Publish() error {
	lock, err := tx.lock()
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // The file has no content.

	if _, err := auth.ParseKeys(tx.Written(bundle.APIKeys)); err != nil {
		return fmt.Errorf("%s: %w", tx.File(bundle.APIKeys), err)
	}

	tx.Serial++
	tx.Recorded = true
	if tx.changed {
		tx.record.Lineage = tx.record.Next()
	}
	after := tx.inFiles()
	tx.record.Revoked = bundle.Revoke(tx.record.Revoked, tx.before, after)
	tx.before = after
	if tx.reconfigured {
		tx.record.SettingsSince = tx.record.Edition
		tx.record.FormerSettings = ""
	}

	archives := map[string][]byte{}
	for _, m := range tx.Members {
		b, err := tx.Bundle(m)
		if err != nil {
			return err
		}
		archives[filepath.Base(tx.BundlePath(m.Name))], err = b.Encode()
		if err != nil {
			return fmt.Errorf("the bundle of %s: %w", m.Name, err)
		}
	}
	tx.stage(ClientTrust, tx.clientTrust())

	// Write the operator's files first: if the record were ahead of them after a crash, a revoked key would
	// look like an edit. Save the serial number before the bundles, so that it is never reused for a
	// different bundle.
	if err := tx.writeAll(tx.staged); err != nil {
		return err
	}
	if err := tx.Save(); err != nil {
		return err
	}
	if err := tx.saveRecord(); err != nil {
		return err
	}

	// The changes are stored, so publishing again must not create another edition.
	tx.staged = nil
	tx.changed = false
	tx.reconfigured = false

	if err := tx.writeAll(archives); err != nil {
		return err
	}
	return tx.deleteLeftovers()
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
func (tx *Tx) deleteLeftovers() (err error) {
	for _, name := range tx.obsolete {
		err = errors.Join(err, tx.Delete(name))
	}
	tx.obsolete = nil
	return err
}

// lock acquires writeLock. It fails if another command has written bundles since Begin, because tx would undo
// those changes.
func (tx *Tx) lock() (io.Closer, error) {
	file := filelock.New(tx.File(writeLock))
	locked, err := filelock.Wait(file, 5*time.Second)
	stored, unreadable := openState(tx.Path)
	if overtaken := unreadable == nil && stored.Serial > tx.Serial; err == nil && (!locked || overtaken) {
		err = fmt.Errorf("another command has written bundles in %s in the meantime; rerun this one", tx.Path)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// whileLocked calls write, which saves tx's state, while holding the lock from tx.lock.
func (tx *Tx) whileLocked(write func() error) error {
	lock, err := tx.lock()
	if err != nil {
		return err
	}
	return errors.Join(write(), lock.Close())
}

// Save writes the directory's exported fields to StateFile.
func (tx *Tx) Save() error {
	text, err := json.MarshalIndent(tx.Dir, "", "  ")
	if err != nil {
		return err
	}
	return tx.Write(StateFile, append(text, '\n'))
}
