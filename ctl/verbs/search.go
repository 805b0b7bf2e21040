package verbs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
)

func newSearchCmd(f *ctl.Factory) *cobra.Command {
	var filter, user, collection, sort, next string
	var limit, offset int
	var explain bool
	cmd := &cobra.Command{
		Use:   "search [WORDS]",
		Short: "Find items by their text and attributes",
		Long: `Find items that contain words, the best ones first. Typing errors are corrected, and the
last word may be incomplete. Without words, items are ordered by their signals.`,
		Example: `  tidalctl search godfahter
  tidalctl search dark ni --filter 'genre:Drama|Crime,rating:7..'
  tidalctl search night --explain -o json`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			query := url.Values{"limit": {strconv.Itoa(limit)}}
			for name, value := range map[string]string{"q": strings.Join(args, " "), "filter": filter, "user": user, "collection": collection, "sort": sort, "next": next} {
				if value != "" {
					query.Set(name, value)
				}
			}
			if offset != 0 {
				query.Set("offset", strconv.Itoa(offset))
			}
			if explain {
				query.Set("explain", "true")
			}
			return show(cmd, f, "nothing was searched", func(c *client.Client, ctx context.Context) (output.Document, error) {
				found, _, err := c.Search(ctx, query)
				return searchDocument(found), err
			})
		},
	}
	cmd.Flags().StringVar(&filter, "filter", "", "conditions on attributes, such as genre:Drama|Crime,rating:7..,-year:1994")
	cmd.Flags().StringVar(&user, "user", "", "leave out the items that this user hides")
	cmd.Flags().StringVar(&collection, "collection", "", "the collection to search (default \"default\")")
	cmd.Flags().IntVar(&limit, "limit", 10, "print at most this many items, up to 1000")
	cmd.Flags().StringVar(&sort, "sort", "", "order by attributes instead of scores, such as price:asc,year:desc")
	cmd.Flags().IntVar(&offset, "offset", 0, "skip this many items, up to 10000")
	cmd.Flags().StringVar(&next, "next", "", "continue at this cursor, the field next of the previous page with -o json")
	cmd.Flags().BoolVar(&explain, "explain", false, "show which words each score comes from")
	for _, name := range []string{"filter", "user", "limit", "sort", "offset", "next"} {
		completeFlag(cmd, name, cobra.NoFileCompletions)
	}
	return cmd
}

func searchDocument(found api.SearchAnswer) output.Document {
	var ids []string
	explained := false
	for _, r := range found.Results {
		ids = append(ids, r.ID)
		explained = explained || r.Explanation != nil
	}
	return output.Document{Kind: "search", Value: found, Names: ids, View: func(bool) output.View {
		t := table("item", "score>", "title")
		t.Verbatim = true
		if explained {
			t.Columns = append(t.Columns, output.Column{Title: "because of"})
		}
		for _, r := range found.Results {
			row := []string{r.ID, strconv.FormatFloat(r.Score, 'f', 1, 64), titleOf(r.Attrs)}
			if explained {
				row = append(row, becauseOf(r.Explanation))
			}
			t.Rows = append(t.Rows, row)
		}
		v := output.View{Sections: []output.Section{t}}
		for _, word := range slices.Sorted(maps.Keys(found.Corrections)) {
			v.Notes = append(v.Notes, fmt.Sprintf("no item contains %q; these contain %s", word, strings.Join(found.Corrections[word], ", ")))
		}
		if found.Matches != nil {
			v.Notes = append(v.Notes, fmt.Sprintf("%d matches", *found.Matches))
		}
		return v
	}}
}

// titleOf returns the title or name of an item, or the beginning of its attributes.
func titleOf(attrs json.RawMessage) string {
	var named struct {
		Title string `json:"title"`
		Name  string `json:"name"`
	}
	if json.Unmarshal(attrs, &named) == nil && named.Title+named.Name != "" {
		return cmp.Or(named.Title, named.Name)
	}
	return api.Shortened(string(attrs))
}

func becauseOf(e *api.SearchExplanation) string {
	if e == nil {
		return ""
	}
	var parts []string
	for _, w := range e.Words {
		parts = append(parts, fmt.Sprintf("%s %.1f", w.Term, w.Score))
	}
	if e.Popularity > 0 {
		parts = append(parts, fmt.Sprintf("popularity %.1f", e.Popularity))
	}
	return strings.Join(parts, ", ")
}
