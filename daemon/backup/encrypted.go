package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"github.com/tidaldb/tidal/daemon/api"
)

// EncryptedMarker begins the name of the file by which a store says that it is encrypted. It lies among the descriptions
// and is not a valid one, so versions that know no encryption refuse to read or prune the store.
const EncryptedMarker = backups + "/encrypted-"

// ErrEncrypted reports that an encrypted store was read as a plain one, as a member does.
var ErrEncrypted = errors.New("the backup store is encrypted, and members have no keys; run tidalctl backup copy --identity FILE STORE DIRECTORY first, and restore from that directory")

// Encrypting is a store that may encrypt its files, and may lack the key to read them again. Package crypt implements it,
// which the daemon does not link.
type Encrypting interface {
	Store
	// Prepare does what the first Put would do first, which takes several calls: it finds out whether the store is
	// encrypted, and if write is set, makes it so where that is asked for.
	Prepare(ctx context.Context, write bool) error
	// Check reads the file name, which should have the contents of f, and returns a *DamagedError if it is not sound.
	// False: the store is not encrypted, and nothing was read.
	Check(ctx context.Context, name string, f api.SnapshotFile) (bool, error)
	// Adopt copies the file name, of size bytes before its encryption, from another store without decrypting it. False: the two
	// are not encrypted for the same recipients, and nothing was copied.
	Adopt(ctx context.Context, from Store, name string, size int64) (bool, error)
	// Beneath returns the store that has the files as they are kept, under the same names.
	Beneath(ctx context.Context) (Store, error)
}

// ReadFile copies the file name of a store to w. A *DamagedError reports that it is missing, or lacks the size or the sum of
// f: what w has then is of no use. If w is io.Discard, an encrypted store needs no identity.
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
