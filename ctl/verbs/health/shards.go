package health

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewShardsCmd returns the "tidalctl shards" command, with reset as one of its subcommands.
func NewShardsCmd(f *kit.Factory, reset *cobra.Command) *cobra.Command {
	f.Prints("shards", "The shards of sharded collections, and the members that hold them: shards.", shardsAnswer{})
	cmd := &cobra.Command{
		Use:   "shards",
		Short: "Show which members hold each shard",
		Long: `Show the shards of all sharded collections, and which members hold their replicas.

Replicas are rebalanced automatically when a member joins, before it is removed, and after it
has lost its disk or been unreachable for ten minutes. A replica is dropped only once its
replacement is complete. LAG is how many log entries the slowest replica is behind the leader.`,
		Example: `  tidalctl shards
  tidalctl shards -o json`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return f.Show(cmd, "the shards could not be listed", func(c *client.Client, ctx context.Context) (output.Document, error) {
				s, source, err := c.Status(ctx)
				return shardsDocument(s, source), err
			})
		},
	}
	list := &cobra.Command{
		Use: "list", Short: "List the shards and their replicas", Long: cmd.Long,
		Example: "  tidalctl shards list", Annotations: ctl.ImpactRead.Annotation(), RunE: cmd.RunE,
	}
	cmd.AddCommand(list, reset)
	return cmd
}

// shardsAnswer is the output of "shards".
type shardsAnswer struct {
	Shards []api.Shard `json:"shards"`
	kit.Observed
}

func shardsDocument(s api.Status, source client.Source) output.Document {
	a := shardsAnswer{Shards: s.Shards, Observed: kit.SeenBy(source, &s)}
	if a.Shards == nil {
		a.Shards = []api.Shard{}
	}
	return output.Document{Kind: "shards", Value: a, Names: kit.NamesOf(a.Shards, func(x api.Shard) string { return fmt.Sprint(x.Shard) }), View: func(bool) output.View {
		v := kit.Head(&s)
		if len(a.Shards) == 0 {
			v.Notes = append(v.Notes, "there are no sharded collections; to create one, PUT {\"sharded\":true} to /collections/NAME")
			return v
		}
		v.Notes = append(v.Notes, shardsNote(a.Shards))
		t := kit.Table("shard>", "slots", "ready>", "lag>", "size>", "copies")
		for _, x := range a.Shards {
			ready, lag, size := 0, uint64(0), int64(0)
			copies := make([]string, len(x.Copies))
			for i, c := range x.Copies {
				copies[i] = copyText(c)
				if c.State == api.CopyReady {
					ready++
				}
				size = max(size, c.DiskBytes)
				if c.LagEvents != nil {
					lag = max(lag, *c.LagEvents)
				}
			}
			behind, bytes := words.Count(lag), words.Bytes(size)
			if ready == 0 {
				behind, bytes = words.Unknown, words.Unknown
			}
			kit.AddRow(&t,
				fmt.Sprint(x.Shard), fmt.Sprintf("%d-%d", x.Slots[0], x.Slots[1]), fmt.Sprintf("%d of %d", ready, len(x.Copies)), behind, bytes, strings.Join(copies, ", "),
			)
		}
		v.Sections = []output.Section{t}
		return v
	}}
}

// copyText formats a replica as its member's name, followed by any problem.
func copyText(c api.ShardCopy) string {
	switch {
	case c.State == api.CopyReady && c.Differs:
		return c.Member + " (differs)"
	case c.State == api.CopyReady:
		return c.Member
	case c.Total > 0:
		return fmt.Sprintf("%s (%s, %d %%)", c.Member, c.State, 100*c.Bytes/c.Total)
	case c.Error != "":
		return fmt.Sprintf("%s (%s: %s)", c.Member, c.State, c.Error)
	}
	return fmt.Sprintf("%s (%s)", c.Member, c.State)
}

// shardsNote summarizes shard availability in one line.
func shardsNote(all []api.Shard) string {
	served, fetching := 0, 0
	for _, s := range all {
		ready := false
		for _, c := range s.Copies {
			ready = ready || c.State == api.CopyReady
			if c.State == api.CopyFetching {
				fetching++
			}
		}
		if ready {
			served++
		}
	}
	note := fmt.Sprintf("shards %d of %d", served, len(all))
	if fetching > 0 {
		note += fmt.Sprintf(", %s being copied", words.Plural(fetching, "replica"))
	}
	return note
}
