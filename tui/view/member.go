package view

import (
	"slices"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// opened reports whether the selected member's detail view is open.
func (f *frame) opened() bool { return f.Pane == viewmodel.PaneDetail && len(f.Detail) > 0 }

// detail returns the pane that lists the selected member's properties.
func (f *frame) detail(width int) pane {
	if len(f.Detail) == 0 {
		return pane{title: "no member"}
	}
	m := &f.Members[f.Cursor]
	p := pane{f.cut(m.Name, width/2), f.cut(m.Role, 10), f.fields(f.Detail, width, f.wrap)}
	if m.Leads {
		p.remark = f.Lead.Render(p.remark)
	}
	return p
}

// fields draws each value after its label, using wrap to break long values into lines.
func (f *frame) fields(all []viewmodel.Field, width int, wrap func(text string, width int) []string) (lines []string) {
	const label = 9
	for _, field := range all {
		value := wrap(field.Value, width-label)
		if field.Severity != viewmodel.Info {
			value = paint(f.dated(field.Severity), value)
		}
		lines = hang(lines, f.Dim.Render(f.cell(field.Label, label)), value)
	}
	return lines
}

// whyPane returns the pane with the selected member's checks. It omits the passing checks if they do not all
// fit in height lines.
func (f *frame) whyPane(width, height int) pane {
	const name = 18
	p := pane{title: "checks"}
	add := func(c viewmodel.Check, indent int) {
		mark, style := f.OK.Render(f.Pass), f.Dim
		if c.Mark != viewmodel.MarkUp {
			mark = f.Warn.Render(f.mark(c.Mark))
		}
		if indent == 0 {
			style = f.Strong
		}
		head, parts := blank(indent)+mark+" "+style.Render(f.cell(c.Name, name-indent))+" ", []string{f.cut(c.Detail, width-name-3)}
		if c.Mark != viewmodel.MarkUp {
			parts = f.wrap(c.Detail, width-name-3)
		}
		p.lines = hang(p.lines, head, parts)
	}
	for _, all := range []bool{true, false} {
		p.lines = nil
		for _, q := range f.Questions {
			add(q.Check, 0)
			for _, c := range q.Checks {
				if all || c.Mark != viewmodel.MarkUp {
					add(c, 2)
				}
			}
		}
		if len(p.lines) <= height {
			break
		}
	}
	return p
}

// ownEvents returns the pane with the selected member's events.
func (f *frame) ownEvents(width, height int) pane {
	name := f.Members[f.Cursor].Name
	own := slices.DeleteFunc(slices.Clone(f.Events), func(e viewmodel.Event) bool { return !e.Concerns(name) })
	return pane{title: "its events", lines: f.eventLines(own, width, height)}
}

// memberPanels draws the selected member's detail view as panels, in height lines.
func (f *frame) memberPanels(height int) []string {
	const leastChart, leastEvents = 5, 4
	m := &f.Members[f.Cursor]
	left, right := f.width-f.width/2, f.width/2
	facts, checks := f.detail(left-4), f.whyPane(right-4, height-2)

	factsHeight := min(len(facts.lines)+2, height-leastEvents)
	rest := height - factsHeight
	events := f.ownEvents(left-4, rest-2)
	column := f.box(facts, left, factsHeight)
	cpu := gauge{title: "CPU", now: f.value(m.CPUChart()), chart: m.CPUChart(), least: 10, colors: f.Rates, label: func(v float64) string { return perSecond(v) + "%" }}
	memory := gauge{title: "memory in MiB", now: f.value(m.MemoryChart()), chart: m.MemoryChart(), least: 10, colors: f.Theme.Reads, label: perSecond}
	checksHeight := len(checks.lines) + 2
	if charts := height - checksHeight; charts >= leastChart && rest-max(leastEvents, len(events.lines)+2) < leastChart {
		usage := beside(f.gaugePanel(cpu, right-right/2, charts), f.gaugePanel(memory, right/2, charts))
		return beside(append(column, f.box(events, left, rest)...), append(f.box(checks, right, checksHeight), usage...))
	}
	other := f.box(checks, right, height)
	charts := rest - max(leastEvents, len(events.lines)+2)
	switch {
	case charts < leastChart:
		charts = 0
	case height-checksHeight >= leastChart:
		column = append(column, f.gaugePanel(cpu, left, charts)...)
		other = append(f.box(checks, right, checksHeight), f.gaugePanel(memory, right, height-checksHeight)...)
	default:
		column = append(column, beside(f.gaugePanel(cpu, left-left/2, charts), f.gaugePanel(memory, left/2, charts))...)
	}
	return beside(append(column, f.box(events, left, rest-charts)...), other)
}

// memberSections draws the selected member's detail view for a small screen, with horizontal rules instead of
// panels.
func (f *frame) memberSections(height int) []string {
	width := f.width - 2
	facts := f.detail(width)
	checks := f.whyPane(width, height-len(facts.lines)-5)
	checksHeight := min(len(checks.lines)+1, max(height/2, height-len(facts.lines)-4))
	factsHeight := min(len(facts.lines)+1, height-checksHeight)
	rest := height - factsHeight - checksHeight
	if rest < 2 { // too little for the events
		checksHeight, rest = checksHeight+rest, 0
	}
	return slices.Concat(f.under(facts.indented(), factsHeight), f.under(checks.indented(), checksHeight), f.under(f.ownEvents(width, rest-1).indented(), rest))
}
