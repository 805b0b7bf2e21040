package operations

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tab lists the active faults, all members' operations and the drills.
type Tab struct {
	// Drills returns the available drills and their steps for a cluster. It must be a pure function, and may
	// be nil.
	Drills func(api.Status) []DrillPlan
}

// DrillPlan is a drill that can be run.
type DrillPlan struct {
	Name, Goal string
	Steps      []PlannedStep
	Refusal    string // why it cannot run on this cluster; empty if it can
}

// PlannedStep is one step of a DrillPlan.
type PlannedStep struct{ Name, Command string }

// Report is the Operations tab's poll result.
type Report struct {
	Operations []api.Operation `json:"operations"`       // newest first, without dry runs
	Older      int             `json:"older,omitempty"`  // operations that were left out
	Silent     []string        `json:"silent,omitempty"` // members whose operations are missing
}

// troubleLasts is how long the tab stays flagged after an operation that may not have completed.
const troubleLasts = 5 * time.Minute

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Operations" }

// Query implements viewmodel.Tab.
func (Tab) Query(in viewmodel.TabInput) (viewmodel.Query, time.Duration) {
	if in.Visible {
		return viewmodel.Query{}, 2 * time.Second
	}
	return viewmodel.Query{}, 10 * time.Second
}

// Problem implements viewmodel.Tab. It reports an active fault, or an operation in the last five minutes that
// may not have completed. It ignores refused operations, which changed nothing, and failures that were later
// retried successfully.
func (Tab) Problem(in viewmodel.TabInput) viewmodel.Problem {
	if slices.ContainsFunc(in.Status.Regions, func(r api.Region) bool { return len(r.Faults) > 0 }) {
		return viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "An injected fault is active."}
	}
	report, _ := viewmodel.DataOf[Report](in.Report())
	for i, op := range report.Operations {
		// A failed reconcile leaves nothing to repair, because members deliver their queued writes by themselves.
		if op.Verb == "reconcile" {
			continue
		}

		repeated := func(later api.Operation) bool {
			return later.Verb == op.Verb && later.Target == op.Target && later.State == api.OperationDone
		}
		ended := cmp.Or(op.FinishedAt, &op.StartedAt)
		if !leftUndone(op) || in.Status.At.Sub(*ended) > troubleLasts || slices.ContainsFunc(report.Operations[:i], repeated) {
			continue
		}
		if op.State == api.OperationUnknown {
			return viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "The outcome of " + operationTitle(op) + " is unknown."}
		}
		return viewmodel.Problem{Severity: viewmodel.Warn, Sentence: "The operation " + operationTitle(op) + " failed."}
	}
	return viewmodel.Problem{}
}

func wasRefused(op api.Operation) bool {
	return op.State == api.OperationFailed && op.Problem != nil && op.Problem.Effect == api.EffectNone && op.Problem.Status < 500
}

func leftUndone(op api.Operation) bool {
	return op.State == api.OperationUnknown || op.State == api.OperationFailed && !wasRefused(op)
}

func operationTitle(op api.Operation) string { return strings.TrimSpace(op.Verb + " " + op.Target) }

// Page implements viewmodel.Tab.
func (t Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	report, polled := viewmodel.DataOf[Report](in.Report())
	p := viewmodel.Page{
		Title:   "operations",
		Purpose: "Cluster operations and injected faults appear here. There are none yet.",
		Create:  "tidalctl drill run leader-loss",
		Legend:  []string{"Faults expire automatically. Dry runs are not listed."},
		Table: viewmodel.Table{Columns: []viewmodel.Column{
			{Title: "STATE", Width: 9}, {Title: "WHAT", Want: 16}, {Title: "AGO", Width: 6, Right: true, Drop: 1}, {Title: "TOOK", Width: 5, Right: true, Drop: 2}, {Title: "RESULT", Flex: true, Want: 28},
		}},
	}
	details := map[string]func() []viewmodel.Section{}
	add := func(r viewmodel.Row, detail func() []viewmodel.Section) {
		p.Rows, details[r.Key()] = append(p.Rows, r), detail
	}
	faults := faultsInForce(in, report.Operations)
	for _, f := range faults {
		add(f.row(), f.detail)
	}
	for _, running := range []bool{true, false} {
		for _, op := range report.Operations {
			if running == (op.State == api.OperationRunning) {
				add(operationRow(op, in.Status.At), func() []viewmodel.Section { return operationDetail(op) })
			}
		}
	}
	p.Intro = polled && len(p.Rows) == 0 && len(report.Silent) == 0
	if t.Drills != nil {
		for _, d := range t.Drills(*in.Status) {
			add(drillRow(d), func() []viewmodel.Section { return drillDetail(d) })
		}
	}
	p.Remark = words.Plural(len(faults), "fault")
	switch {
	case report.Older > 0:
		p.Remark += fmt.Sprintf(", the newest %d of %d operations", len(report.Operations), len(report.Operations)+report.Older)
	case polled:
		p.Remark += ", " + words.Plural(len(report.Operations), "operation")
	}
	if len(report.Silent) > 0 {
		p.Missing = "The operations on " + strings.Join(report.Silent, ", ") + " could not be read."
	}
	p.Detail = func(r viewmodel.Row) []viewmodel.Section { return details[r.Key()]() }
	return p
}

