package report

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
)

// GitHub rejects step summaries larger than 1 MiB. These limits keep a drill's summary below that.
const (
	mostRows  = 200
	mostRunes = 400
)

// Markdown renders r as a CI job summary in GitHub Flavored Markdown. Summaries can be concatenated.
func Markdown(r runbooks.Report, goal string) []byte {
	v := lookOf(r.Verdict)
	b := fmt.Appendf(nil, "## %s Drill %s: %s\n\n", v.emoji, markdownText(r.Name), v.word)
	b = fmt.Appendf(b, "Run on %s. %s\n\n", when(r), markdownText(goal))
	if s, ok := decisive(r); ok {
		b = fmt.Appendf(b, "> Decided by **%s**: %s\n\n", markdownText(s.Name), markdownText(s.Detail))
	}
	if all := figures(r); len(all) > 0 {
		names, values := "|", "|"
		for _, f := range all {
			names, values = names+" "+f.name+" |", values+" "+f.value+" |"
		}
		b = fmt.Appendf(b, "%s\n|%s\n%s\n\n", names, strings.Repeat("--:|", len(all)), values)
	}
	folded := len(r.Steps) > manySteps
	if folded {
		b = fmt.Appendf(b, "<details><summary>%d steps</summary>\n\n", len(r.Steps))
	}
	b = append(b, "| | Step | Took | Result |\n|---|---|--:|---|\n"...)
	for i, s := range r.Steps {
		switch left := len(r.Steps) - mostRows; { // The limits and the audit come last.
		case left <= 0 || i < mostRows/2 || i >= mostRows/2+left:
			b = fmt.Appendf(b, "| %s | %s | %s | %s |\n", lookOfStep(s).emoji, markdownText(s.Name), took(s), markdownText(s.Detail))
		case i == mostRows/2:
			b = fmt.Appendf(b, "| | … and %d more | | |\n", left)
		}
	}
	if folded {
		b = append(b, "\n</details>\n"...)
	}
	return append(b, '\n')
}

// markdownText escapes text for inline use, so that it cannot produce markup, links or table cells.
func markdownText(text string) string {
	runes := []rune(oneLine(text))
	if len(runes) > mostRunes {
		runes = append(runes[:mostRunes], '…')
	}
	var b strings.Builder
	for i, r := range runes {
		inWord := i+1 < len(runes) && runes[i+1] != ' '
		web := r == '.' && i >= 3 && strings.EqualFold(string(runes[i-3:i]), "www")
		if strings.ContainsRune("\\`*_[]<>|&~$#@", r) || r == ':' && inWord || web {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
