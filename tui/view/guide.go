package view

import (
	"slices"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Guide draws a runbook's steps beside the current instruction, in DrillHeight lines. On a screen that is too
// small, it draws only the current step, on one line.
func (c Canvas) Guide(g viewmodel.Guide) []string {
	f, height := c.frame(), c.DrillHeight()
	if height == 0 {
		present := slices.IndexFunc(g.Steps, func(s viewmodel.Step) bool { return s.State != viewmodel.StepPassed })
		if present < 0 {
			present = len(g.Steps) - 1
		}
		step := g.Steps[present]
		return []string{c.Job(viewmodel.Job{Title: step.Name, Took: step.Took, State: step.State, Said: g.Command, Keys: g.Keys[:1]})}
	}
	left := min(c.Width/2, 72)
	width := c.Width - left - 4
	var now []string
	if g.Problem != "" {
		now = f.styled(f.Warn, "", g.Problem, width)
		now = now[:min(len(now), 3)]
	}
	now = append(now, f.wrap(g.Text, width)...)
	for _, command := range []string{g.How, g.Command} {
		if command != "" {
			now = append(now, f.styled(f.Command, "  ", command, width)...)
		}
	}
	steps := pane{title: f.cut("runbook "+g.Name, left-6), lines: f.drillSteps(viewmodel.Drill{Steps: g.Steps}, left-4, height-2)}
	keys := f.keyLine(g.Keys)
	if ansi.StringWidth(keys) > width-10 {
		keys = f.keyLine(g.Keys[:1])
	}
	present := pane{title: "now", remark: keys, lines: now[:min(len(now), height-2)]}
	return filled(beside(f.box(steps, left, height), f.box(present, c.Width-left, height)), c.Width)
}
