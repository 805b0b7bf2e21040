package restoration

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// completeEnded carries out the steps that an ended restore has left. It waits only briefly for a member, because the
// cluster may have failed since, and a failure must not hide how to start a new restore.
func (r *Restore) completeEnded(ctx context.Context, files Files) {
	for _, m := range r.Members {
		if s := r.Report(m).Status; r.Phase(m) >= Starting && r.Plan.IsRestoredIn(s) {
			r.ClusterID = s.ClusterID
		}
	}
	if r.ClusterID == "" {
		return
	}

	if err := r.runRemainingSteps(ctx, files); err != nil {
		r.warn("", []string{"the remaining steps of the restore " + r.Plan.ID + " have failed: " + err.Error()})
	}
}

func (r *Restore) runRemainingSteps(ctx context.Context, files Files) error {
	if len(r.Unstarted()) > 0 { // A non-voter is not needed for the cluster to form.
		if err := files.Refresh(ctx); err != nil {
			return err
		}
	}

	// A majority serves without the other voters, which may still be loading the backup, or have failed to.
	late := r.where(r.needsCopy)
	if err := r.copyBackup(ctx); err != nil {
		r.warn("", []string{"the copy of the backup was not replaced: " + err.Error()})
	}
	if err := r.start(ctx, files); err != nil {
		return err
	}
	serving := r.awaitLate(ctx, late)

	// Tidying up removes the copy, without which a late voter can never complete its first start.
	r.Members = r.where(func(m bundle.Member) bool {
		if r.needsCopy(m) {
			return slices.Contains(serving, m.Name)
		}
		return r.Phase(m) >= Restored || r.Report(m).HasData
	})
	return r.finish(ctx, files)
}

// awaitLate waits briefly for the late voters, says what has become of each, and returns the names of those that serve.
func (r *Restore) awaitLate(ctx context.Context, late []bundle.Member) (serving []string) {
	responses, err := r.onEach(ctx, late, Await, nil)
	if ctx.Err() != nil {
		return nil
	}

	failures := failuresIn(err)
	for _, m := range late {
		status := responses[m.Name].Status
		switch {
		case failures[m.Name] != nil:
			r.warn("", []string{fmt.Sprintf("%s is not serving: %v; fix that, and rerun the command", m.Name, failures[m.Name])})
		case r.Plan.IsRestoredIn(status):
			r.Note(m.Name + " is now serving the restored data")
			serving = append(serving, m.Name)
		default:
			r.warn("", []string{fmt.Sprintf("%s is not ready yet: %s; its host finishes by itself once it is", m.Name, status.Detail)})
		}
	}
	return serving
}

// warnOfUnread names the hosts in unread, which may be nil. The other hosts cannot tell whether those have finished too.
func (r *Restore) warnOfUnread(unread error) {
	if unread == nil {
		return
	}

	const advice = "; if that host comes back, rerun the command, because it may still have its copy of the backup"
	r.warn("", []string{"no step is completed on " + unread.Error() + advice})
}
