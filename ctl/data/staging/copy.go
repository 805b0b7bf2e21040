package staging

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// originFile, in a copy, names the store and the history that its erasures came from. Unlike the other files, they
// cannot be checked against the store, because a replay may have produced them.
const originFile = "origin"

// Copy makes dir a verified, durable and unencrypted store for p, with the erasures and policies of the original store
// and with api.StagedTargetFile. It keeps the files in dir that it can use, and removes all others, so a call resumes an
// interrupted one. If dir is complete already, Copy only refreshes its erasures and policies, and succeeds even if the
// store is unreadable. If store is an empty string, Copy only verifies dir.
func Copy(ctx context.Context, store string, identity []string, p Point, dir string) error {
	return Copier{Note: func(string) {}, Progress: func(backup.Progress) {}}.Copy(ctx, store, identity, p, dir)
}

// Copier is Copy for a caller that shows progress and warnings. Both fields must be set.
type Copier struct {
	Note     func(string)
	Progress func(backup.Progress)
}

// Copy is like the function Copy.
func (c Copier) Copy(ctx context.Context, store string, identity []string, p Point, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	to := backup.Dir{Path: dir}
	if store == "" && holds(ctx, to, p) {
		return nil
	}
	if store == "" {
		return errors.New(dir + " is not a complete copy of " + p.Target)
	}
	if err := checkApart(store, dir); err != nil {
		return err
	}

	origin := store + "\n" + p.ClusterID + " " + p.History
	sameOrigin := readLine(to, originFile) == origin
	complete := holds(ctx, to, p)

	from, err := openReadable(ctx, store, identity)
	switch {
	case err != nil && complete && ctx.Err() == nil:
		c.Note("using the existing copy, which lacks any later deletions of users, because the store cannot be read: " + err.Error())
		return nil
	case err != nil:
		return err
	case complete && sameOrigin:
		return c.copyLaterChanges(ctx, to, from, p)
	}

	l, err := archive.Locate(ctx, from, p.inStore())
	if err != nil {
		return err
	}
	if l.Backup.ClusterID != p.ClusterID || l.Backup.History != p.History {
		return errors.New("the store now has different data at " + p.Target)
	}
	if p.UsesLog {
		l.Plan = l.To(l.Target)
	}

	if err := reset(ctx, to, origin, sameOrigin); err != nil {
		return err
	}
	err = CopyAroundDamage(ctx, from, l.Plan, l.Target, c.Note, func(plan archive.Plan) error {
		return c.copyPlan(ctx, to, from, plan, l.Target)
	})
	if err != nil {
		return err
	}
	if err := c.copyLaterChanges(ctx, to, from, p); err != nil {
		return err
	}

	// The target is written last, so that it marks the copy as complete.
	return writeLine(ctx, to, api.StagedTargetFile, p.InCopy())
}

// checkApart returns an error if the store is inside dir, where Copy would remove its files.
func checkApart(store, dir string) error {
	parsed, err := place.Here("").Parse(store)
	if err != nil || parsed.Bucket != "" {
		return err
	}

	source, sourceErr := filepath.EvalSymlinks(parsed.Dir)
	destination, destinationErr := filepath.EvalSymlinks(dir)
	if sourceErr != nil || destinationErr != nil {
		return nil // A directory that does not exist contains nothing.
	}
	if relative, err := filepath.Rel(destination, source); err == nil && filepath.IsLocal(relative) {
		return fmt.Errorf("the store %s is inside %s, which is needed for the copy; move it elsewhere", store, dir)
	}
	return nil
}

// openReadable is like open, but also fails if the store cannot be listed or decrypted, or has no backups.
func openReadable(ctx context.Context, where string, identity []string) (*crypt.Store, error) {
	store, err := open(ctx, where, identity)
	if err != nil {
		return nil, err
	}

	catalog, err := backup.Scan(ctx, store)
	if err != nil {
		return nil, err
	}
	if len(catalog.All()) == 0 {
		return nil, &backup.NotFoundError{}
	}
	return store, nil
}

