// Package crypt encrypts the files in a backup store with age. It runs on the client; the daemon has no keys.
//
//	backups/encrypted-ID.json        the marker, which lists the recipients
//	encrypted/backups/recipients-ID  a copy of the marker
//	encrypted/…                      the usual store layout, with all but backups/ and locks/ encrypted
//
// Files keep the names of their plaintexts, so deduplication still works. A store's recipients never change,
// so each of them can restore every backup in it.
package crypt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// subtree is the prefix for an encrypted store's files. Versions without encryption support neither replace
// nor remove files under it.
const subtree = "encrypted/"

// Keys holds a command's encryption settings. Every field may be nil.
type Keys struct {
	// Recipients are the recipients that the store must be encrypted for. An empty store adopts them on its
	// first write.
	Recipients *Recipients
	// Default is for an empty store if Recipients is nil.
	Default *Recipients
	// Identities decrypt the files. One of them must belong to a recipient, unless the store is plain.
	Identities *Identities
	// Warn is called for problems that do not prevent using the store.
	Warn func(string)
}

// Store is a backup.Store that encrypts its files if the underlying store is marked as encrypted. It checks
// the marker on first use.
type Store struct {
	root backup.Store
	keys Keys
	mode atomic.Pointer[mode]
}

var _ backup.Encrypting = (*Store)(nil)

// mode is a store's detected encryption state.
type mode struct {
	recipients *Recipients  // nil if unencrypted
	files      backup.Store // the root, or its subtree
	empty      bool
	// settled is set once this command may write without another look at the markers.
	settled atomic.Bool
}

// New returns the store that is kept in root.
func New(root backup.Store, keys Keys) *Store { return &Store{root: root, keys: keys} }

func (s *Store) resolve(ctx context.Context) (*mode, error) {
	if m := s.mode.Load(); m != nil {
		return m, nil
	}
	v, err := look(ctx, s.root)
	if err != nil {
		return nil, err
	}
	m := &mode{files: s.root}
	if v.encrypted {
		err = s.resolveEncrypted(ctx, v, m)
	} else {
		err = s.resolvePlain(ctx, v, m)
	}
	if err != nil {
		return nil, err
	}
	if m.recipients != nil {
		m.files = below{s.root}
		if d, ok := s.root.(backup.Dir); ok {
			m.files = backup.Dir{Path: filepath.Join(d.Path, subtree)}
		}
	}
	s.mode.CompareAndSwap(nil, m)
	return s.mode.Load(), nil
}

func (s *Store) resolvePlain(ctx context.Context, v survey, m *mode) (err error) {
	var has string
	if len(v.plain) > 0 {
		has = v.plain[0]
		m.settled.Store(true)
	} else if s.keys.Recipients != nil || s.keys.Default != nil {
		has, err = plainFile(ctx, s.root)
		if err != nil {
			return err
		}
	}
	m.empty = has == ""
	switch {
	case m.empty && s.keys.Recipients != nil:
		m.recipients = s.keys.Recipients
	case m.empty:
		m.recipients = s.keys.Default
	case s.keys.Recipients != nil:
		return notEmpty(has)
	}
	return nil
}

