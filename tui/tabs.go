package tui

import (
	"slices"
	"sort"
	"time"

	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
	"github.com/tidaldb/tidal/tui/viewmodel/feeds"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
	"github.com/tidaldb/tidal/tui/viewmodel/requests"
	"github.com/tidaldb/tidal/tui/viewmodel/shards"
)

// newTabs returns the tabs in the order of their number keys. The first is the Cluster tab, which view.Frame
// draws.
func newTabs(o Options) []tab {
	return []tab{
		{},
		{Tab: shards.Tab{}},
		{Tab: feeds.Tab{}},
		{Tab: operations.Tab{Drills: o.Drills}},
		{Tab: checks.Tab{}},
		{Tab: data.Tab{}},
		{Tab: requests.Tab{}},
	}
}

// tab is the state of one tab.
type tab struct {
	viewmodel.Tab // nil for the cluster's tab
	choices       viewmodel.TabChoices
	polls
}

// changeTab returns the model with a changed tab. Older copies of the model keep theirs.
func (m model) changeTab(i int, change func(*tab)) model {
	m.tabs = slices.Clone(m.tabs)
	change(&m.tabs[i])
	return m
}

// input returns the input for tab i, as of the displayed time or, if live is set, as of now.
func (m model) input(i int, live bool) viewmodel.TabInput {
	t := &m.tabs[i]
	in := viewmodel.TabInput{TabChoices: t.choices, Visible: i == m.current, Now: m.now, Status: m.state.Good().Status}
	in.Cluster, in.Samples = &m.screen, m.kept
	if m.replay.on() {
		in.Samples = m.replay.samples[:m.replay.next]
	}
	var until time.Time
	if m.moment.still() && !live {
		in.Now, in.Status, until = m.moment.at, m.moment.state.Good().Status, m.moment.at
		in.Samples = in.Samples[:sort.Search(len(in.Samples), func(i int) bool { return in.Samples[i].At.After(until) })]
	}
	in.Reports, in.Failure = t.upTo(until)
	if in.Visible {
		in.Selected = m.page.Selected()
	}
	if m.replay.on() {
		in.Reports = selectedLast(in.Reports, in.Selected.Name)
	}
	return in
}

// selectedLast moves the report for the selected row to the end, if it has the same timestamp as the last
// report. A recording cannot be queried for a row's details, so "tidalctl report" stores them for several
// rows.
func selectedLast(reports []viewmodel.Report, row string) []viewmodel.Report {
	last := len(reports) - 1
	for i := last - 1; i >= 0 && reports[i].At.Equal(reports[last].At); i-- {
		if reports[i].Query.Name == row {
			return slices.Concat(reports[:i], reports[i+1:], reports[i:i+1])
		}
	}
	return reports
}

// labels returns the tab bar's titles and problem indicators.
func (m model) labels() []viewmodel.TabLabel {
	labels := make([]viewmodel.TabLabel, len(m.tabs))
	labels[0].Title = "Cluster"
	if m.state.Known() || m.state.Failing() > 0 {
		labels[0].Problem = viewmodel.Problem{Severity: m.screen.Severity, Sentence: "The cluster needs attention."}
	}
	for i := 1; i < len(m.tabs); i++ {
		labels[i].Title = m.tabs[i].Title()
		if in := m.input(i, false); in.Status != nil {
			labels[i].Problem = m.tabs[i].Problem(in)
		}
	}
	return labels
}

// checks returns the input for the Checks tab, which polls the backup store. known is false until there is a
// status.
func (m model) checks() (in viewmodel.TabInput, known bool) {
	for i, t := range m.tabs {
		if _, ok := t.Tab.(checks.Tab); ok {
			in = m.input(i, false)
		}
	}
	return in, in.Status != nil
}

// bodyHeight returns the height below the tab bar.
func (m model) bodyHeight() int {
	if view.HasTabBar(m.height) {
		return m.height - 1
	}
	return m.height
}

// selection returns the thing at the cursor: its kind ("member", "shard", "feed", "operation", "fault", "drill",
// "finding", ...), its name, and the arguments and flags that name it in a command. The kind is empty if nothing is
// selected.
func (m model) selection() (kind, name string, args []string) {
	if m.current > 0 {
		row := m.page.Selected()
		return row.Kind, row.Name, row.Args
	}
	if at := m.screen.Cursor; at >= 0 && at < len(m.screen.Members) {
		name = m.screen.Members[at].Name
		return "member", name, []string{name}
	}
	return "", "", nil
}

// suggested returns the selected row's suggested command, falling back to the cluster's current advice, or ""
// if there is neither. It includes the flags that Options.Commands adds.
func (m model) suggested() string {
	if command := m.page.Selected().Next.Command; m.current > 0 && command != "" {
		return m.page.Commands(command)
	}
	return m.screen.Next.Command
}

// canGoBack reports whether esc has something to close in the visible tab.
func (m model) canGoBack() bool {
	if m.current > 0 {
		return m.choices.Help || m.page.Open || m.page.Filter != "" || m.tabs[m.current].choices.Mode != ""
	}
	return m.choices.Help || m.choices.Pane != viewmodel.PaneEvents || m.choices.Filter != ""
}

// typing reports whether a filter or search field has keyboard focus.
func (m model) typing() bool {
	if m.current == 0 {
		return m.choices.Filtering
	}
	c := m.tabs[m.current].choices
	return c.Filtering || c.Typing
}
