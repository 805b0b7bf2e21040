package feeds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewFeedsCmd returns the "tidalctl feeds" command.
func NewFeedsCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "feeds",
		Short: "Follow and manage change feeds (change data capture)",
		Long: `Stream changes to your data (change data capture). A change feed delivers changes in the
order they were applied. The built-in feed "default" includes every change.

A feed that you create can filter the changes, and has a checkpoint that records what its
consumer has acknowledged. Members retain the log after that checkpoint, up to
feeds.retain_bytes.

For a user's personalized feed, see "tidalctl recommend".`,
		Example: "  tidalctl feeds follow default\n  tidalctl feeds create search --kind item,delete,delete_collection\n  tidalctl feeds list",
	}, newFeedsListCmd(f), newFeedsShowCmd(f), newFeedsFollowCmd(f), newFeedsCreateCmd(f),
		newFeedsPauseCmd(f, "pause", "Pause a change feed", "Its checkpoint is kept, and members retain the log\nfrom that point on.", true),
		newFeedsPauseCmd(f, "resume", "Resume a paused change feed", "Its consumers continue from the checkpoint.", false),
		newFeedsRewindCmd(f), newFeedsRemoveCmd(f), newFeedsForwardCmd(f))
}

func newFeedsListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("feeds", "Change feeds: feeds list, and the feed that a command has changed.", feedsAnswer{})
	return &cobra.Command{
		Use:   "list",
		Short: "List the change feeds with their checkpoints",
		Long: `List the change feeds. LAG is the number of log entries after the checkpoint, or 0 if none
of them belongs to the feed. BEHIND is the age of the oldest unacknowledged change, and
TROUBLE is the consumer's last error. With -o wide, the last column explains why a feed is
not "normal". A feed is "expired" when the changes after its checkpoint are no longer in the
log, and its consumer must then read all the data again.`,
		Example:     "  tidalctl feeds list\n  tidalctl feeds list -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Read(cmd, f, "the change feeds could not be read", (*client.Client).Feeds, feedsDocument)
		},
	}
}

// feedsAnswer is the output of "feeds list", and of the commands that modify a feed.
type feedsAnswer struct {
	api.Feeds
	kit.ClusterHealth
}

func feedsDocument(all api.Feeds, _ client.Source, s *api.Status) output.Document {
	return output.Document{Kind: "feeds", Value: feedsAnswer{all, kit.HealthOf(s)}, Names: kit.NamesOf(all.Feeds, func(f api.Feed) string { return f.Name }), View: func(wide bool) output.View {
		t := kit.Table("feed", "state", "lag>", "checkpoint", "note", "behind>", "trouble")
		if wide {
			kit.AddColumns(&t, "consumers", "held by")
		}
		for _, f := range all.Feeds {
			lag, after, note := words.Unknown, "-", "-"
			switch {
			case f.Checkpoint == nil:
				lag = "-"
			case f.Lag != nil:
				lag = strconv.FormatUint(*f.Lag, 10)
			}
			if f.Checkpoint != nil {
				after, note = f.Checkpoint.After, cmp.Or(f.Checkpoint.Note, note)
			}
			behind := "-"
			if f.Checkpoint != nil {
				behind = checkpointLag(f)
			}
			row := []string{f.Name, f.State, lag, after, note, behind, cmp.Or(feedTrouble(f), "-")}
			if wide {
				row = append(row, cmp.Or(consumersOf(f), "-"), cmp.Or(f.HeldBy, "-"))
			}
			kit.AddRow(&t, row...)
		}
		return kit.OptionalHead(s, t)
	}}
}

