package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// maxShownRefusals limits how many rejected rows are printed.
const maxShownRefusals = 20

// collectionRestore is one run of "backup restore --collection".
type collectionRestore struct {
	*backupOptions
	collection, as  string
	noPersonalFeeds bool

	// The remaining fields are set by prepare.
	cluster *transfer.Cluster
	to      *transfer.Destination
	from    transfer.Origin
	data    local.Backup
	meter   *kit.Meter
}

// addFlags adds the single-collection flags to cmd.
func (r *collectionRestore) addFlags(cmd *cobra.Command) {
	r.f.Prints("collection-restore", "A collection that was restored: backup restore --collection.", restoredCollection{})
	flags := cmd.Flags()
	flags.StringVar(&r.collection, "collection", "", "restore this `collection` into the running cluster")
	flags.StringVar(&r.as, "as", "", "give the restored collection this `name`")
	flags.BoolVar(&r.noPersonalFeeds, "no-personal-feeds", false, "omit user interaction histories, when restoring another cluster's backup")
	flags.BoolVar(&r.Yes, "yes", false, "skip the confirmation prompt")
	r.f.OfferCollections().Complete(cmd, "collection")
}

func (r *collectionRestore) checkFlags(given func(flag string) bool) error {
	for _, flag := range []string{"as", "no-personal-feeds"} {
		if given(flag) && !given("collection") {
			return kit.BadArgument("--"+flag+" needs --collection", "tidalctl backup restore --help")
		}
	}
	if given("collection") && given("no-read") {
		return kit.BadArgument("--no-read cannot be combined with --collection, which reads every file", "tidalctl backup restore --help")
	}
	for _, f := range []struct{ flag, name string }{{"collection", r.collection}, {"as", r.as}} {
		if !given(f.flag) {
			continue
		}
		if err := cmp.Or(api.CheckID("--"+f.flag, f.name), api.CheckWritable("--"+f.flag, f.name)); err != nil {
			return kit.BadArgument(err.Error(), "tidalctl backup restore --help")
		}
	}
	return nil
}

// name returns the name to restore the collection under.
func (r *collectionRestore) name() string { return cmp.Or(r.as, r.collection) }

// prepare runs every check that does not need the temporary member, which is slow to start.
func (r *collectionRestore) prepare(ctx context.Context, argument string) error {
	place, asked, err := splitExplicitTarget(argument)
	if err != nil {
		return err
	}
	r.Store, r.meter = place, r.f.Meter("restoring", showEvery)
	store, catalog, err := r.scan(ctx)
	if err != nil {
		return err
	}
	r.noteDamage(catalog)
	if err := r.Keys.MustDecrypt(ctx, store); err != nil {
		return err
	}
	c, err := r.f.Client(0)
	if err != nil {
		return err
	}
	members, _, err := c.Members(ctx) // A wrong endpoint is reported at once; later failures are retried.
	if err != nil {
		return err
	}
	r.cluster = &transfer.Cluster{Client: c, Patience: r.f.Timeout(0), Lost: func(err error) {
		r.meter.Note("a request to the cluster failed, trying again: " + err.Error())
	}}
	r.to, err = r.cluster.Destination(ctx, r.name())
	if err != nil {
		return err
	}
	if err := r.locate(ctx, store, asked); err != nil {
		return err
	}
	if r.from.Cluster != members.ClusterID {
		r.f.Note(fmt.Sprintf("backup %s is from cluster %.8s, not from this one (%.8s)", r.data.Plan.Backup.Short(), r.from.Cluster, members.ClusterID))
	}
	r.data.ErasedBy = erasingClusters(catalog, r.from.Cluster, members.ClusterID)
	if err := r.to.Accepts(r.from); err != nil {
		return err
	}
	if err := r.to.MayWrite(ctx); err != nil {
		return err
	}
	_, err = staging.FindTidald()
	return err
}

