package data_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
)

func TestDataTab_Keys(t *testing.T) {
	type choices = viewmodel.TabChoices
	search := choices{Mode: data.ModeSearch, Subject: "clips", Input: "cat"}
	typing := search
	typing.Typing = true
	for _, tc := range []struct {
		from  choices
		key   string
		want  choices
		taken bool
	}{
		{choices{}, "/", choices{Mode: data.ModeSearch, Subject: "clips", Typing: true}, true},
		{choices{}, "enter", choices{Mode: data.ModeSearch, Subject: "clips"}, true},
		{search, "/", typing, true},
		{search, "u", choices{Mode: data.ModeUser, Subject: "clips", Typing: true}, true},
		{search, "esc", choices{Cursor: "collection/clips"}, true},
		{search, "enter", search, false},
		{typing, "u", typing, false},
		{typing, "/", typing, false},
		{typing, "esc", typing, false},
	} {
		in := viewmodel.TabInput{TabChoices: tc.from, Selected: viewmodel.Row{Kind: "collection", Name: "clips"}}
		if got, taken := (data.Tab{}).Key(in, tc.key); got != tc.want || taken != tc.taken {
			t.Errorf("%q in %+v gives %+v, taken %t; want %+v, %t", tc.key, tc.from, got, taken, tc.want, tc.taken)
		}
	}
}

// The results for earlier words stay while the response is on its way, and the title says so. Those of another collection
// or mode are never shown.
func TestDataTab_DoesNotPassOffOldResults(t *testing.T) {
	tab := data.Tab{}
	asked := viewmodel.TabChoices{Mode: data.ModeSearch, Subject: "clips", Input: "ca", Cursor: "item/a/b"}
	q, _ := tab.Query(viewmodel.TabInput{TabChoices: asked, Visible: true})
	if got, want := data.QueryOf(q), (data.Query{Mode: data.ModeSearch, Collection: "clips", Text: "ca", Item: "a/b"}); got != want {
		t.Errorf("the query is %+v, want %+v", got, want)
	}
	list := data.Items{Items: []data.Item{{ID: "a/b"}}, Summary: "1 match"}
	reports := []viewmodel.Report{{Query: q, At: time.Unix(1, 0), Data: data.Report{List: list}}}
	const waiting = "waiting for the response"
	for _, tc := range []struct {
		mode, collection, input, title string
		rows                           int
	}{
		{data.ModeSearch, "clips", "ca", "1 match", 1},
		{data.ModeSearch, "clips", "cat", waiting, 1},
		{data.ModeSearch, "films", "ca", waiting, 0},
		{data.ModeUser, "clips", "ca", waiting, 0},
	} {
		p := tab.Page(viewmodel.TabInput{TabChoices: viewmodel.TabChoices{Mode: tc.mode, Subject: tc.collection, Input: tc.input}, Reports: reports})
		if p.Title != tc.title || len(p.Rows) != tc.rows {
			t.Errorf("%+v: the page is called %q and has %d rows", tc, p.Title, len(p.Rows))
		}
	}
}