// changeFeed calls do to modify the named feed and prints the result. It does not prompt, but a protected
// cluster must be selected explicitly.
func changeFeed(cmd *cobra.Command, f *kit.Factory, name string, do func(*client.Client, context.Context) (api.Feed, client.Source, error)) error {
	notDone := "the feed " + name + " was not changed"
	if err := checkFeedName(name); err != nil {
		return err
	}
	if err := f.MayChange(); err != nil {
		return ctl.Failed(notDone, err)
	}
	return kit.Read(cmd, f, notDone, func(c *client.Client, ctx context.Context) (api.Feeds, client.Source, error) {
		feed, source, err := do(c, ctx)
		return api.Feeds{Feeds: []api.Feed{feed}}, source, err
	}, feedsDocument)
}

// checkFeedName rejects feed names that are invalid or would not survive as a URL path segment.
func checkFeedName(name string) error {
	if name == "." || name == ".." {
		return kit.BadArgument(fmt.Sprintf("a feed cannot be called %q, because its name is part of a path", name))
	}
	if err := api.CheckID("name", name); err != nil {
		return kit.BadArgument(err.Error())
	}
	return nil
}

func newFeedsCreateCmd(f *kit.Factory) *cobra.Command {
	var req api.FeedRequest
	var yes, replace bool
	cmd := &cobra.Command{
		Use:   "create FEED",
		Short: "Create a change feed, or change its settings",
		Long: `Create a change feed with its own checkpoint. The feed starts at the end of the log, or
after the position given by --after. Use --after snapshot to send all existing data first.
If the feed already exists, only the settings that you specify change. To remove a filter,
pass --replace with all the settings that you want to keep. Either way, the feed stays paused
if it was, and keeps its checkpoint unless you pass --after.

With --hold-on-schema, delivery stops after a schema change until the checkpoint has passed
it, which gives the consumer time to prepare for the new schema. To split the work among four
consumers, create four change feeds, with --part 1/4 to --part 4/4.

The first API key that saves a checkpoint claims the feed, and no other key can then move the
checkpoint. To choose the keys yourself, list them with --consumer. If you omit the flag, an
existing feed keeps its consumers, even with --replace; --consumer= lets the next key claim it.`,
		Example: `  tidalctl feeds create search --collection films --kind item,delete,delete_collection --hold-on-schema
  tidalctl feeds create cache --mode low-latency --consumer cache-warmer
  tidalctl feeds create training-2 --part 2/4 --after snapshot`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ownFeeds(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := confirmSkip(cmd.Context(), f, args[0], req.After, yes); err != nil {
				return err
			}
			return changeFeed(cmd, f, args[0], func(c *client.Client, ctx context.Context) (api.Feed, client.Source, error) {
				warnOfCollections(ctx, f, c, req.Collections)
				now, source, err := c.CurrentFeed(ctx, args[0])
				if err != nil && !client.HasCode(err, api.CodeNotFound) {
					return now, source, err
				}

				if err := checkNewConsumers(ctx, c, now.Consumers, req.Consumers); err != nil {
					return now, source, err
				}

				next := req
				next.FeedSettings, err = updatedSettings(now.FeedSettings, req.FeedSettings, cmd.Flags().Changed, replace)
				if err != nil {
					return now, source, err
				}
				return c.PutFeed(ctx, args[0], next)
			})
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&req.Collections, "collection", nil, "only changes in these `collections`")
	flags.StringSliceVar(&req.Kinds, "kind", nil, "only changes of these `kinds`")
	flags.StringVar(&req.Item, "item", "", "only changes to the item with this `id`")
	flags.StringVar(&req.Prefix, "prefix", "", "only changes to items whose ids start with this prefix")
	flags.StringVar(&req.User, "user", "", "only changes by this user")
	flags.StringVar(&req.Part, "part", "", "only one `part` of the items, partitioned by id, such as 2/4")
	flags.StringVar(&req.Mode, "mode", "", "throughput, or low-latency to send each change immediately")
	flags.BoolVar(&req.HoldOnSchema, "hold-on-schema", false, "wait for the checkpoint after each schema change")
	flags.StringSliceVar(&req.Consumers, "consumer", nil, "only the API keys with these `names` may move the checkpoint")
	flags.StringVar(&req.After, "after", "", "start after this `position`")
	flags.BoolVar(&replace, "replace", false, "reset the settings that you do not specify, except the consumers")
	flags.BoolVar(&yes, "yes", false, usageSkip)
	completeSelection(cmd)
	f.OfferCollections().CompleteList(cmd, ",", "collection")
	kit.FlagWords(cmd, "after", api.AfterSnapshot)

	settings := func(now api.FeedSettings) (api.FeedSettings, error) {
		return updatedSettings(now, req.FeedSettings, flags.Changed, replace)
	}
	return f.WithPreview(cmd, previewFeed(f, &req, settings, func(now api.Feed) string {
		effect := "the feed " + now.Name + " would get the settings that you specified, and keep the others"
		if replace {
			effect = "the settings of the feed " + now.Name + " would be replaced"
		}
		if dropped := droppedSettings(now.FeedSettings, req.FeedSettings); replace && dropped != "" {
			effect += " (dropping " + dropped + ")"
		}
		return effect + ", and its checkpoint would be " + cmp.Or(req.After, checkpointOf(now))
	}))
}

// editFeed reads the named feed's settings, applies edit, and writes them back.
func editFeed(cmd *cobra.Command, f *kit.Factory, name string, edit func(*api.FeedRequest)) error {
	return changeFeed(cmd, f, name, func(c *client.Client, ctx context.Context) (api.Feed, client.Source, error) {
		now, source, err := c.CurrentFeed(ctx, name)
		if err != nil {
			return now, source, err
		}
		req := api.FeedRequest{FeedSettings: now.FeedSettings}
		edit(&req)
		return c.PutFeed(ctx, name, req)
	})
}

func newFeedsPauseCmd(f *kit.Factory, use, short, effect string, paused bool) *cobra.Command {
	cmd := &cobra.Command{
		Use:               use + " FEED",
		Short:             short,
		Long:              short + ". " + effect,
		Example:           "  tidalctl feeds " + use + " search",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ownFeeds(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			return editFeed(cmd, f, args[0], func(r *api.FeedRequest) { r.Paused = paused })
		},
	}
	ctl.Offer(cmd, ctl.Action{On: "feed", Rank: 10, Title: strings.ToUpper(use[:1]) + use[1:] + " {}", Args: "{}"})
	return f.WithPreview(cmd, previewFeed(f, &api.FeedRequest{}, nil, func(now api.Feed) string {
		switch {
		case now.Paused == paused:
			return "the feed " + now.Name + " is " + now.State + ", so nothing would change"
		case paused:
			return "the feed " + now.Name + " would stop sending changes; members would keep the log after " + checkpointOf(now)
		}
		return "the feed " + now.Name + " would resume sending changes; its checkpoint is " + checkpointOf(now)
	}))
}

func newFeedsRemoveCmd(f *kit.Factory) *cobra.Command {
	var confirmed string
	cmd := &cobra.Command{
		Use:               "remove FEED",
		Short:             "Remove a change feed and its checkpoint",
		Long:              "Remove a change feed and its checkpoint. Your data is not affected.",
		Example:           "  tidalctl feeds remove search\n  tidalctl feeds remove search --confirm=search",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ownFeeds(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.ConfirmName(cmd.Context(), confirmed, args[0], ctl.Lines("The feed "+args[0]+" and its consumer's progress will be removed permanently.")); err != nil {
				return ctl.Failed("the feed "+args[0]+" was not removed", err)
			}
			err := changeFeed(cmd, f, args[0], func(c *client.Client, ctx context.Context) (api.Feed, client.Source, error) {
				return c.RemoveFeed(ctx, args[0])
			})
			if err == nil {
				f.Note("the feed " + args[0] + " was removed; the output shows its last state")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the change feed's `name` instead of typing it")
	ownFeeds(f).Complete(cmd, "confirm")
	ctl.Offer(cmd, ctl.Action{On: "feed", Rank: 90, Title: "Remove {}", Args: "{}"})
	return f.WithPreview(cmd, previewFeed(f, &api.FeedRequest{}, nil, func(now api.Feed) string {
		kit.WouldAsk(cmd.Context(), now.Name)
		return "the feed " + now.Name + " and its checkpoint, " + checkpointOf(now) + ", would be removed permanently"
	}))
}

// previewFeed returns the dry run for a command that modifies the feed in its first argument. req holds the
// command's flags, and does describes the change to an existing feed. settings returns the feed's new settings.
// If it is nil, the command keeps them, and a missing feed is an error.
func previewFeed(f *kit.Factory, req *api.FeedRequest, settings func(now api.FeedSettings) (api.FeedSettings, error), does func(api.Feed) string) kit.Preview {
	creates := settings != nil
	return f.OnLeader(func(ctx context.Context, c *client.Client, _ api.Status, args []string) (api.Check, error) {
		name := args[0]
		if err := checkFeedName(name); err != nil {
			return api.Check{}, err
		}
		if name == api.DefaultFeed {
			return api.Check{}, kit.BadArgument("the default feed always exists, and cannot be changed", "tidalctl feeds create --help")
		}
		if n := len(req.Consumers); n > api.MaxConsumers {
			return api.Check{}, kit.BadArgument(fmt.Sprintf("--consumer has %d names, limit %d", n, api.MaxConsumers))
		}
		now, _, err := c.Feed(ctx, name)
		isNew := creates && client.HasCode(err, api.CodeNotFound)
		if err != nil && !isNew {
			return api.Check{}, err
		}
		if err := checkNewConsumers(ctx, c, now.Consumers, req.Consumers); err != nil {
			return api.Check{}, err
		}

		checked := *req
		checked.FeedSettings = now.FeedSettings // They decide whether a shard reset invalidates the position.
		if creates {
			checked.FeedSettings, err = settings(now.FeedSettings)
			if err != nil {
				return api.Check{}, err
			}
		}
		if err := c.CheckFeed(ctx, checked); err != nil {
			return api.Check{}, err
		}
		warnOfCollections(ctx, f, c, req.Collections)
		if isNew {
			return kit.Effect("the feed %s would be created, with its checkpoint at %s", name, cmp.Or(req.After, "the end of the log")), nil
		}
		skipped, err := skippedBy(ctx, c, now, req.After)
		if err != nil {
			return api.Check{}, err
		}
		if skipped != "" {
			return kit.Effect("%s, which skips %s", does(now), skipped), nil
		}
		return kit.Effect("%s", does(now)), nil
	})
}

// checkpointOf returns feed's checkpoint position, or "none".
func checkpointOf(feed api.Feed) string {
	if feed.Checkpoint == nil {
		return "none"
	}
	return feed.Checkpoint.After
}

func feedNames(ctx context.Context, c *client.Client) ([]kit.Offer, error) {
	all, _, err := c.Feeds(ctx)
	return kit.Offers(all.Feeds, func(f api.Feed) (string, string) { return f.Name, f.State }), err
}

// ownFeeds completes the names of user-created feeds, followed by more. The default feed is excluded because
// it cannot be changed.
func ownFeeds(f *kit.Factory, more ...kit.Offer) kit.Names {
	return func(ctx context.Context) []kit.Offer {
		own := slices.DeleteFunc(f.FromCluster(feedNames)(ctx), func(o kit.Offer) bool { return o.Name == api.DefaultFeed })
		return append(own, more...)
	}
}

// completeSelection completes the flags that feeds create and feeds follow share.
func completeSelection(cmd *cobra.Command) {
	kinds := kit.Fixed(api.KindItem, api.KindEmbedding, api.KindSignal, api.KindHardNeg, api.KindDelete, api.KindSchema, api.KindTotals, api.KindDeleteUser, api.KindDeleteCollection)
	kinds.CompleteList(cmd, ",", "kind")
	kit.FlagWords(cmd, "mode", api.ModeThroughput, api.ModeLowLatency)
}
