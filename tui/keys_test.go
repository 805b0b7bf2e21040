package tui

import (
	"testing"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// (choices, key) → (choices, command).
func TestKeys(t *testing.T) {
	rows := []string{"a", "b", "c"}
	on := func(change func(*viewmodel.Choices)) (c viewmodel.Choices) {
		change(&c)
		return c
	}
	for _, tc := range []struct {
		name string
		in   viewmodel.Choices
		key  string
		want viewmodel.Choices
		cmd  command
	}{
		{name: "help", key: "?", want: on(func(c *viewmodel.Choices) { c.Help = true })},
		{name: "help closes", in: on(func(c *viewmodel.Choices) { c.Help = true }), key: "?"},
		{name: "esc closes help", in: on(func(c *viewmodel.Choices) { c.Help, c.Pane = true, viewmodel.PaneDetail }), key: "esc", want: on(func(c *viewmodel.Choices) { c.Pane = viewmodel.PaneDetail })},
		{name: "esc closes detail", in: on(func(c *viewmodel.Choices) { c.Pane, c.Filter = viewmodel.PaneLinks, "x" }), key: "esc", want: on(func(c *viewmodel.Choices) { c.Filter = "x" })},
		{name: "esc clears the filter", in: on(func(c *viewmodel.Choices) { c.Filter = "x" }), key: "esc"},
		{name: "esc never quits", key: "esc"},
		{name: "filter", key: "/", want: on(func(c *viewmodel.Choices) { c.Filtering = true })},
		{name: "q is a letter of a filter", in: on(func(c *viewmodel.Choices) { c.Filtering, c.Filter = true, "e" }), key: "q", want: on(func(c *viewmodel.Choices) { c.Filtering, c.Filter = true, "eq" })},
		{name: "backspace", in: on(func(c *viewmodel.Choices) { c.Filtering, c.Filter = true, "eü" }), key: "backspace", want: on(func(c *viewmodel.Choices) { c.Filtering, c.Filter = true, "e" })},
		{name: "backspace of nothing", in: on(func(c *viewmodel.Choices) { c.Filtering = true }), key: "backspace", want: on(func(c *viewmodel.Choices) { c.Filtering = true })},
		{name: "arrows are no letters", in: on(func(c *viewmodel.Choices) { c.Filtering = true }), key: "up", want: on(func(c *viewmodel.Choices) { c.Filtering = true })},
		{name: "enter keeps the filter", in: on(func(c *viewmodel.Choices) { c.Filtering, c.Filter = true, "e" }), key: "enter", want: on(func(c *viewmodel.Choices) { c.Filter = "e" })},
		{name: "ctrl+c leaves a filter too", in: on(func(c *viewmodel.Choices) { c.Filtering = true }), key: "ctrl+c", want: on(func(c *viewmodel.Choices) { c.Filtering = true }), cmd: interrupt},
		{name: "sort", key: "s", want: on(func(c *viewmodel.Choices) { c.Order = viewmodel.ByName })},
		{name: "sort goes around", in: on(func(c *viewmodel.Choices) { c.Order = viewmodel.ByLag }), key: "s"},
		{name: "down", key: "j", want: on(func(c *viewmodel.Choices) { c.Cursor = "b" })},
		{name: "down at the end", in: on(func(c *viewmodel.Choices) { c.Cursor = "c" }), key: "down", want: on(func(c *viewmodel.Choices) { c.Cursor = "c" })},
		{name: "up from one that is gone", in: on(func(c *viewmodel.Choices) { c.Cursor = "z" }), key: "up", want: on(func(c *viewmodel.Choices) { c.Cursor = "a" })},
		{name: "last", key: "G", want: on(func(c *viewmodel.Choices) { c.Cursor = "c" })},
		{name: "detail", key: "enter", want: on(func(c *viewmodel.Choices) { c.Pane = viewmodel.PaneDetail })},
		{name: "detail closes", in: on(func(c *viewmodel.Choices) { c.Pane = viewmodel.PaneDetail }), key: "enter"},
		{name: "links in the place of detail", in: on(func(c *viewmodel.Choices) { c.Pane = viewmodel.PaneDetail }), key: "m", want: on(func(c *viewmodel.Choices) { c.Pane = viewmodel.PaneLinks })},
		{name: "pause", key: " ", cmd: pause},
		{name: "back in time", key: "[", cmd: back},
		{name: "and forward", key: "]", cmd: forth},
		{name: "copy", key: "y", cmd: copied},
		{name: "export", key: "e", cmd: export},
		{name: "look", key: "r", cmd: look},
		{name: "quit", key: "q", cmd: quit},
		{name: "ctrl+c", key: "ctrl+c", cmd: interrupt},
		{name: "repaint", key: "ctrl+l", cmd: repaint},
		{name: "suspend", key: "ctrl+z", cmd: suspend},
		{name: "keys that delete elsewhere do nothing", key: "ctrl+d"},
		{name: "ctrl+k", key: "ctrl+k"},
		{name: "faster is for recordings", key: "+"},
	} {
		got, cmd := onKey(bindings(false), tc.in, tc.key, rows)
		if got != tc.want || cmd != tc.cmd {
			t.Errorf("%s: %q gives %+v, %v; want %+v, %v", tc.name, tc.key, got, cmd, tc.want, tc.cmd)
		}
	}
	if _, cmd := onKey(bindings(true), viewmodel.Choices{}, "+", nil); cmd != faster {
		t.Errorf("+ of a recording is %v, want faster", cmd)
	}
	if got, _ := onKey(bindings(false), viewmodel.Choices{}, "j", nil); got.Cursor != "" {
		t.Errorf("down without rows moves the cursor to %q", got.Cursor)
	}
}

// Every key occurs once in the table, and the help fits the smallest supported screen.
func TestKeys_TableIsSound(t *testing.T) {
	for _, replay := range []bool{false, true} {
		seen := map[string]bool{}
		for _, b := range bindings(replay) {
			for _, k := range b.keys {
				if seen[k] {
					t.Errorf("%q stands twice", k)
				}
				seen[k] = true
			}
		}
		lines := help(bindings(replay), membersLegend)
		for _, l := range lines {
			if len(l) > 80-2 {
				t.Errorf("a line of the help has %d characters: %q", len(l), l)
			}
		}
		if most := 24 - 5; len(lines) > most { // tabs, sentence, title, shapes, footer
			t.Errorf("the help has %d lines, at most %d fit", len(lines), most)
		}
	}
}
