package feeds

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

func newFeedsFollowCmd(f *kit.Factory) *cobra.Command {
	var q client.FeedQuery
	filter := map[string]*[]string{}
	cmd := &cobra.Command{
		Use:   "follow FEED",
		Short: "Stream changes as they happen, one JSON object per line",
		Long: `Stream changes as they are applied, one JSON object per line, until you press Ctrl-C.

Each line's id is its position in the change feed, and is the same on every member. Use
--after to resume from a position. Otherwise the output starts at the feed's checkpoint, or
near the end of the log if it has none. The command never moves the checkpoint.

If a member fails or is cut off, the stream continues from another member with no gaps or
duplicates. A "resolved" line means that the output is complete up to its id.`,
		Example: `  tidalctl feeds follow default
  tidalctl feeds follow default | jq -r 'select(.kind == "item") | .attrs.title'
  tidalctl feeds follow default --kind item,delete --collection films
  tidalctl feeds follow default --after 7f3a91c2-2390`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: ownFeeds(f, kit.Offer{Name: api.DefaultFeed, About: "all changes"}).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Feed, q.Only = args[0], url.Values{}
			for name, values := range filter {
				if len(*values) > 1 && name != "collection" && name != "kind" {
					return kit.BadArgument(fmt.Sprintf("--%s is given %d times; expected it once", name, len(*values)), "tidalctl feeds follow --help")
				}
				if value := strings.Join(*values, ","); value != "" {
					q.Only.Set(name, value)
				}
			}
			return followFeed(cmd.Context(), f, q)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&q.After, "after", "", "start after this `position` (a line's id)")
	for name, usage := range map[string]string{
		"collection": "only changes in these `collections`, separated by commas",
		"kind":       "only changes of these `kinds`, separated by commas",
		"item":       "only changes to the item with this `id`",
		"include":    "`interactions` to include the user histories behind personalized feeds (the default for a snapshot of whole collections), or none",
		"prefix":     "only changes to items whose ids start with this `text`",
		"user":       "only changes by this `user`",
		"mode":       "the `mode`: throughput, or low-latency to receive each change immediately",
		"part":       "only one `part` of the items, partitioned by id, such as 2/4",
		"data":       "pass `none` to report what changed without the data itself",
	} {
		filter[name] = flags.StringArray(name, nil, usage)
	}
	completeSelection(cmd)
	f.OfferCollections().Complete(cmd, "collection")
	return cmd
}

// followFeed prints changes until ctx ends.
func followFeed(ctx context.Context, f *kit.Factory, q client.FeedQuery) error {
	notRead := "the feed " + q.Feed + " could not be read"
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(notRead, err)
	}
	out := json.NewEncoder(output.JSONLines(f.IO.Out))
	out.SetEscapeHTML(false)
	lost := false // true from a connection failure until the next batch arrives
	q.Stranded = func(err error) {
		f.Report(ctl.Failed("no member can send the newest changes; still trying", err), ctl.ImpactRead)
	}
	q.Lost = func(err error) {
		if !lost {
			f.Warn(ctl.Failed("a connection was lost; continuing on another member", err))
		}
		lost = true
	}
	if isWholeSnapshot(q) {
		q.Only.Set("include", api.IncludeInteractions)
	} else if q.Only.Get("include") == "none" {
		q.Only.Del("include")
	}
	printBatch := func(b client.Batch) error {
		lost = false
		if b.Rewound {
			f.Note("the feed " + q.Feed + " was rewound; continuing after " + b.After)
		}
		resolved := api.Change{ID: b.Position, Kind: api.KindResolved, After: b.After, Events: new(uint64(len(b.Changes)))}
		for _, change := range append(b.Changes, resolved) {
			if err := out.Encode(change); err != nil {
				return err
			}
		}
		q.After, notRead = b.Position, "the feed "+q.Feed+" was read up to "+b.Position+", and no further"
		return nil
	}
	err = c.Follow(ctx, q, printBatch)
	if isGap(err) {
		return &ctl.ActionError{What: notRead, Err: gapCause(err), Try: followAgainCommands(q, floorOf(err))}
	}
	return ctl.Failed(notRead, err)
}

// isWholeSnapshot reports whether q starts or resumes a snapshot of entire collections, and does not set
// "include". Such output gets loaded into other clusters, which need the interactions for their personalized
// feeds.
func isWholeSnapshot(q client.FeedQuery) bool {
	for name := range q.Only {
		if name != "collection" && name != "mode" {
			return false
		}
	}
	return q.Feed == api.DefaultFeed && (q.After == api.AfterSnapshot || position.RowOf(q.After) != "")
}
