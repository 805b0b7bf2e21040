package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/runbooks"
)

// findBackup returns the data to restore, and its store. where is STORE or STORE@TARGET, and defaults to the
// context's store.
func (o *drillOptions) findBackup(ctx context.Context, where string) (backup.Store, archive.Location, error) {
	place, target, err := archive.Split(where)
	if err != nil {
		return nil, archive.Location{}, kit.BadArgument("--backup: "+err.Error(), "tidalctl backup list")
	}
	if place == "" {
		place = o.f.Selection().Backups()
	}
	if place == "" {
		return nil, archive.Location{}, kit.BadArgument("restore needs a backup: pass --backup, or set a backup store in the context", "tidalctl drill run restore --backup /backups/orders", "tidalctl help contexts")
	}
	store, err := o.Keys.OpenSource(o.f, place)
	if err == nil {
		err = o.Keys.MustDecrypt(ctx, store)
	}
	if err != nil {
		return nil, archive.Location{}, err
	}
	l, err := archive.Locate(ctx, store, target)
	if err != nil {
		return nil, archive.Location{}, fmt.Errorf("%s: %w", place, err)
	}
	return store, l, nil
}

// pinned returns a target that keeps referring to the data at l as the store grows.
func pinned(l archive.Location) archive.Target {
	switch {
	case len(l.Segments) == 0:
		return archive.Target{ID: l.Backup.ID}
	case l.Target.Latest, l.Target.Index > 0:
		return archive.Pinned(cmp.Or(l.Target.Index, l.Range.LastIndex), l.Backup.History, l.Backups)
	}
	return l.Target
}

// restore starts a member from a backup and runs the drill on it. It returns an error if there is nothing to
// restore.
func (o *drillOptions) restore(ctx context.Context, book runbooks.Runbook) (runbooks.Report, error) {
	store, l, err := o.findBackup(ctx, o.Backup)
	if err != nil {
		return runbooks.Report{}, err
	}
	b, target := l.Backup, pinned(l)
	o.f.Detach()
	o.begin(book)

	within := o.f.Timeout(local.RestoreWithin)
	report := runbooks.Report{Name: book.Name, Verdict: runbooks.Pass, StartedAt: time.Now().UTC()}
	started := runbooks.Result{
		Name: "start a member with the backup", Verdict: runbooks.Pass, LimitMS: within.Milliseconds(),
		Detail: fmt.Sprintf("%s, index %s, taken %s", b.Short(), words.Count(b.Index), b.TakenAt.UTC().Format(time.RFC3339)),
	}
	if target.NeedsLog() {
		started.Detail += ", and the log up to " + target.String()
	}
	data := &local.Backup{Store: store, Plan: l.Plan, Target: target, Within: within}
	member, err := local.StartCluster(ctx, local.Spec{Env: o.f.Env, Members: 1, Backup: data})
	if err == nil {
		defer member.Stop()
	}
	if refused, ok := errors.AsType[*cmderr.RefusedError](err); ok { // tidald is not installed
		return report, refused
	}
	if err != nil {
		started.Verdict, started.Detail = runbooks.Fail, started.Detail+": "+err.Error()
	}
	if ctx.Err() != nil {
		started.Verdict = runbooks.Aborted
	}
	started.TookMS = time.Since(report.StartedAt).Milliseconds()
	runs.TellResult(o.f, started)
	report.Verdict, report.Steps = started.Verdict, []runbooks.Result{started}
	if started.Verdict == runbooks.Pass {
		c, err := o.f.At(member.Endpoints()[0], 0)
		if err != nil {
			return report, err
		}
		s := &stage{Shell: runs.Shell{Factory: o.f, Endpoints: member.Endpoints()}, client: c}
		rest := o.perform(ctx, s, runs.New(o.f, s.Endpoints, c, book, runbooks.Args{Index: max(b.Index, target.Index), Hold: o.Hold}))
		rest.StartedAt = report.StartedAt
		rest.Steps = append(report.Steps, rest.Steps...)
		report = rest
	}
	report.TookMS = time.Since(report.StartedAt).Milliseconds()
	return report, nil
}
