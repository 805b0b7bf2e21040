package move

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	tabular "github.com/tidaldb/tidal/ctl/data/table"
)

// collectDoubts gathers the ambiguities that the first pass and the comparison have found.
func (r *importRun) collectDoubts() {
	if r.survey != nil && r.earlier.Lines >= r.survey.Events {
		return // No event will be sent.
	}

	r.doubts = slices.Clone(r.file.Doubts)
	if r.comparison != nil {
		r.doubts = append(r.doubts, r.comparison.Doubts(r.form.Text)...)
	}

	// Other guesses come from the file's values. These two are defaults, so a difference suggests a forgotten flag.
	defaults := slices.DeleteFunc(r.file.Guesses(r.survey, r.types), func(g tabular.Guess) bool {
		return g.Flag != "time-zone" && g.Flag != "signal"
	})
	_, forgotten := r.choices.Earlier.With(defaults)
	r.doubts = append(r.doubts, forgotten...)
}

// refuseAmbiguous shows the preview, and returns the error for an import with doubts. A prompt would not do,
// because "yes" does not say which meaning is right.
func (r *importRun) refuseAmbiguous() error {
	r.answer.Warnings = slices.DeleteFunc(r.answer.Warnings, func(warning string) bool { return slices.Contains(r.doubts, warning) })
	for _, line := range r.answer.preview() {
		r.f.Note(line)
	}
	return &cmderr.RefusedError{Code: "file_ambiguous", Detail: r.in.name + ": " + strings.Join(r.doubts, ". Also, ")}
}
