package backup

import (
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
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

const notSaved = "no backup was saved"

func newBackupSaveCmd(f *kit.Factory) *cobra.Command {
	f.Prints("backup", "A backup that was saved: backup save, backup copy.", savedBackup{})
	o := &backupOptions{f: f}
	cmd := &cobra.Command{
		Use:   "save STORE",
		Short: "Save a backup of the cluster",
		Long: `Save a backup of the cluster to a directory or bucket.

The backup contains every write acknowledged before the command started. It is read from a
follower, which gives priority to client writes. If the command is interrupted, the next run
skips the files that were already copied. Files already in the store are read back and
verified, and replaced if they are corrupt.

Each shard is read from a member that holds a replica. If none is reachable, no backup is
saved. Pass --partial to save everything else and exit with 3. A partial backup never
supersedes a complete one, and can only be restored by its id.

Each store belongs to one cluster, so the command refuses a store whose newest backup came
from a different one. A restored cluster counts as a new cluster: stop the old cluster's
backups, and pass --override=other_cluster to keep using its store.

In a scheduled job, pass the job's interval as --every, so that doctor and the
TidalBackupsStopped alert can report a missed backup.`,
		Example:           "  tidalctl backup save /backups/orders",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(stores.CompleteStore(f)),
		RunE:              o.run(notSaved, runBackupSave),
	}
	cmd.Flags().BoolVar(&o.Partial, "partial", false, "leave out shards that are unavailable, and exit with 3 if there are any")
	cmd.Flags().StringVar(&o.Every, "every", "", "the `period` between scheduled backups, such as 24h or 7d; 0 means no schedule")
	kit.OverrideFlag(cmd, &o.Override, otherCluster)
	ctl.Offer(cmd, ctl.Action{On: "finding", Rank: 10, Title: "Save a backup", Args: " "})
	return f.WithPreview(o.addEncryption(cmd), o.previewSave)
}

func runBackupSave(ctx context.Context, o *backupOptions) (output.Document, error) {
	ctx = client.WithBackupReports(ctx)
	every, err := parseEvery(o.Every)
	if err != nil {
		return output.Document{}, err
	}
	c, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return output.Document{}, err
	}
	store, destination, err := o.openForSaving(ctx, c)
	if err != nil {
		return output.Document{}, err
	}
	if _, err := stores.RecipientsOf(ctx, store); err != nil { // Fail before a member wastes work on a snapshot.
		return output.Document{}, o.explainRecipients(err)
	}
	start := time.Now()
	var b backup.Saved
	var done int64
	saver := o.saver(store, &done)
	for copied := int64(-1); ; {
		s, err := o.snapshot(ctx, c)
		if err != nil {
			return output.Document{}, unsaved(notSaved, err, saver)
		}
		if err := o.confirmPlaintext(ctx, c, store); err != nil {
			return output.Document{}, unsaved(notSaved, err, saver)
		}
		if err := claim(ctx, c, store, s.Snapshot, saver, o.acceptor(ctx, store)); err != nil {
			return output.Document{}, unsaved(notSaved, err, saver)
		}
		done = 0
		b, err = saver.Save(ctx, s.Snapshot, s, time.Now())
		if err == nil {
			break
		}
		if !mayContinue(ctx, err, done > copied) {
			return output.Document{}, unsaved(notSaved, err, saver)
		}
		o.f.Note(continuing + err.Error())
		copied = done
	}
	o.saveErasures(ctx, c, store, b.Backup)
	o.recordRecipients(ctx, c, store)

	d := backupDocument(b, time.Since(start))
	if destination.IsNew() && destination.Mount().MountPoint == "" {
		o.f.Note("created a new store in " + destination.Dir + ", a directory on this machine")
	}
	if len(b.MissingShards) > 0 {
		d.Exit = exitcode.Partial
		return d, nil
	}

	report := savedIn(destination)
	if every > 0 {
		report.EveryMS = new(every.Milliseconds())
	}
	o.report(ctx, c, report)
	o.reportStore(ctx, c)
	return d, nil
}

// continuing begins the note that a backup switches to another snapshot. The cause follows.
const continuing = "the snapshot can no longer be read; continuing with another one: "

