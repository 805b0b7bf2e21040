package tui

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// command is what a key asks of the model beyond the choices.
type command int

const (
	none command = iota
	quit
	interrupt
	look    // ask now
	export  // write the frame to a file
	pause   // freeze the screen, or continue
	back    // to the look before
	forth   // to the look after
	copied  // put the suggested command into the clipboard
	repaint // draw everything again
	suspend
	faster // replay alone
	slower
)

// binding is one row of the table of keys.
type binding struct {
	keys  []string     // as bubbletea names them; the first is shown
	shown string       // empty: keys[0]
	word  string       // in the footer; empty: not there
	does  string       // in the help; empty: not there
	do    func(*press) // nil: the key is handled before it reaches the table
}

// press is one key on its way through the table.
type press struct {
	viewmodel.Choices
	rows []string // names of the members, in the order of the rows
	out  command
}

// ask returns what a key does that asks the model for c.
func ask(c command) func(*press) { return func(p *press) { p.out = c } }

// show returns what a key does that opens a pane, or closes it again.
func show(pane viewmodel.Pane) func(*press) {
	return func(p *press) {
		if p.Pane == pane {
			pane = viewmodel.PaneEvents
		}
		p.Pane = pane
	}
}

// bindings returns the table, the most useful first: the footer shows as many as it has room for.
// replay adds what a recording understands.
func bindings(replay bool) []binding {
	table := []binding{
		{keys: []string{"?", "f1"}, word: "help", does: "this help", do: func(p *press) { p.Help = !p.Help }},
		{keys: []string{"a"}, word: "actions", does: "actions for the selection"},
		{keys: []string{"x"}, word: "fix", does: "open the suggestion or its runbook"},
		{keys: []string{":"}, word: "command", does: "type any command"},
		{keys: []string{"/"}, word: "filter", does: "filter; !text excludes", do: func(p *press) { p.Filtering = true }},
		{keys: []string{"enter"}, word: "detail", does: "details of the selected member", do: show(viewmodel.PaneDetail)},
		{keys: []string{"l"}, word: "logs", does: "follow the member's log; L: all"},
		{keys: []string{"d"}, word: "drill", does: "choose a drill"},
		{keys: []string{"c"}, word: "context", does: "switch to another cluster"},
		{keys: []string{"tab"}, shown: "1-7 tab", does: "switch tabs; shift+tab: back"},
		{keys: []string{"m"}, word: "links", does: "connectivity matrix", do: show(viewmodel.PaneLinks)},
		{keys: []string{" "}, shown: "space", word: "pause", does: "pause or resume the screen", do: ask(pause)},
		{keys: []string{"["}, shown: "[ ]", word: "time", does: "step back, forward in time", do: ask(back)},
		{keys: []string{"s"}, word: "sort", does: "sort: severity, name, lag", do: func(p *press) { p.Order = p.Order.Next() }},
		{keys: []string{"e"}, word: "export", does: "write this view to a file", do: ask(export)},
		{keys: []string{"q"}, word: "quit", does: "quit", do: ask(quit)},
		{keys: []string{"y"}, does: "copy the suggested command", do: ask(copied)},
		{keys: []string{"r"}, does: "refresh now", do: ask(look)},
		{keys: []string{"j", "k", "down", "up"}, shown: "j k", does: "next, previous member"},
		{keys: []string{"pgup", "pgdown"}, does: "page up; pgdown: page down"},
		{keys: []string{"g", "home", "G", "end"}, shown: "g G", does: "first, last member"},
		{keys: []string{"esc"}, does: "back; never quits", do: func(p *press) { p.back() }},
		{keys: []string{"]"}, do: ask(forth)},
		{keys: []string{"ctrl+l"}, do: ask(repaint)},
		{keys: []string{"ctrl+z"}, do: ask(suspend)},
		{keys: []string{"ctrl+c"}, do: ask(interrupt)},
	}
	if replay {
		table = slices.DeleteFunc(table, func(b binding) bool { return b.keys[0] == "r" })
		table = append([]binding{
			{keys: []string{"+", "="}, word: "faster", does: "play twice as fast", do: ask(faster)},
			{keys: []string{"-"}, word: "slower", does: "play half as fast", do: ask(slower)},
		}, table...)
	}
	return table
}

