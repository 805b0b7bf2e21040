package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Tab shows doctor's findings and the backups. The findings are computed from the displayed status, so they
// cannot contradict it. Only the backup store is polled.
type Tab struct{}

// Title implements viewmodel.Tab.
func (Tab) Title() string { return "Checks" }

// Query implements viewmodel.Tab.
func (Tab) Query(in viewmodel.TabInput) (viewmodel.Query, time.Duration) {
	if in.Visible {
		return viewmodel.Query{}, 10 * time.Second
	}
	return viewmodel.Query{}, time.Minute
}

// Problem implements viewmodel.Tab. Warnings do not mark the tab, just as they do not affect doctor's exit
// code.
func (Tab) Problem(in viewmodel.TabInput) viewmodel.Problem {
	for _, f := range examine(in) {
		// Defer to the Cluster tab, which can tell a planned leadership transfer from a failure.
		planned := (f.Check == "no_leader" || f.Check == "leaders_disagree") && findingSeverity(f) > in.Cluster.Severity
		if f.Fails() && !planned && !isOfJoin(in.Status, f) {
			return viewmodel.Problem{Severity: findingSeverity(f), Sentence: f.Claim()}
		}
	}
	return viewmodel.Problem{}
}

// isOfJoin reports whether a finding only says that new members are still catching up.
func isOfJoin(s *api.Status, f doctor.Finding) bool {
	if !slices.Contains([]string{"not_ready", "behind", "unreachable", "non_voter_reads"}, f.Check) || len(f.Members) == 0 {
		return false
	}

	joiners := doctor.Joiners(s)
	return !slices.ContainsFunc(f.Members, func(name string) bool { return !slices.Contains(joiners, name) })
}

// examine returns the findings, worst first.
func examine(in viewmodel.TabInput) []doctor.Finding {
	findings := doctor.Examine(doctor.Input{Status: *in.Status, Backups: backupsOf(in)})
	slices.SortStableFunc(findings, doctor.ByUrgency)
	return findings
}

func findingSeverity(f doctor.Finding) viewmodel.Severity {
	switch {
	case !f.Bad():
		return viewmodel.Info
	case f.Severity == doctor.Page:
		return viewmodel.Crit
	}
	return viewmodel.Warn
}

// Page implements viewmodel.Tab.
func (Tab) Page(in viewmodel.TabInput) viewmodel.Page {
	findings := examine(in)
	p := viewmodel.Page{
		Title: "checks", FromStatus: true,
		Table: viewmodel.Table{Columns: []viewmodel.Column{
			{Title: "RESULT", Width: 9}, {Title: "FINDING", Flex: true, Want: 72}, {Title: "CHECK", Drop: 1},
		}},
		Legend: []string{
			"PAGE     writes have stopped, or one more failure would stop them",
			"TICKET   it can wait until the morning",
			"WARNING  a setting works but is unsafe",
		},
	}

	var passed, unknown []doctor.Finding
	for _, f := range findings {
		switch {
		case f.OK == nil:
			unknown = append(unknown, f)
		case !f.Bad():
			passed = append(passed, f)
		}

		// Filtering applies to individual checks, so it expands the collapsed rows.
		if f.Bad() || in.Filter != "" {
			p.Rows = append(p.Rows, findingRow(f))
		}
	}
	if in.Filter == "" {
		p.Rows = slices.Concat(p.Rows, foldedRow(unknownRow, unknown), foldedRow(passedRow, passed))
	}

	p.Remark = fmt.Sprintf("%d of %d pass", len(passed), len(findings))
	if len(unknown) > 0 {
		p.Remark += fmt.Sprintf(", %d unknown", len(unknown))
	}

	p.Detail = func(r viewmodel.Row) []viewmodel.Section {
		if r.Kind == foldKind {
			folded := map[string][]doctor.Finding{passedRow: passed, unknownRow: unknown}[r.Name]
			return append(backupSections(in), foldedSection(r.Name, folded), measuredSection(in.Status))
		}

		f := findings[slices.IndexFunc(findings, func(f doctor.Finding) bool { return f.Check == r.Name })]
		sections := append([]viewmodel.Section{findingSection(f), findingHistory(in, f)}, backupSections(in)...)
		return append(sections, measuredSection(in.Status))
	}
	return p
}

