package checks

import (
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Passing and unknown checks are each collapsed into one row, so that they do not bury the failing ones.
const (
	foldKind   = "checks"
	passedRow  = "passed"
	unknownRow = "unknown"
)

// foldedRow returns the row for findings that have the same result; none if there are no findings.
func foldedRow(name string, findings []doctor.Finding) []viewmodel.Row {
	if len(findings) == 0 {
		return nil
	}

	text := viewmodel.Cell{Text: words.Plural(len(findings), "check") + " passed; press enter to list them."}
	if name == unknownRow {
		text = viewmodel.Dim(words.Plural(len(findings), "check") + " could not run; press enter to see why.")
	}
	return []viewmodel.Row{{Kind: foldKind, Name: name, Cells: []viewmodel.Cell{findingResult(findings[0]), text, {}}}}
}

// foldedSection lists the findings of a folded row.
func foldedSection(name string, findings []doctor.Finding) viewmodel.Section {
	s := viewmodel.Section{Title: name, Remark: "/ finds a single check"}
	for _, f := range findings {
		s.Add("", f.Sentence())
	}
	return s
}
