package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// State is the input for building the fleet screen.
type State struct {
	Rows   Rows
	ReadAt time.Time // when the hub last responded
	Failed error     // error from the latest attempt to read the fleet

	Cursor, Top int // the selected row, and the first one on the screen

	History       api.ClusterHistory // shown only if it belongs to the selected cluster
	HistoryFailed error

	Contexts map[string]bool     // the names of the contexts
	Commands func(string) string // optional; rewrites commands so that they can be pasted

	Filter             string // current input; Rows may still reflect an earlier filter
	Typing             bool
	ShowDetail, Paused bool
	Message            string
	Keys               []viewmodel.Key
	Help               []string // empty while the help is closed
}

// Command returns the command that shows the selected cluster's events, or "" if none is selected.
func (s State) Command() string {
	name := s.Rows.At(s.Cursor).Cluster
	if name == "" {
		return ""
	}
	command := "tidalctl fleet events "
	if s.Commands != nil { // Rewrite before appending the name, which must not be altered.
		command = s.Commands(command)
	}
	if name[0] == '-' {
		command += "-- "
	}
	return command + words.Quote(name)
}

// Screen is the content of the fleet screen.
type Screen struct {
	// Shared holds the parts that the cluster screen also has: the badge, clock, footer and help.
	Shared viewmodel.Screen

	Total   string   // like "3 clusters"
	Healths []Health // the worst first
	Notice  string   // why the values are stale or incomplete, if they are

	Known                  int             // number of clusters before filtering
	Rows                   []viewmodel.Row // visible rows: name, context, health, since, labels, why
	At                     int             // index in Rows of the selected row
	NameWidth, LabelsWidth int             // enough for every cluster
	Place                  string          // cursor position, such as "3 of 100 that match eu"
	Order                  string
	Hidden                 string // warning that the filter hides critical clusters, if it does
	Empty                  string // why there are no rows

	ShowDetail  bool
	Selected    string // name of the selected cluster, if any
	Detail      []viewmodel.Field
	History     viewmodel.Table // the newest event first
	HistoryNote string          // why there is no history
	Groups      []Group
}

// Health is the number of clusters at one health level.
type Health struct {
	Name     string
	Severity viewmodel.Severity
	Mark     viewmodel.Mark
	Count    int
}

// Group summarizes the clusters that share a label value.
type Group struct {
	Label   string // name=value
	Healths []Health
}

// Build returns the screen as of now, with up to height rows. Its cost does not depend on the number of
// clusters.
func Build(s State, now time.Time, height int) Screen {
	f := Screen{
		Shared: viewmodel.Screen{
			Level: "UNKNOWN", Severity: viewmodel.Crit, Clock: now.UTC().Format("15:04:05Z"), Old: s.Failed != nil,
			Filter: s.Filter, Typing: s.Typing, Message: s.Message, Keys: s.Keys, Help: s.Help,
		},
		Total: words.Unknown + " clusters", Empty: "loading clusters from the hub", ShowDetail: s.ShowDetail,
	}
	if s.Paused {
		f.Shared.Mode = "PAUSED"
	}
	if s.Failed != nil {
		f.Notice, f.Empty = "cannot read the fleet: "+s.Failed.Error(), "tidalctl keeps trying"
	}
	list := s.Rows.List
	if list == nil {
		return f
	}
	switch {
	case s.Failed != nil:
		f.Notice = "values from " + words.Age(now.Sub(s.ReadAt)) + " ago; " + f.Notice
	case list.stale != nil:
		f.Notice, f.Shared.Old = StaleNotice(*list.stale, now), true
	case list.Len() < list.counts.total():
		f.Notice = "showing the " + words.Count(uint64(list.Len())) + " worst clusters; the others are still loading"
	case list.full:
		f.Notice = "the hub is full and rejects new clusters; tidalctl fleet forget removes old ones"
	}
	f.Known, f.Healths, f.NameWidth, f.LabelsWidth = list.Len(), list.counts.healths(), list.nameBytes, list.valuesBytes
	f.Total = words.Plural(list.counts.total(), "cluster")
	if len(f.Healths) > 0 && (list.stale == nil || f.Healths[0].Name == api.HealthCritical) {
		f.Shared.Level, f.Shared.Severity = strings.ToUpper(f.Healths[0].Name), f.Healths[0].Severity
	}
	for _, g := range list.groups {
		f.Groups = append(f.Groups, Group{g.label, g.counts.healths()})
	}
	f.addRows(s, now, height)
	if s.Rows.Len() > 0 {
		f.addSelection(s, now)
	}
	return f
}

// StaleNotice describes when and why a hub's data became stale.
func StaleNotice(s api.FleetStale, now time.Time) string {
	if s.Since == nil {
		return "stale for an unknown time: " + s.Detail
	}
	return fmt.Sprintf("stale since %s (%s ago): %s", s.Since.UTC().Format(time.RFC3339), words.Age(now.Sub(*s.Since)), s.Detail)
}