// locate resolves asked to a backup and log range in store. If an unfinished run asked for the same target,
// such as "latest", it reuses what that run resolved it to.
func (r *collectionRestore) locate(ctx context.Context, store backup.Store, asked archive.Target) error {
	t := asked
	if begun, ok := r.to.Unfinished(); ok && begun.Collection == r.collection && archive.SameTarget("store@"+begun.Asked, "store@"+asked.String()) {
		if _, pinned, err := archive.Split("store@" + begun.Target); err == nil {
			t = pinned
		}
	}
	p, t, err := r.planRestore(ctx, store, r.Store, t, true)
	if err != nil {
		return restoreError(r.notRestored(), r.Store, err)
	}
	r.warnOfHistories()
	t, err = staging.Pin(ctx, store, p, t)
	if err != nil {
		return err
	}
	r.from = transfer.Origin{Collection: r.collection, Cluster: p.Backup.ClusterID, History: p.Backup.History, Target: t.String(), Asked: asked.String()}
	r.data = local.Backup{Store: store, Plan: p, Target: t, Downloading: r.progress(new(int64))}
	return nil
}

// open starts the temporary member and checks its collection against the cluster. Unless it fails, the caller must call stop.
func (r *collectionRestore) open(ctx context.Context) (job *transfer.Restore, stop func(), err error) {
	p := r.data.Plan
	r.f.Note(fmt.Sprintf("starting a temporary member with backup %s and %s, %s", p.Backup.Short(), words.Plural(len(p.Segments), "log segment"),
		words.Bytes(p.Backup.Bytes+p.LogBytes())))

	// A random key keeps other local users away from the data, without exposing the cluster's key to the
	// temporary member.
	key := rand.Text()
	member, err := local.StartCluster(ctx, local.Spec{Env: r.f.Env, Members: 1, Backup: &r.data, Key: key})
	if err != nil {
		return nil, nil, r.startError(ctx, err)
	}
	c, err := client.New(client.Options{Endpoints: member.Endpoints(), Token: key, Wrap: r.f.Observed})
	if err == nil {
		r.f.Note("counting the rows of " + words.Quote(r.collection))
		source := &transfer.Cluster{Client: c, Patience: r.f.Timeout(0)}
		job, err = transfer.NewRestore(ctx, source, r.from, r.cluster, r.name(), r.noPersonalFeeds)
	}
	if err == nil && job.Schema.Sharded && len(p.Backup.MissingShards) > 0 {
		err = &cmderr.RefusedError{Code: "partial_backup", Try: []string{"tidalctl backup list " + words.Quote(r.Store)},
			Detail: fmt.Sprintf("the collection is sharded, and backup %s is missing shards %v", p.Backup.Short(), p.Backup.MissingShards)}
	}
	if err != nil {
		member.Stop()
		return nil, nil, err
	}

	for _, warning := range job.Warnings {
		r.f.Caution(transfer.CodeInexact, warning)
	}
	return job, member.Stop, nil
}

// startError checks for corrupt files after the temporary member has failed to start, since the member
// reports only an unstructured message.
func (r *collectionRestore) startError(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	damaged, _ := r.checkRestore(ctx, r.data.Store, r.data.Plan, r.data.Target, true) // If nothing is found, report the original error.
	if len(damaged) == 0 {
		return cause
	}
	return &ctl.ActionError{What: r.notRestored(), Err: fmt.Errorf("%s is corrupt or missing: %s", damaged[0].File, damaged[0].Detail),
		Effect: api.EffectNone, Exit: exitcode.Differs, Try: []string{"tidalctl backup verify " + words.Quote(r.Store)}}
}

func (r *collectionRestore) notRestored() string {
	return "the collection " + words.Quote(r.collection) + " was not restored"
}

// explain converts an error from package transfer to one with an exit code and suggested commands.
func (r *collectionRestore) explain(err error) error {
	if e, ok := errors.AsType[*transfer.UnknownCollectionError](err); ok {
		known := slices.DeleteFunc(e.Known, func(name string) bool { return strings.HasPrefix(name, api.ReservedPrefix) })
		return &ctl.ActionError{
			What:   fmt.Sprintf("%s: at %s, the backup has the collections %s", r.notRestored(), r.from.Target, strings.Join(known, ", ")),
			Err:    &cmderr.NotFoundError{Kind: "collection", Name: e.Name, Nearest: api.Nearest(e.Name, known)},
			Effect: api.EffectNone, Try: []string{"tidalctl backup log " + words.Quote(r.Store)},
		}
	}
	if e, ok := errors.AsType[*transfer.ConflictError](err); ok {
		refused := &cmderr.RefusedError{Code: e.Reason, Detail: e.Detail}
		if e.Reason != transfer.ConflictSalt {
			refused.Try = []string{r.besideCommand(), "tidalctl collections delete " + words.Quote(r.name()) + " --dry-run"}
		}
		return refused
	}
	if _, ok := errors.AsType[*load.MovedError](err); ok {
		return fmt.Errorf("the same command is running elsewhere, or the collection was deleted: %w", err)
	}
	return err
}

