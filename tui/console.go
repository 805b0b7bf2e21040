package tui

import (
	"slices"
	"strings"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/view"
)

// console is the top-level Bubble Tea model. It layers menus, dialogs and jobs over the read-only tabs.
type console struct {
	tabs          model
	width, height int

	overlay overlay // receives keyboard input; if nil, the tabs do
	jobs    []job   // oldest first
	guide   guide
	history []string

	// serial numbers dialogs and jobs, so that a late message reaches only the one that it was meant for.
	serial  int
	ticking bool // a spinMsg is scheduled

	frame    string
	switchTo string // context to switch to after the program exits
}

// overlay is a menu, a dialog, the command line or the output of a command. Like the model, it is a value.
type overlay interface {
	onKey(console, tea.KeyMsg) (console, tea.Cmd)
	draw(c console, screen string) string
}

// spinMsg triggers a redraw of the progress indicators.
type spinMsg struct{}

// spinEvery is the pause between two spinMsgs.
const spinEvery = 100 * time.Millisecond

func newConsole(o Options, do commander) console {
	return console{tabs: newModel(o, do)}
}

func (c console) Init() tea.Cmd { return c.tabs.Init() }

func (c console) View() string { return c.frame }

func (c console) wasInterrupted() bool { return c.tabs.interrupted }

func (c console) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var cmd, spin tea.Cmd
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		c.width, c.height = msg.Width, msg.Height
	case tea.KeyMsg:
		c, cmd = c.onKeys(msg)
	case plannedMsg:
		c = c.onPlan(msg)
	case completedMsg:
		c = c.onCompletions(msg)
	case endedMsg:
		c, cmd = c.onEnd(int(msg))
	case dismissMsg:
		c = c.dismiss(int(msg))
	case spinMsg:
		c.ticking = false
		c = c.watchJobs()
	default:
		var rehearse tea.Cmd
		c, cmd = c.toTabs(msg)
		c, rehearse = c.followVerdict().keepDialogLive()
		cmd = tea.Batch(cmd, rehearse)
	}
	c, spin = c.spin()
	c, resized := c.draw()
	return c, tea.Batch(cmd, spin, resized)
}

func (c console) toTabs(msg tea.Msg) (console, tea.Cmd) {
	next, cmd := c.tabs.Update(msg)
	c.tabs = next.(model)
	return c, cmd
}

// onKeys handles a key message one rune at a time. A slow connection can deliver several runes at once, and
// the first may open an overlay that should receive the rest.
func (c console) onKeys(msg tea.KeyMsg) (console, tea.Cmd) {
	if msg.Type != tea.KeyRunes || msg.Paste || msg.Alt || len(msg.Runes) == 1 {
		return c.onKey(msg)
	}
	cmds := make([]tea.Cmd, len(msg.Runes))
	for i, r := range msg.Runes {
		c, cmds[i] = c.onKey(tea.KeyMsg{Type: tea.KeyRunes, Runes: []rune{r}})
	}
	return c, tea.Batch(cmds...)
}

func (c console) onKey(msg tea.KeyMsg) (console, tea.Cmd) {
	key := msg.String()
	switch {
	case key == "ctrl+c", key == "ctrl+z", key == "ctrl+l":
		return c.toTabs(msg)
	case c.overlay != nil:
		return c.overlay.onKey(c, msg)
	case c.tabs.typing() || c.tool() == nil:
		return c.toTabs(msg)
	}
	switch shown, ok := c.shownJob(); {
	case key == "a" && len(c.tabs.opts.Attachments) > 0:
		return c.offerAttachments()
	case key == "a":
		return c.offerActions()
	case key == "d":
		return c.offerDrills()
	case key == "c":
		return c.offerContexts()
	case key == "L", key == "l" && !c.tabs.takesL():
		return c.showLogs(key == "L")
	case key == ":":
		return c.ask("")
	case key == "x":
		return c.fix()
	case key == "o" && len(c.jobs) > 0:
		c.overlay = output{job: shown.id, follows: true}
		return c, nil
	case key == "esc" && ok && !shown.running:
		return c.dismiss(shown.id), nil
	case key == "esc" && c.guide.open() && !c.tabs.canGoBack():
		c.guide = guide{}
		return c, nil
	}
	return c.toTabs(msg)
}

func (c console) tool() Tool { return c.tabs.opts.Tool }

// say closes the overlay, and shows a message in the footer until the next key.
func (c console) say(message string) (console, tea.Cmd) {
	c.overlay, c.tabs.message = nil, message
	c.tabs = c.tabs.draw()
	return c, nil
}

// barred explains why changes are currently disabled, or returns "" if they are allowed.
func (c console) barred() string {
	switch {
	case c.tabs.replay.on():
		return "This is a recording."
	case c.tabs.opts.ReadOnly:
		return "The console was started with --read-only."
	case c.tabs.moment.still():
		return "You are viewing history. Press space to return to the live view."
	}
	return ""
}

// spin keeps one spinMsg scheduled while something is running, and none otherwise, so that an idle console
// does not redraw.
func (c console) spin() (console, tea.Cmd) {
	d, _ := c.overlay.(dialog)
	if c.ticking || !d.waiting && !slices.ContainsFunc(c.jobs, func(j job) bool { return j.running }) {
		return c, nil
	}
	c.ticking = true
	return c, c.tabs.do.after(spinEvery, spinMsg{})
}

func (c console) canvas() view.Canvas {
	return view.Canvas{Width: c.width, Height: c.height, Theme: c.tabs.theme}
}

// draw renders the frame. Job lines go just above the footer, and the tabs get the remaining height.
func (c console) draw() (console, tea.Cmd) {
	var cmd tea.Cmd
	lines := c.jobLines()
	if height := c.height - len(lines); height != c.tabs.height || c.width != c.tabs.width {
		c, cmd = c.toTabs(tea.WindowSizeMsg{Width: c.width, Height: height})
	}
	c.frame = c.tabs.View()
	if len(lines) > 0 {
		footer := strings.LastIndexByte(c.frame, '\n') + 1
		c.frame = c.frame[:footer] + strings.Join(lines, "\n") + "\n" + c.frame[footer:]
	}
	if c.overlay != nil && c.width > 0 && c.height > 0 {
		c.frame = c.overlay.draw(c, c.frame)
	}
	return c, cmd
}
