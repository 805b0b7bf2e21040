package stores

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client/resume"
	"github.com/tidaldb/tidal/ctl/data/bucket"
	"github.com/tidaldb/tidal/daemon/backup"
)

// cleanupTimeout limits the removal of a probe object, which runs even after an interrupt.
const cleanupTimeout = 10 * time.Second

// Access is the kind of access that a command needs to a store.
type Access int

const (
	// WriteBackups is needed to save full backups.
	WriteBackups Access = iota
	// WriteLog is needed to save both full backups and the log.
	WriteLog
	// RemoveFiles is needed to prune, which writes nothing but its lock.
	RemoveFiles
)

// Probe returns an error if store, which was opened at place, does not permit access. It tests every
// directory that the command would modify, since their permissions may differ, and leaves nothing behind.
func Probe(ctx context.Context, place string, store backup.Store, access Access) error {
	root, err := OpenRoot(place)
	if err != nil {
		return err
	}
	recipients, err := RecipientsOf(ctx, store)
	if err != nil {
		return err
	}
	dirs := []string{"locks", "backups", "objects"}
	if access != WriteBackups {
		dirs = append(dirs, "log")
	}
	text := "probe\n"
	if access == RemoveFiles {
		text = "" // Pruning must work on a full disk.
	}
	for _, dir := range dirs {
		write := access != RemoveFiles || dir == "locks"
		if recipients != nil {
			dir = path.Join("encrypted", dir)
		}
		switch root := root.(type) {
		case bucket.Store:
			err = probeBucket(ctx, root, path.Join(dir, probeName()), write, access == RemoveFiles)
		case backup.Dir:
			err = probeDir(ctx, filepath.Join(root.Path, dir), write, text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// probeName returns a name that cannot be mistaken for one of the store's files.
func probeName() string { return ".probe-" + rand.Text() }

// probeBucket tests write and delete permissions on name, which must not exist. A bucket with Object Lock would
// retain a test object, so the upload deliberately has a bad checksum: S3 checks permissions first, and then
// discards the body.
func probeBucket(ctx context.Context, b bucket.Store, name string, write, remove bool) error {
	if write {
		err := resume.Call(ctx, func(ctx context.Context) error { return b.PutDamaged(ctx, name) })
		if err == nil { // This bucket does not compare checksums.
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
			defer cancel()
			return b.Remove(ctx, name)
		}
		if code, _ := bucket.Refusal(err); code != "BadDigest" && code != "InvalidDigest" {
			return err
		}
	}
	if remove {
		return b.Remove(ctx, name)
	}
	return nil
}

// probeDir writes and removes a test file in dir and in each of the store's subdirectories there. If dir does
// not exist and create is set, it tests the nearest existing ancestor instead.
func probeDir(ctx context.Context, dir string, create bool, text string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if !create {
			return nil
		}
		for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
			dir = filepath.Dir(dir)
			_, err = os.Lstat(dir)
		}
	}
	if err != nil {
		return err
	}
	dirs := []string{dir}
	for _, e := range entries {
		if e.IsDir() && strings.Trim(e.Name(), "0123456789abcdef") == "" { // Other names belong to other programs.
			dirs = append(dirs, filepath.Join(dir, e.Name()))
		}
	}
	for _, dir := range dirs {
		if err := probeFile(ctx, dir, text); err != nil {
			return fmt.Errorf("write in %s: %w", dir, err)
		}
	}
	return nil
}

// probeFile writes text to a test file in dir and removes it. It restores dir's modification time if
// permitted.
func probeFile(ctx context.Context, dir, text string) error {
	before, err := os.Stat(dir)
	if err != nil {
		return err
	}
	defer func() { _ = os.Chtimes(dir, time.Time{}, before.ModTime()) }()
	d, name := backup.Dir{Path: dir}, probeName()
	if err := d.Put(ctx, name, strings.NewReader(text), int64(len(text))); err != nil {
		return err
	}
	return d.Remove(ctx, name)
}
