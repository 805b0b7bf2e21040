package move

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// copyFlags are the flags of copy.
type copyFlags struct {
	transferFlags
	to          string
	collections []string
	follow      bool
}

// NewCopyCmd returns the "tidalctl copy" command.
func NewCopyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("transfer", "Collections that were loaded: import export, copy.", transferAnswer{})
	var o copyFlags
	cmd := &cobra.Command{
		Use:   "copy --to CONTEXT",
		Short: "Copy collections to another cluster and keep them in sync",
		Long: `Copy all collections, or the ones given by --collection, to the cluster in another context.
This includes their settings, sharding, items, signal totals, embeddings, hidden items and
user histories. The source can keep accepting writes.

The target records the copy's progress together with the data. If the copy is interrupted, run
the same command to resume it; no signal is lost or counted twice. Running it after a complete
copy transfers only what has changed since. With --follow, it keeps replicating changes until
you press Ctrl-C, including settings changes and deleted collections.

If a target collection already contains data, you must pass --merge. A merge also deletes the
items that came from this source and that it has since deleted. The command gives up if
either cluster makes no progress for --timeout (2m by default, or unlimited with --follow).`,
		Example: `  tidalctl copy --to staging --collection films
  tidalctl -c old copy --to new --follow`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			job, err := o.plan(cmd.Context(), f)
			if err != nil {
				return ctl.Failed("the copy was not started", err)
			}
			return job.run(cmd.Context(), f, o.yes, "the copy")
		},
	}
	o.addTo(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.to, "to", "", "the target cluster's `context`")
	flags.StringArrayVar(&o.collections, "collection", nil, "only this `collection`; may be repeated")
	flags.BoolVar(&o.follow, "follow", false, "keep copying changes until Ctrl-C")
	f.OfferContexts().Complete(cmd, "to")
	f.OfferCollections().Complete(cmd, "collection")
	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		job, err := o.plan(ctx, f)
		if err != nil {
			return nil, err
		}
		return job.preview(kit.Passed("other_cluster", "%s is a different cluster from the source", o.to), "the copy"), nil
	})
}

// restartCommand returns the command line that starts this copy over.
func (o *copyFlags) restartCommand() string {
	line := "tidalctl copy --to " + words.Quote(o.to)
	for _, name := range o.collections {
		line += " --collection " + words.Quote(name)
	}
	if o.NoInteractions {
		line += " --no-personal-feeds"
	}
	if o.UnknownItems != "" {
		line += " --unknown-items " + o.UnknownItems
	}
	if o.follow {
		line += " --follow"
	}
	return line + " --again --merge"
}

// plan checks both clusters and prepares the copy, without changing either.
func (o *copyFlags) plan(ctx context.Context, f *kit.Factory) (job transferJob, err error) {
	if o.to == "" {
		return job, kit.BadArgument("--to is missing; expected the target cluster's context", "tidalctl context list")
	}
	if err := o.check(); err != nil {
		return job, err
	}
	job = transferJob{target: f.InContext(o.to), meter: f.Meter("copying", showEvery), restart: o.restartCommand(), follows: o.follow}
	target, targetID, err := transferCluster(ctx, job.target, job.meter, "the target")
	if err != nil {
		return job, ctl.Failed("the target "+o.to+" could not be read", err)
	}
	from, sourceID, err := transferCluster(ctx, f, job.meter, "the source")
	if err != nil {
		return job, ctl.Failed("the source could not be read", err)
	}
	if sourceID == targetID {
		return job, &cmderr.RefusedError{Code: "same_cluster", Detail: "the source and " + o.to + " are the same cluster, " + sourceID + "; use -c to select the source context", Try: []string{"tidalctl context list"}}
	}
	source := &transfer.Source{Cluster: from, Collections: o.collections, Follow: o.follow, CaughtUp: func() {
		job.meter.Note("all data was read; following the changes until Ctrl-C")
	}}
	in, err := source.Input(ctx, sourceID)
	if err != nil {
		return job, transferError(err)
	}
	job.collections = in.Collections()
	job.plan, err = transfer.NewPlan(ctx, target, in, o.Options)
	if err != nil {
		return job, transferError(err)
	}
	if o.follow {
		from.Patience, target.Patience = f.Timeout(-1), f.Timeout(-1)
	}
	return job, nil
}
