package view

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// The minimum screen size for showing a tab's list and detail side by side.
const (
	besideWidth  = 120
	besideHeight = 20
)

// The minimum chart heights on small and large screens, and the height beyond which spare lines go to text
// instead.
const (
	leastPlot      = 3
	leastBoxedPlot = 6
	amplePlot      = 10
)

// tabFrame holds the state for rendering one frame of a tab.
type tabFrame struct {
	frame
	tab    *viewmodel.TabScreen
	boxed  bool // sections have borders, not only a rule above them
	extent Extent
}

// Extent describes a rendered tab's dimensions, for paging and scrolling.
type Extent struct {
	Page   int // rows or lines that a page key moves
	Scroll int // the highest TabChoices.Scroll that shows more
}

// Tab draws everything below the tab bar: the cluster headline, the page or help, and the footer. The result
// fits within width and height.
func Tab(s viewmodel.Screen, tab viewmodel.TabScreen, width, height int, t theme.Theme) (string, Extent) {
	if width <= 0 || height <= 0 {
		return "", Extent{}
	}
	s.Old = tab.Old // On this screen, staleness depends on the tab's data.
	tab.Sections = withoutFiller(tab.Sections)
	f := tabFrame{frame: newFrame(&s, t, width, height), tab: &tab}
	var names []string
	for _, r := range tab.Rows {
		names = append(names, r.Name)
	}
	f.rowNames = f.nameSetOf(append(names, tab.Subject))
	f.boxed = width >= besideWidth && height >= besideHeight
	lines := []string{f.sentence()}
	if notice := cmp.Or(tab.Notice, tab.Missing); notice != "" && len(s.Help) == 0 {
		lines = append(lines, " "+f.Warn.Render(f.cut(notice, width-2)))
	}
	lines = append(lines, f.body(max(0, height-len(lines)-1))...)
	lines = append(lines, f.footer())
	return strings.Join(filled(lines[:min(len(lines), height)], width), "\n"), f.extent
}

// sentence renders the headline that all tabs share, with an indicator if the screen is not live.
func (f *tabFrame) sentence() string {
	left, right := " "+f.badge()+" ", ""
	switch {
	case f.Mode != "":
		right = f.clock() + " "
	case f.FromSeverity != viewmodel.Info:
		right = f.source() + " "
	}
	room := f.width - ansi.StringWidth(left) - ansi.StringWidth(right) - 1
	left += f.headline(room)
	if right == "" && f.boxed {
		right = f.leader() + f.Dot + "term " + f.Term + " "
	}
	return spread(left, right, f.width)
}

// body returns exactly height lines.
func (f *tabFrame) body(height int) []string {
	t, w := f.tab, f.width
	switch {
	case len(f.Help) > 0:
		return f.box(f.help(), w, height)
	case t.Open:
		return f.opened(height)
	case f.boxed && len(t.Sections) > 0:
		return f.panels(height)
	}
	return f.listed(slices.Concat(t.Urgent, essential(t.Sections), t.Below), w, height)
}

// panels draws the list and the summaries beside the detail. If that would truncate the list's text, a short
// list gets the full width, and a long one gets as much as the detail can spare.
func (f *tabFrame) panels(height int) []string {
	const leastDetail = 52
	t, w := f.tab, f.width
	_, sides := f.chrome()
	left, wanted, below := w*58/100, f.naturalWidth(t.Table)+sides, slices.Concat(t.Urgent, t.Below)
	if need := f.listHeight(); wanted > left && need <= height*3/5 {
		if len(below) == 0 {
			return f.listed(t.Sections, w, height)
		}
		return append(f.listed(nil, w, need), beside(f.stack(below, w/2, height-need), f.stack(t.Sections, w-w/2, height-need))...)
	}
	if wanted > left {
		left = max(left, w-max(leastDetail, w/3))
	}
	return beside(f.listed(below, left, height), f.stack(t.Sections, w-left, height))
}

// essential returns the sections that are not Extra.
func essential(sections []viewmodel.Section) []viewmodel.Section {
	return slices.DeleteFunc(slices.Clone(sections), func(s viewmodel.Section) bool { return s.Extra })
}

// chrome is how many lines and columns the border of a section takes.
func (f *tabFrame) chrome() (lines, columns int) {
	if f.boxed {
		return 2, 4
	}
	return 1, 2
}

