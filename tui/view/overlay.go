package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Canvas draws overlays: menus, dialogs, the command prompt and running commands. Like Frame, it never
// exceeds Height or Width.
type Canvas struct {
	Width, Height int
	Theme         theme.Theme
}

// dialogWidth is the width of a dialog on a screen that has room for it.
const dialogWidth = 92

func (c Canvas) frame() *frame {
	return &frame{Screen: &viewmodel.Screen{}, Theme: c.Theme, width: c.Width, height: c.Height}
}

// inner returns the width available for text in a dialog.
func (c Canvas) inner() int { return max(8, min(dialogWidth, c.Width-4)-4) }

// Menu draws m over screen.
func (c Canvas) Menu(screen string, m viewmodel.Menu) string {
	f, w := c.frame(), c.inner()
	lines := f.choices(m.Choices, m.Cursor, w, c.Height-6)
	if len(lines) == 0 {
		lines = paint(f.Dim, f.wrap(m.Empty, w))
	}
	if room := min(maxPastDrills, c.Height-8-len(lines)); room > 0 && len(m.Past) > 0 {
		lines = slices.Concat(lines, []string{"", f.Dim.Render("past drills")}, f.pastDrills(m.Past, w, room))
	}
	filter := f.Dim.Render("type to filter")
	if m.Filter != "" {
		filter = "/" + f.cut(m.Filter, w/3) + f.caret(" ")
	}
	keys := f.keyLine([]viewmodel.Key{{Key: "enter", Word: "choose"}, {Key: "esc", Word: "cancel"}})
	return c.above(screen, pane{title: f.cut(m.Title, w-2), lines: append(lines, "", spread(filter, keys, w))}, w, false)
}

// maxPastDrills is how many verdicts a menu shows at most.
const maxPastDrills = 10

func (f *frame) pastDrills(past []viewmodel.PastDrill, width, height int) []string {
	t := viewmodel.Table{Columns: []viewmodel.Column{{Width: 1}, {Tight: 1}, {Right: true}, {Flex: true, Want: width / 3}}}
	for _, d := range past[:min(len(past), height)] {
		t.AddRow([]viewmodel.Cell{f.stepCell(d.State, 0), {Text: d.Name}, viewmodel.Dim(words.Age(d.Age) + " ago"), {Text: d.Result, Tone: stepTone(d.State)}})
	}
	return f.table(t, noCursor, width, height)
}

// Prompt draws the command line, with its completions, at the bottom of the screen.
func (c Canvas) Prompt(screen string, p viewmodel.Prompt) string {
	f, w := c.frame(), max(8, c.Width-4)
	lines := f.choices(p.Choices, p.Cursor, w, min(10, c.Height-6))
	if p.Problem != "" {
		lines = paint(f.Warn, f.wrap(p.Problem, w))
	}
	if len(lines) > 0 {
		lines = append(lines, "")
	}
	const lead = "tidalctl "
	before, width := f.clean(p.Before)
	if over := width - (w - len(lead) - 2); over > 0 {
		before = ansi.TruncateLeft(before, over+1, f.More)
	}
	under, after := " ", []rune(p.After)
	if len(after) > 0 {
		under, after = f.cut(string(after[0]), w), after[1:]
	}
	lines = append(lines, f.Dim.Render(lead)+f.Command.Render(before)+f.caret(under)+f.Command.Render(f.cut(string(after), w)))
	keys := f.keyLine([]viewmodel.Key{{Key: "tab", Word: "complete"}, {Key: "enter", Word: "continue"}, {Key: "esc", Word: "cancel"}})
	return c.above(screen, pane{"command", keys, lines}, w, true)
}

