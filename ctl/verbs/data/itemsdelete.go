package data

import (
	"context"
	"fmt"
	"slices"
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

func newItemsDeleteCmd(f *kit.Factory) *cobra.Command {
	f.Prints("deleted-items", "The number of items that were deleted: items delete.", deletedItems{})
	var filter, confirmed string
	cmd := &cobra.Command{
		Use:   "delete {ITEM... | --filter FILTER}",
		Short: "Delete items by id or by filter",
		Long: `Delete items along with their signal totals and embeddings. The command shows how many items
match, and asks you to confirm by typing the collection's name.

With a filter, items are deleted in batches of 1,000, and only if they still match at that
point. If the command is interrupted or reports concurrent writes, run it again.`,
		Example: `  tidalctl items delete m0369 m0841
  tidalctl items delete --filter 'year<1950' --dry-run
  tidalctl items delete --filter genres:Horror --collection movies --confirm=movies`,
		Annotations: ctl.ImpactDestroy.Annotation(),
		Args:        cobra.ArbitraryArgs,
	}
	kit.FilterFlag(cmd.Flags(), &filter, "delete the items that match these conditions; id:* matches all")
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the collection's `name` instead of typing it")
	f.OfferCollections().Complete(cmd, "confirm")
	open := scopeFlag(f, cmd)
	// plan counts the matching items and describes them for the prompt.
	plan := func(ctx context.Context, ids []string) (s itemScope, sentence string, err error) {
		if (len(ids) > 0) == (strings.TrimSpace(filter) != "") || len(ids) > 0 && cmd.Flags().Changed("filter") {
			return s, "", kit.BadArgument("give either item ids or a non-empty --filter", "tidalctl items delete --help")
		}
		s, err = open(ctx)
		if err != nil {
			return s, "", err
		}
		counted, err := s.deleteAll(ctx, f.Timeout(client.RetryTimeout), api.DeletionRequest{IDs: ids, Filter: filter, DryRun: true})
		if len(ids) > 0 {
			sentence = fmt.Sprintf("%s of the %d named in %s", words.Plural(counted.Matched, "item"), len(ids), s.settings.Name)
			if counted.absent > 0 {
				sentence += ", and whatever is left of " + words.Plural(counted.absent, "id") + " without an item,"
			}
			return s, sentence, err
		}
		return s, fmt.Sprintf("%s with %s in %s", words.Plural(counted.Matched, "item"), filter, s.settings.Name), err
	}
	cmd.RunE = func(cmd *cobra.Command, ids []string) error {
		ctx := cmd.Context()
		if err := f.MayChange(); err != nil {
			return ctl.Failed("no item was deleted", err)
		}
		s, sentence, err := plan(ctx, ids)
		if err == nil {
			for _, warning := range s.filterWarnings(ctx, filter) {
				f.Note("warning: " + warning)
			}
			f.Note(sentence + " will be deleted permanently, with signals and embeddings")
			err = f.ConfirmName(ctx, confirmed, s.settings.Name, ctl.Lines())
		}
		if err != nil {
			return ctl.Failed("no item was deleted", err)
		}
		done, err := s.deleteAll(ctx, f.Timeout(client.RetryTimeout), api.DeletionRequest{IDs: ids, Filter: filter})
		switch {
		case err != nil && done.Deleted > 0:
			return ctl.Doubtful("the deletion stopped after "+words.Plural(done.Deleted, "item")+"; run the command again to delete the rest", err)
		case err != nil:
			return ctl.Failed("the items were not deleted", err)
		}
		return f.Finish(deletedItemsDocument(done))
	}
	return f.WithPreview(cmd, func(ctx context.Context, ids []string) ([]api.Check, error) {
		s, sentence, err := plan(ctx, ids)
		kit.WouldAsk(ctx, s.settings.Name)
		if err != nil {
			return nil, err
		}

		var checks []api.Check
		for _, text := range s.filterWarnings(ctx, filter) {
			checks = append(checks, warning("filter", "%s", text))
		}
		return append(checks, kit.Effect("%s would be deleted permanently, with signals and embeddings", sentence)), nil
	})
}

// filterWarnings names the attributes in filter in which no item has a value of the compared type. There are no warnings
// if the key may not search.
func (s itemScope) filterWarnings(ctx context.Context, filter string) []string {
	if filter == "" {
		return nil
	}

	found, _, err := s.client.Search(ctx, kit.Query(map[string]string{"collection": s.settings.Name, "filter": filter, "limit": "0"}))
	if err != nil {
		return nil
	}
	return ignoredNotes(found.Ignored)
}

// deletedItems is the output of "items delete".
type deletedItems struct {
	Collection string `json:"collection"`
	Matched    int    `json:"matched"`
	Deleted    int    `json:"deleted"` // less than Matched if there were concurrent writes

	// absent counts the named ids that have no item. Their signals and embeddings are deleted all the same.
	absent int
}

// deleteAll sends req in batches, applying timeout to each one. On error, the result covers the batches that
// succeeded.
func (s itemScope) deleteAll(ctx context.Context, timeout time.Duration, req api.DeletionRequest) (deletedItems, error) {
	sum := deletedItems{Collection: s.settings.Name}
	ids := slices.Compact(slices.Sorted(slices.Values(req.IDs)))
	for more := true; more; more = req.Next != "" || len(ids) > 0 {
		n := min(len(ids), api.MaxDeleted)
		req.IDs, ids = ids[:n], ids[n:]
		ctx, cancel := context.WithTimeout(ctx, timeout)
		done, err := s.DeleteItems(ctx, req)
		cancel()
		if err != nil {
			return sum, err
		}
		sum.Matched, sum.Deleted, req.Next = sum.Matched+done.Matched, sum.Deleted+done.Deleted, done.Next
		sum.absent += max(n-done.Matched, 0)
	}
	return sum, nil
}

func deletedItemsDocument(d deletedItems) output.Document {
	return output.Document{Kind: "deleted-items", Value: d, Names: []string{d.Collection}, View: func(bool) output.View {
		v := output.View{Headline: "deleted " + words.Plural(d.Deleted, "item") + " in " + d.Collection}
		if left := d.Matched - d.Deleted; left > 0 {
			v.Notes = []string{"kept " + words.Plural(left, "item") + " that other clients wrote in the meantime; run the command again to recheck them"}
		}
		if d.absent > 0 {
			v.Notes = append(v.Notes, "also deleted any signals and embeddings of "+words.Plural(d.absent, "id")+" without an item")
		}
		return v
	}}
}