// holds reports whether dir is a complete and intact copy of p.
func holds(ctx context.Context, dir backup.Dir, p Point) bool {
	if readLine(dir, api.StagedTargetFile) != p.InCopy() {
		return false
	}

	l, err := archive.Locate(ctx, dir, p.inStore())
	if err != nil || l.Backup.ClusterID != p.ClusterID || l.Backup.History != p.History {
		return false
	}
	if p.UsesLog && archive.Check(ctx, dir, l.Plan, l.Target, nil) != nil {
		return false
	}
	if damaged, err := archive.VerifyErasures(ctx, dir); err != nil || len(damaged) > 0 {
		return false
	}

	damaged, err := backup.Verify(ctx, dir, []backup.Backup{l.Backup}, func(backup.Progress) {})
	return err == nil && len(damaged) == 0
}

// reset marks dir as an incomplete copy from origin. It removes the erasures unless they are intact and from there.
func reset(ctx context.Context, dir backup.Dir, origin string, sameOrigin bool) error {
	if err := dir.Remove(ctx, api.StagedTargetFile); err != nil {
		return err
	}

	damaged, err := archive.VerifyErasures(ctx, dir)
	if !sameOrigin || err != nil || len(damaged) > 0 {
		if err := os.RemoveAll(filepath.Join(dir.Path, archive.ErasuresDirectory)); err != nil {
			return err
		}
	}
	return writeLine(ctx, dir, originFile, origin)
}

// copyPlan leaves the backup and the log of plan in to, and no others. It reads each file once.
func (c Copier) copyPlan(ctx context.Context, to backup.Dir, from backup.Store, plan archive.Plan, t archive.Target) error {
	if err := removeOthers(ctx, to, plan); err != nil {
		return err
	}
	if _, err := backup.Copy(ctx, to, from, plan.Backup, c.Progress); err != nil {
		return err
	}

	_, err := archive.CopyLog(ctx, to, from, plan, t, c.Note, c.Progress)
	return err
}

// removeOthers removes the files in dir that a copy of plan cannot reuse.
func removeOthers(ctx context.Context, dir backup.Dir, plan archive.Plan) error {
	wanted := map[string]bool{originFile: true}
	for _, f := range plan.Backup.Files {
		wanted[backup.ObjectName(f.Sum)] = true
	}
	for _, s := range plan.Segments {
		wanted[s.Name()] = true
	}

	// The directory may belong to the service's user, whose symbolic links must not redirect a removal by root.
	root, err := os.OpenRoot(dir.Path)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // It was not written through.

	var removed []string
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		isErasures := strings.HasPrefix(name, archive.ErasuresDirectory+"/") && !strings.HasPrefix(path.Base(name), ".")
		if entry.Type().IsRegular() && (wanted[name] || isErasures) {
			return nil
		}
		removed = append(removed, name)
		return root.Remove(name)
	})
	if err != nil {
		return err
	}
	return dir.Sync(ctx, removed)
}

// copyLaterChanges copies the backup policies and user deletions, which a restore keeps even if they follow p.
func (c Copier) copyLaterChanges(ctx context.Context, to backup.Dir, from backup.Store, p Point) error {
	if err := backup.CopyPolicies(ctx, to, from, c.Note); err != nil {
		return err
	}

	scope := archive.Scope{History: p.History, Upto: p.Index}
	unread, err := archive.CopyErasures(ctx, to, from, scope, Replay(from, filepath.Join(to.Path, "replay")))
	if err != nil {
		return err
	}
	if err := CheckErasures(unread); err != nil {
		return err
	}

	for _, err := range unread {
		c.Note(archive.ComeBack(err))
	}
	return nil
}

// readLine returns what writeLine has stored, or "" if the file is unreadable.
func readLine(dir backup.Dir, name string) string {
	text, _ := os.ReadFile(filepath.Join(dir.Path, name))
	return strings.TrimSuffix(string(text), "\n")
}

func writeLine(ctx context.Context, dir backup.Dir, name, line string) error {
	if err := dir.Put(ctx, name, strings.NewReader(line+"\n"), int64(len(line)+1)); err != nil {
		return err
	}
	return dir.Sync(ctx, []string{name})
}
