package data

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// searchColumns selects the attributes shown in the search results table.
type searchColumns struct {
	chosen    bool // --fields was given, so hide the default title column even if fields is empty
	fields    []string
	highlight []string
	groups    bool // --facet-count groups was given
}

// attributes returns the attribute paths to show as columns, without duplicates.
func (c searchColumns) attributes() (paths []string) {
	for _, path := range slices.Concat(c.fields, c.highlight) {
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// searchAnswer is the output of "search".
type searchAnswer api.SearchAnswer

// Incomplete implements kit.Partial.
func (a searchAnswer) Incomplete() (reasons []string) {
	for _, s := range a.UnavailableShards {
		reason := fmt.Sprintf("shard %d did not respond, so its items are missing", s.Shard)
		if len(s.Members) > 0 {
			reason += "; it is held by " + strings.Join(s.Members, ", ")
		}
		reasons = append(reasons, reason)
	}
	if a.Indexing != nil {
		reasons = append(reasons, fmt.Sprintf("about %d items are not indexed yet", a.Indexing.Pending))
	}
	if a.Exhausted {
		reasons = append(reasons, "the search stopped early, because it had to skip too many items")
	}
	if a.Degraded && len(reasons) == 0 {
		reasons = append(reasons, "the member reports that items may be missing")
	}
	return reasons
}

func searchDocument(found api.SearchAnswer, columns searchColumns) output.Document {
	var ids []string
	for _, r := range found.Results {
		ids = append(ids, r.ID)
	}
	return output.Document{Kind: "search", Value: searchAnswer(found), Names: ids, View: func(bool) output.View {
		v := output.View{Sections: []output.Section{resultsTable(found.Results, columns)}}
		if len(found.Facets) > 0 {
			countsGroups := columns.groups && !slices.Contains(found.Ignored, "facet_count")
			v.Sections = append(v.Sections, facetsTable(found.Facets, countsGroups))
		}
		if len(found.Bounds) > 0 {
			v.Sections = append(v.Sections, boundsTable(found.Bounds))
		}
		for _, word := range slices.Sorted(maps.Keys(found.Corrections)) {
			v.Notes = append(v.Notes, fmt.Sprintf("no item contains %q; these contain %s", word, strings.Join(found.Corrections[word], ", ")))
		}
		if found.Matches != nil {
			v.Notes = append(v.Notes, matchesNote(*found.Matches, found.Groups))
		}
		if found.Relaxed {
			v.Notes = append(v.Notes, "some of these items do not match every word; --match all leaves them out")
		}
		v.Notes = append(v.Notes, appliedRulesNotes(found.Rules)...)
		v.Notes = append(v.Notes, ignoredNotes(found.Ignored)...)
		if slices.Contains(found.Ignored, "order") {
			v.Notes = append(v.Notes, "this search is not personalized, because no --user was given")
		}
		for _, part := range found.Truncated {
			v.Notes = append(v.Notes, truncatedNote(part))
		}
		if found.Next != "" && len(found.Results) > 0 {
			v.Notes = append(v.Notes, "next page: --next "+found.Next)
		}
		return v
	}}
}

// matchesNote counts the matches and, unless groups is nil, their groups.
func matchesNote(matches int, groups *int) string {
	note := fmt.Sprintf("%d matches", matches)
	if matches == 1 {
		note = "1 match"
	}

	switch {
	case groups == nil:
		return note
	case *groups == 1:
		return note + " in 1 group"
	}
	return fmt.Sprintf("%s in %d groups", note, *groups)
}

// truncatedNote explains which part of a search was truncated, and how to get the rest.
func truncatedNote(part string) string {
	if attribute, ok := strings.CutPrefix(part, api.TruncatedFacet); ok {
		return fmt.Sprintf("%s has more values; raise --facet-limit to see them, except for values over %d bytes", attribute, api.MaxFacetValueBytes)
	}
	switch part {
	case api.TruncatedCompletions:
		return "the last word has too many completions to search them all; type more of it"
	case api.TruncatedDistinct:
		return "too many items share their --distinct values to find all groups; narrow the filter"
	case api.TruncatedGroups:
		return "there are more groups than can be counted exactly; narrow the filter"
	case api.TruncatedRules:
		return fmt.Sprintf("a request can use %d pins and %d boosts, so the last rules lose some of theirs", api.MaxPins, api.MaxBoosts)
	case api.TruncatedWords:
		return "only the first 64 words were searched"
	case api.TruncatedHighlights:
		return "some matching words are not highlighted; --limit 1 highlights them all"
	}
	return fmt.Sprintf("the %s are incomplete; use fewer or more specific words", part)
}

// boundsTable lists each attribute's minimum and maximum.
func boundsTable(bounds map[string]api.Bounds) output.Section {
	t := kit.Table("attribute", "lowest>", "highest>")
	for _, attribute := range slices.Sorted(maps.Keys(bounds)) {
		b := bounds[attribute]
		kit.AddRow(&t, attribute, strconv.FormatFloat(b.Min, 'f', -1, 64), strconv.FormatFloat(b.Max, 'f', -1, 64))
	}
	return t
}

func resultsTable(results []api.SearchItem, columns searchColumns) output.Section {
	paths := columns.attributes()
	titled := !columns.chosen && !slices.Contains(paths, "title") && !slices.Contains(paths, "name")
	explained := slices.ContainsFunc(results, func(r api.SearchItem) bool { return r.Explanation != nil })
	t := kit.Table("item", "score>")
	placed := slices.ContainsFunc(results, func(r api.SearchItem) bool { return r.Distance != nil })
	if placed {
		kit.AddColumns(&t, "distance>")
	}
	if titled {
		kit.AddColumns(&t, "title")
	}
	for _, path := range paths {
		t.Columns = append(t.Columns, output.Column{Title: path})
	}
	excerpted := snippetAttributes(results)
	for _, path := range excerpted {
		t.Columns = append(t.Columns, output.Column{Title: path + " (snippet)"})
	}
	if explained {
		kit.AddColumns(&t, "because of")
	}
	for _, r := range results {
		row := []string{r.ID, strconv.FormatFloat(r.Score, 'f', 1, 64)}
		if placed {
			row = append(row, distanceText(r.Distance))
		}
		if titled {
			row = append(row, cmp.Or(words.Title(r.Attrs), api.Shortened(string(r.Attrs))))
		}
		for _, path := range paths {
			row = append(row, attributeCell(r.Attrs, path, r.Highlights[path]))
		}
		for _, path := range excerpted {
			row = append(row, snippetCell(r.Snippets[path]))
		}
		if explained {
			row = append(row, becauseOf(r.Explanation))
		}
		kit.AddRow(&t, row...)
	}
	return t
}

// snippetAttributes returns the attributes for which any of results has a snippet.
func snippetAttributes(results []api.SearchItem) (paths []string) {
	for _, r := range results {
		paths = slices.AppendSeq(paths, maps.Keys(r.Snippets))
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// snippetCell formats s with brackets around the matching words, and an ellipsis where text was cut.
func snippetCell(s api.Snippet) string {
	cell := s.Text
	if len(s.Highlights) > 0 {
		cell = bracketed(s.Text, s.Highlights[0].Element, s.Highlights)
	}
	cell = strings.Join(strings.Fields(cell), " ")

	if s.CutBefore {
		cell = "... " + cell
	}
	if s.CutAfter {
		cell += " ..."
	}
	return cell
}

// facetsTable lists the values of each attribute, the most frequent ones first.
func facetsTable(facets map[string]map[string]int, countsGroups bool) output.Section {
	unit := "matches>"
	if countsGroups {
		unit = "groups>"
	}

	t := kit.Table("facet", "value", unit)
	for _, attribute := range slices.Sorted(maps.Keys(facets)) {
		counts := facets[attribute]
		byCount := func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), strings.Compare(a, b)) }
		for _, value := range slices.SortedFunc(maps.Keys(counts), byCount) {
			kit.AddRow(&t, attribute, value, strconv.Itoa(counts[value]))
		}
	}
	return t
}

// attributeCell formats the values at path in attrs, with brackets around the highlighted ranges in places.
func attributeCell(attrs json.RawMessage, path string, places []api.Highlight) string {
	var texts []string
	for element, value := range valuesAt(attrs, path) {
		if value == nil {
			continue
		}
		text := string(value)
		if value[0] == '"' && json.Unmarshal(value, &text) == nil {
			text = bracketed(text, element, places)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// valuesAt returns the values at path, resolved as in filters: a literal dotted key takes precedence over a
// nested object, and arrays are flattened. Array elements that lack the path yield nil, so that the indexes
// line up with the highlights.
func valuesAt(value json.RawMessage, path string) (all []json.RawMessage) {
	var elements []json.RawMessage
	var object map[string]json.RawMessage
	switch {
	case bytes.HasPrefix(value, []byte("[")) && json.Unmarshal(value, &elements) == nil:
		for _, e := range elements {
			values := valuesAt(e, path)
			if values == nil {
				values = []json.RawMessage{nil}
			}
			all = append(all, values...)
		}
		return append([]json.RawMessage{}, all...) // Non-nil, so that an empty array does not count as a missing path.
	case path == "":
		return []json.RawMessage{value}
	case json.Unmarshal(value, &object) != nil:
		return nil
	}
	if member, ok := object[path]; ok {
		return valuesAt(member, "")
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if rest, ok := strings.CutPrefix(path, key+"."); ok && rest != "" {
			if values := valuesAt(object[key], rest); all == nil {
				all = values
			} else {
				all = append(all, values...)
			}
		}
	}
	return all
}

// bracketed puts brackets around the highlights in places that belong to element, whose value is text. It
// skips ranges that overlap or are out of bounds.
func bracketed(text string, element int, places []api.Highlight) string {
	var b strings.Builder
	done := 0
	for _, p := range places {
		if p.Element == element && done <= p.ByteStart && p.ByteStart < p.ByteEnd && p.ByteEnd <= len(text) {
			b.WriteString(text[done:p.ByteStart] + "[" + text[p.ByteStart:p.ByteEnd] + "]")
			done = p.ByteEnd
		}
	}
	return b.String() + text[done:]
}

func becauseOf(e *api.SearchExplanation) string {
	if e == nil {
		return ""
	}
	if e.Pinned { // Its score has no bearing on its position.
		return pinnedText(e.PinExplanation)
	}

	var parts []string
	for _, w := range e.Words {
		parts = append(parts, fmt.Sprintf("%s %.1f", w.Term, w.Score))
	}
	if e.Popularity > 0 {
		parts = append(parts, fmt.Sprintf("popularity %.1f", e.Popularity))
	}
	if e.Trend != nil { // The trending order ignores the other parts.
		parts = []string{fmt.Sprintf("recent %.1f, expected %.1f", e.Trend.Recent, e.Trend.Expected)}
	}
	parts = append(parts, factorTexts(e.Boost, e.PersonalFactor)...)
	if e.Count > 1 {
		parts = append(parts, fmt.Sprintf("including ×%d for the days on which the user chose it", e.Count))
	}
	return strings.Join(parts, ", ")
}
