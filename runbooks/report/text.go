// Package report renders a drill's results as a Markdown summary or as an HTML page with a chart.
//
// Both are pure functions of a runbooks.Report. Names, commands and command output are user input, and are
// always escaped.
package report

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/runbooks"
)

// oneLine converts text to a single line of valid UTF-8, replacing line breaks, control characters and
// bidirectional controls with spaces.
func oneLine(text string) string {
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "\ufffd"), func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	}), " ")
}

// look defines how a verdict is displayed. sign identifies it without relying on colour.
type look struct{ word, sign, emoji, class string }

func lookOf(v runbooks.Verdict) look {
	switch v {
	case runbooks.Pass:
		return look{"passed", "✓", "✅", "pass"}
	case runbooks.Fail:
		return look{"failed", "✕", "❌", "fail"}
	case runbooks.FaultsRemain:
		return look{"faults may remain", "✕", "❌", "fail"}
	case runbooks.Aborted:
		return look{"stopped", "!", "⚠️", "doubt"}
	case runbooks.Skipped:
		return look{"not reached", "–", "➖", "skip"}
	}
	return look{"inconclusive", "?", "⚠️", "doubt"}
}

func lookOfStep(s runbooks.Result) look {
	if s.Warning {
		return look{"warning", "!", "⚠️", "doubt"}
	}
	return lookOf(s.Verdict)
}

// span formats a duration in milliseconds to about three significant digits.
func span(ms float64) string {
	switch {
	case ms < 10:
		return strings.TrimSuffix(fmt.Sprintf("%.1f", ms), ".0") + "ms"
	case ms < 999.5:
		return fmt.Sprintf("%.0fms", ms)
	case ms < 59_950:
		return strings.TrimSuffix(fmt.Sprintf("%.1f", ms/1000), ".0") + "s"
	}
	text := (time.Duration(ms) * time.Millisecond).Round(time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		return strings.TrimSuffix(text, "0s")
	}
	return text
}

// decisive returns the step that kept r from passing, or false if there is none.
func decisive(r runbooks.Report) (runbooks.Result, bool) {
	if r.Verdict == runbooks.Pass || len(r.Steps) == 0 {
		return runbooks.Result{}, false
	}
	return r.Steps[r.Decisive()], true
}

// figure is one of the numbers at the top of a report.
type figure struct {
	name, value string
	bad         bool
}

func figures(r runbooks.Report) []figure {
	w := r.Writes
	if w == nil {
		return nil
	}
	var failed uint64
	for _, x := range r.Series {
		failed += x.Failed
	}
	exceeded := map[string]bool{}
	for _, c := range r.Criteria {
		exceeded[c.Name] = c.Verdict == runbooks.Fail
	}
	lost := words.Count(w.Lost)
	for _, s := range r.Steps {
		if s.Name == runbooks.StepAudit && s.Verdict == runbooks.Inconclusive {
			lost = "unknown"
		}
	}
	all := []figure{{name: "Writes acknowledged", value: words.Count(w.Acknowledged)}, {"Writes lost", lost, w.Lost > 0}}
	if len(r.Series) > 0 {
		all = append(all, figure{"Attempts failed", words.Count(failed), exceeded[runbooks.LimitFailed]})
	}
	return append(all, figure{"Longest pause", span(float64(w.LongestPauseMS)), exceeded[runbooks.LimitPause]})
}

// when formats r's start time and duration.
func when(r runbooks.Report) string {
	return r.StartedAt.UTC().Format("2006-01-02 15:04:05 UTC") + ", for " + span(float64(r.TookMS))
}

// took formats a step's duration. It returns "" if the duration is meaningless, as it is for a limit.
func took(s runbooks.Result) string {
	if s.Verdict == runbooks.Skipped || s.LimitMS == 0 {
		return ""
	}
	return span(float64(s.TookMS))
}

// manySteps is the threshold above which a report collapses its list of steps.
const manySteps = 30
