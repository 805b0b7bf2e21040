package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/tidaldb/tidal/daemon/backup/place"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// Dir is a store in a directory, which only its user and group can read. The contents of a file are on the disk when Put
// returns, its name after Sync. What root puts there belongs to the owner of its directory.
type Dir struct{ Path string }

// Open returns the store in the directory that a text names, as package place reads it.
func Open(text string) (Store, error) {
	p, err := place.Here("").Parse(text)
	switch {
	case err != nil:
		return nil, err
	case p.Bucket != "":
		return nil, fmt.Errorf("%s: expected a directory; copy the backup from s3 with tidalctl backup copy", text)
	}
	return Dir{Path: p.Dir}, nil
}

// Split splits STORE@ID. The id is empty if there is no @.
func Split(place string) (store, id string) {
	if i := strings.LastIndex(place, "@"); i >= 0 && !strings.ContainsAny(place[i:], "/") {
		return place[:i], place[i+1:]
	}
	return place, ""
}

func (d Dir) file(name string) string { return filepath.Join(d.Path, filepath.FromSlash(name)) }

// Put implements Store.
func (d Dir) Put(ctx context.Context, name string, r io.Reader, size int64) (err error) {
	to := d.file(name)
	dir := filepath.Dir(to)
	if err := owner.MkdirAllWith(dir, 0o750, d.admitOwner); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	if err := d.admitOwner(f, owner.Inherit(f)); err != nil {
		return errors.Join(err, f.Close())
	}
	n, err := copyAll(f, contextReader{ctx, r})
	if err == nil && n != size {
		err = fmt.Errorf("received %d bytes, expected %d", n, size)
	}
	if err == nil {
		_ = f.Chmod(0o640) // A share that sets the modes itself may refuse this.
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return replace(os.Rename, f.Name(), to)
}

// replace renames a file. Some shares do not rename over an existing file, which is then moved aside first.
func replace(rename func(from, to string) error, from, to string) error {
	err := rename(from, to)
	aside := from + "0" // A prune removes a file of this name if it stays.
	if info, _ := os.Lstat(to); err == nil || info == nil || info.IsDir() || rename(to, aside) != nil {
		return err
	}
	if err := rename(from, to); err != nil {
		return errors.Join(err, rename(aside, to))
	}
	_ = os.Remove(aside)
	return nil
}

// Sync implements Store. It syncs the directories of the files and all those above them, which may be new.
func (d Dir) Sync(_ context.Context, names []string) error {
	synced := map[string]bool{}
	for _, name := range names {
		for dir := filepath.Dir(d.file(name)); !synced[dir]; dir = filepath.Dir(dir) {
			synced[dir] = true
			if err := syncDir(dir); err != nil && (!cannotSync(err) || len(dir) >= len(d.Path) && errors.Is(err, syscall.EROFS)) {
				return err
			}
		}
	}
	return nil
}

// cannotSync reports whether err means that a directory is not one that this process can sync: it is closed to it, or
// belongs to a share without that operation, an automounter or a read-only file system.
func cannotSync(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EROFS)
}

func syncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // Windows refuses to flush a directory that is open for reading.
	}
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// contextReader ends with its context.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.r.Read(b)
}

// Open implements Store.
func (d Dir) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.file(name))
}

// List implements Store. A store that does not exist yet is empty.
func (d Dir) List(_ context.Context, prefix string) ([]Entry, error) {
	var all []Entry
	err := filepath.WalkDir(d.file(prefix), func(file string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			return err
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		name, err := filepath.Rel(d.Path, file)
		all = append(all, Entry{Name: filepath.ToSlash(name), Bytes: info.Size(), Modified: info.ModTime()})
		return err
	})
	return all, err
}

// Remove implements Store.
func (d Dir) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.file(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
