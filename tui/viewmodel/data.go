package viewmodel

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// DataTab lists the collections, and in one of them the results of a search or the feed of a user.
type DataTab struct{}

// DataQuery is what a Query of DataTab asks for. An empty Collection or Item stands for the first of its list.
type DataQuery struct {
	Mode       string // empty: the list of collections
	Collection string
	Text       string // the words of a search, or a user
	Item       string // the selected one
}

// DataQueryOf reads a query of DataTab.
func DataQueryOf(q Query) DataQuery {
	mode, item, _ := strings.Cut(q.Kind, "/")
	return DataQuery{Mode: mode, Collection: q.Name, Text: q.Text, Item: item}
}

// The modes of DataTab beside the list of collections.
const (
	DataSearch = "search"
	DataUser   = "user"
)

// The kinds of its rows.
const (
	collectionKind = "collection"
	itemKind       = "item"
)

const dataPeriod = 2 * time.Second

// DataReport is the data of a poll of DataTab.
type DataReport struct {
	// Collections and Schema, of the selected collection, are only in the report for the list of collections.
	Collections []api.CollectionSize  `json:"collections,omitempty"`
	Uncounted   bool                  `json:"uncounted,omitempty"` // the member is too old to list and count collections
	Schema      *api.CollectionAnswer `json:"schema,omitempty"`

	List Items `json:"list"` // the results, or the top of the selected collection

	// Top is the top of the collection, below a list that leaves room for it.
	Top *Items `json:"top,omitempty"`

	Item    *api.ItemAnswer `json:"item,omitempty"`
	Similar *Items          `json:"similar,omitempty"`
	// DetailError says why the parts about the selected row are missing.
	DetailError string `json:"detail_error,omitempty"`
}

// Title implements Tab.
func (DataTab) Title() string { return "Data" }

// Problem implements Tab. An incomplete result is a problem as long as it is on the screen.
func (DataTab) Problem(in TabInput) Problem {
	if !in.Visible {
		return Problem{}
	}
	if report, _ := DataOf[DataReport](shownData(in)); report.List.Incomplete != "" {
		return Problem{Severity: Warn, Sentence: "The result is incomplete: " + report.List.Incomplete + "."}
	}
	return Problem{}
}

// shownData returns the report for the page. While a response is on its way, that is the one before, but never one of
// another mode or collection.
func shownData(in TabInput) Report {
	for _, r := range slices.Backward(in.Reports) {
		if q := DataQueryOf(r.Query); q.Mode == in.Mode && (in.Mode == "" || q.Collection == in.Subject) {
			return r
		}
	}
	return Report{}
}

// Query implements Tab.
func (DataTab) Query(in TabInput) (Query, time.Duration) {
	_, selected, _ := strings.Cut(in.Cursor, "/")
	switch {
	case !in.Visible:
		return Query{}, 0
	case in.Mode == "":
		return Query{Name: selected}, dataPeriod
	}
	return Query{Kind: in.Mode + "/" + selected, Name: in.Subject, Text: in.Input}, dataPeriod
}

// Key implements KeyTaker.
func (DataTab) Key(in TabInput, key string) (TabChoices, bool) {
	c := in.TabChoices
	collection := c.Subject
	if c.Mode == "" {
		collection = cmp.Or(in.Selected.Name, api.DefaultCollection)
	}
	switch mode := map[string]string{"/": DataSearch, "u": DataUser}[key]; {
	case key == "esc" && c.Mode != "" && !c.Open && (!c.Typing || c.Input == ""):
		return TabChoices{Cursor: Row{Kind: collectionKind, Name: c.Subject}.Key()}, true
	case c.Typing:
	case key == "enter" && c.Mode == "":
		return TabChoices{Mode: DataSearch, Subject: collection}, true
	case mode != "" && mode == c.Mode:
		return TabChoices{Mode: mode, Subject: collection, Input: c.Input, Typing: true}, true
	case mode != "":
		return TabChoices{Mode: mode, Subject: collection, Typing: true}, true
	}
	return c, false
}

