package staging

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// exitCorrupt is tidald's exit status for data that it cannot use.
const exitCorrupt = 12

// FindTidald looks for tidald next to the running executable and then in PATH. It returns a *cmderr.RefusedError
// if there is none.
func FindTidald() (string, error) {
	if own, err := os.Executable(); err == nil {
		beside := filepath.Join(filepath.Dir(own), "tidald")
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}

	path, err := exec.LookPath("tidald")
	if err != nil {
		return "", &cmderr.RefusedError{Code: "no_tidald", Detail: "the command needs tidald on this machine, but it is neither beside tidalctl nor in PATH"}
	}
	return path, nil
}

// Replay returns an archive.Replay for a readable store. tidalctl has no storage engine, so it runs "tidald erasures".
// Each call creates the directory scratch, and removes it again.
func Replay(store backup.Store, scratch string) archive.Replay {
	return func(ctx context.Context, p archive.Plan) (_ entity.Erasures, err error) {
		tidald, err := FindTidald()
		if err != nil {
			return nil, err
		}

		if err := os.RemoveAll(scratch); err != nil {
			return nil, err
		}
		if err := os.Mkdir(scratch, 0o700); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()

		dir, err := plainCopy(ctx, store, p, filepath.Join(scratch, "store"))
		if err != nil {
			return nil, err
		}

		var stderr bytes.Buffer
		cmd := exec.CommandContext(ctx, tidald, "erasures", dir.Path+"@"+p.End().String(), filepath.Join(scratch, "state"))
		cmd.Stderr = &stderr
		encoded, err := cmd.Output()
		detail := strings.TrimSpace(stderr.String())
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitCorrupt {
			return nil, &backup.DamagedError{Name: "backup " + p.Backup.Short(), Detail: detail}
		}
		if err != nil {
			return nil, fmt.Errorf("run tidald erasures: %w: %s", err, detail)
		}
		return entity.DecodeErasures(encoded)
	}
}

// plainCopy returns an unencrypted directory with the files of p. That is the store itself if possible, and otherwise
// a copy in spare.
func plainCopy(ctx context.Context, store backup.Store, p archive.Plan, spare string) (backup.Dir, error) {
	if dir, ok := PlainDir(ctx, store); ok {
		return dir, nil
	}

	dir := backup.Dir{Path: spare}
	if _, err := backup.Copy(ctx, dir, store, p.Backup, func(backup.Progress) {}); err != nil {
		return dir, err
	}
	_, err := archive.CopyLog(ctx, dir, store, p, archive.Target{Latest: true}, func(string) {}, nil)
	return dir, err
}

// PlainDir returns store as a backup.Dir if it is an unencrypted directory, which tidald can read.
func PlainDir(ctx context.Context, store backup.Store) (backup.Dir, bool) {
	if s, ok := store.(*crypt.Store); ok {
		if recipients, err := s.Recipients(ctx); recipients != nil || err != nil {
			return backup.Dir{}, false
		}
	}

	root, _ := backup.Beneath(ctx, store) // This cannot fail once Recipients has succeeded.
	dir, ok := root.(backup.Dir)
	return dir, ok
}
