package data

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tab lists the collections, and shows search results or a user's feed for one of them.
type Tab struct{}

// Query is the decoded form of this tab's viewmodel.Query. An empty Collection or Item selects the first in
// the list.
type Query struct {
	Mode       string // empty for the collection list
	Collection string
	Text       string // search query or user id
	Item       string // the selected one
}

// QueryOf decodes q, a query from this tab.
func QueryOf(q viewmodel.Query) Query {
	mode, item, _ := strings.Cut(q.Kind, "/")
	return Query{Mode: mode, Collection: q.Name, Text: q.Text, Item: item}
}

// The tab's modes, other than the default collection list.
const (
	ModeSearch = "search"
	ModeUser   = "user"
)

// Row kinds.
const (
	collectionKind = "collection"
	itemKind       = "item"
)

const period = 2 * time.Second

// Report is the Data tab's poll result.
type Report struct {
	// Collections and Schema are set only for the collection list. Schema describes the selected collection.
	Collections []api.CollectionSize  `json:"collections,omitempty"`
	Schema      *api.CollectionAnswer `json:"schema,omitempty"`

	List Items `json:"list"` // the results, or the selected collection's top items

	// Top holds the collection's top items, which are shown below a short result list.
	Top *Items `json:"top,omitempty"`

	Item    *api.ItemAnswer `json:"item,omitempty"`
	Similar *Items          `json:"similar,omitempty"`
	// DetailError explains why the selected row's details are missing.
	DetailError string `json:"detail_error,omitempty"`
}

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Data" }

// Problem implements viewmodel.Tab. An incomplete result is a problem as long as it is on the screen.
func (Tab) Problem(in viewmodel.TabInput) viewmodel.Problem {
	if !in.Visible {
		return viewmodel.Problem{}
	}
	if report, _ := viewmodel.DataOf[Report](shownData(in)); report.List.Incomplete != "" {
		return viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "The result is incomplete: " + report.List.Incomplete + "."}
	}
	return viewmodel.Problem{}
}

// shownData returns the newest report for the current mode and collection, so that the previous results stay
// visible while a request is in flight.
func shownData(in viewmodel.TabInput) viewmodel.Report {
	for _, r := range slices.Backward(in.Reports) {
		if q := QueryOf(r.Query); q.Mode == in.Mode && (in.Mode == "" || q.Collection == in.Subject) {
			return r
		}
	}
	return viewmodel.Report{}
}

// Query implements viewmodel.Tab.
func (Tab) Query(in viewmodel.TabInput) (viewmodel.Query, time.Duration) {
	_, selected, _ := strings.Cut(in.Cursor, "/")
	switch {
	case !in.Visible:
		return viewmodel.Query{}, 0
	case in.Mode == "":
		return viewmodel.Query{Name: selected}, period
	}
	return viewmodel.Query{Kind: in.Mode + "/" + selected, Name: in.Subject, Text: in.Input}, period
}

// Key implements viewmodel.KeyTaker.
func (Tab) Key(in viewmodel.TabInput, key string) (viewmodel.TabChoices, bool) {
	c := in.TabChoices
	collection := c.Subject
	if c.Mode == "" {
		collection = cmp.Or(in.Selected.Name, api.DefaultCollection)
	}
	switch mode := map[string]string{"/": ModeSearch, "u": ModeUser}[key]; {
	case key == "esc" && c.Mode != "" && !c.Open && (!c.Typing || c.Input == ""):
		return viewmodel.TabChoices{Cursor: viewmodel.Row{Kind: collectionKind, Name: c.Subject}.Key()}, true
	case c.Typing:
	case key == "enter" && c.Mode == "":
		return viewmodel.TabChoices{Mode: ModeSearch, Subject: collection}, true
	case mode != "" && mode == c.Mode:
		return viewmodel.TabChoices{Mode: mode, Subject: collection, Input: c.Input, Typing: true}, true
	case mode != "":
		return viewmodel.TabChoices{Mode: mode, Subject: collection, Typing: true}, true
	}
	return c, false
}