func (s *Store) resolveEncrypted(ctx context.Context, v survey, m *mode) error {
	sound, want := 0, s.keys.Recipients
	for _, name := range v.markers {
		r, err := readMarker(ctx, s.root, name)
		switch {
		case err != nil:
			return err
		case r == nil:
			continue
		case want != nil && r.id != want.id:
			return &RecipientsError{fmt.Sprintf("the backup store is encrypted for %s, not for %s; a store's recipients cannot be changed, so use an empty store for different recipients", r, want)}
		}
		m.recipients, sound = r, sound+1
	}
	if m.recipients == nil {
		m.recipients = want
	}
	if m.recipients == nil {
		return errors.New("the backup store is encrypted, but the files that list its recipients are damaged or missing; to recreate them, run tidalctl backup save or copy with the same recipients")
	}
	if !v.only(m.recipients) {
		return fmt.Errorf("the backup store lists different sets of recipients in %s; remove the files that do not belong to this store", strings.Join(v.markers, ", "))
	}
	if ids := s.keys.Identities; ids != nil && !ids.open(m.recipients) {
		return fmt.Errorf("the identity belongs to %s, but the backup store is encrypted for %s", listKeys(ids.public), m.recipients)
	}
	names := m.recipients.markers()
	m.settled.Store(sound == len(names))
	if s.keys.Warn != nil && sound < len(names) {
		s.keys.Warn(strings.Join(names, " or ") + " is damaged or missing; the next save writes it again")
	}
	if s.keys.Warn != nil && len(v.plain) > 0 {
		s.keys.Warn("an older tidalctl has saved " + v.plain[0] + " in this store without encryption; it is ignored, so remove it and all of objects/")
	}
	return nil
}

// Recipients returns the recipients that the store is or will be encrypted for, or nil if it is unencrypted.
func (s *Store) Recipients(ctx context.Context) (*Recipients, error) {
	m, err := s.resolve(ctx)
	if err != nil {
		return nil, err
	}
	return m.recipients, nil
}

// CanRead reports whether the store is unencrypted, or was opened with an identity.
func (s *Store) CanRead(ctx context.Context) bool {
	m, err := s.resolve(ctx)
	return err == nil && (m.recipients == nil || s.keys.Identities != nil)
}

// encrypts reports whether the file name is kept encrypted.
func (m *mode) encrypts(name string) bool {
	dir, _, _ := strings.Cut(name, "/")
	return m.recipients != nil && dir != "backups" && dir != "locks" && dir != backup.PoliciesDirectory
}

// Prepare implements backup.Encrypting.
func (s *Store) Prepare(ctx context.Context, write bool) error {
	m, err := s.resolve(ctx)
	if err != nil || !write || m.recipients == nil || m.settled.Load() {
		return err
	}
	if err := mark(ctx, s.root, m); err != nil {
		return fmt.Errorf("mark the backup store as encrypted: %w", err)
	}
	m.settled.Store(true)
	return nil
}

// Put implements backup.Store.
func (s *Store) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	m, err := s.resolve(ctx)
	if err != nil {
		return err
	}
	if m.encrypts(name) {
		r, err = m.recipients.encrypt(name, r, size)
		if err != nil {
			return err
		}
		size = m.recipients.storedSize(size)
	}
	return s.put(ctx, m, name, r, size)
}

// put stores a file that has already been encrypted, if it needs to be.
func (s *Store) put(ctx context.Context, m *mode, name string, r io.Reader, size int64) error {
	switch {
	case m.settled.Load() || strings.HasPrefix(name, "locks/prune-"): // A prune must work on a full disk.
		return m.files.Put(ctx, name, r, size)
	case m.recipients != nil:
		if err := s.Prepare(ctx, true); err != nil {
			return err
		}
		return m.files.Put(ctx, name, r, size)
	}
	// The store was empty, so another command may have encrypted it since. See mark for the order.
	isLock := strings.HasPrefix(name, "locks/")
	if isLock {
		if err := m.files.Put(ctx, name, r, size); err != nil {
			return err
		}
	}
	v, err := look(ctx, s.root)
	if err == nil && v.encrypted {
		s.mode.Store(nil) // A caller that tries again finds the recipients.
		err = errChanged
		if isLock {
			err = errors.Join(err, m.files.Remove(ctx, name))
		}
	}
	if err != nil || isLock {
		return err
	}
	if err := m.files.Put(ctx, name, r, size); err != nil {
		return err
	}
	m.settled.Store(true)
	return nil
}