// Page implements Tab.
func (DataTab) Page(in TabInput) Page {
	newest := shownData(in)
	var p Page
	if in.Mode == "" {
		p = collectionsPage(newest)
	} else {
		p = itemsPage(in, newest)
	}
	if newest.At.IsZero() {
		p.Purpose, p.Create = "Waiting for the cluster.", ""
	}
	p.Keys = []Key{{"/", "search"}, {"u", "user's feed"}}
	switch {
	case in.Open:
		p.Keys = nil // The footer needs the room for the way back.
	case in.Mode == "":
		p.Keys = append(p.Keys, Key{"enter", "items"})
	default:
		p.Keys = append(p.Keys, Key{"esc", "back"})
	}
	p.Legend = []string{
		"A search corrects typing errors, and its last word may be incomplete.",
		"A feed is personal once the user has interacted with 3 items.",
		"BECAUSE OF names the user's items that led to a recommendation.",
	}
	return p
}

func collectionsPage(r Report) Page {
	report, _ := DataOf[DataReport](r)
	p := Page{Title: "collections", Remark: strconv.Itoa(len(report.Collections))}
	p.Columns = []Column{{Title: "COLLECTION"}, {Title: "ITEMS", Right: true, Width: 7}, {Width: 16, Drop: 1}, {Title: "STORED", Drop: 2}, {Flex: true}}
	most := uint64(1)
	for _, c := range report.Collections {
		most = max(most, c.Items)
	}
	for _, c := range report.Collections {
		items, stored, lacks := words.Count(c.Items), "on every member", resultLacks(false, c.Indexing, c.UnavailableShards)
		if c.Sharded {
			stored = "in shards"
		}
		if report.Uncounted {
			items, lacks = words.Unknown, "this member is too old to list collections"
		} else if lacks != "" {
			items += "+"
		}
		p.Rows = append(p.Rows, Row{Kind: collectionKind, Name: c.Name, Cells: []Cell{
			{Text: c.Name}, {Text: items}, {Bar: true, Done: float64(c.Items) / float64(most)}, {Text: stored, Tone: ToneDim}, {Text: lacks, Tone: ToneWarn},
		}})
	}
	if report.Schema != nil {
		top := report.List.section("top items of " + report.Schema.Name)
		if len(report.List.Items) == 0 && report.List.Incomplete == "" {
			top.Lines = []Line{{Cell: Cell{Text: "The collection has no items. Applications write them with POST /items."}}}
		}
		p.Below = []Section{top}
	}
	p.Detail = func(row Row) []Section {
		if report.Schema == nil || report.Schema.Name != row.Name {
			return []Section{unreadSection(row.Name, report.DetailError)}
		}
		sections := []Section{schemaSection(*report.Schema)}
		if items := report.List.Items; len(items) > 1 {
			plot := &Plot{}
			for _, x := range items {
				plot.Values = append(plot.Values, x.Score)
			}
			sections = append(sections, Section{Title: "score by rank", Remark: "top " + strconv.Itoa(len(items)), Plot: plot})
		}
		return sections
	}
	return p
}

// unreadSection stands for a detail that is on its way, or that was not read for a reason.
func unreadSection(title, reason string) Section {
	if reason != "" {
		return Section{Title: title, Lines: []Line{{Cell: Cell{Text: "Not read: " + reason, Tone: ToneWarn}}}}
	}
	return Section{Title: title, Lines: []Line{{Cell: Cell{Text: "Reading.", Tone: ToneDim}}}}
}

// namedValues lists the entries of a map by name.
func namedValues[V any](m map[string]V, text func(V) string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		all = append(all, name+" ("+text(m[name])+")")
	}
	return strings.Join(all, ", ")
}

func schemaSection(c api.CollectionAnswer) Section {
	s := Section{Title: c.Name, Remark: "schema"}
	add := func(label, text string) {
		if text != "" {
			s.Lines = append(s.Lines, Line{Label: label, Cell: Cell{Text: text}})
		}
	}
	add("signals", namedValues(c.Signals, func(t api.SignalType) string { return "weight " + strconv.FormatFloat(t.Weight, 'f', -1, 64) }))
	add("half-life", strings.Replace(words.AgeOf(&c.HalfLifeMS), "d0h", "d", 1))
	add("attributes", namedValues(c.Attributes, func(kind string) string { return kind }))
	add("search", cmp.Or(namedValues(c.Search.Fields, strconv.Itoa), "all attributes")+"; language "+cmp.Or(c.Search.Language, "english"))
	if c.Dimension != nil {
		add("embeddings", strconv.Itoa(*c.Dimension)+" dimensions")
	}
	if c.PersonalFeeds {
		add("feeds", "personal")
	} else {
		add("feeds", "by signals alone")
	}
	return s
}

