package view

import (
	"strings"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// The sizes at which the layout changes.
const (
	tinyWidth   = 40
	tinyHeight  = 8
	narrow      = 60
	largeWidth  = 110
	largeHeight = 33 // with the panel "next", which appears when something is wrong, there is room for the rows of five members
)

// frame is a frame in the making.
type frame struct {
	*viewmodel.Screen
	theme.Theme
	width, height int

	memberNames *nameSet // made when it is first needed
	rowNames    *nameSet // of the list of a tab; nil: there is none
}

// newFrame begins a frame. In a protected context all borders have its colour.
func newFrame(s *viewmodel.Screen, t theme.Theme, width, height int) frame {
	if s.Protected {
		t.Rule = t.ProtectedRule
	}
	return frame{Screen: s, Theme: t, width: width, height: height}
}

// Frame draws the screen: at most height lines, none wider than width.
func Frame(s viewmodel.Screen, width, height int, t theme.Theme) string {
	if width <= 0 || height <= 0 {
		return ""
	}
	f := newFrame(&s, t, width, height)
	var lines []string
	switch {
	case width < tinyWidth || height < tinyHeight:
		lines = f.tiny()
	case IsLarge(width, height):
		lines = f.large()
	default:
		lines = f.small()
	}
	return strings.Join(lines[:min(len(lines), height)], "\n")
}

// IsLarge reports whether a screen of that size has a panel for each part. It then always shows the links.
func IsLarge(width, height int) bool { return width >= largeWidth && height >= largeHeight }

// tiny is for what is hardly a screen: the line that says the most, then the members.
func (f *frame) tiny() []string {
	lines := []string{f.badge() + " can lose " + f.Quorum.Spare}
	for _, sentence := range f.Headline {
		lines = append(lines, f.sentences(f.width, sentence))
	}
	for i := range f.Members {
		m := &f.Members[i]
		lines = append(lines, f.severity(m.Severity).Render(f.mark(m.Mark))+" "+f.cut(m.Name+" "+m.Now, f.width-2))
	}
	return filled(lines, f.width)
}

// severity is the style of what deserves to be looked at.
func (f *frame) severity(s viewmodel.Severity) theme.Style {
	switch s {
	case viewmodel.Warn:
		return f.Warn
	case viewmodel.Crit:
		return f.Crit
	}
	return f.OK
}

func (f *frame) badge() string {
	style := f.BadgeOK
	switch max(f.Severity, f.Admitted) {
	case viewmodel.Warn:
		style = f.BadgeWarn
	case viewmodel.Crit:
		style = f.BadgeCrit
	}
	return style.Render(" " + f.cut(f.Level, 12) + " ")
}

// mark is the shape of a state.
func (f *frame) mark(m viewmodel.Mark) string {
	return [...]string{"-", f.Up, f.Slow, f.Busy, f.Down, f.Cut, f.Unknown, f.Star}[m]
}

// headline returns the sentences in one line of at most width columns. Where they do not fit even with short names, the
// first one stays, which names the problem.
func (f *frame) headline(width int) string { return f.Strong.Render(f.sentences(width, f.Headline...)) }

// sentences returns as many of the sentences as fit into width columns, but at least the beginning of the first one.
func (f *frame) sentences(width int, all ...string) string {
	for n := len(all); n > 0; n-- {
		text, w := f.clean(strings.Join(all[:n], " "))
		least := leastName
		if n == 1 { // The problem is worth more than a part of the name.
			least = 6
		}
		if w > width {
			text = f.squeeze(text, width, least)
		}
		if n == 1 || textWidth(text) <= width {
			return f.cut(text, width)
		}
	}
	return ""
}

// footer is what can be pressed, or what came of the last key.
func (f *frame) footer() string {
	switch {
	case f.Typing:
		return fill(" /"+f.cut(f.Filter, f.width-30)+"_"+f.Dim.Render("   enter to apply, esc to clear"), f.width)
	case f.Message != "":
		return fill(" "+f.Strong.Render(f.cut(f.Message, f.width-1)), f.width)
	}
	line, room := "", f.width
	for i, k := range f.Keys {
		w := len(k.Key) + len(k.Word) + 3
		if last := len(f.Keys) - 1; i < last && room-w < len(f.Keys[last].Key)+len(f.Keys[last].Word)+3 {
			continue // the last one, how to leave, always has room
		}
		line, room = line+" "+f.Title.Render(k.Key)+" "+f.Dim.Render(k.Word)+" ", room-w
	}
	return fill(line, f.width)
}