// Dialog draws a command and its checks over screen.
func (c Canvas) Dialog(screen string, d viewmodel.Dialog) string {
	f, w := c.frame(), c.inner()
	if !c.Fits(d) {
		bar, _, _ := strings.Cut(screen, "\n")
		lines := append([]string{bar}, f.wrap("The terminal is too small for this dialog. Enlarge it, or press esc.", c.Width)...)
		return strings.Join(lines[:min(len(lines), c.Height)], "\n")
	}
	head, foot := f.styled(f.Command, "", d.Line, w), f.dialogFoot(d, w)
	var body []string
	room := c.Height - 3 - len(head) - len(foot)
	if d.Waiting >= 0 {
		body = append(body, "", f.OK.Render(f.spinner(d.Waiting))+" "+f.Dim.Render("running the safety checks"))
	}
	if d.Forecast != nil {
		body = append(body, "")
		body = append(body, f.styled(f.Dim, viewmodel.NowLabel, d.Forecast.Now.Text, w)...)
		body = append(body, f.styled(f.Strong, viewmodel.AfterLabel, d.Forecast.After.Text, w)...)
	}
	if n := len(d.Checks); n > 0 {
		checks := f.dialogChecks(d.Checks, w)
		if len(body)+len(checks) >= room { // The last check says what the command does, so it must not be the first to go.
			checks = f.dialogChecks(slices.Concat(d.Checks[n-1:], d.Checks[:n-1]), w)
		}
		body = append(append(body, ""), checks...)
	}
	if len(body) > room {
		body = append(body[:room-1:room-1], f.Dim.Render(fmt.Sprintf("%s %d more lines", f.More, len(body)-room+1)))
	}
	return c.above(screen, pane{title: f.cut(d.Title, w-2), lines: slices.Concat(head, body, foot)}, w, false)
}

// Fits reports whether the screen has room for the whole command and question of a dialog, and for some of its checks.
func (c Canvas) Fits(d viewmodel.Dialog) bool {
	const border, checks = 2, 3
	f, w := c.frame(), c.inner()
	return c.Width >= tinyWidth && border+len(f.styled(f.Command, "", d.Line, w))+checks+len(f.dialogFoot(d, w)) < c.Height
}

// dialogFoot returns the lines below the checks: the refusal or the question, and the keys.
func (f *frame) dialogFoot(d viewmodel.Dialog, width int) []string {
	foot := []string{""}
	if d.Danger != "" {
		foot = append(foot, f.styled(f.Crit, "", d.Danger, width)...)
	}
	for _, text := range d.Refusal {
		foot = append(foot, f.styled(f.Warn, "", text, width)...)
	}
	for _, text := range d.Try {
		foot = append(foot, f.styled(f.Command, "try ", text, width)...)
	}
	if d.Name != "" {
		name, size := f.clean(d.Name)
		ask := "Type " + f.Strong.Render(name) + " to confirm: "
		if ansi.StringWidth(ask)+size >= width {
			foot, ask = append(foot, f.styled(f.Strong, "Type ", d.Name, width)...), "to confirm: "
		}
		style := f.Command
		if !strings.HasPrefix(d.Name, d.Typed) {
			style = f.Crit
		}
		typed, size := f.clean(d.Typed)
		typed = ansi.TruncateLeft(typed, max(0, size-(width-ansi.StringWidth(ask)-1)), "")
		foot = append(foot, ask+style.Render(typed)+f.caret(" "))
	}
	if d.Hint != "" {
		foot = append(foot, f.Warn.Render(f.cut(d.Hint, width)))
	}
	keys := f.keyLine(d.Keys)
	return append(foot, blank(width-ansi.StringWidth(keys))+keys)
}

// dialogChecks lists the checks, those that fail first, so that a small screen never hides one of them.
func (f *frame) dialogChecks(checks []api.Check, width int) []string {
	code := 0
	for _, check := range checks {
		code = min(max(code, len(check.Code)), width/3)
	}
	var failed, passed []string
	for _, check := range checks {
		to, state, style := &passed, viewmodel.StepPassed, f.Dim
		switch {
		case !check.OK:
			to, state, style = &failed, viewmodel.StepFailed, f.Crit
		case check.Warning:
			to, state, style = &failed, viewmodel.StepDoubtful, f.Warn
		}
		lead := f.stepMark(state, 0) + " " + style.Render(f.cell(check.Code, code)) + "  "
		*to = hang(*to, lead, f.wrap(check.Detail, width-code-4))
	}
	return append(failed, passed...)
}

// Job renders the status line of a running or finished command.
func (c Canvas) Job(j viewmodel.Job) string {
	f := c.frame()
	keys := f.keyLine(j.Keys) + " "
	left := " " + f.stepMark(j.State, j.Took) + " " + f.Strong.Render(f.cut(j.Title, c.Width/3)) + " " + f.Dim.Render(seconds(j.Took)) + "  "
	said := f.cut(j.Said, c.Width-ansi.StringWidth(left)-ansi.StringWidth(keys)-1)
	return spread(left+f.tone(stepTone(j.State)).Render(said), keys, c.Width)
}

