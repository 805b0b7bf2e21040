package data

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	conditions "github.com/tidaldb/tidal/daemon/model/filter"
)

// NewSearchCmd returns the "tidalctl search" command.
func NewSearchCmd(f *kit.Factory) *cobra.Command {
	f.Prints("search", "Search results: search.", api.SearchAnswer{})
	var filter, user, collection, sort, order, next, match, facetQuery, facetCount, distinct string
	var fields, exclude, facets, bounds, highlight, snippets []string
	var limit, offset, facetLimit int
	var explain, typos, selectable bool
	var steering steeringFlags
	cmd := &cobra.Command{
		Use:   "search [WORDS]",
		Short: "Search items by text and attributes",
		Long: `Run a full-text search and list the best matches first. The search tolerates typos, and treats
the last word as a prefix. You can also look up an item by its id or SKU. Without a query,
items are ranked by their signals.

Put words in double quotes to match a phrase, or put a hyphen before a word to exclude items
that contain it. Wrap such queries in single quotes to protect them from the shell.`,
		Example: `  tidalctl search godfahter
  tidalctl search dark ni --filter 'genre:Drama|Crime,rating:7..'
  tidalctl search 'star -wars' --highlight title --typos=false
  tidalctl search --filter rating:7..8 --facets genre --sort rating:desc --fields title,rating
  tidalctl search dark night --match all --filter genre:Drama --facets genre --bounds rating --selectable
  tidalctl search --facet-query director:spi --limit 0
  tidalctl search lamp --distinct product --snippet overview:20
  tidalctl search lamp --distinct product --facets colour --facet-count groups
  tidalctl search --order trending --explain
  tidalctl search night --user u7 --order personal --boost 'rating:8..^1.5'
  tidalctl search cafe --near 52.52,13.40 --within 2km --order near
  tidalctl search night --explain -o json`,
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			query := kit.Query(map[string]string{
				"q": strings.Join(args, " "), "filter": filter, "user": user, "collection": collection, "sort": sort, "order": order, "next": next,
				"exclude": strings.Join(exclude, ","), "facets": strings.Join(facets, ","), "highlight": strings.Join(highlight, ","), "limit": strconv.Itoa(limit),
				"match": match, "bounds": strings.Join(bounds, ","),
				"facet_query": facetQuery, "facet_count": facetCount, "snippet": strings.Join(snippets, ","), "distinct": distinct,
			})
			steering.addTo(query)
			columns := searchColumns{fields: attributesIn(fields), highlight: attributesIn(highlight)}
			columns.groups = facetCount == api.CountGroups
			columns.chosen = cmd.Flags().Changed("fields")
			if columns.chosen {
				// A highlight is of no use without its text.
				query.Set("fields", strings.Join(entriesIn(slices.Concat(fields, highlight)), ","))
			}
			if offset != 0 {
				query.Set("offset", strconv.Itoa(offset))
			}
			if cmd.Flags().Changed("facet-limit") {
				query.Set("facet_limit", strconv.Itoa(facetLimit))
			}
			if selectable {
				query.Set("selectable", "true")
			}
			if !typos {
				query.Set("typos", "false")
			}
			if explain {
				query.Set("explain", "true")
			}
			return f.Show(cmd, "the search failed", func(c *client.Client, ctx context.Context) (output.Document, error) {
				found, _, err := c.Search(ctx, query)
				return searchDocument(found, columns), err
			})
		},
	}
	ctl.TakesFreeText(cmd)
	flags := cmd.Flags()
	kit.FilterFlag(flags, &filter, "conditions on attributes, such as genre:Drama|Crime,rating:7..,-year:1994")
	flags.StringVar(&user, "user", "", "omit this user's hidden items; with --order personal, also personalize the ranking")
	flags.StringVar(&collection, "collection", "", "the collection to search (default \"default\")")
	flags.IntVar(&limit, "limit", 10, "print at most this many items, up to 1000")
	flags.StringVar(&sort, "sort", "", "order by attributes instead of scores, such as price:asc,year:desc; with --order near, break ties in distance")
	flags.StringVar(&order, "order", "", "new (newest first), trending (rising signals), personal (personalized for --user) or near (closest to --near)")
	flags.IntVar(&offset, "offset", 0, "skip this many items, up to 10000")
	flags.StringVar(&next, "next", "", "continue from this cursor, printed with the previous page of the same search")
	flags.StringArrayVar(&fields, "fields", nil, "print only these attributes, such as title,brand.name, plus any in --highlight")
	flags.StringArrayVar(&exclude, "exclude", nil, "leave out the items with these ids, separated by commas")
	flags.StringArrayVar(&facets, "facets", nil, "count the values of these comma-separated attributes across all matches")
	flags.IntVar(&facetLimit, "facet-limit", api.DefaultFacetLimit, "print this many of each facet's most frequent values, up to 10000")
	flags.StringVar(&facetQuery, "facet-query", "", "print only the values of a facet in which each typed word begins a word, such as brand:ac")
	flags.StringVar(&facetCount, "facet-count", "", "what --facets counts: items, or the groups of --distinct (default items)")
	flags.StringArrayVar(&snippets, "snippet", nil, "print the words of an attribute that best match the query, such as overview:20")
	flags.StringVar(&distinct, "distinct", "", distinctHelp)
	flags.StringArrayVar(&bounds, "bounds", nil, "print the minimum and maximum of these comma-separated attributes across all matches")
	flags.BoolVar(&selectable, "selectable", false, "ignore the filter's selection for an attribute when computing its facets and bounds (disjunctive facets)")
	flags.StringVar(&match, "match", "", "all requires every word; best lists only the counted matches; any also lists partial matches after the full ones (default any)")
	flags.StringArrayVar(&highlight, "highlight", nil, "highlight matching words in these comma-separated attributes")
	flags.BoolVar(&typos, "typos", true, "tolerate typos; disable with --typos=false")
	flags.BoolVar(&explain, "explain", false, "show which words or signals each score comes from")
	steering.register(cmd)
	kit.FlagWords(cmd, "order", api.OrderNew, api.OrderTrending, api.OrderPersonal, api.OrderNear)
	kit.FlagWords(cmd, "match", api.MatchAll, api.MatchBest, api.MatchAny)
	kit.FlagWords(cmd, "facet-count", api.CountItems, api.CountGroups)
	f.OfferCollections().Complete(cmd, "collection")
	return cmd
}

const distinctHelp = "print only the best item with each value of this attribute, such as product"

// entriesIn flattens the values of a repeated flag that lists attributes, and drops repetitions. Quoted names keep their quotes.
func entriesIn(values []string) (entries []string) {
	for _, entry := range conditions.SplitEntries(strings.Join(values, ",")) {
		if entry != "" && !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// attributesIn returns the names of the attributes in the values of a repeated flag, or nil if there are none.
func attributesIn(values []string) (names []string) {
	for _, entry := range entriesIn(values) {
		if name, rest, isQuoted := conditions.CutQuoted(entry); isQuoted && rest == "" {
			entry = name
		}
		names = append(names, entry)
	}
	return names
}

// listed flattens the comma-separated values of a repeated flag.
func listed(values []string) (names []string) {
	for name := range strings.SplitSeq(strings.Join(values, ","), ",") {
		name = strings.TrimSpace(name)
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}