// onKey returns the choices after a key, and what else it asks for. A key that means nothing changes
// nothing.
func onKey(table []binding, c viewmodel.Choices, key string, rows []string) (viewmodel.Choices, command) {
	p := press{Choices: c, rows: rows}
	if c.Filtering && key != "ctrl+c" {
		p.Filter, p.Filtering = edit(p.Filter, key)
		return p.Choices, none
	}
	if by := movement(key, membersPage); by != 0 {
		p.move(by)
	}
	for _, b := range table {
		if b.do != nil && slices.Contains(b.keys, key) {
			b.do(&p)
			break
		}
	}
	return p.Choices, p.out
}

// membersPage is how many members a page key moves the cursor by.
const membersPage = 10

// movement returns by how many rows a key moves down in any list, of which a page has the given number. It is 0 for other
// keys. The keys for the first and the last row move further than a list is long.
func movement(key string, page int) int {
	const far = 1 << 30
	return map[string]int{
		"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -page, "pgdown": page, "g": -far, "home": -far, "G": far, "end": far,
	}[key]
}

// keysOf returns the keys of a message. A slow line brings several letters in one message, which are as many keys. Pasted
// text counts only while the user is typing.
func keysOf(msg tea.KeyMsg, typing bool) []string {
	switch {
	case msg.Type != tea.KeyRunes || msg.Alt:
		return []string{msg.String()}
	case msg.Paste && !typing:
		return nil
	}
	return strings.Split(string(msg.Runes), "")
}

// maxFilter is how long a filter may be.
const maxFilter = 64

// edit returns a line of input after a key, and whether the typing continues.
func edit(text, key string) (string, bool) {
	switch key {
	case "enter":
		return text, false
	case "esc":
		return "", false
	case "backspace", "ctrl+h":
		_, n := utf8.DecodeLastRuneInString(text)
		return text[:len(text)-n], true
	case "ctrl+u":
		return "", true
	}
	if utf8.RuneCountInString(key) == 1 && len(text) < maxFilter { // other keys have longer names
		text += key
	}
	return text, true
}

// back undoes the newest thing that hides another.
func (p *press) back() {
	switch {
	case p.Help:
		p.Help = false
	case p.Pane != viewmodel.PaneEvents:
		p.Pane = viewmodel.PaneEvents
	default:
		p.Filter = ""
	}
}

// move moves the cursor. It is kept as a name: the row of a member may move, the cursor stays with it.
func (p *press) move(by int) {
	if len(p.rows) == 0 {
		return
	}
	at := max(0, slices.Index(p.rows, p.Cursor))
	p.Cursor = p.rows[min(max(0, at+by), len(p.rows)-1)]
}

// footer lists the keys that the last line offers now. hasLinks says that the screen shows the links anyway.
func footer(table []binding, c viewmodel.Choices, paused bool, hasLinks bool) []viewmodel.Key {
	var keys []viewmodel.Key
	for _, b := range table {
		word := b.word
		switch {
		case word == "", b.keys[0] == "m" && hasLinks:
			continue
		case b.keys[0] == "?" && c.Help, b.keys[0] == "enter" && c.Pane == viewmodel.PaneDetail, b.keys[0] == "m" && c.Pane == viewmodel.PaneLinks:
			word = "close"
		case b.keys[0] == " " && paused:
			word = "resume"
		}
		keys = append(keys, viewmodel.Key{Key: b.name(), Word: word})
	}
	return keys
}

func (b binding) name() string {
	if b.shown != "" {
		return b.shown
	}
	return b.keys[0]
}

// help is made of the table, and explains the signs.
func help(table []binding, legend []string) []string {
	var entries []string
	for _, b := range table {
		if b.does != "" {
			entries = append(entries, fmt.Sprintf("%-7s %s", b.name(), b.does))
		}
	}
	half := (len(entries) + 1) / 2
	var lines []string
	for i, left := range entries[:half] {
		right := ""
		if half+i < len(entries) {
			right = entries[half+i]
		}
		lines = append(lines, fmt.Sprintf("%-43s %s", left, right))
	}
	return append(append(lines, ""), legend...)
}

// membersLegend explains the columns of the first tab.
var membersLegend = []string{
	"LINKS   whether the member and its peers can reach each other",
	"BEHIND  log entries behind the leader; ~ last known value; ? unknown",
	"TIME    how long the leader has had those entries",
	"LAG     each step is three times the one below; the lowest is up to 100ms",
}
