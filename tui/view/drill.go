package view

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// DrillHeight returns the number of lines that Drill draws, or 0 if the screen is too small.
func (c Canvas) DrillHeight() int {
	switch {
	case c.Width < narrow || c.Height < 20:
		return 0
	case c.Height < 32:
		return 9
	}
	return 11
}

// Drill draws the steps of a drill beside the chart of its clients' writes, in DrillHeight lines.
func (c Canvas) Drill(d viewmodel.Drill, keys []viewmodel.Key) []string {
	f, height := c.frame(), c.DrillHeight()
	if height == 0 {
		return nil
	}
	left := min(c.Width*3/5, max(48, c.Width*2/5))
	steps := pane{"drill " + f.cut(d.Name, left-34), f.keyLine(keys), f.drillSteps(d, left-4, height-2)}
	writes := pane{"writes per second", "", f.drillChart(d, c.Width-left-4, height-2)}
	if n := len(d.Acknowledged); n > 0 && c.Width-left > 48 && len(d.Result) == 0 { // The result has the final count.
		writes.remark = words.Count(d.Acknowledged[n-1].Count) + f.Dim.Render(" acknowledged")
	}
	return filled(beside(f.box(steps, left, height), f.box(writes, c.Width-left, height)), c.Width)
}

// drillSteps lists the steps around the running or deciding step, followed by the result.
func (f *frame) drillSteps(d viewmodel.Drill, width, height int) []string {
	var result []string
	for i, sentence := range d.Result {
		style := f.Dim
		if i == 0 {
			style = f.tone(stepTone(d.State))
			if d.State == viewmodel.StepPassed {
				style = f.Lead
			}
		}
		result = append(result, f.styled(style, "", sentence, width)...)
	}
	result = result[:min(len(result), height-2)]
	room := height - len(result)
	focus := slices.IndexFunc(d.Steps, func(s viewmodel.Step) bool { return s.State != viewmodel.StepPassed })
	if focus < 0 {
		focus = len(d.Steps)
	}
	t := viewmodel.Table{Fixed: true, Columns: []viewmodel.Column{{Width: 1}, {Width: 1, Tight: 1, Flex: true}, {Width: 6, Tight: 2, Right: true}}}
	for _, s := range d.Steps[firstRow(len(d.Steps), focus, room):] {
		took := ""
		if s.State != viewmodel.StepWaits {
			took = seconds(s.Took)
		}
		t.AddRow([]viewmodel.Cell{f.stepCell(s.State, s.Took), {Text: s.Name, Tone: stepTone(s.State)}, {Text: took, Tone: viewmodel.ToneDim}})
	}
	lines := f.table(t, noCursor, width, room)
	if len(result) == 0 && focus < len(d.Steps) {
		result = []string{f.Dim.Render(f.cut(d.Steps[focus].Detail, width))}
	}
	return append(append(lines, make([]string, max(0, height-len(lines)-len(result)))...), result...)
}

// drillChart draws the rates, and below them the moments at which the fault began and ended.
func (f *frame) drillChart(d viewmodel.Drill, width, height int) []string {
	columns := width - axis
	marks, used := blank(axis), 0
	for i, m := range d.Marks {
		at := max(used, min(int(m.At*1000/d.Span())*columns/1000, columns-1))
		label := f.Slow + " " + m.Name
		if size := len(m.Name) + 2; (i == 0 || at+size > columns) && at-size+1 >= used { // The marks are close together, so put the labels on their outer sides.
			at, label = at-size+1, m.Name+" "+f.Slow
		}
		marks, used = marks+blank(at-used)+f.Warn.Render(label), at+len(m.Name)+2
	}
	return append(f.area(d.Rates(columns), height-1, 10, perSecond, f.Rates), marks)
}
