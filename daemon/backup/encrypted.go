package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/tidaldb/tidal/daemon/api"
)

// EncryptedMarker is the name prefix of the file that marks a store as encrypted. The file is kept among the
// backup descriptions but is not a valid one, so versions without encryption support refuse to read or prune
// the store.
const EncryptedMarker = backups + "/encrypted-"

// ErrEncrypted reports that an encrypted store was read as a plain one, as a member does.
var ErrEncrypted = errors.New("the backup store is encrypted, and members have no keys; run tidalctl backup copy --identity FILE STORE DIRECTORY first, and restore from that directory")

// Encrypting is a store that may encrypt its files, possibly without having the key to read them back.
// Package crypt implements it.
type Encrypting interface {
	Store
	// Prepare does the setup that would otherwise delay the first Put by several requests. It detects whether
	// the store is encrypted and, if write is set, initializes encryption if that was requested.
	Prepare(ctx context.Context, write bool) error
	// Check verifies that the named file matches f, and returns a *DamagedError if not. It returns false
	// without reading anything if the store is not encrypted.
	Check(ctx context.Context, name string, f api.SnapshotFile) (bool, error)
	// Adopt copies the named file from another store without decrypting it. size is the plaintext size. It
	// returns false without copying anything unless both stores are encrypted for the same recipients.
	Adopt(ctx context.Context, from Store, name string, size int64) (bool, error)
	// Beneath returns the underlying store, which holds the raw files under the same names.
	Beneath(ctx context.Context) (Store, error)
}

// ReadFile copies the named file from s to w. It returns a *DamagedError if the file is missing or does not
// match f's size and checksum, in which case the output must be discarded. If w is io.Discard, an encrypted
// store needs no identity.
func ReadFile(ctx context.Context, s Store, name string, f api.SnapshotFile, w io.Writer) (err error) {
	if e, ok := s.(Encrypting); ok && w == io.Discard {
		if checked, err := e.Check(ctx, name, f); checked || err != nil {
			return err
		}
	}
	r, err := s.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return &DamagedError{f.Name, "it is missing"}
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	buffer := make([]byte, min(max(f.Bytes, 1), copyBytes)) // A save reads every file, and many are small.
	_, err = io.CopyBuffer(struct{ io.Writer }{w}, struct{ io.Reader }{verified(r, f)}, buffer)
	return err
}

// Adopt is Encrypting.Adopt for any two stores.
func Adopt(ctx context.Context, to, from Store, name string, size int64) (bool, error) {
	if e, ok := to.(Encrypting); ok {
		return e.Adopt(ctx, from, name, size)
	}
	return false, nil
}

// Beneath is Encrypting.Beneath for any store.
func Beneath(ctx context.Context, s Store) (Store, error) {
	if e, ok := s.(Encrypting); ok {
		return e.Beneath(ctx)
	}
	return s, nil
}