// mayContinue reports whether a backup that ended with err should continue with another snapshot. A member offers only its
// newest snapshot, so a backup to another store can replace it at any time. hasAdvanced is whether this attempt got further
// than the previous one, which keeps two backups from displacing each other forever.
func mayContinue(ctx context.Context, err error, hasAdvanced bool) bool {
	_, isGone := errors.AsType[*client.SnapshotError](err)
	return isGone && hasAdvanced && ctx.Err() == nil
}

// parseEvery parses --every. It returns 0 if the backup is not scheduled.
func parseEvery(text string) (time.Duration, error) {
	if text == "" || text == "0" {
		return 0, nil
	}
	every := parsePeriod(text)
	if every <= 0 || every > api.MaxBackupPeriod {
		return 0, kit.BadArgument(fmt.Sprintf("--every is %q; expected 0, or a period such as 24h or 7d, from a second to 366 days", text))
	}
	return every, nil
}

// snapshot asks the cluster for a snapshot to save. It retries transient failures, but does not wait for an
// unavailable shard, since the operator must decide whether to save a partial backup.
func (o *backupOptions) snapshot(ctx context.Context, c *client.Client) (*client.SnapshotReader, error) {
	// Each attempt may be too short to be reported as slow, and the wait would then be blamed on the store.
	end := waits.Begin(ctx, "the cluster to make a snapshot")
	defer end()

	take := c.Snapshot
	if o.Partial {
		take = c.PartialSnapshot
	}
	retry := client.Retrier{Patience: o.f.Timeout(load.DefaultPatience), Failing: func(err error) {
		o.f.Note("a request to the cluster failed, trying again: " + err.Error())
	}}
	for {
		s, failure := take(ctx)
		if failure == nil {
			return s, nil
		}
		if p, ok := errors.AsType[*client.ProblemError](failure); ok && p.Problem.Code == api.CodeShardUnavailable {
			if !o.Partial {
				p.Problem.Detail += "; --partial saves the rest"
			}
			return nil, failure
		}
		if holder, ok := errors.AsType[*client.UnreachableError](failure); ok && holder.Member != "" {
			return nil, failure
		}
		err := retry.Pause(ctx, failure)
		if errors.Is(err, context.DeadlineExceeded) { // The last failure is more informative than a timeout.
			return nil, failure
		}
		if err != nil {
			return nil, err
		}
	}
}

// otherCluster is the name of the check that a store's newest backup belongs to this cluster.
const otherCluster = "other_cluster"

// sameCluster returns an error unless the store's newest backup belongs to cluster id. A new backup would
// shadow the other cluster's backups, so that restores would pass over them and "backup prune" would
// eventually remove them.
func (o *backupOptions) sameCluster(ctx context.Context, store backup.Store, id string) error {
	c, err := backup.Scan(ctx, store)
	if err != nil {
		return nil // The next step reports an unreadable store.
	}
	return o.acceptsCluster(ctx, store, id, c.All())
}

// acceptor returns acceptsCluster for store, in the form of follow.Options.Accept.
func (o *backupOptions) acceptor(ctx context.Context, store backup.Store) func(string, []backup.Backup) error {
	return func(id string, all []backup.Backup) error { return o.acceptsCluster(ctx, store, id, all) }
}

// acceptsCluster is like sameCluster, but takes the store's backups, newest first.
func (o *backupOptions) acceptsCluster(ctx context.Context, store backup.Store, id string, all []backup.Backup) error {
	if len(all) == 0 || all[0].ClusterID == id {
		return nil
	}
	if slices.Contains(o.Override, otherCluster) {
		return confirmStopped(ctx, &o.owners, store, o.Store, all[0].ClusterID)
	}

	return &cmderr.RefusedError{
		Code:   otherCluster,
		Detail: fmt.Sprintf("the newest backup in %s is from cluster %s, but this is cluster %s; if this cluster replaces it, as after a restore, pass --override=%s once; a staging copy needs a store of its own", o.Store, all[0].ClusterID, id, otherCluster),
		Try:    ownerAdvice(o.Store),
	}
}

