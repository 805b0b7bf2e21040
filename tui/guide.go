package tui

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// maxGuideSteps limits a guide's history, because it may stay open for days while the cluster keeps changing.
const maxGuideSteps = 50

// guide walks the user through a runbook. It has no steps of its own: the current step is always the
// verdict's advice, so the guide also reacts to outside events, such as a member coming back. The zero value
// is closed.
type guide struct {
	runbook string
	past    []viewmodel.Step
	healthy bool // the runbook is complete

	advice verdict.Advice
	since  time.Time // when the current advice first appeared

	// Progress through the commands returned by advice.Cure.
	planFile string
	passed   []viewmodel.Step // commands that have succeeded
	job      int              // id of the job that is running the next command, or 0
	problem  string           // why the last attempt at the next command failed
}

func (g guide) open() bool { return g.runbook != "" }

func (g guide) cure() []verdict.Step { return g.cureOf(g.advice) }

func (g guide) cureOf(a verdict.Advice) []verdict.Step { return a.Cure(cmp.Or(g.planFile, "FILE")) }

// follow updates the guide for v, the latest verdict on s.
func (g guide) follow(v verdict.Verdict, s *api.Status, now time.Time) guide {
	// A cluster counts as healthy while its new members are learners, but it cannot yet lose as many members as before.
	joining := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Role == api.RoleLearner })
	cured := !joining && (v.Next.Kind == "" || v.Healthy && v.Next.Runbook == "")
	noStep := v.Next.Kind == "" || v.Healthy && v.Next.IsUpkeep()
	sameStep := v.Next.Code == g.advice.Code && slices.Equal(g.cureOf(v.Next), g.cure())

	switch {
	case joining && noStep:
		return g
	case g.job != 0: // The command has caused the change, and its result belongs to the old advice.
		return g
	case g.healthy && cured:
		return g
	case sameStep && !cured:
		g.advice = v.Next
		return g
	}

	steps := g.passed
	if len(steps) == 0 && g.advice.Kind != "" && g.advice.Kind != verdict.Run {
		steps = []viewmodel.Step{{Name: g.advice.Action, State: viewmodel.StepPassed, Took: now.Sub(g.since)}}
	}
	past := slices.Concat(g.past, steps)
	next := guide{runbook: g.runbook, past: past[max(0, len(past)-maxGuideSteps):], healthy: cured, since: now}
	if !cured {
		next.advice = v.Next
	}
	return next
}

// ended updates the guide with the result of j, if j is the guide's job.
func (g guide) ended(j job) guide {
	if j.id != g.job {
		return g
	}
	g.job, g.problem = 0, j.progress.Said
	if j.progress.State == viewmodel.StepPassed {
		g.passed, g.problem = append(slices.Clip(g.passed), viewmodel.Step{Name: j.title, State: viewmodel.StepPassed, Took: j.took}), ""
	}
	return g
}

// shown returns the guide's view model.
func (g guide) shown(now time.Time) viewmodel.Guide {
	shown := viewmodel.Guide{Name: g.runbook, Steps: slices.Clone(g.past), Problem: g.problem}
	last := viewmodel.Step{Name: "The cluster is healthy"}
	if g.healthy {
		last.State = viewmodel.StepPassed
		shown.Steps, shown.Text = append(shown.Steps, last), "The runbook is complete: the cluster is healthy."
		return shown
	}
	cure, begun := g.cure(), len(g.passed) > 0 || g.job != 0
	byHand := g.advice.Kind != verdict.Run && !begun
	if byHand {
		shown.Steps = append(shown.Steps, viewmodel.Step{Name: g.advice.Action, State: viewmodel.StepRuns, Took: now.Sub(g.since)})
	}
	shown.Steps = append(shown.Steps, g.passed...)
	for i, step := range cure[len(g.passed):] {
		state := viewmodel.StepWaits
		if i == 0 && !byHand {
			state = viewmodel.StepRuns
		}
		shown.Steps = append(shown.Steps, viewmodel.Step{Name: step.Name, State: state, Took: now.Sub(g.since)})
	}
	shown.Steps = append(shown.Steps, last)
	switch {
	case len(cure) == 0:
		shown.Text, shown.How, shown.Command = g.advice.Text, g.advice.How, g.advice.Command
		if g.advice.How != "" { // The guide does the waiting itself, so omit the wait command.
			shown.Text, shown.Command = g.advice.Action+".", ""
		}
	case len(g.passed) == len(cure):
		shown.Text = "The command has finished. The members have not reported its effect yet."
	case byHand:
		shown.Text, shown.Command = g.advice.Action+". Only if the data is gone for good, press x:", cure[0].Command
	case !begun:
		shown.Text, shown.Command = g.advice.Text, cure[0].Command
	default:
		shown.Text, shown.Command = cure[len(g.passed)].Name+":", cure[len(g.passed)].Command
	}
	return shown
}

