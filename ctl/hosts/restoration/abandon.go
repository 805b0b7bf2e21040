package restoration

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// PrepareAbandon inspects the hosts, and finds the unfinished restore to undo. It changes nothing. o.Source is optional.
func PrepareAbandon(ctx context.Context, c Cluster, o Options) (*Restore, error) {
	r, c, unready := survey(ctx, c, o)
	former := r.Former

	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case r.Found == Served:
		detail := fmt.Sprintf("no restore is unfinished; the latest one, %s of %s, has finished, and abandoning it could discard newer writes", former.ID, former.Source)
		return nil, &RefusedError{Code: CodeAlreadyRestored, Detail: detail}
	case unready != nil:
		return nil, refusal(CodeHostNotReady, unready)
	case former.ID == "" || r.reports.isFinished(former):
		return nil, &RefusedError{Code: CodeNoRestore, Detail: "no host has an unfinished restore"}
	case o.Source != "" && !o.repeats(former):
		return nil, &RefusedError{Code: CodeNoRestore, Detail: fmt.Sprintf("the unfinished restore %s is of %s", former.ID, former.Source)}
	}

	// A new attempt keeps any operator who is still running the former one from starting its members again. Its id begins
	// with the one that the operator knows.
	known, _, _ := strings.Cut(former.ID, ".")
	r.Plan = former
	r.Plan.ID = known + "." + randomSuffix()
	r.Plan.Serial = r.reports.latest().Serial + 1
	r.Plan.PinsCluster = c.PinsCluster
	return r, nil
}

// Abandon puts the old data back, and starts the members that have any. Like a restore, it can be repeated after an error.
// It does not wait for the old cluster to serve, because that may be why it was to be restored.
func (r *Restore) Abandon(ctx context.Context, files Files) error {
	return r.blameRival(ctx, r.putBack(ctx, files))
}

func (r *Restore) putBack(ctx context.Context, files Files) error {
	if err := r.checkUnchanged(ctx); err != nil {
		return err
	}

	// No new member may be running when the first old one starts, because it would try to join.
	emptied := r.where(func(m bundle.Member) bool { return r.Report(m).IsEmptied && r.Report(m).Record.IsPartOf(r.Plan) })
	if err := r.empty(ctx, emptied); err != nil {
		return err
	}

	r.Note("moving the old data back")
	if _, err := r.onEach(ctx, r.Members, PutBack, nil); err != nil {
		return err
	}

	for _, m := range r.Members {
		r.ClusterID = cmp.Or(r.ClusterID, r.Report(m).Status.ClusterID)
	}
	if len(r.Plan.Old.Members) > len(r.Plan.Members) {
		if err := files.Relist(ctx, r.Plan.Old); err != nil {
			return err
		}
	}
	return r.finish(ctx, files)
}
