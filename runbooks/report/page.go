package report

import (
	_ "embed" // for the style sheet
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/runbooks"
)

//go:embed page.css
var style string

// page accumulates HTML output.
type page struct{ out []byte }

// add appends markup. It escapes every argument that is a string, so no text can become markup by mistake.
func (p *page) add(format string, args ...any) {
	for i, a := range args {
		if text, ok := a.(string); ok {
			args[i] = htmlEscaper.Replace(oneLine(text))
		}
	}
	p.out = append(fmt.Appendf(p.out, format, args...), '\n')
}

var htmlEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;", "'", "&#39;")

// HTML renders r as a self-contained page without scripts. It follows the reader's light or dark theme.
func HTML(r runbooks.Report, goal string) []byte { return HTMLWith(r, goal, nil) }

// HTMLWith is like HTML, but also links to the evidence files.
func HTMLWith(r runbooks.Report, goal string, evidence []File) []byte {
	v := lookOf(r.Verdict)
	var p page
	p.add(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>%s: %s</title>`, r.Name, v.word)
	p.out = append(p.out, "<style>\n"+style+"</style>\n"...)
	p.add(`<main><header><div><p class="over">Tidal drill · %s</p><h1>%s</h1><p class="goal">%s</p></div>`, when(r), r.Name, goal)
	p.add(`<p class="verdict %s"><i>%s</i>%s</p></header>`, v.class, v.sign, v.word)
	if s, ok := decisive(r); ok {
		p.add(`<p class="why %s"><span>Decided by</span><b>%s</b>%s</p>`, v.class, s.Name, s.Detail)
	}
	if len(r.Changes) > 0 {
		p.add(`<p class="why doubt"><b>The cluster is not as the drill found it</b>%s</p>`, strings.Join(r.Changes, "; "))
	}
	p.figures(figures(r))
	p.chart(r)
	p.criteria(r.Criteria)
	p.steps(r)
	p.evidence(evidence)
	p.add(`</main></html>`)
	return p.out
}

func (p *page) figures(all []figure) {
	if len(all) == 0 {
		return
	}
	p.add(`<dl>`)
	for _, f := range all {
		class := ""
		if f.bad {
			class = "fail"
		}
		p.add(`<div class="%s"><dt>%s</dt><dd>%s</dd></div>`, class, f.name, f.value)
	}
	p.add(`</dl>`)
}

// criteria shows how much of each limit was used. The limit is at the same place in every bar.
func (p *page) criteria(all []runbooks.Criterion) {
	if len(all) == 0 {
		return
	}
	const limitAt = 75.0 // percent of the bar
	p.add(`<section><h2>Limits</h2><table>`)
	for _, c := range all {
		v := lookOf(c.Verdict)
		width, text := 0.0, c.String()
		switch {
		case c.Verdict == runbooks.Skipped:
			text = v.word
		case c.Measured > 0: // A limit of 0 makes the quotient infinite, which fills the bar.
			width = min(100, max(1, limitAt*c.Measured/c.Limit))
		}
		p.add(`<tr class="%s"><td class="sign"><i title="%s">%s</i><td>%s<td class="bar"><div><b style="width:%.1f%%"></b></div><td class="number">%s`,
			v.class, v.word, v.sign, strings.TrimPrefix(c.Name, "limit: "), width, text)
	}
	p.add(`</table></section>`)
}

// steps lists the steps, numbering the faults as the chart does.
func (p *page) steps(r runbooks.Report) {
	open := "open"
	if len(r.Steps) > manySteps {
		open = ""
	}
	p.add(`<section><details %s><summary><h2>Steps</h2></summary><table>`, open)
	p.add(`<tr><th><th class="number">At<th>Step<th class="number">Took`)
	faults := 0
	for _, s := range r.Steps {
		if s.Kind == runbooks.KindLimit || s.Kind == runbooks.KindProbe {
			continue
		}
		v, at := lookOfStep(s), ""
		if !s.StartedAt.IsZero() {
			at = fmt.Sprintf("%.1fs", s.StartedAt.Sub(r.StartedAt).Seconds())
		}
		p.add(`<tr class="%s"><td class="sign"><i title="%s">%s</i><td class="number at">%s<td>%s`, v.class, v.word, v.sign, at, s.Name)
		if isFault(s) {
			faults++
			p.add(`<span class="tag">fault %d</span>`, faults)
		}
		if s.Command != "" {
			p.add(`<code>%s</code>`, s.Command)
		}
		if s.Detail != "" {
			p.add(`<small>%s</small>`, s.Detail)
		}
		p.add(`<td class="number">%s`, took(s))
	}
	p.add(`</table></details></section>`)
}