// verdict returns the verdict on the cluster, and false if the screen does not show its present state.
func (m model) verdict() (verdict.Verdict, bool) {
	if !m.state.Known() || m.screen.Old || m.moment.still() {
		return verdict.Verdict{}, false
	}
	return verdict.OfStatus(*m.state.Good().Status), true
}

// runbook returns the name of the runbook that the current advice belongs to, or "".
func (m model) runbook() string {
	if m.screen.Next.Command == "" {
		return ""
	}
	v, _ := m.verdict()
	return v.Next.Runbook
}

// fix handles the x key. It continues the open runbook or, if there is none, opens the suggested command.
func (c console) fix() (console, tea.Cmd) {
	line := c.tabs.suggested()
	switch {
	case c.guide.open() && !c.guide.healthy:
		return c.continueGuide()
	case line == "":
		return c.say("there is nothing to fix here")
	case line == c.tabs.screen.Next.Command && c.tabs.runbook() != "":
		return c.openGuide()
	}
	return c.open(Action{Line: line})
}

func (c console) openGuide() (console, tea.Cmd) {
	c.overlay = nil
	if !c.guide.open() || c.guide.healthy {
		c.guide = guide{runbook: c.tabs.runbook()}
	}
	return c.followVerdict(), nil
}

func (c console) followVerdict() console {
	if !c.guide.open() {
		return c
	}
	if v, ok := c.tabs.verdict(); ok {
		c.guide = c.guide.follow(v, c.tabs.state.Good().Status, c.tabs.opts.Now())
	}
	return c
}

// continueGuide opens the guide's next command, with the usual checks and confirmation.
func (c console) continueGuide() (console, tea.Cmd) {
	g := &c.guide
	switch {
	case g.job != 0:
		return c.say("this step's command is still running")
	case len(g.cure()) == 0:
		return c.open(Action{Line: g.advice.Command})
	case len(g.passed) == 0, len(g.passed) == len(g.cure()):
		g.passed, g.planFile = nil, planFile(c.tabs.opts.ExportDir, c.tabs.opts.Now())
	}
	step := g.cure()[len(g.passed)]
	return c.open(Action{Title: step.Name, Line: step.Command, guided: true})
}

// guideRuns notes that the newest job runs line, if that is still the next command of the guide.
func (c console) guideRuns(line string) console {
	if cure, n := c.guide.cure(), len(c.guide.passed); n < len(cure) && cure[n].Command == line {
		c.guide.job, c.guide.problem = c.serial, ""
	}
	return c
}

// planFile returns a new path in dir for a recovery plan. If dir is not writable, as in many containers, it
// uses the temporary directory instead.
func planFile(dir string, now time.Time) string {
	name := "plan-" + now.UTC().Format("20060102T150405.000Z") + ".json"
	probe, err := os.CreateTemp(filepath.Clean(dir), ".plan-*")
	if err != nil {
		return filepath.Join(os.TempDir(), name)
	}
	_ = probe.Close() // It is empty.
	_ = os.Remove(probe.Name())
	return filepath.Join(dir, name)
}

// guideLines draws the guide.
func (c console) guideLines() []string {
	if !c.guide.open() {
		return nil
	}
	shown := c.guide.shown(c.tabs.opts.Now())
	if c.tabs.screen.Old {
		shown.Problem = "No member responds, so this may be out of date."
	}
	if shown.Command != "" {
		shown.Keys = []viewmodel.Key{{Key: "x", Word: "continue"}}
	}
	shown.Keys = append(shown.Keys, viewmodel.Key{Key: "esc", Word: "close"})
	return c.canvas().Guide(shown)
}