// above draws p, with width columns of text, over screen, and dims the rest to show that p has the focus. The
// top line is left unchanged, because it identifies the cluster that a command would affect.
func (c Canvas) above(screen string, p pane, width int, bottom bool) string {
	f := c.frame()
	f.Rule = f.OK
	box := f.box(p, width+4, len(p.lines)+2)
	box = box[max(0, len(box)-c.Height+1):]
	left, top := max(0, (c.Width-width-4)/2), max(1, (c.Height-len(box))*2/5)
	if bottom {
		top = c.Height - len(box)
	}
	behind := strings.Split(ansi.Strip(screen), "\n")
	lines := make([]string, c.Height)
	for i := range lines {
		line := ""
		if i < len(behind) {
			line = behind[i]
		}
		if i < top || i >= top+len(box) {
			lines[i] = f.Dim.Render(line)
			continue
		}
		rest := ansi.TruncateLeft(line, left+width+5, "")
		lines[i] = fill(f.Dim.Render(fill(fill(line, max(0, left-1)), left))+box[i-top]+" "+f.Dim.Render(rest), c.Width)
	}
	lines[0], _, _ = strings.Cut(screen, "\n")
	return strings.Join(lines, "\n")
}

// choices draws up to height rows of list, keeping the cursor visible. Names may use two thirds of the width.
func (f *frame) choices(list []viewmodel.Choice, cursor, width, height int) []string {
	t := viewmodel.Table{Columns: []viewmodel.Column{{}, {Flex: true, Want: width/3 - 4}}}
	for _, choice := range list {
		t.AddRow([]viewmodel.Cell{{Text: choice.Name}, {Text: choice.About, Tone: viewmodel.ToneDim}})
	}
	return f.table(t, cursor, width, max(1, height))
}

// styled wraps a text in one style, after a label.
func (f *frame) styled(style theme.Style, label, text string, width int) []string {
	text, _ = f.clean(text)
	lines := strings.Split(ansi.Hardwrap(words.Wrap(text, width-len(label)), max(1, width-len(label)), true), "\n")
	return hang(nil, f.Dim.Render(label), paint(style, lines))
}

func (f *frame) keyLine(keys []viewmodel.Key) string {
	parts := make([]string, len(keys))
	for i, k := range keys {
		parts[i] = f.Title.Render(k.Key) + " " + f.Dim.Render(k.Word)
	}
	return strings.Join(parts, f.Dim.Render(f.Dot))
}

// caret draws the cursor on the character under. Without colour, it draws an underscore, which replaces a
// space or precedes any other character.
func (f *frame) caret(under string) string {
	if marked := f.BadgeOK.Render(under); marked != under {
		return marked
	}
	return "_" + strings.TrimSpace(under)
}

// stepCell returns the symbol for a step's state.
func (f *frame) stepCell(s viewmodel.StepState, took time.Duration) viewmodel.Cell {
	switch s {
	case viewmodel.StepRuns:
		return viewmodel.Cell{Text: f.spinner(took), Tone: viewmodel.ToneOK}
	case viewmodel.StepPassed:
		return viewmodel.Cell{Text: f.Pass, Tone: viewmodel.ToneOK}
	}
	shapes := map[viewmodel.StepState]string{viewmodel.StepDoubtful: f.Unknown, viewmodel.StepFailed: f.Down}
	return viewmodel.Cell{Text: shapes[s], Tone: stepTone(s)}
}

func (f *frame) stepMark(s viewmodel.StepState, took time.Duration) string {
	return f.drawCell(f.stepCell(s, took), 1, f.cell)
}

func stepTone(s viewmodel.StepState) viewmodel.Tone {
	switch s {
	case viewmodel.StepWaits:
		return viewmodel.ToneDim
	case viewmodel.StepDoubtful:
		return viewmodel.ToneWarn
	case viewmodel.StepFailed:
		return viewmodel.ToneCrit
	}
	return viewmodel.TonePlain
}

func (f *frame) spinner(since time.Duration) string {
	turns := []rune("⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏")
	if f.ASCII {
		turns = []rune(`|/-\`)
	}
	return string(turns[int(max(0, since)/(100*time.Millisecond))%len(turns)])
}

// seconds formats the elapsed time for a running timer.
func seconds(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return words.Age(d)
}
