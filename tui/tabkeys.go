package tui

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// switchTab handles the keys that choose a tab, and reports whether key is one.
func (m model) switchTab(key string) (model, bool) {
	n := len(m.tabs)
	switch {
	case m.typing():
		return m, false
	case key == "tab":
		m.current = (m.current + 1) % n
	case key == "shift+tab":
		m.current = (m.current + n - 1) % n
	case len(key) == 1 && key[0] >= '1' && int(key[0]-'1') < n:
		m.current = int(key[0] - '1')
	default:
		return m, false
	}
	m.choices.Help, m.page = false, viewmodel.TabScreen{}
	return m, true
}

// onTabKey handles a key on any tab other than Cluster.
func (m model) onTabKey(key string) (model, command) {
	in := m.input(m.current, false)
	in.Open = m.page.Open // The detail closes when its row disappears.
	c, taken := in.TabChoices, false
	if taker, ok := m.tabs[m.current].Tab.(viewmodel.KeyTaker); ok && key != "ctrl+c" && !c.Filtering && !m.choices.Help && in.Status != nil {
		if next, ok := taker.Key(in, key); ok {
			c, taken = next, true
		}
	}
	out := none
	switch {
	case taken:
	case key == "ctrl+c":
		out = interrupt
	case m.typing() && slices.Contains([]string{"up", "down", "pgup", "pgdown"}, key):
		m.navigate(&c, key)
	case c.Filtering:
		c.Filter, c.Filtering = edit(c.Filter, key)
	case c.Typing:
		c.Input, c.Typing = edit(c.Input, key)
	case m.choices.Help && key == "esc":
		m.choices.Help = false
	case m.navigate(&c, key):
	default:
		var choices viewmodel.Choices
		choices, out = onKey(m.table, viewmodel.Choices{Help: m.choices.Help}, key, nil)
		m.choices.Help = choices.Help
	}
	return m.changeTab(m.current, func(t *tab) { t.choices = c }), out
}

// navigate handles the keys of a list and its detail, and reports whether key is one.
func (m model) navigate(c *viewmodel.TabChoices, key string) bool {
	by, rows := movement(key, m.extent.Page), m.page.Rows
	switch {
	case by != 0 && c.Open:
		c.Scroll = max(0, min(min(c.Scroll, m.extent.Scroll)+by, m.extent.Scroll))
	case by != 0 && len(rows) > 0:
		c.Cursor = rows[min(max(0, m.page.At+by), len(rows)-1)].Key()
	case key == "/":
		c.Filtering, c.Open = true, false
	case (key == "enter" || key == "esc") && c.Open:
		c.Open = false
	case key == "enter" && len(m.page.Sections) > 0:
		c.Open, c.Scroll, c.Cursor = true, 0, m.page.Selected().Key()
	case key == "esc":
		c.Filter = ""
	default:
		return false
	}
	return true
}

// takesL reports whether the visible tab uses l to move right, in which case only L opens the logs.
func (m model) takesL() bool { return m.page.Selected().Focus > 0 }

// tabBindings returns the key bindings for the visible tab's footer and help.
func (m model) tabBindings() []binding {
	var table []binding
	for _, b := range m.table {
		switch key := b.keys[0]; {
		case key == "m", key == "s", slices.ContainsFunc(m.page.Keys, func(k viewmodel.Key) bool { return k.Key == key }):
			continue
		case key == "l":
			b.does = "follow all logs"
			if m.takesL() {
				b.shown = "L"
			}
		case key == "enter" && m.page.Open:
			b.shown, b.word, b.does = "esc", "back", ""
			if m.extent.Scroll > 0 {
				table = append(table, binding{keys: []string{"j k"}, word: "scroll"})
			}
		case key == "enter" && len(m.page.Sections) == 0, key == "/" && (m.page.Open || m.page.Known == 0):
			b.word = ""
		}
		b.does = strings.ReplaceAll(b.does, "member", "row")
		table = append(table, b)
		if b.keys[0] == "?" {
			for _, k := range m.page.Keys {
				table = append(table, binding{keys: []string{k.Key}, word: k.Word, does: k.Word})
			}
		}
	}
	return table
}
