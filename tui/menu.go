package tui

import (
	"slices"
	"strings"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// menu is a list of actions or contexts. Its entries are built when it opens, so they keep their target even
// if the selection moves.
type menu struct {
	title, empty string
	entries      []menuEntry
	past         []viewmodel.PastDrill
	filter       []rune
	cursor       int
}

type menuEntry struct {
	viewmodel.Choice
	choose func(console) (console, tea.Cmd)
}

func (c console) offerActions() (console, tea.Cmd) {
	kind, name, args := c.tabs.selection()
	actions := c.tool().Actions(kind, name, args, c.tabs.state.Good().Status)
	if role := c.tabs.state.RoleOf(name); kind == "member" && role != "" {
		actions = slices.DeleteFunc(slices.Clone(actions), func(a Action) bool { return a.NotFor == role })
	}
	if line := c.tabs.suggested(); kind == "finding" && line != "" {
		actions = append([]Action{{Title: "Fix it", About: line, Line: line}}, actions...)
	}
	m := menuOf(strings.TrimSpace(kind+" "+name), actions)
	// Offer the runbook first for the affected members, or for any selection if writes have stopped.
	if v, _ := c.tabs.verdict(); v.Next.Runbook != "" && (!v.AcceptsWrites || kind == "finding" || kind == "member" && slices.Contains(v.Next.Members, name)) {
		m.entries = slices.Insert(m.entries, 0, menuEntry{viewmodel.Choice{Name: "Follow the runbook", About: v.Next.Runbook}, console.openGuide})
	}
	if kind == "drill" {
		m.past = slices.DeleteFunc(c.tool().PastDrills(), func(d viewmodel.PastDrill) bool { return d.Name != name })
	}
	if len(m.entries) == 0 {
		return c.say("there are no actions here; press : for any command")
	}
	c.overlay = m
	return c, nil
}

func (c console) offerDrills() (console, tea.Cmd) {
	m := menuOf("drills", c.tool().Drills())
	m.past = c.tool().PastDrills()
	c.overlay = m
	return c, nil
}

func menuOf(title string, actions []Action) menu {
	m := menu{title: title}
	for _, a := range actions {
		m.entries = append(m.entries, menuEntry{viewmodel.Choice{Name: a.Title, About: a.About}, func(c console) (console, tea.Cmd) { return c.open(a) }})
	}
	return m
}

func (c console) offerContexts() (console, tea.Cmd) {
	contexts, err := c.tool().Contexts()
	switch {
	case err != nil:
		return c.say(err.Error())
	case c.tabs.replay.on(), c.tabs.opts.Recording:
		return c.say("cannot switch contexts: a recording covers only one cluster")
	case slices.ContainsFunc(c.jobs, func(j job) bool { return j.running }):
		return c.say("a command is still running; switch contexts after it finishes")
	}
	m := menu{title: "contexts", empty: `There are no contexts. "tidalctl help contexts" shows how to give a cluster a name.`}
	for i, choice := range contexts {
		if choice.Name == c.tabs.opts.Cluster {
			m.cursor = i
		}
		m.entries = append(m.entries, menuEntry{viewmodel.Choice{Name: choice.Name, About: strings.Join(choice.Endpoints, ", ")}, func(c console) (console, tea.Cmd) {
			if choice.Err != nil {
				return c.say(choice.Err.Error())
			}
			c.overlay, c.switchTo = nil, choice.Name
			return c, tea.Quit
		}})
	}
	c.overlay = m
	return c, nil
}

// matching returns the entries whose name contains the filter or, if there are none, those whose description does.
func (m menu) matching() []menuEntry {
	filter := strings.ToLower(string(m.filter))
	var byName, byAbout []menuEntry
	for _, e := range m.entries {
		if strings.Contains(strings.ToLower(e.Name), filter) {
			byName = append(byName, e)
		} else if strings.Contains(strings.ToLower(e.About), filter) {
			byAbout = append(byAbout, e)
		}
	}
	if len(byName) == 0 {
		return byAbout
	}
	return byName
}

func (m menu) onKey(c console, msg tea.KeyMsg) (console, tea.Cmd) {
	entries := m.matching()
	switch key, typing := msg.String(), len(m.filter) > 0; {
	case key == "esc":
		c.overlay = nil
		return c, nil
	case key == "enter" && len(entries) > 0:
		return entries[m.cursor].choose(c)
	case key == "down", key == "tab", key == "j" && !typing:
		m.cursor = max(0, min(m.cursor+1, len(entries)-1))
	case key == "up", key == "shift+tab", key == "k" && !typing:
		m.cursor = max(0, m.cursor-1)
	case key == "/" && !typing: // Users may type / out of habit, but menus filter without it.
	default:
		if edited := editRunes(m.filter, msg); !slices.Equal(edited, m.filter) {
			m.filter, m.cursor = edited, 0
		}
	}
	c.overlay = m
	return c, nil
}

func (m menu) draw(c console, screen string) string {
	shown := viewmodel.Menu{Title: m.title, Filter: string(m.filter), Cursor: m.cursor, Empty: m.empty}
	if len(m.entries) > 0 {
		shown.Empty = "Nothing matches."
	}
	for _, e := range m.matching() {
		shown.Choices = append(shown.Choices, e.Choice)
	}
	for _, d := range m.past {
		if strings.Contains(strings.ToLower(d.Name), strings.ToLower(shown.Filter)) {
			shown.Past = append(shown.Past, d)
		}
	}
	return c.canvas().Menu(screen, shown)
}

// maxTyped bounds a filter, a name and a command line, in characters.
const maxTyped = 1024

// editRunes applies a keypress to text without modifying the original. It ignores pasted text.
func editRunes(text []rune, msg tea.KeyMsg) []rune {
	switch {
	case msg.Paste, msg.Alt:
	case msg.Type == tea.KeyBackspace, msg.Type == tea.KeyCtrlH:
		return text[:max(0, len(text)-1)]
	case msg.Type == tea.KeyCtrlU:
		return nil
	case msg.Type == tea.KeySpace && len(text) < maxTyped:
		return append(slices.Clip(text), ' ')
	case msg.Type == tea.KeyRunes && len(text) < maxTyped:
		return append(slices.Clip(text), msg.Runes...)
	}
	return text
}
