// Package auth holds the secrets of a member: the keys that members share, the keys of the API, and TLS certificates.
// All are read again when their files change, without a restart (Reloader). If a changed file
// cannot be used, the earlier content stays in use.
//
// Guarantees: comparisons take the same time wherever the secrets differ. Secrets are never part of an error or of
// printed output. A file with a secret that other users of the machine can read is refused.
//
// Start with keys.go for API keys, tls.go for certificates, and reload.go for how both are reloaded.
package auth

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/tidaldb/tidal/daemon/base/closing"
)

const (
	// maxSecretBytes limits a file that holds one secret, such as a certificate's private key.
	maxSecretBytes = 64 << 10

	// MaxKeyFileBytes limits the file of API keys. It fits about 5,000 keys that are limited to three collections
	// each, even while all of them are being rotated.
	MaxKeyFileBytes = 4 << 20
)

// FileError refuses a file with secrets or certificates. It contains no secret.
type FileError struct {
	Path   string
	Detail string
	Err    error // of the operating system; may be nil
}

func (e *FileError) Error() string {
	if e.Err != nil {
		return fmt.Sprintf("%s: %s: %v", e.Path, e.Detail, e.Err)
	}
	return fmt.Sprintf("%s: %s", e.Path, e.Detail)
}

func (e *FileError) Unwrap() error { return e.Err }

// readSecret reads a file of up to maxBytes that others cannot read. The owner's group may: that is
// how Kubernetes hands a secret to a process that is not root. A mounted secret may be readable by all.
func readSecret(path string, maxBytes int64) (_ []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, &FileError{Path: path, Detail: "open", Err: cause(err)}
	}
	defer closing.Into(&err, f)
	info, err := f.Stat()
	if err != nil {
		return nil, &FileError{Path: path, Detail: "stat", Err: cause(err)}
	}
	if !info.Mode().IsRegular() {
		return nil, &FileError{Path: path, Detail: "is not a regular file"}
	}
	if perm := info.Mode().Perm(); perm&0o037 != 0 && (perm&0o022 != 0 || !mountedSecret(f)) {
		return nil, &FileError{Path: path, Detail: fmt.Sprintf("has mode %04o: it must not be accessible to others or writable by its group; run chmod 600 %s", perm, path)}
	}
	if info.Size() > maxBytes {
		return nil, &FileError{Path: path, Detail: fmt.Sprintf("%d bytes, expected up to %d", info.Size(), maxBytes)}
	}
	b, err := io.ReadAll(io.LimitReader(f, maxBytes))
	if err != nil {
		return nil, &FileError{Path: path, Detail: "read", Err: cause(err)}
	}
	return b, nil
}

// cause leaves out the path, which a FileError names already.
func cause(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
