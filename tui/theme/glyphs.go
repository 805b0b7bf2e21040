package theme

import "github.com/charmbracelet/lipgloss"

// Glyphs are what is drawn beside words, each one column wide.
type Glyphs struct {
	Up, Down, Cut, Slow, Busy, Unknown string // states of a member or of a link
	Pass                               string // a check that holds
	Star                               string // the leader

	Majority string   // marks the majority in the picture of the quorum
	Pointer  string   // before the row that was chosen
	Bars     []string // heights of a column, from nothing to full; Levels and one more
	Done, To string   // the parts of a progress bar
	More     string   // where a text was cut
	Dot      string   // between the parts of a line, with its spaces
	lipgloss.Border
}

// Levels is how many heights a cell of a chart has.
const Levels = 8

func glyphs(ascii bool) Glyphs {
	if ascii {
		return Glyphs{
			Up: "o", Down: "x", Cut: "/", Slow: "~", Busy: "@", Unknown: "?", Star: "*", Pass: "+",
			Majority: "|", Pointer: ">", Bars: []string{" ", "_", ".", ":", "-", "=", "+", "*", "#"}, Done: "#", To: ".", More: "~", Dot: ", ",
			Border: lipgloss.ASCIIBorder(),
		}
	}
	return Glyphs{
		Up: "●", Down: "✕", Cut: "╳", Slow: "▲", Busy: "↓", Unknown: "?", Star: "◆", Pass: "✓",
		Majority: "┃", Pointer: "▸", Bars: []string{" ", "▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"}, Done: "━", To: "─", More: "…", Dot: " · ",
		Border: lipgloss.RoundedBorder(),
	}
}