// Page implements viewmodel.Tab.
func (Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	newest := shownData(in)
	var p viewmodel.Page
	if in.Mode == "" {
		p = collectionsPage(newest)
	} else {
		p = itemsPage(in, newest)
	}
	if newest.At.IsZero() {
		p.Purpose, p.Create = "Waiting for the cluster.", ""
	}
	p.Keys = []viewmodel.Key{{Key: "/", Word: "search"}, {Key: "u", Word: "user's feed"}}
	switch {
	case in.Open:
		p.Keys = nil // Leave room in the footer for the esc key.
	case in.Mode == "":
		p.Keys = append(p.Keys, viewmodel.Key{Key: "enter", Word: "items"})
	default:
		p.Keys = append(p.Keys, viewmodel.Key{Key: "esc", Word: "back"})
	}
	p.Legend = []string{
		"Search tolerates typos and autocompletes the last word.",
		"A feed is personalized once the user has shown interest in an item.",
		"BECAUSE OF lists the user's items that led to a recommendation.",
	}
	return p
}

func collectionsPage(r viewmodel.Report) viewmodel.Page {
	report, _ := viewmodel.DataOf[Report](r)
	p := viewmodel.Page{Title: "collections", Remark: strconv.Itoa(len(report.Collections))}
	p.Columns = []viewmodel.Column{{Title: "COLLECTION"}, {Title: "ITEMS", Right: true, Width: 7}, {Width: 16, Drop: 2}, {Title: "STORED", Drop: 1}, {Flex: true}}
	most := uint64(1)
	for _, c := range report.Collections {
		most = max(most, c.Items)
	}
	for _, c := range report.Collections {
		items, stored, lacks := words.Count(c.Items), "on every member", resultLacks(false, c.Indexing, c.UnavailableShards)
		if c.Sharded {
			stored = "in shards"
		}
		if lacks != "" {
			items += "+"
		}
		p.Columns[4].Want = max(p.Columns[4].Want, len(lacks)) // The bar gives way to a problem.
		p.Rows = append(p.Rows, viewmodel.Row{Kind: collectionKind, Name: c.Name, Cells: []viewmodel.Cell{
			{Text: c.Name}, {Text: items}, {Bar: true, Done: float64(c.Items) / float64(most)}, viewmodel.Dim(stored), {Text: lacks, Tone: viewmodel.ToneWarn},
		}})
	}
	if report.Schema != nil {
		top := report.List.section("top items in " + report.Schema.Name)
		if len(report.List.Items) == 0 && report.List.Incomplete == "" {
			top.Lines = nil
			top.Add("", "The collection has no items. Applications write them with POST /items.")
		}
		p.Below = []viewmodel.Section{top}
	}
	p.Detail = func(row viewmodel.Row) []viewmodel.Section {
		if report.Schema == nil || report.Schema.Name != row.Name {
			return []viewmodel.Section{unreadSection(row.Name, report.DetailError)}
		}
		return []viewmodel.Section{schemaSection(*report.Schema)}
	}
	return p
}

// unreadSection returns a placeholder for a detail that is still loading or, if reason is set, has failed to
// load.
func unreadSection(title, reason string) viewmodel.Section {
	s := viewmodel.Section{Title: title}
	if reason != "" {
		s.Say(viewmodel.ToneWarn, "Cannot load: "+reason)
	} else {
		s.Say(viewmodel.ToneDim, "Reading.")
	}
	return s
}

// namedValues lists the entries of a map by name.
func namedValues[V any](m map[string]V, text func(V) string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		all = append(all, name+" ("+text(m[name])+")")
	}
	return strings.Join(all, ", ")
}

func schemaSection(c api.CollectionAnswer) viewmodel.Section {
	s := viewmodel.Section{Title: c.Name, Remark: "schema"}
	s.Add("signals", namedValues(c.Signals, func(t api.SignalType) string { return "weight " + strconv.FormatFloat(t.Weight, 'f', -1, 64) }))
	s.Add("half-life", strings.Replace(words.AgeOf(&c.HalfLifeMS), "d0h", "d", 1))
	s.Add("attributes", namedValues(c.Attributes, func(kind string) string { return kind }))
	s.Add("search", cmp.Or(namedValues(c.Search.Fields, strconv.Itoa), "all attributes")+"; language "+cmp.Or(c.Search.Language, "english"))
	if c.Dimension != nil {
		s.Add("embeddings", strconv.Itoa(*c.Dimension)+" dimensions")
	}
	if c.PersonalFeeds {
		s.Add("feeds", "personalized")
	} else {
		s.Add("feeds", "by popularity")
	}
	return s
}