func findingRow(f doctor.Finding) viewmodel.Row {
	row := viewmodel.Row{Kind: "finding", Name: f.Check, Words: strings.Join(f.Members, " ")}
	sentence := viewmodel.Cell{Text: f.Sentence()}
	if f.Bad() {
		row.Next = viewmodel.Advice{Text: sentence.Text, Command: f.Command}
	} else if f.OK == nil {
		sentence.Tone = viewmodel.ToneDim
	}

	row.Cells = []viewmodel.Cell{findingResult(f), sentence, viewmodel.Dim(f.Check)}
	return row
}

func findingResult(f doctor.Finding) viewmodel.Cell {
	switch {
	case f.OK == nil:
		return viewmodel.Cell{Mark: viewmodel.MarkUnknown, Text: "unknown", Tone: viewmodel.ToneDim}
	case findingSeverity(f) == viewmodel.Crit:
		return viewmodel.Cell{Mark: viewmodel.MarkDown, Text: strings.ToUpper(f.Severity), Tone: viewmodel.ToneCrit}
	case f.Bad():
		return viewmodel.Cell{Mark: viewmodel.MarkSlow, Text: strings.ToUpper(f.Severity), Tone: viewmodel.ToneWarn}
	}
	return viewmodel.Cell{Mark: viewmodel.MarkUp, Text: "ok", Tone: viewmodel.ToneOK}
}

// findingSection returns f's detail. The command comes early, so that it is visible in the few lines below
// the list on a small screen.
func findingSection(f doctor.Finding) viewmodel.Section {
	s := viewmodel.Section{Title: f.Check}
	if bound := f.Bound(); bound != "" {
		s.Remark = "passes with " + bound
	}
	result := findingResult(f)
	result.Text = f.Sentence()
	s.AddCell("", result)
	if f.Bad() {
		s.Add("", f.Lead)
		s.AddCommand("", f.Command)
	}
	if f.Bad() && len(f.Members) > 0 && !strings.Contains(result.Text, f.Members[len(f.Members)-1]) {
		s.Add("", "It affects "+strings.Join(f.Members, ", ")+".")
	}
	s.Add("", doctor.Named(f.Check).Means)
	return s
}

// findingHistory charts the check's measured value across past status samples.
func findingHistory(in viewmodel.TabInput, f doctor.Finding) viewmodel.Section {
	symptom := doctor.Named(f.Check)
	s := in.HistorySection("measured value", 2, func(st *api.Status) float64 {
		if then := symptom.Check(doctor.Input{Status: *st}); then.Measured != nil {
			return float64(*then.Measured)
		}
		return viewmodel.Unknown
	})
	s.Plot.Milliseconds = f.Unit == doctor.MS
	return s
}

// measuredSection shows every member's values, whereas a finding reports only the worst.
func measuredSection(st *api.Status) viewmodel.Section {
	s := viewmodel.Section{Title: "members", Extra: true, Table: viewmodel.Table{Columns: []viewmodel.Column{
		{Title: "MEMBER", Flex: true, Want: 8}, {Title: "BEHIND", Right: true}, {Title: "CLOCK", Width: 6, Right: true}, {Title: "DISK FREE", Right: true}, {Title: "VERSION", Drop: 1},
	}}}
	for i := range st.Regions {
		r := &st.Regions[i]
		if r.Role == api.RoleRemoved {
			continue
		}
		cells := slices.Repeat([]viewmodel.Cell{viewmodel.Dim(words.Unknown)}, len(s.Columns))
		cells[0] = viewmodel.Cell{Text: r.Name}
		if r.AppliedIndex != nil {
			cells[1] = viewmodel.Cell{Text: words.CountOf(r.LagEvents)}
		}
		if r.ClockSkewMS != nil {
			cells[2] = viewmodel.Cell{Text: fmt.Sprintf("%+dms", *r.ClockSkewMS)}
		}
		if free := doctor.FreePercent(*r); free != nil {
			cells[3] = viewmodel.Cell{Text: doctor.Quantity(free, doctor.Percent)}
		}
		if r.Version != nil {
			cells[4] = viewmodel.Cell{Text: *r.Version}
		}
		s.AddRow(cells)
	}
	return s
}
