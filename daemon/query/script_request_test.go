package query_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// scriptRequest is a line of the commands search and feed.
type scriptRequest struct {
	query.SearchRequest

	like      []string
	byScore   bool
	asShard   bool
	showTerms bool
}

// parseRequest reads a line of a script: what a user types, and after each " | " an option such as limit=3. The text "-" is empty.
// Most options are the parameters of the routes. The others:
//
//	scope=FILTER   the filter of a token
//	shown=IDS      the items of earlier pages
//	skip=N         the number of first hits that the caller discards
//	shard          searches as the only shard of a collection would: with the statistics and the best items of earlier rounds
//	quiet          does not print the terms
func parseRequest(t *testing.T, defaults []string, line string) *scriptRequest {
	parts := strings.Split(line, " | ")
	r := &scriptRequest{SearchRequest: query.SearchRequest{Limit: 20, Now: now}, showTerms: true}
	if parts[0] != "-" {
		r.SetInput(parts[0])
	}

	for _, option := range slices.Concat(defaults, parts[1:]) {
		name, value, _ := strings.Cut(option, "=")
		r.set(t, name, value)
	}
	r.Filter = slices.Concat(r.Scope.Filter, r.Filter)
	return r
}

func (r *scriptRequest) set(t *testing.T, name, value string) {
	switches := map[string]*bool{
		"explain": &r.Explain, "complete": &r.Complete, "all": &r.AllWords, "notypos": &r.NoTypos, "unseen": &r.Unseen,
		"byscore": &r.byScore, "shard": &r.asShard,
	}
	numbers := map[string]*int{"limit": &r.Limit, "skip": &r.Skip, "depth": &r.Depth, "facet_limit": &r.FacetLimit}
	lists := map[string]*[]string{"facets": &r.Facets, "bounds": &r.Bounds, "highlight": &r.Highlight, "exclude": &r.Without, "like": &r.like}
	filters := map[string]*filter.Filter{"filter": &r.Filter, "scope": &r.Scope.Filter}

	switch {
	case switches[name] != nil:
		*switches[name] = true
	case numbers[name] != nil:
		*numbers[name] = parseInt(t, value)
	case lists[name] != nil:
		*lists[name] = strings.Split(value, ",")
	case filters[name] != nil:
		parsed, err := filter.Parse(value)
		if err != nil {
			t.Fatal(err)
		}
		*filters[name] = parsed
	case name == "user":
		r.User = value
	case name == "vector":
		r.Vector = parseVector(t, value)
	case name == "shown":
		r.Shown = r.Shown.With(strings.Split(value, ","))
	case name == "diversity":
		attribute, most, _ := strings.Cut(value, ":")
		r.Diversity = query.Diversity{Attribute: attribute, Most: parseInt(t, most)}
	case name == "sort":
		r.Sort = parseSort(value).In(new(entity.DefaultCollection()))
	case name == "quiet":
		r.showTerms = false
	default:
		t.Fatalf("there is no option %q", name)
	}
}

func parseSort(list string) (sort query.Sort) {
	for key := range strings.SplitSeq(list, ",") {
		switch attribute, descending := strings.CutSuffix(key, ":desc"); attribute {
		case "new":
			sort = append(sort, query.Newest)
		case "trending":
			sort = append(sort, query.Trending)
		default:
			sort = append(sort, query.SortKey{Attribute: attribute, Descending: descending})
		}
	}
	return sort
}

// report collects the indented lines of a result.
type report struct{ strings.Builder }

func (p *report) line(format string, args ...any) {
	fmt.Fprintf(&p.Builder, "  "+format+"\n", args...)
}

// printWith returns what print writes about a view of g, or its error.
func printWith(g *group, write func(*state.View, *report) error) string {
	view := g.store.NewView()
	defer func() { _ = view.Close() }() // Closing the store reports its errors.

	var p report
	if err := write(view, &p); err != nil {
		return fmt.Sprintf("  error: %v\n", err)
	}
	return p.String()
}

func (r *scriptRequest) printSearch(g *group) string {
	return printWith(g, func(view *state.View, p *report) error {
		c, err := query.Collection(view, "default")
		if err != nil {
			return err
		}
		own, err := query.StatisticsOf(view, c, r.Scope, r.Input())
		if err != nil {
			return err
		}

		request, common := r.SearchRequest, query.Combine([]query.Statistics{own})
		if r.asShard {
			request.Common = &common
		}
		found, err := query.SearchOf(view, c, request)
		request.Bests = query.BestsOf([]*query.SearchResult{&found})
		if err == nil && request.Bests != nil {
			found, err = query.SearchOf(view, c, request)
		}
		request.Cutoff = query.CutoffOf([]*query.SearchResult{&found}, &common)
		if err == nil && request.Cutoff != nil && !found.Front.Holds(*request.Cutoff) {
			found, err = query.SearchOf(view, c, request)
		}
		if err != nil {
			return err
		}
		found.Settle()

		if r.showTerms {
			p.terms(common.Words)
		}
		p.counts(&found, found.Relaxed.Words(&c, r.Input()))
		p.description(&found)
		for _, hit := range found.Hits[min(r.Skip, len(found.Hits)):] {
			p.hit(hit, found.Words > 0)
		}
		return nil
	})
}

