package tui

import (
	"fmt"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// output is the pager for a job's output, including member logs.
type output struct {
	viewmodel.Output
	job     int
	top     place
	follows bool // scrolls automatically as the output grows
	// held is a snapshot of the lines, taken when the user scrolled or paused, or nil while the view is live.
	// Jobs drop their oldest lines, which would otherwise shift the text being read.
	held []string
}

// place is a position in the output: a line, and one of the rows that it is wrapped into. Unlike a count of rows, it stays
// valid when the filter, the wrapping or the width changes, and only the visible lines have to be laid out.
type place struct{ line, row int }

func (p place) before(q place) bool { return p.line < q.line || p.line == q.line && p.row < q.row }

// showLogs follows the log of the selected member or, if there is none or all is set, the logs of all members.
func (c console) showLogs(all bool) (console, tea.Cmd) {
	line := "logs --follow --limit 1000"
	if kind, name, _ := c.tabs.selection(); kind == "member" && !all {
		line += " " + words.Quote(name)
	}
	if !c.tabs.replay.on() {
		return c.open(Action{Line: line, logs: true})
	}

	for _, a := range c.tabs.opts.Attachments {
		if a.Name == logsAttachment {
			return a.show(c)
		}
	}
	return c.say("this recording has no logs")
}

// pager is an output's layout, computed for a single keypress or frame.
type pager struct {
	output
	lines  []string
	rowsOf func(line string) []string // none if the filter hides the line
	end    place                      // the top of the last page
}

func (o output) pager(c console) pager {
	j := c.job(o.job)
	p := pager{output: o, lines: o.held}
	if o.held == nil {
		p.lines = j.progress.Lines
		p.follows = o.follows || j.running && j.took > time.Second // A command that keeps running is a stream.
	}

	matches := viewmodel.Matcher(o.Filter)
	canvas := c.canvas()
	p.rowsOf = func(line string) []string {
		if !matches(strings.ToLower(line)) {
			return nil
		}
		return canvas.OutputLine(line, o.Output)
	}

	p.end = p.move(place{line: len(p.lines)}, -canvas.OutputRows())
	p.top = p.move(p.top, 0)
	if p.follows || p.end.before(p.top) {
		p.top = p.end
	}
	return p
}

// move returns the position rows below at, or above it if rows is negative.
func (p pager) move(at place, rows int) place {
	at.row += rows
	for at.row < 0 && at.line > 0 {
		at.line--
		at.row += len(p.rowsOf(p.lines[at.line]))
	}

	at.row = max(0, at.row)
	for ; at.line < len(p.lines); at.line++ {
		height := len(p.rowsOf(p.lines[at.line]))
		if at.row < height {
			break
		}
		at.row -= height
	}
	return at
}

// follow turns automatic scrolling on or off. Turning it off freezes the current lines.
func (p *pager) follow(on bool) {
	p.follows = on
	p.held = p.lines
	if on {
		p.held = nil
	}
}

func (o output) onKey(c console, msg tea.KeyMsg) (console, tea.Cmd) {
	key := msg.String()
	if o.Filtering || key == "esc" && o.Filter != "" {
		for _, key := range keysOf(msg, true) {
			o.Filter, o.Filtering = edit(o.Filter, key)
		}
		c.overlay = o
		return c, nil
	}

	j := c.job(o.job)
	p := o.pager(c)
	if key == " " { // as in less
		key = "pgdown"
	}
	switch key {
	case "esc", "q", "enter", "o", ":":
		c.overlay = nil
		if j.reads {
			j.stop()
		}
		if key == ":" {
			return c.ask("")
		}
		return c, nil
	case "ctrl+x":
		j.stop()
	case "/":
		p.Filtering = true
	case "s":
		p.follow(!p.follows)
	case "w":
		p.Wrap = !p.Wrap
		p.top.row = 0
	case "right", "l":
		p.Left = min(p.Left+20, maxTyped)
	case "left", "h":
		p.Left = max(0, p.Left-20)
	default:
		if by := movement(key, c.canvas().OutputRows()); by != 0 {
			p.top = p.move(p.top, by)
			p.follow(!p.top.before(p.end))
		}
	}
	c.overlay = p.output
	return c, nil
}

func (o output) draw(c console, screen string) string {
	j := c.job(o.job)
	p := o.pager(c)
	height := c.canvas().OutputRows()

	var rows []string
	next := p.top.line
	for ; next < len(p.lines) && len(rows) < p.top.row+height; next++ {
		rows = append(rows, p.rowsOf(p.lines[next])...)
	}

	o.Job = j.shown()
	o.Rows = rows[p.top.row:min(len(rows), p.top.row+height)]
	if p.end != (place{}) && len(rows) > 0 {
		o.Place = fmt.Sprintf("%d-%d of %d", p.top.line+1, next, len(p.lines))
	}

	o.Keys = []viewmodel.Key{{Key: "/", Word: "filter"}, {Key: "w", Word: "wrap"}}
	switch {
	case j.running && p.follows:
		o.Place = "following"
		o.Keys = append(o.Keys, viewmodel.Key{Key: "s", Word: "pause"})
	case o.held != nil && j.running:
		o.Place = strings.TrimSpace("paused " + o.Place)
		o.Keys = append(o.Keys, viewmodel.Key{Key: "s", Word: "follow"})
	}
	if j.running && !j.reads {
		o.Keys = append(o.Keys, viewmodel.Key{Key: "ctrl+x", Word: "interrupt"})
	}
	o.Keys = append(o.Keys, viewmodel.Key{Key: "esc", Word: "close"})
	return c.canvas().Output(screen, o.Output)
}
