package report

import (
	"net/url"
	"strings"
)

// File is a piece of evidence that was kept for a drill.
type File struct {
	Path  string // relative to the page, with slashes
	About string
	// Text is the file's content if it is a log, and is empty otherwise. The report shows its tail.
	Text string
	// Unfolded expands the tail by default.
	Unfolded bool
}

// Limits on the log tail that the report shows.
const (
	shownLines = 12
	shownBytes = 8 << 10
)

func (p *page) evidence(files []File) {
	if len(files) == 0 {
		return
	}

	p.add(`<section><h2>Evidence</h2><table>`)
	for _, f := range files {
		link := url.URL{Path: "./" + f.Path}
		p.add(`<tr><td><a href="%s">%s</a><small>%s</small>`, link.EscapedPath(), f.Path, f.About)
		if f.Text != "" {
			p.lastLines(f)
		}
	}
	p.add(`</table></section>`)
}

func (p *page) lastLines(f File) {
	open := ""
	if f.Unfolded {
		open = "open"
	}

	end := f.Text[max(0, len(f.Text)-shownBytes):]
	lines := strings.Split(strings.TrimSpace(end), "\n")
	p.add(`<details %s><summary>Last lines</summary>`, open)
	for _, line := range lines[max(0, len(lines)-shownLines):] {
		p.add(`<code>%s</code>`, line)
	}
	p.add(`</details>`)
}
