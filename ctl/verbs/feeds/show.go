package feeds

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newFeedsShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("feed", "One change feed with its settings: feeds show.", feedAnswer{})
	return &cobra.Command{
		Use:   "show FEED",
		Short: "Show a change feed's settings and checkpoint",
		Long: `Show a change feed's settings, checkpoint, state and lag, and its consumer's last error. The
oldest and newest positions give the range of changes that the responding member still
stores. "feeds rewind" accepts any position in that range.`,
		Example:           "  tidalctl feeds show search\n  tidalctl feeds show search -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: f.FromCluster(feedNames).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Read(cmd, f, "the feed "+args[0]+" could not be read", func(c *client.Client, ctx context.Context) (api.Feed, client.Source, error) {
				return c.Feed(ctx, args[0])
			}, feedDocument)
		},
	}
}

// checkpointLag returns the cluster-wide checkpoint lag or, until that is available, the lag seen by the
// responding member.
func checkpointLag(f api.Feed) string {
	if f.CheckpointLagSeconds != nil {
		return words.Seconds(f.CheckpointLagSeconds)
	}
	return words.AgeOf(f.LagMS)
}

// feedTrouble returns the expiry warning and what is wrong with the consumer, or "" if there is neither.
func feedTrouble(f api.Feed) string {
	trouble := f.LastError
	if f.State == api.FeedSlow {
		trouble = cmp.Or(trouble, f.HeldBy)
	}

	if f.Expiring == "" {
		return trouble
	}
	return strings.TrimSuffix("about to expire; "+trouble, "; ")
}

// feedAnswer is the output of "feeds show".
type feedAnswer struct {
	api.Feed
	kit.Observed
}

func feedDocument(f api.Feed, source client.Source, s *api.Status) output.Document {
	return output.Document{Kind: "feed", Value: feedAnswer{f, kit.SeenBy(source, s)}, Names: []string{f.Name}, View: func(bool) output.View {
		var lag, behind, resolved, lagAt, stored, note string
		if p := f.Checkpoint; p != nil {
			lag, note = words.CountOf(f.Lag), p.Note
			behind, resolved = checkpointLag(f), words.Seconds(f.ResolvedLagSeconds)
			if f.LagAt != nil {
				lagAt = f.LagAt.UTC().Format(time.RFC3339)
			}
			if p.At != nil {
				stored = p.At.UTC().Format(time.RFC3339)
			}
		}
		all := func(names []string) string { return cmp.Or(strings.Join(names, ","), "all") }
		return kit.OptionalHead(s, kit.Details(
			"feed", f.Name, "state", f.State, "held by", f.HeldBy, "last error", f.LastError, "expiring", f.Expiring,
			"lag in entries", lag, "lag in time", behind, "resolved lag", resolved, "lag as of", lagAt,
			"checkpoint", checkpointOf(f), "stored", stored, "note", note,
			"oldest position", f.Oldest, "newest position", f.Newest, "collections", all(f.Collections), "kinds", all(f.Kinds),
			"item", f.Item, "prefix", f.Prefix, "user", f.User, "part", f.Part, "mode", cmp.Or(f.Mode, api.ModeThroughput),
			"hold on schema", kit.YesOrDash(f.HoldOnSchema), "consumers", consumersOf(f),
		))
	}}
}

// consumersOf describes the API keys that may move f's checkpoint, or returns "" if any key can still claim f.
func consumersOf(f api.Feed) string {
	if f.ClaimedBy != "" {
		return f.ClaimedBy + " (claimed)"
	}
	return strings.Join(f.Consumers, ",")
}