// savedBackup is the output of "backup save".
type savedBackup struct {
	backup.Backup
	TookMS       int64    `json:"took_ms"`
	CheckedBytes int64    `json:"checked_bytes"`      // size of the existing files that were read back and verified
	Repaired     []string `json:"repaired,omitempty"` // corrupt files that were replaced
}

// Incomplete implements kit.Partial.
func (b savedBackup) Incomplete() (reasons []string) {
	for _, n := range b.MissingShards {
		reasons = append(reasons, fmt.Sprintf("shard %d was unavailable, so the backup lacks its items", n))
	}
	return reasons
}

func backupDocument(saved backup.Saved, took time.Duration) output.Document {
	b := savedBackup{saved.Backup, took.Milliseconds(), saved.CheckedBytes, saved.Repaired}
	return output.Document{Kind: "backup", Value: b, Names: []string{b.ID}, View: func(bool) output.View {
		checked := "all files verified"
		if b.CheckedBytes > 0 {
			checked += ", " + words.Bytes(b.CheckedBytes) + " by reading the store"
		}
		if len(b.Repaired) > 0 {
			checked += "; " + words.Plural(len(b.Repaired), "corrupt file") + " repaired"
		}
		if len(b.MissingShards) > 0 {
			checked += "; " + staging.Lacks(b.Backup)
		}
		return output.View{Headline: fmt.Sprintf("%s  index %s  %s, %s of it new  %s  %s", b.Short(), words.Count(b.Index), words.Bytes(b.Bytes), words.Bytes(b.NewBytes), kit.Age(b.TookMS), checked)}
	}}
}

// previewSave is the dry run for "backup save". It does not request a snapshot, which would read all of a
// member's data.
func (o *backupOptions) previewSave(ctx context.Context, args []string) ([]api.Check, error) {
	if _, err := parseEvery(o.Every); err != nil {
		return nil, err
	}
	return o.previewWrite(ctx, args, stores.WriteBackups)
}

// previewWrite runs the dry-run checks shared by "backup save" and "backup follow".
func (o *backupOptions) previewWrite(ctx context.Context, args []string, access stores.Access) ([]api.Check, error) {
	o.Store = args[0]
	c, err := o.f.Connect()
	if err != nil {
		return nil, err
	}
	store, _, err := o.openForSaving(ctx, c)
	if err != nil {
		return nil, err
	}
	has, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	s, leader, err := kit.RequireLeader(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := c.MaySnapshot(ctx); err != nil {
		return nil, err
	}
	if err := o.sameCluster(ctx, store, s.ClusterID); err != nil {
		return nil, err
	}
	if err := checkFork(ctx, c, store); err != nil {
		return nil, err
	}
	checks := []api.Check{leader, kit.Passed("store", "%s can be read, and has %s", o.Store, words.Plural(len(has), "file"))}
	if err := stores.Probe(ctx, o.Store, store, access); err != nil {
		checks[1] = unwritable(o.Store, err)
	}
	for _, shard := range s.Shards {
		if !slices.ContainsFunc(shard.Copies, func(c api.ShardCopy) bool { return c.State == api.CopyReady }) {
			checks = append(checks, api.Check{Code: "shards", OK: o.Partial, Detail: fmt.Sprintf("no replica of shard %d is ready; --partial saves the rest", shard.Shard)})
		}
	}
	return kit.WithEffect(checks, kit.AllPass(checks), "a backup would be saved in %s; only new files would be copied", o.Store), nil
}

// unwritable returns the failed check for an error from stores.Probe.
func unwritable(place string, err error) api.Check {
	return api.Check{Code: "store", Detail: fmt.Sprintf("%s cannot be changed: %v", place, err)}
}

// unsaved wraps err for a failed save or copy, mentioning any files that saver had already stored.
func unsaved(what string, err error, saver *backup.Saver) error {
	files, bytes := saver.Copied()
	if files == 0 {
		return ctl.Failed(what, err)
	}
	return kit.Halfway(what, err, fmt.Sprintf("the store received %s (%s), which the next run will not copy again", words.Plural(files, "file"), words.Bytes(bytes)))
}
