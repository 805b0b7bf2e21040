package transfer

import (
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
)

// WriteFile atomically and durably replaces the file at path with the output of write, gzipped if path ends
// in ".gz". The file is readable only by its owner, because it contains personal data. A pipe or a device is
// written directly.
func WriteFile(path string, write func(io.Writer) error) error {
	if strings.HasSuffix(strings.ToLower(path), ".gz") {
		write = compressed(write)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	}
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	return atomicfile.Replace(path, filepath.Base(path)+".*.partial", func(f *os.File) error { return write(f) })
}

func compressed(write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		z := gzip.NewWriter(w)
		if err := write(z); err != nil {
			return err
		}
		return z.Close()
	}
}

// Spool is a temporary file.
type Spool struct{ *os.File }

// NewSpool creates a temporary file. Where the system allows it, the file is unlinked immediately, so that it
// disappears even if the process is killed.
func NewSpool() (Spool, error) {
	f, err := os.CreateTemp("", "tidalctl-*")
	if err == nil {
		_ = os.Remove(f.Name()) // otherwise Close does it
	}
	return Spool{f}, err
}

// Close closes and removes the file.
func (s Spool) Close() error {
	err := s.File.Close()
	_ = os.Remove(s.Name()) // usually unlinked already
	return err
}