func itemsPage(in viewmodel.TabInput, r viewmodel.Report) viewmodel.Page {
	report, _ := viewmodel.DataOf[Report](r)
	list := report.List
	p := viewmodel.Page{Prompt: "search in " + in.Subject + ":", Table: list.table(""), Purpose: "No item matches."}
	if in.Mode == ModeUser {
		p.Prompt, p.Table, p.Purpose = "feed in "+in.Subject+" for user:", list.table("BECAUSE OF"), "The feed is empty."
	}
	// The title describes the result, because the position in a long list replaces a remark.
	switch {
	case r.At.IsZero() || r.Query.Text != in.Input:
		p.Title = "waiting for the response"
	case list.Incomplete != "":
		p.Title = "incomplete: " + list.Incomplete
	case strings.TrimSpace(in.Input) == "":
		p.Title = "top items"
	case in.Mode == ModeUser && !list.Personal:
		p.Title = "top items: too little user history"
	case in.Mode == ModeUser:
		p.Title = "personalized feed"
	default:
		p.Title = cmp.Or(list.Summary, "matches")
	}
	if report.Top != nil {
		p.Below = []viewmodel.Section{report.Top.section("top items in " + in.Subject)}
	}
	p.Detail = func(row viewmodel.Row) []viewmodel.Section {
		item := list.Items[slices.IndexFunc(list.Items, func(x Item) bool { return x.ID == row.Name })]
		title := cmp.Or(item.Title, item.ID)
		if report.Item == nil || report.Item.ID != item.ID {
			return []viewmodel.Section{unreadSection(title, report.DetailError)}
		}
		sections := []viewmodel.Section{attributesSection(title, *report.Item)}
		if len(item.Parts) > 0 {
			sections = append(sections, reasonsSection(item, in.Mode))
		}
		sections = append(sections, signalsSection(*report.Item))
		if report.Similar == nil {
			return append(sections, unreadSection("similar items", report.DetailError))
		}
		return append(sections, report.Similar.section("similar items"))
	}
	return p
}

func attributesSection(title string, item api.ItemAnswer) viewmodel.Section {
	s := viewmodel.Section{Title: title, Remark: item.ID}
	attrs := words.Attributes(item.Attrs)
	for _, name := range slices.Sorted(maps.Keys(attrs)) {
		s.AddCell(cmp.Or(name, `""`), viewmodel.Cell{Text: attrs[name]})
	}
	if item.Dimension != nil {
		s.AddCell("embedding", viewmodel.Dim(strconv.Itoa(*item.Dimension)+" dimensions"))
	}
	if len(s.Lines) == 0 {
		s.Say(viewmodel.ToneDim, "The item has no attributes.")
	}
	return s
}

func reasonsSection(item Item, mode string) viewmodel.Section {
	s := viewmodel.Section{Title: "why it is here", Remark: "score " + words.Score(item.Score)}
	if mode == ModeUser {
		s.AddCell("because of", viewmodel.Cell{Text: item.Reason})
	}
	s.Columns = []viewmodel.Column{{Width: 18}, {Width: 6, Right: true}, {Flex: true}}
	for _, part := range item.Parts {
		s.AddRow([]viewmodel.Cell{{Text: part.Of}, {Text: words.Score(part.Score)}, {Bar: true, Done: part.Score / cmp.Or(item.Score, 1)}})
	}
	return s
}

func signalsSection(item api.ItemAnswer) viewmodel.Section {
	s := viewmodel.Section{Title: "signals"}
	s.Columns = []viewmodel.Column{{Title: "TYPE", Width: 18}, {Title: "COUNT", Right: true}, {Title: "WEIGHT", Right: true}, {Title: "SCORE", Right: true}}
	for _, name := range slices.Sorted(maps.Keys(item.Signals)) {
		t := item.Signals[name]
		s.AddRow([]viewmodel.Cell{{Text: name}, {Text: words.Count(t.Count)}, {Text: words.Score(t.Weight)}, {Text: words.Score(t.Score), Tone: viewmodel.ToneOK}})
	}
	if len(s.Rows) == 0 {
		s.Say(viewmodel.ToneDim, "The item has no signals.")
	}
	return s
}