func itemsPage(in TabInput, r Report) Page {
	report, _ := DataOf[DataReport](r)
	list := report.List
	p := Page{Prompt: "search in " + firstRunes(in.Subject, valueRunes) + ":", Table: list.table(""), Purpose: "No item matches."}
	if in.Mode == DataUser {
		p.Prompt, p.Table, p.Purpose = "feed in "+firstRunes(in.Subject, valueRunes)+" of the user:", list.table("BECAUSE OF"), "The feed is empty."
	}
	// The title describes the result, because the position in a long list replaces a remark.
	switch {
	case r.At.IsZero() || r.Query.Text != in.Input:
		p.Title = "waiting for the response"
	case list.Incomplete != "":
		p.Title = "incomplete: " + list.Incomplete
	case strings.TrimSpace(in.Input) == "":
		p.Title = "top items"
	case in.Mode == DataUser && !list.Personal:
		p.Title = "top items: the user has seen too few"
	case in.Mode == DataUser:
		p.Title = "personal feed"
	default:
		p.Title = cmp.Or(list.Summary, "matches")
	}
	if report.Top != nil {
		p.Below = []Section{report.Top.section("top items of " + in.Subject)}
	}
	p.Detail = func(row Row) []Section {
		item := list.Items[slices.IndexFunc(list.Items, func(x Item) bool { return x.ID == row.Name })]
		title := cmp.Or(item.Title, item.ID)
		if report.Item == nil || report.Item.ID != item.ID {
			return []Section{unreadSection(title, report.DetailError)}
		}
		sections := []Section{attributesSection(title, *report.Item)}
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

func attributesSection(title string, item api.ItemAnswer) Section {
	s := Section{Title: title, Remark: item.ID}
	attrs := attributesOf(item.Attrs)
	for _, name := range slices.Sorted(maps.Keys(attrs)) {
		s.Lines = append(s.Lines, Line{Label: cmp.Or(name, `""`), Cell: Cell{Text: attrs[name]}})
	}
	if item.Dimension != nil {
		s.Lines = append(s.Lines, Line{Label: "embedding", Cell: Cell{Text: strconv.Itoa(*item.Dimension) + " dimensions", Tone: ToneDim}})
	}
	if len(s.Lines) == 0 {
		s.Lines = []Line{{Cell: Cell{Text: "The item has no attributes.", Tone: ToneDim}}}
	}
	return s
}

func reasonsSection(item Item, mode string) Section {
	s := Section{Title: "why it is here", Remark: "score " + scoreText(item.Score)}
	if mode == DataUser {
		s.Lines = []Line{{Label: "because of", Cell: Cell{Text: item.Reason}}}
	}
	s.Columns = []Column{{Width: 18}, {Width: 6, Right: true}, {Flex: true}}
	for _, part := range item.Parts {
		s.Rows = append(s.Rows, Row{Cells: []Cell{{Text: part.Of}, {Text: scoreText(part.Score)}, {Bar: true, Done: part.Score / cmp.Or(item.Score, 1)}}})
	}
	return s
}

func signalsSection(item api.ItemAnswer) Section {
	s := Section{Title: "signals"}
	s.Columns = []Column{{Title: "TYPE", Width: 18}, {Title: "COUNT", Right: true}, {Title: "WEIGHT", Right: true}, {Title: "SCORE", Right: true}}
	for _, name := range slices.Sorted(maps.Keys(item.Signals)) {
		t := item.Signals[name]
		s.Rows = append(s.Rows, Row{Cells: []Cell{{Text: name}, {Text: words.Count(t.Count)}, {Text: scoreText(t.Weight)}, {Text: scoreText(t.Score), Tone: ToneOK}}})
	}
	if len(s.Rows) == 0 {
		s.Lines = []Line{{Cell: Cell{Text: "The item has had no signal.", Tone: ToneDim}}}
	}
	return s
}
