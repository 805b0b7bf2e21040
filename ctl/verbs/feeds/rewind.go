package feeds

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
	"github.com/tidaldb/tidal/tui/words"
)

const usageSkip = "skip unread changes without prompting"

// countFor limits the time spent counting skipped changes.
const countFor = 10 * time.Second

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
confirmation. --after snapshot does not prompt, because the snapshot includes their effects.`,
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
	return f.WithPreview(cmd, previewFeed(f, &to, false, func(now api.Feed) string {
		return "the checkpoint of the feed " + now.Name + " would move from " + checkpointOf(now) + " to " + to.After
	}))
}

// confirmSkip asks for confirmation if moving the named feed's checkpoint to the position after would skip
// unread changes.
func confirmSkip(ctx context.Context, f *kit.Factory, name, after string, yes bool) error {
	if err := checkFeedName(name); err != nil || after == "" {
		return err
	}
	notDone := "the feed " + name + " was not changed"
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	now, _, err := c.Feed(ctx, name)
	if client.HasCode(err, api.CodeNotFound) {
		return nil // A new feed has nothing to skip.
	}
	if err == nil {
		err = c.CheckFeed(ctx, api.FeedRequest{After: after})
	}
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	skipped, err := skippedBy(ctx, c, now, after)
	if err == nil && skipped != "" && after == api.AfterSnapshot {
		f.Note("the snapshot replaces " + skipped + ": it includes their effects, but not individual signals or deletions")
	} else if err == nil && skipped != "" {
		f.Note("moving the checkpoint of the feed " + name + " to " + after + " skips " + skipped)
		err = f.Confirm(ctx, yes, "Skip them?", ctl.Lines("The consumer will not receive the skipped changes."))
	}
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	return nil
}

// skippedBy describes the changes that feed's consumer would miss if the checkpoint moved to the position
// after. It returns "" if there are none.
func skippedBy(ctx context.Context, c *client.Client, feed api.Feed, after string) (string, error) {
	if after == "" || feed.Checkpoint == nil {
		return "", nil
	}
	if after == api.AfterSnapshot {
		// A snapshot includes the effects of the unread changes, but not each signal or deletion. An expired
		// feed has already lost them.
		if feed.State == api.FeedExpired || position.RowOf(feed.Checkpoint.After) != "" {
			return "", nil
		}
		after = feed.Newest
	}
	to, err := position.Parse(after)
	if err != nil {
		return "", err
	}
	from, err := position.Parse(feed.Checkpoint.After)
	switch {
	case err != nil || from.History != to.History:
		return "an unknown number of unread changes, because its checkpoint belongs to another history", nil
	case from.InSnapshot() && to != from:
		return "the unread part of a snapshot", nil
	case to.Compare(from) <= 0:
		return "", nil
	}
	n, all, err := countChanges(ctx, c, feed.FeedSettings, from, to)
	unread := words.Plural(n, "unread change")
	switch {
	case client.HasCode(err, api.CodeCompacted):
		return "an unknown number of unread changes, of which the oldest are no longer stored", nil
	case err != nil || all && n == 0:
		return "", err
	case !all:
		return "at least " + unread, nil
	}
	return unread, nil
}

// countChanges counts the changes in (from, to] that match settings. all is false if it ran out of time. It
// reads the default feed, because the feed itself may be paused or held at a schema change.
func countChanges(ctx context.Context, c *client.Client, settings api.FeedSettings, from, to position.Position) (n int, all bool, err error) {
	only := kit.Selection(settings)
	only.Set("data", "none")
	counted, late := errors.New("all changes are counted"), errors.New("the count takes too long")
	ctx, cancel := context.WithTimeoutCause(ctx, countFor, late)
	defer cancel()
	err = c.Follow(ctx, client.FeedQuery{Feed: api.DefaultFeed, After: from.String(), Only: only}, func(b client.Batch) error {
		for _, line := range b.Changes {
			p, err := position.Parse(line.ID)
			if err != nil {
				return err
			}
			if p.Compare(to) <= 0 && (len(settings.Collections) == 0 || slices.Contains(settings.Collections, line.Collection)) {
				n++
			}
		}
		p, err := position.Parse(b.Position)
		if err == nil && p.Compare(to) >= 0 {
			return counted
		}
		return err
	})
	all = errors.Is(err, counted)
	if all || errors.Is(err, late) {
		err = nil
	}
	return n, all, err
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