// faultGroup collects the per-member faults that make up one partition.
type faultGroup struct {
	id          string
	faults      []api.Fault
	left, total time.Duration
}

func faultsInForce(in viewmodel.TabInput, ops []api.Operation) []faultGroup {
	var groups []faultGroup
	for i := range in.Status.Regions {
		for _, f := range in.Status.Regions[i].Faults {
			at := slices.IndexFunc(groups, func(g faultGroup) bool { return g.id == f.ID })
			if at < 0 {
				at, groups = len(groups), append(groups, faultGroup{id: f.ID})
			}
			g := &groups[at]
			g.faults, g.left = append(g.faults, f), max(g.left, time.Duration(f.LeftMS)*time.Millisecond)
		}
	}
	for i := range groups { // a fault has the id of the operation that began it
		if n := slices.IndexFunc(ops, func(op api.Operation) bool { return op.Op == groups[i].id }); n >= 0 {
			groups[i].total = max(groups[i].left, groups[i].faults[0].ExpiresAt.Sub(ops[n].StartedAt))
		}
	}
	return groups
}

// title names the member that all faults of the group concern, if there is one.
func (g faultGroup) title() string {
	first, verb := g.faults[0], "cut off "
	if first.Effect == api.FaultDelay {
		verb = "slow down "
	}
	for _, name := range []string{first.Member, first.Peer} {
		if !slices.ContainsFunc(g.faults, func(f api.Fault) bool { return f.Member != name && f.Peer != name }) {
			return verb + name
		}
	}
	return verb + "several members"
}

func (g faultGroup) remaining() viewmodel.Cell {
	return viewmodel.Cell{Text: words.WholeSeconds(g.left) + " left", Tone: viewmodel.ToneWarn, Bar: g.total > 0, Done: float64(g.left) / float64(max(1, g.total))}
}

func (g faultGroup) heal() string { return "tidalctl heal " + words.Quote(g.id) }

func (g faultGroup) row() viewmodel.Row {
	ago := viewmodel.Cell{}
	if g.total > 0 {
		ago = viewmodel.Dim(words.WholeSeconds(g.total - g.left))
	}
	return viewmodel.Row{
		Kind: "fault", Name: g.id, Args: []string{g.id}, Next: viewmodel.Advice{Text: "End the fault now.", Command: g.heal()},
		Cells: []viewmodel.Cell{{Mark: viewmodel.MarkCut, Text: "fault", Tone: viewmodel.ToneWarn}, {Text: g.title()}, ago, {}, g.remaining()},
	}
}

func (g faultGroup) detail() []viewmodel.Section {
	links := viewmodel.Section{Title: "links", Table: viewmodel.Table{Columns: []viewmodel.Column{{Title: "MEMBER"}, {Title: "PEER"}, {Title: "DIRECTION"}, {Title: "MESSAGES", Flex: true}}}}
	for _, f := range g.faults {
		effect := "dropped"
		if f.Effect == api.FaultDelay {
			effect = "delayed by " + words.AgeOf(&f.DelayMS)
		}
		links.AddRow([]viewmodel.Cell{{Text: f.Member}, {Text: f.Peer}, {Text: f.Direction}, {Text: effect}})
	}
	about := viewmodel.Section{Title: g.title(), Remark: "fault"}
	about.AddCell("time", g.remaining())
	about.Add("ends", "automatically at "+g.faults[0].ExpiresAt.UTC().Format("15:04:05Z"))
	about.AddCommand("end now", g.heal())
	return []viewmodel.Section{about, links}
}

func drillRow(d DrillPlan) viewmodel.Row {
	return viewmodel.Row{
		Kind: "drill", Name: d.Name, Args: []string{d.Name},
		Cells: []viewmodel.Cell{viewmodel.Dim("  drill"), {Text: d.Name}, {}, {}, viewmodel.Dim(d.Goal)},
	}
}

func drillDetail(d DrillPlan) []viewmodel.Section {
	about := viewmodel.Section{Title: "drill " + d.Name}
	about.Add("", d.Goal+".")
	about.AddCommand("", "tidalctl drill run "+d.Name)
	if d.Refusal != "" {
		about.Say(viewmodel.ToneWarn, "It cannot run now: "+d.Refusal+".")
		return []viewmodel.Section{about}
	}
	steps := viewmodel.Section{Title: "steps"}
	all := slices.Concat([]PlannedStep{{Name: "wait until the cluster is healthy; clients start writing"}}, d.Steps, []PlannedStep{{Name: "end all faults; each member must have every acknowledged write"}})
	for i, s := range all {
		steps.Add(fmt.Sprint(i+1), s.Name)
		if s.Command != "" {
			steps.AddCell(" ", viewmodel.Dim(s.Command))
		}
	}
	return []viewmodel.Section{about, steps}
}
