package view

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

// FleetLayout is how the screen of a fleet shares its lines.
type FleetLayout struct {
	Large bool // each part has a panel, and the detail is always shown
	Side  bool // a long list on a wide screen has the full height, and the other panels are beside it
	Rows  int  // lines for clusters; at least 1
	Lower int  // lines for the selected cluster; 0: it is not shown
}

// fleetSideWidth is the width from which there is room for panels beside the list.
const fleetSideWidth = 150

// LayOutFleet returns the layout for a number of clusters. detail says that the user has opened the detail.
func LayOutFleet(width, height, clusters int, detail bool) FleetLayout {
	// A summary, the title and heads of the list, and the footer take 5 lines; with borders they take 8.
	l, room, lower := FleetLayout{}, height-5, 0
	switch {
	case width >= fleetSideWidth && height >= largeHeight && clusters > height/2:
		return FleetLayout{Large: true, Side: true, Rows: height - 8, Lower: height - 5}
	case IsLarge(width, height):
		l.Large, room, lower = true, height-8, 13
	case detail:
		lower = room * 2 / 3
	}
	l.Rows = max(1, min(clusters, room-lower))
	if l.Lower = room - l.Rows; l.Lower < 3 { // too little for a pane
		l.Rows, l.Lower = max(1, room), 0
	}
	return l
}

// fleetFrame is the frame of a fleet in the making.
type fleetFrame struct {
	frame
	fleet *fleet.Screen
}

// Fleet draws the screen of a fleet: height lines, none wider than width.
func Fleet(s fleet.Screen, width, height int, t theme.Theme) string {
	if width <= 0 || height <= 0 {
		return ""
	}
	f := fleetFrame{newFrame(&s.Shared, t, width, height), &s}
	layout := LayOutFleet(width, height, s.Known, s.ShowDetail)
	var lines []string
	if layout.Large {
		lines = f.inPanels(layout)
	} else {
		lines = f.underRules(layout)
	}
	lines = append(lines[:min(len(lines), height-1)], f.footer())
	return strings.Join(filled(lines, width), "\n")
}

func (f *fleetFrame) inPanels(l FleetLayout) []string {
	w := f.width
	top := f.box(pane{title: "fleet", remark: f.origin(), lines: []string{f.summary(), f.barOrNotice(w - 4)}}, w, 4)
	switch {
	case len(f.Help) > 0:
		return append(top, f.box(f.keyHelp(), w, f.height-5)...)
	case f.fleet.Known == 0:
		return append(top, f.box(f.clusters(w-4), w, f.height-5)...)
	case l.Side:
		side := w * 3 / 8
		return append(top, beside(f.box(f.clusters(w-side-4), w-side, l.Lower), f.sidePanels(side, l.Lower))...)
	}
	left, right := w*3/8, 0
	if len(f.fleet.Groups) > 0 {
		right = max(w*2/7, 42)
	}
	middle := w - left - right
	lower := beside(f.box(f.selection(left-4), left, l.Lower), f.box(f.history(middle-4), middle, l.Lower))
	if right > 0 {
		lower = beside(lower, f.box(f.groups(right-4, l.Lower-2), right, l.Lower))
	}
	return slices.Concat(top, f.box(f.clusters(w-4), w, l.Rows+3), lower)
}

// sidePanels stacks the panels. The height of the last one does not depend on the selection, so it stays in place.
func (f *fleetFrame) sidePanels(width, height int) []string {
	groups := 0
	if len(f.fleet.Groups) > 0 {
		groups = min(len(f.fleet.Groups)+2, height/2)
	}
	detail := f.selection(width - 4)
	upper := min(max(len(detail.lines), 8)+2, height-groups-4)
	lines := append(f.box(detail, width, upper), f.box(f.history(width-4), width, height-groups-upper)...)
	if groups > 0 {
		lines = append(lines, f.box(f.groups(width-4, groups-2), width, groups)...)
	}
	return lines
}

func (f *fleetFrame) underRules(l FleetLayout) []string {
	w := f.width
	origin := f.origin() + " "
	lines := []string{spread(" "+f.summary(), origin, w), " " + f.barOrNotice(w-2)}
	if f.Mode != "" || f.Cluster != "" { // They must be seen, also if the counts leave no room.
		lines[0] = fill(" "+f.summary(), w-ansi.StringWidth(origin)-1) + " " + origin
	}
	switch {
	case len(f.Help) > 0:
		return append(lines, f.under(f.keyHelp().indented(), f.height-3)...)
	case f.fleet.Selected == "":
		return append(lines, f.under(f.clusters(w), f.height-3)...)
	}
	lines = append(lines, f.under(f.clusters(w), l.Rows+2)...)
	detail := f.selection(w - 2).indented()
	if rest := l.Lower - len(detail.lines) - 1; rest >= 2 {
		return append(append(lines, f.under(detail, l.Lower-rest)...), f.under(f.history(w-2).indented(), rest)...)
	}
	return append(lines, f.under(detail, l.Lower)...)
}

