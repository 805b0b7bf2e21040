package verbs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/tui/words"
)

// restoreWithin bounds the start of a member with a backup.
const restoreWithin = 2 * time.Hour

// findBackup returns the backup to restore, and its store.
func (o *drillOptions) findBackup(ctx context.Context) (backup.Store, backup.Backup, error) {
	place, id := backup.Split(o.Backup)
	if place == "" {
		place = o.f.Backups()
	}
	if place == "" {
		return nil, backup.Backup{}, badArgument("restore needs a backup: pass --backup, or name the store in the context", "tidalctl drill run restore --backup /backups/orders", "tidalctl help contexts")
	}
	store, err := o.Keys.openSource(o.f, place)
	if err == nil {
		err = o.Keys.mustDecrypt(ctx, store)
	}
	if err != nil {
		return nil, backup.Backup{}, err
	}
	b, err := backup.Find(ctx, store, id)
	if err != nil {
		return nil, backup.Backup{}, fmt.Errorf("%s: %w", place, err)
	}
	return store, b, nil
}

// restore starts a member with a backup and runs the drill on it. An error says why there is nothing to restore.
func (o *drillOptions) restore(ctx context.Context, book runbooks.Runbook) (runbooks.Report, error) {
	store, b, err := o.findBackup(ctx)
	if err != nil {
		return runbooks.Report{}, err
	}
	o.begin(book)

	within := o.f.Timeout(restoreWithin)
	report := runbooks.Report{Name: book.Name, Verdict: runbooks.Pass, StartedAt: time.Now().UTC()}
	started := runbooks.Result{
		Name: "start a member with the backup", Verdict: runbooks.Pass, LimitMS: within.Milliseconds(),
		Detail: fmt.Sprintf("%s, index %s, taken %s", b.Short(), words.Count(b.Index), b.TakenAt.UTC().Format(time.RFC3339)),
	}
	endpoint, stop, err := o.startRestored(ctx, store, b, within)
	defer stop()
	if refused, ok := errors.AsType[*ctl.RefusedError](err); ok { // tidald is not installed
		return report, refused
	}
	if err != nil {
		started.Verdict, started.Detail = runbooks.Fail, started.Detail+": "+err.Error()
	}
	if ctx.Err() != nil {
		started.Verdict = runbooks.Aborted
	}
	started.TookMS = time.Since(report.StartedAt).Milliseconds()
	tellResult(o.f, started)
	report.Verdict, report.Steps = started.Verdict, []runbooks.Result{started}
	if started.Verdict == runbooks.Pass {
		c, err := o.f.At(endpoint, 0)
		if err != nil {
			return report, err
		}
		rest := newRun(o.f, []string{endpoint}, c, book, runbooks.Args{Index: b.Index}).Do(ctx)
		report.Verdict, report.Steps, report.Writes = rest.Verdict, append(report.Steps, rest.Steps...), rest.Writes
	}
	report.TookMS = time.Since(report.StartedAt).Milliseconds()
	return report, nil
}

// startRestored starts a member on this machine with a backup. stop ends it and removes its data, also after an error.
func (o *drillOptions) startRestored(ctx context.Context, store backup.Store, b backup.Backup, within time.Duration) (endpoint string, stop func(), err error) {
	stop = func() {}
	dir, ok := plainDir(ctx, store)
	if !ok { // members are restored from plain directories
		copied, err := os.MkdirTemp(o.f.Env("TMPDIR"), "tidal-restore-")
		if err != nil {
			return "", stop, err
		}
		stop = func() { _ = os.RemoveAll(copied) } // what stays is in the directory for temporary files
		dir = backup.Dir{Path: copied}
		if _, err := backup.Copy(ctx, dir, store, b, func(backup.Progress) {}); err != nil {
			return "", stop, err
		}
	}
	members, end, err := startLocal(ctx, o.f.Env, 1, within, "--restart", "off", "--restore", dir.Path+"@"+b.ID)
	if err != nil {
		return "", stop, err
	}
	remove := stop
	return members[0].HTTP, func() { end(); remove() }, nil
}
