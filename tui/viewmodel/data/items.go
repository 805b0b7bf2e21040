package data

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Items is a search or feed response, reduced to what the list displays. This saves memory, because an item
// can be 64 KiB and the console keeps five minutes of reports.
type Items struct {
	Columns    []string `json:"columns,omitempty"` // attribute names
	Items      []Item   `json:"items"`
	Summary    string   `json:"summary,omitempty"`    // a search's match count and typo corrections
	Personal   bool     `json:"personal,omitempty"`   // the feed is personalized
	Incomplete string   `json:"incomplete,omitempty"` // what the result lacks
}

// Item is one of Items.
type Item struct {
	ID     string   `json:"id"`
	Title  string   `json:"title,omitempty"`
	Score  float64  `json:"score"`
	Values []string `json:"values,omitempty"` // parallel to Items.Columns
	Reason string   `json:"reason,omitempty"`
	Parts  []Share  `json:"parts,omitempty"` // score breakdown
}

// Share is a part of a score.
type Share struct {
	Of    string  `json:"of"`
	Score float64 `json:"score"`
}

// The maximum number of attribute columns, and the maximum length of values other than the title.
const (
	itemColumns = 4
	valueRunes  = 20
)

// ItemsFound converts a search response to Items.
func ItemsFound(a api.SearchAnswer) Items {
	var list Items
	var attrs []json.RawMessage
	for _, r := range a.Results {
		item := Item{ID: r.ID, Score: r.Score}
		if e := r.Explanation; e != nil {
			var terms []string
			for _, w := range e.Words {
				terms, item.Parts = append(terms, w.Term), append(item.Parts, Share{w.Term, w.Score})
			}
			item.Reason, item.Parts = strings.Join(terms, ", "), append(item.Parts, Share{"popularity", e.Popularity})
		}
		list.Items, attrs = append(list.Items, item), append(attrs, r.Attrs)
	}
	list.describe(attrs)
	var said []string
	switch {
	case a.Matches == nil:
	case *a.Matches == 1:
		said = append(said, "1 match")
	default:
		said = append(said, words.Count(uint64(*a.Matches))+" matches")
	}
	for _, word := range slices.Sorted(maps.Keys(a.Corrections)) {
		said = append(said, word+" read as "+strings.Join(a.Corrections[word], " or "))
	}
	list.Summary, list.Incomplete = strings.Join(said, ", "), resultLacks(a.Degraded, a.Indexing, a.UnavailableShards)
	return list
}

// ItemsRanked converts a feed response to Items. titles maps the ids of items cited in explanations to their
// titles, where known.
func ItemsRanked(a api.FeedAnswer, titles map[string]string) Items {
	list := Items{Incomplete: resultLacks(a.Degraded, nil, a.UnavailableShards), Personal: a.Order == api.OrderPersonal}
	var attrs []json.RawMessage
	for _, r := range a.Results {
		item := Item{ID: r.ID, Score: r.Score}
		if e := r.Explanation; e != nil {
			var reasons []string
			for _, id := range e.Because {
				reasons = append(reasons, cmp.Or(titles[id], id))
			}
			item.Reason = cmp.Or(strings.Join(reasons, ", "), "popularity")
			item.Parts = []Share{{words.Quantity(float64(e.Neighbours), "similar users"), e.Personal}, {"popularity", e.Popularity}}
		}
		list.Items, attrs = append(list.Items, item), append(attrs, r.Attrs)
	}
	list.describe(attrs)
	return list
}

// resultLacks describes what is missing from a result, or returns "" if it is complete.
func resultLacks(degraded bool, indexing *api.Indexing, missing []api.UnavailableShard) string {
	var parts []string
	if len(missing) > 0 {
		var numbers []string
		for _, s := range missing {
			numbers = append(numbers, strconv.Itoa(s.Shard))
		}
		noun := "shards "
		if len(missing) == 1 {
			noun = "shard "
		}
		parts = append(parts, noun+strings.Join(numbers, ", ")+" did not respond")
	}
	if indexing != nil {
		parts = append(parts, "the index is missing about "+words.Quantity(float64(indexing.Pending), "items"))
	}
	if degraded && len(parts) == 0 {
		return "some items are not indexed yet"
	}
	return strings.Join(parts, "; ")
}

// describe sets the titles of the items, and chooses the columns: attributes that most items have, the narrow ones first.
func (list *Items) describe(raw []json.RawMessage) {
	all := make([]map[string]string, len(raw))
	count, width := map[string]int{}, map[string]int{}
	for i := range raw {
		all[i] = words.Attributes(raw[i])
		title := words.TitleAttribute(all[i])
		list.Items[i].Title = words.Shorten(all[i][title], viewmodel.TitleRunes)
		delete(all[i], title)
		for name, value := range all[i] {
			count[name], width[name] = count[name]+1, max(width[name], len(name), len(value))
		}
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(count)), func(name string) bool { return 2*count[name] < len(raw) })
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(width[a], width[b]) })
	list.Columns = names[:min(itemColumns, len(names))]
	slices.Sort(list.Columns) // They keep their places while the results change.
	for i := range all {
		for _, name := range list.Columns {
			list.Items[i].Values = append(list.Items[i].Values, words.Shorten(all[i][name], valueRunes))
		}
	}
}

// table lists the items. If they have explanations, a single column with the given title shows those instead
// of the attributes.
func (list Items) table(reasons string) viewmodel.Table {
	t := viewmodel.Table{Columns: []viewmodel.Column{{Title: "ITEM"}, {Title: "TITLE", Width: 24, Flex: true}, {Title: "SCORE", Right: true}}}
	explained := reasons != "" && slices.ContainsFunc(list.Items, func(x Item) bool { return x.Reason != "" })
	if explained {
		t.Columns[1].Flex = false
		t.Columns = append(t.Columns, viewmodel.Column{Title: reasons, Flex: true})
	} else {
		for i, name := range list.Columns {
			numeric := !slices.ContainsFunc(list.Items, func(x Item) bool {
				_, err := strconv.ParseFloat(cmp.Or(x.value(i), "0"), 64)
				return err != nil
			})
			t.Columns = append(t.Columns, viewmodel.Column{Title: strings.ToUpper(words.Shorten(name, valueRunes)), Right: numeric, Drop: 1 + i})
		}
	}
	for _, x := range list.Items {
		cells := []viewmodel.Cell{viewmodel.Dim(x.ID), {Text: x.Title}, {Text: words.Score(x.Score), Tone: viewmodel.ToneOK}}
		if explained {
			cells[1].Text = words.Shorten(x.Title, 32)
			cells = append(cells, viewmodel.Dim(x.Reason))
		} else {
			for i := range list.Columns {
				cells = append(cells, viewmodel.Dim(x.value(i)))
			}
		}
		t.Rows = append(t.Rows, viewmodel.Row{Kind: itemKind, Name: x.ID, Cells: cells})
	}
	return t
}

// value returns the value in a column. A recording that was edited may lack it.
func (x Item) value(column int) string {
	if column >= len(x.Values) {
		return ""
	}
	return x.Values[column]
}

// section shows the items under a title.
func (list Items) section(title string) viewmodel.Section {
	s := viewmodel.Section{Title: title, Table: list.table("")}
	if list.Incomplete != "" {
		s.Say(viewmodel.ToneWarn, "Incomplete: "+list.Incomplete+".")
	} else if len(list.Items) == 0 {
		s.Say(viewmodel.ToneDim, "No items were found.")
	}
	return s
}
