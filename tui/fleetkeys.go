package tui

import (
	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// onKeys handles each key in msg.
func (m *fleetModel) onKeys(msg tea.KeyMsg) tea.Cmd {
	var cmds []tea.Cmd
	for _, key := range keysOf(msg, m.Typing) {
		cmds = append(cmds, m.onKey(key))
	}
	return tea.Batch(cmds...)
}

// onKey handles a key, using the same bindings as the cluster screen. Mouse wheel events arrive as up and
// down.
func (m *fleetModel) onKey(key string) tea.Cmd {
	m.Message = ""
	if m.Typing && key != "ctrl+c" && key != "up" && key != "down" {
		m.Filter, m.Typing = edit(m.Filter, key)
		return nil
	}
	if by := movement(key, m.layout().Rows); by != 0 {
		if key == "pgup" || key == "pgdown" { // The cursor stays on its line of the screen.
			m.Top += by
		}
		m.move(by)
		return nil
	}
	switch key {
	case "/":
		m.Typing, m.showHelp = true, false
	case "s":
		m.byName = !m.byName
	case "?", "f1":
		m.showHelp = !m.showHelp
	case "enter":
		return m.enter()
	case "i":
		m.toggleDetail()
	case "esc":
		m.back()
	case " ":
		m.Paused = !m.Paused
		return m.look()
	case "r":
		return m.look()
	case "y":
		return m.do.copy(m.opts.Out, m.Command())
	case "ctrl+l":
		return tea.ClearScreen
	case "ctrl+z":
		return m.do.suspend()
	case "q", "ctrl+c":
		m.interrupted, m.opening = key == "ctrl+c", ""
		return tea.Quit
	}
	return nil
}

// enter opens the selected cluster if it has a context, and otherwise its detail.
func (m *fleetModel) enter() tea.Cmd {
	m.move(0)
	switch {
	case m.selected == "":
	case m.Contexts[m.selected]:
		m.opening = m.selected
		return tea.Quit
	case m.layout().Large:
		m.Message = "no context is named " + m.selected + "; tidalctl help contexts shows how to add one"
	default:
		m.toggleDetail()
	}
	return nil
}

func (m *fleetModel) toggleDetail() {
	m.move(0) // Pin the selection, so that the detail does not jump to another cluster.
	m.ShowDetail, m.showHelp = !m.ShowDetail && !m.layout().Large, false
}

// back closes the help or the detail, or else clears the filter. It never quits.
func (m *fleetModel) back() {
	switch {
	case m.showHelp:
		m.showHelp = false
	case m.ShowDetail && !m.layout().Large:
		m.ShowDetail = false
	default:
		m.Filter = ""
	}
}

// footer lists the currently available keys, most useful first.
func (m *fleetModel) footer() []viewmodel.Key {
	var keys []viewmodel.Key
	add := func(key, word string) { keys = append(keys, viewmodel.Key{Key: key, Word: word}) }
	toggle := func(key string, on bool, ifOff, ifOn string) {
		if on {
			ifOff = ifOn
		}
		add(key, ifOff)
	}
	toggle("?", m.showHelp, "help", "close")
	add("/", "filter")
	name, detailKey := m.Rows.At(m.Cursor).Cluster, "enter"
	if m.Contexts[name] {
		add("enter", "open")
		detailKey = "i"
	}
	if name != "" && !m.layout().Large {
		toggle(detailKey, m.ShowDetail, "detail", "close")
	}
	toggle("space", m.Paused, "pause", "resume")
	add("s", "sort")
	if name != "" {
		add("y", "copy")
	}
	add("q", "quit")
	return keys
}

func fleetHelp() []string {
	var table []binding
	for _, entry := range [][2]string{
		{"?", "this help"},
		{"/", "filter; !text excludes"},
		{"enter", "open a cluster that has a context"},
		{"i", "show cluster details"},
		{"space", "pause or resume the screen"},
		{"s", "sort by severity or name"},
		{"y", "copy the command for its events"},
		{"r", "refresh now"},
		{"up k", "previous cluster"},
		{"down j", "next cluster"},
		{"pgup", "page up; pgdown: page down"},
		{"g G", "first, last cluster"},
		{"esc", "back; never quits"},
		{"q", "quit"},
	} {
		table = append(table, binding{shown: entry[0], does: entry[1]})
	}
	return help(table, []string{
		"SINCE   how long the cluster has been in this state",
		"FILTER  matches name, health, message and labels, such as region=eu",
		"OPEN    needs a context named after the cluster; q returns to the fleet",
	})
}
