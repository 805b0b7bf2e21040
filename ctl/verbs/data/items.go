package data

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewItemsCmd returns the "tidalctl items" command.
func NewItemsCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "items",
		Short:   "List, show, update and delete items",
		Example: "  tidalctl items list --filter genre:Drama\n  tidalctl items show m0369\n  tidalctl items set m0369 rating=8.1",
	}, newItemsListCmd(f), newItemsShowCmd(f), newItemsSetCmd(f), newItemsDeleteCmd(f))
}

func newItemsListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("items", "One page of a collection's items: items list.", api.ItemList{})
	var q client.ListQuery
	var fields []string
	var limit int
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List items sorted by id",
		Long: `List items sorted by id. Ids are compared as strings. If there are more items than --limit,
the output includes a cursor for the next page.`,
		Example: `  tidalctl items list
  tidalctl items list --filter 'genre:Drama,rating:8..' --fields title,rating
  tidalctl items list --collection movies --limit 5000 -o name`,
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.NoArgs,
	}
	flags := cmd.Flags()
	kit.FilterFlag(flags, &q.Filter, "conditions on attributes, such as genre:Drama|Crime,rating:7..")
	flags.StringArrayVar(&fields, "fields", nil, "print only these attributes, such as title,brand.name")
	flags.IntVar(&limit, "limit", 20, "print at most this many items")
	flags.StringVar(&q.Next, "next", "", "continue from this cursor, printed with the previous page")
	return showIn(f, cmd, "the items could not be listed", func(ctx context.Context, s itemScope, _ []string) (output.Document, error) {
		if limit < 1 {
			return output.Document{}, kit.BadArgument(fmt.Sprintf("--limit is %d; expected at least 1", limit))
		}
		q.Fields = attributesIn(fields)
		all := api.ItemList{Items: []api.ListedItem{}}
		for more := true; more; more = q.Next != "" && len(all.Items) < limit {
			q.Limit = min(limit-len(all.Items), api.MaxListLimit)
			page, err := s.List(ctx, q)
			if err != nil {
				return output.Document{}, err
			}
			for _, item := range page.Items {
				all.Items = append(all.Items, api.ListedItem{ID: item.ID, Version: item.Version, Attrs: item.Attrs})
			}
			q.Next, all.Next, all.Reflects = page.Next, page.Next, page.Reflects
		}
		if len(all.Items) == 0 {
			for _, note := range s.elsewhere(ctx) {
				f.Note(note)
			}
		}
		return itemsDocument(all, q.Fields), nil
	})
}

// itemsDocument returns the output of "items list", with one column per field. If fields is nil, a single
// column holds all attributes.
func itemsDocument(list api.ItemList, fields []string) output.Document {
	return output.Document{Kind: "items", Value: list, Names: kit.NamesOf(list.Items, func(i api.ListedItem) string { return i.ID }), View: func(bool) output.View {
		t := kit.Table("item")
		for _, path := range fields {
			t.Columns = append(t.Columns, output.Column{Title: path})
		}
		if fields == nil {
			kit.AddColumns(&t, "attributes")
		}
		for _, item := range list.Items {
			row := []string{item.ID}
			for _, path := range fields {
				row = append(row, attributeCell(item.Attrs, path, nil))
			}
			if fields == nil {
				row = append(row, string(item.Attrs))
			}
			kit.AddRow(&t, row...)
		}
		v := output.View{Sections: []output.Section{t}}
		if list.Next != "" {
			v.Notes = []string{"next page: --next " + list.Next}
		}
		return v
	}}
}

func newItemsShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("item", "One item and its signal totals: items show, items set.", api.ItemAnswer{})
	cmd := &cobra.Command{
		Use:         "show ITEM",
		Short:       "Show an item and its signal totals",
		Example:     "  tidalctl items show m0369\n  tidalctl items show 318 --collection movies -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ExactArgs(1),
	}
	return showIn(f, cmd, "the item could not be read", func(ctx context.Context, s itemScope, args []string) (output.Document, error) {
		return s.itemDocument(ctx, args[0], 0)
	})
}

// itemDocument reads the item id for display, from a replica that has applied the log at least up to index.
func (s itemScope) itemDocument(ctx context.Context, id string, index uint64) (output.Document, error) {
	stored, err := s.After(index).Item(ctx, id)
	item := stored.ItemAnswer
	item.Attrs = stored.Attrs
	return output.Document{Kind: "item", Value: item, Names: []string{item.ID}, View: func(bool) output.View {
		v := output.View{Headline: fmt.Sprintf("item %s in %s  score %s  version %d", item.ID, item.Collection, words.Score(item.Score), item.Version)}
		if item.Dimension != nil {
			v.Notes = append(v.Notes, fmt.Sprintf("it has an embedding of dimension %d", *item.Dimension))
		}
		var attrs map[string]json.RawMessage
		_ = json.Unmarshal(item.Attrs, &attrs) // members store only objects
		values := output.Section{Title: "attributes"}
		for _, name := range slices.Sorted(maps.Keys(attrs)) {
			values.Lines = append(values.Lines, name+": "+string(attrs[name]))
		}
		signals := kit.Table("signal", "count>", "weight>", "score>")
		signals.Title = "signals"
		for _, name := range slices.Sorted(maps.Keys(item.Signals)) {
			t := item.Signals[name]
			kit.AddRow(&signals, name, words.Count(t.Count), strconv.FormatFloat(t.Weight, 'f', -1, 64), words.Score(t.Score))
		}
		v.Sections = []output.Section{values, signals}
		return v
	}}, err
}