// healths returns the non-zero counts, worst level first.
func (c healthCounts) healths() []Health {
	var all []Health
	for rank, name := range healthOrder {
		if c[rank] > 0 {
			all = append(all, Health{name, severityOf(name), healthMark(name), c[rank]})
		}
	}
	return all
}

func (f *Screen) addRows(s State, now time.Time, height int) {
	for row := s.Top; row < min(s.Rows.Len(), s.Top+height); row++ {
		c := s.Rows.rows[row]
		health, context := healthCell(c.Health), viewmodel.Cell{}
		health.Text = c.Health
		if s.Contexts[c.Cluster] {
			context = viewmodel.Cell{Mark: viewmodel.MarkStar, Tone: viewmodel.ToneLead}
		}
		why := viewmodel.Cell{Text: cmp.Or(c.Text, c.Kind), Tone: health.Tone}
		if c.Health == api.HealthOK {
			why.Tone = viewmodel.ToneDim
		}
		f.Rows = append(f.Rows, viewmodel.Row{Name: c.Cluster, Cells: []viewmodel.Cell{{Text: c.Cluster}, context, health, {Text: words.Age(now.Sub(c.Since))}, {Text: c.values}, why}})
	}
	f.At = s.Cursor - s.Top
	f.Place = words.Count(uint64(min(s.Cursor+1, s.Rows.Len()))) + " of " + words.Count(uint64(s.Rows.Len()))
	f.Order = "sorted by severity"
	if s.Rows.ByName {
		f.Order = "sorted by name"
	}
	f.Empty = "clusters appear after their first event; see tidalctl fleet --help"
	if f.Known > 0 {
		f.Empty = "no cluster matches the filter; esc clears it"
	}
	if s.Rows.Filter != "" {
		f.Place += " that match " + s.Rows.Filter
	}
	if hidden := s.Rows.List.counts[0] - s.Rows.counts[0]; hidden > 0 {
		f.Hidden = fmt.Sprintf("the filter hides %s critical", words.Count(uint64(hidden)))
	}
}

func (f *Screen) addSelection(s State, now time.Time) {
	e := s.Rows.At(s.Cursor)
	f.Selected = e.Cluster
	field := func(label, value string) {
		if value != "" {
			f.Detail = append(f.Detail, viewmodel.Field{Label: label, Value: value})
		}
	}
	f.Detail = []viewmodel.Field{{Label: "health", Value: e.Health + " for " + words.Age(now.Sub(e.Since)), Severity: severityOf(e.Health)}}
	field("why", e.Text)
	field("event", cmp.Or(e.Kind, "event")+" at "+e.At.UTC().Format(time.RFC3339))
	if e.Expect != "" {
		field("expect", "an event or a heartbeat every "+e.Expect)
	}
	labels := ""
	for _, name := range slices.Sorted(maps.Keys(e.Labels)) {
		labels += name + "=" + e.Labels[name] + " "
	}
	field("labels", labels)
	if s.Contexts[e.Cluster] {
		field("context", "enter opens this cluster's console")
	} else {
		field("context", "none is named after this cluster")
	}
	field("more", s.Command())
	field("state", string(e.State))

	switch {
	case s.History.Cluster != e.Cluster:
		f.HistoryNote = "reading the events"
	case s.HistoryFailed != nil:
		f.HistoryNote = "cannot read the events: " + s.HistoryFailed.Error()
	default:
		f.HistoryNote = "the hub no longer stores its events"
		f.History.Columns = []viewmodel.Column{{Width: 10, Right: true}, {Tight: 1}, {Tight: 1, Flex: true}}
		for _, past := range s.History.Events {
			text := cmp.Or(past.Text, past.Kind)
			if past.Removed {
				text = "removed"
			}
			f.History.AddRow([]viewmodel.Cell{viewmodel.Dim(words.Age(now.Sub(past.At)) + " ago"), healthCell(past.Health), {Text: text}})
		}
	}
}

// healthCell returns the symbol for a health level.
func healthCell(health string) viewmodel.Cell {
	return viewmodel.Cell{Mark: healthMark(health), Tone: viewmodel.ToneOf(severityOf(health))}
}

func severityOf(health string) viewmodel.Severity {
	switch health {
	case api.HealthOK:
		return viewmodel.Info
	case api.HealthDegraded:
		return viewmodel.Warn
	}
	return viewmodel.Crit
}

func healthMark(health string) viewmodel.Mark {
	switch health {
	case api.HealthOK:
		return viewmodel.MarkUp
	case api.HealthDegraded:
		return viewmodel.MarkSlow
	case api.HealthCritical:
		return viewmodel.MarkDown
	}
	return viewmodel.MarkUnknown
}
