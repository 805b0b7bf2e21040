package local

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// RestoreWithin is the default startup timeout for a member that restores a backup.
const RestoreWithin = 2 * time.Hour

// Backup specifies the data that a member restores, and how to start that member.
type Backup struct {
	// Store is a directory or a bucket. If it is encrypted, it must have been opened with an identity.
	Store backup.Store
	Plan  archive.Plan
	// Target must be pinned, so that it refers to the same data even as the store grows.
	Target archive.Target

	Env    func(string) string
	Within time.Duration // startup timeout, not counting the download
	// Key is the API key that the member requires. If it is empty, any local process can access the member.
	Key string
	// Downloading, if not nil, receives download progress for the full backup and then for the log. It is not
	// called if the member can read the store directly.
	Downloading func(backup.Progress)
}

// Member is a single-member cluster restored from a backup.
type Member struct {
	Endpoint string

	end     func()
	scratch *scratch
}

// Stop shuts down the member and removes its data.
func (m *Member) Stop() {
	m.end()
	m.scratch.remove()
}

// Restore starts a member from b in a new directory under $TMPDIR. On error, it cleans up all processes and
// files.
func Restore(ctx context.Context, b Backup) (*Member, error) {
	if _, err := FindTidald(); err != nil { // Fail before starting a long download.
		return nil, err
	}
	s, err := newScratch(b.Env("TMPDIR"), "tidal-restore-")
	if err != nil {
		return nil, fmt.Errorf("make a directory in $TMPDIR: %w", err)
	}
	dir, err := b.plainDir(ctx, filepath.Join(s.dir, "store"))
	if err != nil {
		s.remove()
		return nil, err
	}
	env := []string{"PATH=" + b.Env("PATH"), "TMPDIR=" + s.dir}
	if b.Key != "" {
		env = append(env, "TIDAL_API_KEY="+b.Key)
	}
	members, end, err := start(ctx, env, s.inherited(), 1, b.Within, "--restart", "off", "--restore", dir.Path+"@"+b.Target.String())
	if err != nil {
		s.remove()
		return nil, err
	}
	return &Member{Endpoint: members[0].HTTP, end: end, scratch: s}, nil
}

// plainDir returns an unencrypted directory that a member can restore from. If the store is not one already,
// plainDir creates spare and copies the data there.
func (b Backup) plainDir(ctx context.Context, spare string) (backup.Dir, error) {
	if dir, ok := stores.PlainDir(ctx, b.Store); ok {
		return dir, nil
	}
	dir := backup.Dir{Path: spare}
	if err := os.Mkdir(spare, 0o700); err != nil {
		return dir, err
	}
	progress := b.Downloading
	if progress == nil {
		progress = func(backup.Progress) {}
	}
	if _, err := backup.Copy(ctx, dir, b.Store, b.Plan.Backup, progress); err != nil {
		return dir, err
	}
	_, err := archive.CopyLog(ctx, dir, b.Store, b.Plan, b.Target, func(string) {}, progress)
	return dir, err
}