// Open implements backup.Store. It returns a *NoIdentityError if the file is encrypted and there is no
// identity. age authenticates what it decrypts, so the ciphertext checksum is not verified, and a corrupt
// checksum alone does not prevent a restore.
func (s *Store) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	m, err := s.resolve(ctx)
	if err != nil {
		return nil, err
	}
	if !m.encrypts(name) {
		return m.files.Open(ctx, name)
	}
	if s.keys.Identities == nil {
		return nil, &NoIdentityError{m.recipients}
	}
	file, err := m.files.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	plain, err := m.recipients.ciphertext(name, file).decrypt(s.keys.Identities)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, file}, nil
}

// NoIdentityError reports that a file had to be decrypted, and no identity was given.
type NoIdentityError struct{ Recipients *Recipients }

func (e *NoIdentityError) Error() string {
	return fmt.Sprintf("the backup store is encrypted for %s; pass --identity with a matching secret key file", e.Recipients)
}

// openStored opens a file without decrypting it. A missing file is reported as a *backup.DamagedError.
func (m *mode) openStored(ctx context.Context, name string) (io.ReadCloser, error) {
	file, err := m.files.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &backup.DamagedError{Name: name, Detail: "it is missing"}
	}
	return file, err
}

// Check implements backup.Encrypting. It verifies the ciphertext checksum and, given an identity, the
// plaintext checksum too.
func (s *Store) Check(ctx context.Context, name string, f api.SnapshotFile) (_ bool, err error) {
	m, err := s.resolve(ctx)
	if err != nil || !m.encrypts(name) {
		return false, err
	}
	file, err := m.openStored(ctx, name)
	if err != nil {
		return true, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	c := m.recipients.ciphertext(name, file)
	if s.keys.Identities != nil {
		plain, err := c.decrypt(s.keys.Identities)
		if err == nil {
			_, err = io.Copy(io.Discard, backup.Verified(plain, f))
		}
		if err != nil {
			return true, err
		}
	}
	return true, c.finish(m.recipients.storedSize(f.Bytes))
}

// Adopt implements backup.Encrypting. It declines if from has an identity, because a copy that decrypts checks more.
func (s *Store) Adopt(ctx context.Context, from backup.Store, name string, size int64) (_ bool, err error) {
	other, ok := from.(*Store)
	if !ok || other.keys.Identities != nil {
		return false, nil
	}
	source, err := other.resolve(ctx)
	if err != nil {
		return false, err
	}
	m, err := s.resolve(ctx)
	if err != nil || !m.encrypts(name) || !source.encrypts(name) || m.recipients.id != source.recipients.id {
		return false, err
	}
	file, err := source.openStored(ctx, name)
	if err != nil {
		return true, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	c, stored := m.recipients.ciphertext(name, file), m.recipients.storedSize(size)
	return true, s.put(ctx, m, name, m.recipients.withSum(name, c, func() error { return c.finish(stored) }), stored)
}

// Beneath implements backup.Encrypting.
func (s *Store) Beneath(ctx context.Context) (backup.Store, error) {
	m, err := s.resolve(ctx)
	if err != nil {
		return nil, err
	}
	return m.files, nil
}

// List implements backup.Store. It reports plaintext sizes.
func (s *Store) List(ctx context.Context, prefix string) ([]backup.Entry, error) {
	m, err := s.resolve(ctx)
	if err != nil {
		return nil, err
	}
	all, err := m.files.List(ctx, prefix)
	for i, e := range all {
		if m.encrypts(e.Name) {
			all[i].Bytes = m.recipients.plainSize(e.Bytes)
		} else if m.recipients == nil && markerName.MatchString(e.Name) {
			s.mode.Store(nil) // A caller that tries again finds the recipients.
			return nil, errChanged
		}
	}
	return all, err
}

// Sync implements backup.Store.
func (s *Store) Sync(ctx context.Context, names []string) error {
	files, err := s.Beneath(ctx)
	if err != nil {
		return err
	}
	return files.Sync(ctx, names)
}

// Remove implements backup.Store.
func (s *Store) Remove(ctx context.Context, name string) error {
	files, err := s.Beneath(ctx)
	if err != nil {
		return err
	}
	return files.Remove(ctx, name)
}
