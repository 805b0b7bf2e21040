package viewmodel

// Page is a tab's content: a list, the selected row's detail, and summaries. As in Screen, its text has not
// yet been sanitized for the terminal.
type Page struct {
	Title, Remark string // heading of the list
	Table

	// Detail describes a row, and is called only for the selected one. It is nil if rows have no detail.
	Detail func(Row) []Section

	// Urgent are sections under the list that a small screen shows before the detail.
	Urgent []Section
	// Below are summaries under the list. A small screen shows them where the list and the detail leave room.
	Below []Section

	// Purpose and Create are shown instead of a list without rows: what the tab is for, and the command that
	// creates some content.
	Purpose, Create string
	Intro           bool // show them above the rows too

	// Missing explains why the list is incomplete. It is empty if the list is complete.
	Missing string
	// FromStatus means that the rows come from the status, so they are current even if the polls are stale.
	FromStatus bool

	// Prompt, if set, labels an input line above the list that shows TabChoices.Input.
	Prompt string

	// Keys are the tab's own keys, for the footer and the help.
	Keys []Key
	// Legend explains columns and signs in the help, in lines of at most 76 characters.
	Legend []string
}

// Table is rows under column titles. Every list on the screen is drawn from one.
type Table struct {
	Columns []Column
	Rows    []Row

	// Fixed gives each column exactly its Width, and leaves out those of width 0, so that nothing moves while the list
	// scrolls or changes. A Flex column also takes the remaining width.
	Fixed bool
}

// AddRow appends a row that has only cells.
func (t *Table) AddRow(cells []Cell) { t.Rows = append(t.Rows, Row{Cells: cells}) }

// Column is one column of a table. It is as wide as its widest cell.
type Column struct {
	Title string
	Width int  // minimum width; set it for cells that change often, and for bars and sparklines
	Want  int  // preferred width
	Right bool // right-align, as for numbers
	Names bool // abbreviate cells as names, keeping them distinct, even if they contain spaces
	Flex  bool // takes the remaining width, and is cut first
	Tight int  // how many of the two spaces before the column to omit
	From  int  // minimum table width at which the column is shown
	// Drop is the priority for hiding the column in a narrow table. Empty columns are hidden first, then
	// those with the highest Drop. A column with Drop 0 is never hidden.
	Drop int
}

// Row is one row of a table. Only the rows of a page's list need more than Cells.
type Row struct {
	Kind  string   // "shard", "feed", "operation", ...
	Name  string   // unique among the rows of its kind
	Args  []string // the arguments and flags that name it in a command
	Next  Advice   // suggested fix, if the row has a problem
	Words string   // extra text for the filter to match
	Focus int      // index of the cell to highlight while the row is selected, or 0 for none
	Cells []Cell
}

// Key identifies the row for the cursor, which stays with it when rows move.
func (r Row) Key() string { return r.Kind + "/" + r.Name }

// Cell is text, optionally preceded by a symbol, bar or sparkline.
type Cell struct {
	Text string
	Tone Tone
	Mark Mark

	Bar   bool      // draw Done as a progress bar
	Done  float64   // 0 to 1
	Spark []float64 // oldest first, and negative where unknown; only the newest that fit are drawn
}

// Dim returns a cell with de-emphasized text.
func Dim(text string) Cell { return Cell{Text: text, Tone: ToneDim} }

// Tone is a semantic text style, which the theme maps to a colour.
type Tone int

// The tones.
const (
	TonePlain Tone = iota
	ToneDim
	ToneOK
	ToneWarn
	ToneCrit
	ToneStrong
	ToneCommand // to paste into a shell; Setting.Commands is applied to it
	ToneLead    // the leader, and other things that stand out without being a problem
	ToneChart   // a chart with no severity
)

// ToneOf returns the tone of a severity.
func ToneOf(s Severity) Tone {
	switch s {
	case Warn:
		return ToneWarn
	case Crit:
		return ToneCrit
	}
	return ToneOK
}

// Section is a titled part of a page: lines and then a table, each of which is optional, or a chart in the detail of a row.
type Section struct {
	Title, Remark string
	Lines         []Line
	Table
	Plot *Plot

	// Extra marks a section that only fills a large screen. It is shown where the others leave room.
	Extra bool
}

// AddCell appends a line with a label, which can be empty.
func (s *Section) AddCell(label string, c Cell) { s.Lines = append(s.Lines, Line{label, c}) }

// Add appends a line of plain text with a label, unless the text is empty.
func (s *Section) Add(label, text string) {
	if text != "" {
		s.AddCell(label, Cell{Text: text})
	}
}

// AddCommand appends a command that can be pasted, unless it is empty.
func (s *Section) AddCommand(label, command string) {
	if command != "" {
		s.AddCell(label, Cell{Text: command, Tone: ToneCommand})
	}
}

// Say appends a line without a label.
func (s *Section) Say(tone Tone, text string) { s.AddCell("", Cell{Text: text, Tone: tone}) }

// Line is a paragraph that is wrapped, after an optional label. The zero value is an empty line.
type Line struct {
	Label string
	Cell
}

// Unknown marks a missing value in a Plot or a sparkline.
const Unknown = unknown

// Plot is a chart that takes the height which the other sections leave. If its values are constant, its section is left out.
type Plot struct {
	Columns      func(n int) []float64 // returns exactly n values from left to right, negative where unknown
	Least        float64               // the axis reaches at least this value
	Milliseconds bool                  // the values are durations, not counts
}
