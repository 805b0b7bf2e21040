package feeds

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newFeedsRewindCmd(f *kit.Factory) *cobra.Command {
	var to api.FeedRequest
	var yes bool
	cmd := &cobra.Command{
		Use:   "rewind FEED --after POSITION",
		Short: "Move a change feed's checkpoint",
		Long: `Move a change feed's checkpoint, so that the changes after that position are replayed to its
consumer. Open streams are closed, and checkpoints from before the rewind are rejected.
"feeds forward" and the Go client resume from the new checkpoint automatically.

If the new position would skip unacknowledged changes, the command shows how many and asks for
confirmation. With --after snapshot, it asks only about changes that the snapshot does not
replace, such as signals and user deletions. It does not ask if the feed has already expired.`,
		Example:           "  tidalctl feeds rewind search --after 7f3a91c2-2390",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ownFeeds(f).First,
		PreRunE: func(*cobra.Command, []string) error {
			if to.After == "" {
				return kit.BadArgument("--after is missing; expected the new checkpoint", "tidalctl feeds rewind --help")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := confirmSkip(cmd.Context(), f, args[0], to.After, yes); err != nil {
				return err
			}
			return editFeed(cmd, f, args[0], func(r *api.FeedRequest) { r.After = to.After })
		},
	}
	cmd.Flags().StringVar(&to.After, "after", "", "the new checkpoint: a line's id, or snapshot")
	cmd.Flags().BoolVar(&yes, "yes", false, usageSkip)
	ctl.Offer(cmd, ctl.Action{On: "feed", Rank: 30, Title: "Rewind {}", Args: "{} --after "})
	return f.WithPreview(cmd, previewFeed(f, &to, nil, func(now api.Feed) string {
		return "the checkpoint of the feed " + now.Name + " would move from " + checkpointOf(now) + " to " + to.After
	}))
}

// warnOfCollections warns about collections that do not exist, since a feed with a misspelled name would stay
// silent forever. This is not an error, because a feed may be created before the first write.
func warnOfCollections(ctx context.Context, f *kit.Factory, c *client.Client, collections []string) {
	for _, name := range collections {
		if _, _, err := c.Collection(ctx, name); client.HasCode(err, api.CodeUnknownCollection, api.CodeNotFound) {
			f.Note(fmt.Sprintf("warning: there is no collection %q; the feed will include its changes once it is created", name))
		}
	}
}