// box draws a pane in exactly height lines of width columns.
func (f *tabFrame) box(p pane, width, height int) []string {
	if ansi.StringWidth(p.title)+ansi.StringWidth(p.remark)+10 > width {
		p.remark = ""
	}
	if f.boxed && height >= 2 {
		return f.frame.box(p, width, height)
	}
	narrowed := f.frame
	narrowed.width = width
	return narrowed.under(p.indented(), height)
}

// listHeight returns the lines that the whole list takes, with its border.
func (f *tabFrame) listHeight() int {
	border, _ := f.chrome()
	need := border + max(1+f.tab.Known, 2)
	if f.tab.Prompt != "" {
		need += 2
	}
	if f.tab.Intro && f.tab.Known > 0 {
		need += 3
	}
	return need
}

// listed draws the list, followed by the sections in below. A long list leaves them up to a third of the
// height.
func (f *tabFrame) listed(below []viewmodel.Section, width, height int) []string {
	border, sides := f.chrome()
	need := f.listHeight()
	list := height
	if len(below) > 0 && (height >= 15 || height-need >= 4) {
		_, needs := f.measure(essential(below), width)
		list = min(need, height-min(total(needs), height/3))
		if height-list < border+2 {
			list = height
		}
	}
	return append(f.box(f.list(width-sides, list-border), width, list), f.stack(below, width, height-list)...)
}

func (f *tabFrame) list(width, height int) pane {
	t := f.tab
	p := pane{title: f.cut(t.Title, width/2), remark: t.Remark}
	if t.Prompt != "" {
		prompt := f.cut(t.Prompt, width*2/3)
		input := f.cut(t.Input, width-textWidth(prompt)-3)
		if t.Typing {
			input += "_"
		}
		p.lines = append(p.lines, f.Title.Render(prompt)+" "+f.Strong.Render(input), "")
	}
	intro := []string{f.cut(t.Purpose, width), "  " + f.Command.Render(f.cut(t.Commands(t.Create), width-2))}
	switch {
	case len(t.Rows) > 0:
		if t.Intro {
			p.lines = append(append(p.lines, intro...), "")
		}
		rows := f.table(t.Table, t.At, width, height-len(p.lines))
		p.lines = append(p.lines, rows...)
		f.extent.Page = max(1, len(rows)-1)
		if shown := len(rows) - 1; shown < len(t.Rows) {
			first := firstRow(len(t.Rows), t.At, shown)
			p.remark = strings.TrimPrefix(fmt.Sprintf("%s%srows %d-%d of %d", p.remark, f.Dot, first+1, first+shown, len(t.Rows)), f.Dot)
		}
	case t.Known > 0:
		p.lines = append(p.lines, f.Dim.Render("No row matches the filter; esc clears it."))
	case t.Waiting && f.Mode != "" && f.Mode != "REC":
		p.lines = append(p.lines, f.Dim.Render("This tab had no data at that time."))
	case t.Waiting:
		p.lines = append(p.lines, f.Dim.Render("Waiting for the cluster."))
	default:
		p.lines = append(p.lines, intro...)
	}
	if t.Filter != "" {
		p.remark = fmt.Sprintf("%d of %d match %s", len(t.Rows), t.Known, t.Filter)
	}
	p.remark = f.Dim.Render(f.cut(p.remark, width-ansi.StringWidth(p.title)-6))
	return p
}

// opened draws the detail full-screen, scrolling if it is too tall.
func (f *tabFrame) opened(height int) []string {
	_, needs := f.measure(essential(f.tab.Sections), f.width)
	all := f.stack(f.tab.Sections, f.width, max(height, total(needs)))
	f.extent = Extent{Page: max(1, height-1), Scroll: len(all) - height}
	first := min(f.tab.Scroll, f.extent.Scroll)
	return all[first : first+height]
}

// measure returns the text of sections, and the lines that each needs with its border and its chart.
func (f *tabFrame) measure(sections []viewmodel.Section, width int) (panes []pane, needs []int) {
	border, sides := f.chrome()
	for _, s := range sections {
		p := f.section(s, width-sides)
		need := border + len(p.lines)
		if s.Plot != nil && f.boxed {
			need += leastBoxedPlot
		} else if s.Plot != nil {
			need += leastPlot
		}
		panes, needs = append(panes, p), append(needs, need)
	}
	return panes, needs
}