// besideCommand returns the command line that restores the same data under another name.
func (r *collectionRestore) besideCommand() string {
	line := fmt.Sprintf("tidalctl backup restore %s --collection %s --as %s",
		words.Quote(r.Store+"@"+r.from.Target), words.Quote(r.collection), words.Quote(r.name()+"-restored"))
	if r.Keys.Identity != "" {
		line += " --identity " + words.Quote(r.Keys.Identity)
	}
	return line
}

// unchanged wraps err for a run that has not written anything.
func (r *collectionRestore) unchanged(err error) error {
	err = r.explain(err)
	if _, explained := errors.AsType[*ctl.ActionError](err); explained {
		return err
	}
	return &ctl.ActionError{What: r.notRestored(), Err: err, Effect: api.EffectNone}
}

func (r *collectionRestore) preview(ctx context.Context, args []string) ([]api.Check, error) {
	if err := r.prepare(ctx, args[0]); err != nil {
		return nil, r.unchanged(err)
	}
	job, stop, err := r.open(ctx)
	if err != nil {
		return nil, r.unchanged(err)
	}
	stop()
	return []api.Check{
		kit.Passed("backup", "at %s, the backup has %q with %s", r.from.Target, r.collection, words.Plural(int(job.Items), "item")),
		kit.Passed("destination", "%s", r.destination()),
		kit.Effect("%s would be restored into %q, and no other collection would change", words.Plural(int(job.Rows), "row"), r.name()),
	}, nil
}

// destination describes the current state of the target collection.
func (r *collectionRestore) destination() string {
	if _, ok := r.to.Unfinished(); ok {
		return fmt.Sprintf("%q is partly restored, and the restore will resume", r.name())
	}
	if r.to.Exists() {
		return fmt.Sprintf("%q is empty, and will get its settings from the backup", r.name())
	}
	return fmt.Sprintf("%q does not exist, and will be created", r.name())
}

func (r *collectionRestore) run(ctx context.Context, argument string) error {
	if err := r.f.MayChange(); err != nil {
		return r.unchanged(err)
	}
	if err := r.prepare(ctx, argument); err != nil {
		return r.unchanged(err)
	}
	summary := ctl.Lines(fmt.Sprintf("%q will be restored as it was at %s in %s", r.collection, r.from.Target, r.Store), r.destination(), deletedUsersNote)
	if err := r.f.Confirm(ctx, r.Yes, "Restore?", summary); err != nil {
		return r.unchanged(err)
	}
	job, stop, err := r.open(ctx)
	if err != nil {
		return r.unchanged(err)
	}
	defer stop()
	if job.Resumes {
		r.f.Note("continuing where an earlier run stopped")
	}
	shown, begun := 0, false
	work := kit.Work{Unit: "rows", Total: job.Lines}
	result, err := job.Run(ctx, transfer.Observer{
		Progress: func(rows uint64) {
			if !begun { // The first call reports the rows restored by earlier runs.
				begun, work.Earlier = true, rows
			}
			work.Done = rows
			r.meter.Update(work)
		},
		Warn: func(text string) { r.meter.Caution(transfer.CodeInexact, text) },
		Refused: func(why string) {
			shown++
			if shown <= maxShownRefusals {
				r.meter.Note("refused: " + why)
			}
		},
	})
	if err == nil {
		r.meter.Complete(work)
	}
	r.meter.Clear()
	if err != nil {
		return r.stopped(err)
	}
	return r.f.Finish(r.report(job, result).document())
}

// stopped wraps err for a run that had already started writing.
func (r *collectionRestore) stopped(err error) error {
	what := "the restore of " + words.Quote(r.name()) + " has stopped"
	stopped := &ctl.ActionError{What: what + "; run the same command to resume it", Err: r.explain(err), Effect: api.EffectUnknown,
		State: "the collection may be incomplete; no other collection has changed"}
	if _, conflict := errors.AsType[*transfer.ConflictError](err); conflict {
		stopped.What, stopped.Exit = what, exitcode.Failed // ExitRefused would imply that nothing changed.
	}
	return stopped
}
