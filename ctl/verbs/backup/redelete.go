package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backuplog"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

const (
	notRestored    = "not_restored"
	notRedeleted   = "no user was deleted"
	erasedComeBack = "users who were deleted after this point come back"
	ownRecords     = "; afterwards, delete them again from your own records"
	// countErasuresFor limits how long a restore's plan spends on the log after its target.
	countErasuresFor = 20 * time.Second
)

type redeleteOptions struct {
	backupOptions
	Confirmed string

	clusterID string // of the restored cluster
}

// redeleted is the output of "backup redelete".
type redeleted struct {
	Users int `json:"users"`
	// Deletions counts the requests that were repeated. A user may have been deleted from several collections.
	Deletions int `json:"deletions"`
	// LogUntil is when the store's log ends. Later deletions are unknown.
	LogUntil time.Time `json:"log_until,omitzero"`
	// FoundGaps is set if the log is missing, unreadable in part, or older than a full backup.
	FoundGaps bool `json:"found_gaps"`
}

func newBackupRedeleteCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup-redeleted", "The user deletions that were repeated after a restore: backup redelete.", redeleted{})
	o := &redeleteOptions{backupOptions: backupOptions{f: f}}
	cmd := &cobra.Command{
		Use:   "redelete STORE@ID|MOMENT",
		Short: "Repeat the user deletions that a restore has undone",
		Long: `Repeat the user deletions that came after a restore's target. Run it against the restored
cluster, with the same target, before you prune the store. It finds them in the log that
"backup follow" has archived, so it cannot know of deletions after the end of that log. Use
the original store, because a copy for a restore lacks the later log.

It also deletes anything that those users have done since the restore.

Exit 0: done. 3: done, but the log is missing or incomplete.`,
		Example:           "  tidalctl backup redelete /backups/orders@index=586",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteBackup(f)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.run(cmd.Context(), args[0]); err != nil {
				return ctl.Failed(notRedeleted, err)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&o.Confirmed, "confirm", "", "confirm with the first 8 `digits` of the restored cluster's id instead of typing them")
	cmd.Flags().StringArrayVar(&o.Override, "override", nil, "continue even if this `check` fails: "+notRestored)
	kit.FlagWords(cmd, "override", notRestored)

	return f.WithPreview(o.Keys.AddIdentity(cmd), func(ctx context.Context, args []string) ([]api.Check, error) {
		_, found, err := o.find(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return []api.Check{kit.Effect("%s would be deleted again", words.Plural(found.Users(), "user"))}, nil
	})
}

func (o *redeleteOptions) run(ctx context.Context, source string) error {
	if err := o.f.MayChange(); err != nil {
		return err
	}
	c, found, err := o.find(ctx, source)
	if err != nil {
		return err
	}

	if len(found.All) > 0 {
		cluster := fmt.Sprintf("%.8s", o.clusterID)
		summary := words.Plural(found.Users(), "user") + " will be deleted permanently from cluster " + cluster + ", with anything that they have done since the restore."
		if err := o.f.ConfirmName(ctx, o.Confirmed, cluster, ctl.Lines(summary)); err != nil {
			return err
		}
	}

	for done, erasure := range found.All {
		collection := client.NewCollection[struct{}](c, cmp.Or(erasure.Collection, api.AllCollections))
		_, err := collection.DeleteUser(ctx, erasure.User)
		switch {
		case err == nil, client.HasCode(err, api.CodeUnknownCollection): // It may have been created after the target.
		case done == 0:
			return err
		default:
			return kit.Halfway("not all users were deleted", err, fmt.Sprintf("%d of %d deletions were repeated; it is safe to run the command again", done, len(found.All)))
		}
	}

	result := redeleted{Users: found.Users(), Deletions: len(found.All), LogUntil: found.LogUntil, FoundGaps: found.Unread != nil}
	if err := o.f.Finish(result.document()); err != nil || !result.FoundGaps {
		return err
	}
	return kit.ExitWith(exitcode.Partial)
}

// find returns the deletions that follow the target in source, and a client for the cluster that lacks them.
func (o *redeleteOptions) find(ctx context.Context, source string) (*client.Client, *backuplog.Erasures, error) {
	place, target, err := splitTarget(source)
	if err != nil {
		return nil, nil, err
	}
	if target == (archive.Target{}) || target.Latest {
		// Once the restored cluster has saved a backup, these refer to that.
		return nil, nil, kit.BadArgument("expected the exact target of the restore after the @: a backup id, a timestamp or index=N", "tidalctl backup list "+words.Quote(place))
	}

	store, err := o.Keys.OpenSource(o.f, place)
	if err != nil {
		return nil, nil, err
	}
	if err := o.Keys.MustDecrypt(ctx, store); err != nil {
		return nil, nil, err
	}

	c, err := o.f.Connect()
	if err != nil {
		return nil, nil, err
	}
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	o.clusterID = s.ClusterID

	record, _ := s.BackupRecord()
	resolved, err := archive.Resolve(ctx, store, inRestoredHistory(target, record.RestoredFrom))
	if err != nil {
		return nil, nil, err
	}
	if ambiguity := resolved.Ambiguity(); ambiguity != "" {
		return nil, nil, &cmderr.RefusedError{Code: "ambiguous_target", Detail: ambiguity + "; name the one that was restored"}
	}
	if err := o.checkRestored(record.RestoredFrom, api.RestorePoint{ClusterID: resolved.Backup.ClusterID, History: resolved.Backup.History, Index: resolved.Upto}); err != nil {
		return nil, nil, err
	}

	found, err := backuplog.ErasuresAfter(ctx, store, resolved.Backup, resolved.Upto, o.clusterID)
	switch {
	case err != nil:
		return nil, nil, err
	case ctx.Err() != nil:
		return nil, nil, context.Cause(ctx)
	case found.Unread != nil:
		o.f.Caution("log_incomplete", "more users may have been deleted: "+found.Unread.Error()+"; check your own records")
	}
	if found.EarlierCluster != "" {
		o.f.Caution("earlier_restore", earlierRestoreWarning(found.EarlierCluster))
	}
	return c, found, nil
}

// earlierRestoreWarning reminds the operator of the deletions that an earlier restore has undone. cluster is the id of the
// cluster that it replaced.
func earlierRestoreWarning(cluster string) string {
	return fmt.Sprintf("the target's cluster has itself replaced cluster %.8s, whose deletions are not included; if they were not repeated "+
		"before the target, also run backup redelete with the target of that earlier restore and --override=%s", cluster, notRestored)
}

// inRestoredHistory adds the history to a bare index if the cluster was restored to that index. The restored cluster may
// have reached the same index since, so the store alone cannot tell which one the operator means.
func inRestoredHistory(target archive.Target, restored api.RestorePoint) archive.Target {
	isBareIndex := target.Index != 0 && target.History == ""
	if isBareIndex && target.Index == restored.Index && restored.History != "" {
		return archive.InHistory(restored.Index, restored.History)
	}
	return target
}

// checkRestored refuses a cluster whose actual restore point is not target. Another cluster's store has other people
// under the same ids, and another index would skip deletions or repeat too many.
func (o *redeleteOptions) checkRestored(actual, target api.RestorePoint) error {
	refused := &cmderr.RefusedError{Code: notRestored, Try: []string{"tidalctl status"}}
	switch {
	case o.clusterID == target.ClusterID:
		refused.Detail = "the target belongs to this very cluster, and a restore creates a new one, so --override does not apply; " +
			"after a recovery, repeat the lost deletions from your own records"
	case actual == target, slices.Contains(o.Override, notRestored):
		return nil
	case actual.ClusterID == "":
		refused.Detail = "cluster " + o.clusterID + " has no record of a restore; if it was restored with 0.7.0 or earlier, pass --override=" + notRestored
	default:
		refused.Detail = fmt.Sprintf("this cluster was restored to @%s of cluster %s, but the target is @%s of cluster %s",
			archive.InHistory(actual.Index, actual.History), actual.ClusterID, archive.InHistory(target.Index, target.History), target.ClusterID)
		refused.Detail += "; if that was an earlier restore from which this cluster descends, pass --override=" + notRestored
	}
	return refused
}

func (r redeleted) document() output.Document {
	return output.Document{Kind: "backup-redeleted", Value: r, View: func(bool) output.View {
		v := output.View{Headline: "deleted " + words.Plural(r.Users, "user") + " again"}
		if !r.LogUntil.IsZero() {
			v.Notes = []string{"the store's log ends at " + r.LogUntil.UTC().Format(time.RFC3339) + "; check your own records for later deletions"}
		}
		return v
	}}
}

// erasureWarning tells the operator of a cluster restore that deleted users come back. place names the store, and upto
// is the last entry that is restored. If canRead is set, it counts them in the store's log.
func erasureWarning(ctx context.Context, store backup.Store, place string, base backup.Backup, upto uint64, canRead bool) string {
	target := archive.Target{ID: base.Short()}
	if upto != base.Index {
		target = archive.InHistory(upto, base.History)
	}
	redelete := "tidalctl backup redelete " + words.Quote(place+"@"+target.String())
	if !canRead {
		return erasedComeBack + "; afterwards, repeat any deletions that the store's log has with: " + redelete
	}

	ctx, cancel := context.WithTimeoutCause(ctx, countErasuresFor, errors.New("the log is long"))
	defer cancel()
	found, err := backuplog.ErasuresAfter(ctx, store, base, upto, "")

	if err != nil {
		return erasedComeBack + ownRecords
	}

	warning := describeErasures(found, redelete)
	if found.EarlierCluster != "" {
		warning += "; " + earlierRestoreWarning(found.EarlierCluster)
	}
	return warning
}

// describeErasures tells the operator which deletions a restore undoes. redelete is the command that repeats them.
func describeErasures(found *backuplog.Erasures, redelete string) string {
	if found.LogUntil.IsZero() {
		return erasedComeBack + ownRecords
	}

	log := "the store's log, which ends at " + found.LogUntil.UTC().Format(time.RFC3339)
	if found.Users() == 0 && found.Unread == nil {
		return erasedComeBack + "; there are none in " + log + ", but check your own records for later ones"
	}

	// Some of them may not come back, because the log also has the repeated deletions that followed an earlier restore.
	return fmt.Sprintf("%s; there are later deletions of %s in %s; afterwards, run: %s", erasedComeBack, words.Plural(found.Users(), "user"), log, redelete)
}

// erasureWarningFor is erasureWarning for a plan to t, whose log has not necessarily been read.
func (o *backupOptions) erasureWarningFor(ctx context.Context, store backup.Store, place string, p archive.Plan, t archive.Target, read bool) string {
	canRead := read && o.Keys.MustDecrypt(ctx, store) == nil
	upto := cmp.Or(t.Index, p.Backup.Index)
	if t.NeedsLog() && t.Index == 0 {
		uncounted := erasedComeBack + "; afterwards, run: tidalctl backup redelete " + words.Quote(place+"@"+t.String())
		if !canRead {
			return uncounted
		}

		resolved, err := archive.Resolve(ctx, store, t)
		if err != nil {
			return uncounted
		}
		upto = resolved.Upto
	}
	return erasureWarning(ctx, store, place, p.Backup, upto, canRead)
}