// textsFirst drops charts from sections, starting at the end, until the essential text fits.
func (f *tabFrame) textsFirst(sections []viewmodel.Section, width, height int) []viewmodel.Section {
	_, needs := f.measure(sections, width)
	end := len(sections)
	for end > 0 && (sections[end-1].Extra || sections[end-1].Plot != nil) {
		end--
	}
	sections, over := slices.Clone(sections), total(needs[:end])-height
	for i := end - 1; i >= 0 && over > 0; i-- {
		if sections[i].Plot != nil {
			sections, over = slices.Delete(sections, i, i+1), over-needs[i]
		}
	}
	return sections
}

// stack draws sections vertically in exactly height lines. Spare lines go to the charts, up to amplePlot, and
// then to the last section. If space is short, earlier sections take priority.
func (f *tabFrame) stack(sections []viewmodel.Section, width, height int) []string {
	if height <= 0 {
		return nil
	}
	border, sides := f.chrome()
	sections = f.textsFirst(sections, width, height)
	panes, needs := f.measure(sections, width)
	if spare := height - total(needs); spare > 0 && len(needs) > 0 {
		var growing []int
		for i, s := range sections {
			if s.Plot != nil {
				growing = append(growing, i)
			}
		}
		if last := len(needs) - 1; sections[last].Plot == nil {
			extra := max(0, spare-len(growing)*(amplePlot-leastBoxedPlot))
			needs[last], spare = needs[last]+extra, spare-extra
		}
		for n := range spare {
			needs[growing[n/2%len(growing)]]++ // two at a time, as plot uses them
		}
	}
	var lines []string
	for i, p := range panes {
		left := height - len(lines)
		if left <= 0 {
			break
		}
		n := min(needs[i], left)
		least := 2 // lines that make the next section worth its border
		if i+1 < len(sections) && sections[i+1].Plot != nil {
			least = leastPlot + 1
		}
		if left-n < border+least {
			n = left
		}
		if room := n - border - len(p.lines); room < 0 {
			p.remark = f.Dim.Render(fmt.Sprintf("%d more", -room))
		} else if plot := sections[i].Plot; plot != nil && room >= 2 {
			p.lines = append(p.lines, f.plot(plot, width-sides, room)...)
		}
		lines = append(lines, f.box(p, width, n)...)
	}
	for len(lines) < height {
		lines = append(lines, blank(width))
	}
	return lines
}

// section draws the lines and the table of a section.
func (f *tabFrame) section(s viewmodel.Section, width int) pane {
	p := pane{title: f.cut(s.Title, width-4), remark: f.Dim.Render(f.cut(s.Remark, width))}
	label := 0
	for _, l := range s.Lines {
		if _, w := f.clean(l.Label); w > 0 {
			label = max(label, min(w+gutter, width/3))
		}
	}
	for _, l := range s.Lines {
		head, indent := "", 0
		if l.Label != "" {
			head, indent = f.Dim.Render(f.cell(l.Label, label-1))+" ", label
		}
		if l.Bar || l.Spark != nil {
			p.lines = append(p.lines, head+f.drawCell(l.Cell, width-indent, f.cell))
			continue
		}
		if l.Mark != viewmodel.MarkNone {
			head, indent = head+f.tone(l.Tone).Render(f.mark(l.Mark))+" ", indent+2
		}
		if l.Tone == viewmodel.ToneCommand {
			l.Text = f.tab.Commands(l.Text)
		}
		p.lines = hang(p.lines, head, paint(f.tone(l.Tone), f.wrap(l.Text, max(1, width-indent))))
	}
	if len(s.Rows) > 0 {
		p.lines = append(p.lines, f.table(s.Table, noCursor, width, 1+len(s.Rows))...)
	}
	return p
}

func (f *tabFrame) plot(p *viewmodel.Plot, width, height int) []string {
	if width <= axis {
		return nil
	}
	columns := p.Columns(width - axis)
	label, colors := perSecond, f.Rates
	if p.Milliseconds {
		label, colors = milliseconds, f.Lags
	}
	if !p.Milliseconds && !slices.ContainsFunc(columns, fractional) { // There are no 2.5 voters.
		label = func(v float64) string {
			if fractional(v) {
				return ""
			}
			return perSecond(v)
		}
	}
	if f.Old {
		colors = []theme.Style{f.Dim}
	}
	var above []string
	if height > leastPlot && height%2 == 1 { // An even height puts a round number at the axis midpoint.
		above, height = []string{""}, height-1
	}
	return append(above, f.area(columns, height, max(1, p.Least), label, colors)...)
}

func fractional(v float64) bool { return v != math.Trunc(v) }

func total(numbers []int) (sum int) {
	for _, n := range numbers {
		sum += n
	}
	return sum
}