// origin names the context of the hub, if it has one, and the time.
func (f *fleetFrame) origin() string {
	if f.Cluster == "" {
		return f.clock()
	}
	return f.context(f.width/2) + " " + f.clock()
}

func (f *fleetFrame) summary() string {
	var counts []string
	for _, h := range f.fleet.Healths {
		counts = append(counts, f.dated(h.Severity).Render(words.Count(uint64(h.Count))+" "+h.Name))
	}
	return f.badge() + " " + f.Strong.Render(f.fleet.Total) + "  " + strings.Join(counts, f.Dim.Render(f.Dot))
}

func (f *fleetFrame) barOrNotice(width int) string {
	if f.fleet.Notice != "" {
		return f.Warn.Render(f.cut(f.fleet.Notice, width))
	}
	return f.proportions(f.fleet.Healths, width)
}

// proportions draws how many clusters have each health. Each health takes at least one column.
func (f *fleetFrame) proportions(all []fleet.Health, width int) string {
	total := 0
	for _, h := range all {
		total += h.Count
	}
	var b strings.Builder
	left := width
	for i, h := range all {
		n := left - (len(all) - 1 - i)
		if i < len(all)-1 {
			n = min(n, max(1, h.Count*width/total))
		}
		left -= n
		part := f.Done
		if h.Severity == viewmodel.Info { // so that the bar can be read without colours
			part = f.To
		}
		b.WriteString(f.dated(h.Severity).Render(repeat(part, n)))
	}
	return b.String()
}

func (f *fleetFrame) clusters(width int) pane {
	s := f.fleet
	p := pane{title: "clusters"}
	switch {
	case s.Hidden != "":
		p.remark = f.Dim.Render(f.cut(s.Place, width/2-6)+f.Dot) + f.Crit.Render(s.Hidden)
	case s.Known > 0:
		p.remark = f.Dim.Render(f.cut(s.Place+f.Dot+s.Order, width-16))
	}
	if len(s.Rows) == 0 {
		p.lines = []string{f.Dim.Render(f.cut("  "+s.Empty, width))}
		return p
	}
	labels := 0
	if s.LabelsWidth > 0 {
		labels = min(max(6, s.LabelsWidth), width/5)
	}
	p.lines = f.table(viewmodel.Table{Rows: s.Rows, Fixed: true, Columns: []viewmodel.Column{
		{Title: "CLUSTER", Width: min(max(7, s.NameWidth), width/3), Names: true},
		{Width: 1, Tight: 1},
		{Title: "HEALTH", Width: 10, Tight: 1},
		{Title: "SINCE", Width: 7, Tight: 1, Right: true},
		{Title: "LABELS", Width: labels, From: narrow},
		{Title: "WHY", Width: 1, Flex: true},
	}}, s.At, width, 1+len(s.Rows))
	return p
}

func (f *fleetFrame) selection(width int) pane {
	if f.fleet.Selected == "" {
		return pane{title: "no cluster"}
	}
	// A value such as the state may have no spaces, so long words are broken instead of cut.
	wrap := func(text string, width int) []string {
		text, _ = f.clean(strings.TrimSpace(text))
		return strings.Split(ansi.Wrap(text, max(1, width), ""), "\n")
	}
	return pane{title: f.name(f.fleet.Selected, width-4, f.columnNames(f.fleet.Rows, 0)), lines: f.fields(f.fleet.Detail, width, wrap)}
}

func (f *fleetFrame) history(width int) pane {
	lines := f.table(f.fleet.History, noCursor, width, f.height)
	if len(lines) == 0 {
		lines = paint(f.Dim, f.wrap(f.fleet.HistoryNote, width))
	}
	return pane{"its events", f.Dim.Render("newest first"), lines}
}

// groups shows which values of labels the trouble is concentrated in.
func (f *fleetFrame) groups(width, height int) pane {
	p := pane{title: "by label", remark: f.Dim.Render("worst first")}
	var labels []string
	for _, g := range f.fleet.Groups {
		labels = append(labels, g.Label)
	}
	others := f.nameSetOf(labels)
	for _, g := range f.fleet.Groups[:min(len(f.fleet.Groups), height)] {
		counts := ""
		for _, h := range g.Healths {
			counts += "  " + f.dated(h.Severity).Render(f.mark(h.Mark)+" "+words.Compact(uint64(h.Count)))
		}
		room := width - ansi.StringWidth(counts)
		p.lines = append(p.lines, fill(f.name(g.Label, room, func() *nameSet { return others }), room)+counts)
	}
	return p
}

func (f *fleetFrame) keyHelp() pane {
	return f.helpWith(f.Up + " ok   " + f.Slow + " degraded   " + f.Unknown + " unknown   " + f.Down + " critical   " + f.Star + " has a context")
}