// shownTerms is how many terms of a word are printed.
const shownTerms = 6

// terms prints for each word its terms, with their numbers of items, their weights if those are not full, and their typos.
func (p *report) terms(words [][]query.DictionaryTerm) {
	for i, terms := range words {
		var all []string
		for _, t := range terms[:min(len(terms), shownTerms)] {
			described := fmt.Sprintf("%q in %d", t.Term, t.Items)
			if t.Weight != text.Full {
				described += fmt.Sprintf(" at %.2f", float64(t.Weight)/text.Full)
			}
			if t.Anticipated {
				described += " anticipated"
			}
			if t.Guess {
				described += " guessed"
			}
			all = append(all, described+strings.Repeat(" ~", t.Typos))
		}
		if more := len(terms) - shownTerms; more > 0 {
			all = append(all, fmt.Sprint(more, " more"))
		}
		if len(all) == 0 {
			all = []string{"no term"}
		}
		p.line("word %d: %s", i+1, strings.Join(all, ", "))
	}
}

func (p *report) counts(found *query.SearchResult, dropped []string) {
	facts := []string{fmt.Sprint("matches: ", found.Matches)}
	note := func(holds bool, fact string) {
		if holds {
			facts = append(facts, fact)
		}
	}

	note(found.Partial > 0, fmt.Sprint("partial: ", found.Partial))
	note(found.Words > 0 && found.Matches > 0 && !found.Full, "relaxed")
	note(len(dropped) > 0, fmt.Sprint("dropped: ", dropped))
	note(len(found.Truncated) > 0, fmt.Sprint("truncated: ", found.Truncated))
	note(found.Unindexed > 0, fmt.Sprint("pending: ", found.Unindexed))
	note(found.Passed, "passed over items")
	note(found.Exhausted, "exhausted")
	p.line("%s", strings.Join(facts, ", "))
}

func (p *report) description(found *query.SearchResult) {
	for _, c := range found.Corrections {
		p.line("corrected %s: %q", c.Word, c.Terms)
	}
	for _, f := range found.Facets {
		var values []string
		for _, v := range f.Values {
			values = append(values, fmt.Sprintf("{%s %d}", v.Value, v.Count))
		}
		p.line("facet %s: %v", f.Attribute, values)
	}
	for _, attribute := range slices.Sorted(maps.Keys(found.Bounds)) {
		p.line("bounds %s: %v", attribute, found.Bounds[attribute])
	}
}

func (p *report) hit(h query.Hit, hasWords bool) {
	line := fmt.Sprintf("%.4f %s", h.Score, h.ID)
	if hasWords && !h.Full {
		line += " (partial)"
	}
	p.line("%s", line)

	if e := h.Explanation; e != nil {
		for _, w := range e.Words {
			p.line("  %.4f for %s as %q%s", w.Score, w.Word, w.Term, strings.Repeat(" ~", w.Typos))
		}
		if e.Popularity > 0 {
			p.line("  %.4f for popularity", e.Popularity)
		}
		if e.Text+e.Vector > 0 {
			p.line("  rank %d by text, %d by vector", e.Text, e.Vector)
		}
	}
	if h.Trend != nil {
		p.line("  trend %.3f", *h.Trend)
	}
	for _, path := range slices.Sorted(maps.Keys(h.Highlights)) {
		p.line("  in %s: %+v", path, h.Highlights[path])
	}
}

func (r *scriptRequest) printFeed(g *group) string {
	return printWith(g, func(view *state.View, p *report) error {
		c, err := query.Collection(view, "default")
		if err != nil {
			return err
		}
		feed, err := query.FeedOf(view, c, query.FeedRequest{
			Limit: r.Limit, Now: now, User: r.User, Diversity: r.Diversity, Personal: !r.byScore, Like: r.like, Unseen: r.Unseen,
			Filter: r.Filter, Explain: r.Explain, Complete: r.Complete, Exact: true, Without: r.Without, Shown: r.Shown, Scope: r.Scope, Skip: r.Skip,
		})
		if err != nil {
			return err
		}

		p.line("order: %s, pending: %d, passed over items: %t, exhausted: %t", feed.Order, feed.Unindexed, feed.Passed, feed.Exhausted)
		for _, item := range feed.Items[min(r.Skip, len(feed.Items)):] {
			p.line("%.4f %s", item.Score, item.ID)
			if e := item.Explanation; e != nil {
				p.line("  %.4f from %d users because of %v, %.4f for popularity, ranks %+v", e.Personal, e.Neighbours, e.Because, e.Popularity, e.Ranks)
			}
		}
		return nil
	})
}
