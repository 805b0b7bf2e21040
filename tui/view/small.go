package view

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

// small draws the parts below each other, each under a line with its title.
func (f *frame) small() []string {
	lines, next := f.top(), f.next()
	room := f.height - len(lines) - len(next) - 1
	switch {
	case len(f.Help) > 0:
		lines = append(lines, f.under(f.help().indented(), room)...)
	case f.Known == 0:
		lines = append(lines, f.under(f.lower(f.width-2, room-1).indented(), room)...)
	case f.opened() && len(f.Endpoints) == 0:
		lines, next = append(lines, f.memberSections(room+len(next))...), nil
	default:
		lines = append(lines, f.smallCluster(room, max(nextLines-len(next), 0))...)
	}
	return append(append(lines, next...), f.footer())
}

// The lines that the parts of a small screen take, with their titles.
const (
	nextLines    = 3
	leastEvents  = 2
	usualEvents  = 4
	leastTraffic = 3
	mostTraffic  = 14
)

// smallCluster draws the members, the links, the events and the traffic in room lines. Each gets what those before it have left.
// Of the lines, reserve are taken by "next" when something goes wrong, and the links must not vanish just then.
func (f *frame) smallCluster(room, reserve int) []string {
	members := f.share(room)
	lines := f.under(pane{"members", f.about(), f.members(f.width, members-1, graphWidth(f.width))}, members)
	room -= members
	if f.hasChosenPane() {
		return append(lines, f.under(f.lower(f.width-2, room-1).indented(), room)...)
	}

	links := len(f.Links.Rows) + 2
	leavesEnough := room-reserve-links >= leastEvents
	if f.width >= narrow && f.Known > 1 && (leavesEnough || f.Links.Matter && links <= room) {
		if room-links < leastEvents {
			links = room
		}
		lines = append(lines, f.under(f.links(f.width-2, len(f.Links.Rows)).indented(), links)...)
		room -= links
	}

	traffic := 0
	if f.width >= narrow && room >= leastEvents+leastTraffic {
		traffic = min(max(leastTraffic, room-usualEvents), mostTraffic)
	}
	drawn := f.traffic(f.width-2, traffic-1, true).indented()
	traffic = min(traffic, len(drawn.lines)+1)

	events := f.under(f.lower(f.width-2, room-traffic-1).indented(), room-traffic)
	return slices.Concat(lines, events, f.under(drawn, traffic))
}

// hasChosenPane reports whether the user has asked for another pane than the events, or no member responds.
func (f *frame) hasChosenPane() bool { return f.Pane != viewmodel.PaneEvents || len(f.Endpoints) > 0 }

// share is how many of room lines the members get: a row for each, unless a pane was chosen. If they cannot all have one, those that are
// well make room for the events and the traffic.
func (f *frame) share(room int) int {
	heads := 2
	if f.width < narrow {
		heads--
	}

	notes := len(f.notes(f.width, graphWidth(f.width)))
	members := heads + max(1, f.Known) + notes
	switch {
	case f.hasChosenPane():
		members = min(members, room-min(9, (room+1)/2))
	case members > room:
		members = min(room, max(room-leastEvents-leastTraffic, heads+f.notable()+1+notes))
	}

	if room-members < leastEvents { // too little for a pane
		return room
	}
	return members
}

// top is what must be seen first.
func (f *frame) top() []string {
	w := f.width
	if w < narrow {
		lines := []string{spread(" "+f.badge()+" "+f.Quorum.Up+" of "+f.Quorum.Voters+" up"+f.Dot+"can lose "+f.Quorum.Spare, "", w)}
		for _, sentence := range f.Headline {
			lines = append(lines, " "+fill(f.sentences(w-1, sentence), w-1))
		}
		return append(lines, spread(" "+f.leader(), f.Writes.Now+" writes/s ", w))
	}
	badge := " " + f.badge() + " "
	numbers := f.arithmetic() + " "
	leader, origin := f.leadership(), f.caveat()
	if origin == "" && f.Recovery.Text != "" {
		clock := ""
		if w < barHasAll {
			clock = f.Dim.Render(f.Dot) + f.clock()
		}
		origin = f.recovery(w - textWidth(leader+clock) - 3)
		if textWidth(f.leader()+origin+clock)+3 <= w {
			origin += clock
		}
	} else if origin == "" && w < barHasAll {
		origin = f.source() + f.Dim.Render(f.Dot) + f.clock()
	}
	if textWidth(leader+origin)+3 > w {
		leader = f.leader() + f.Dim.Render(f.Dot+"term ") + f.Term
	}
	if textWidth(leader+origin)+3 > w && f.Recovery.Text != "" {
		leader = f.leader()
	}
	return []string{
		spread(badge+f.headline(w-textWidth(badge)-1), "", w),
		spread(" "+f.voters(w-textWidth(numbers)-2), numbers, w),
		spread(" "+leader, origin+" ", w),
	}
}

// barHasAll is the width from which the bar of tabs has room for the member that was asked and for the time.
const barHasAll = 100

// caveat says that the screen is not live, or that its data is old. It is empty otherwise.
func (f *frame) caveat() string {
	switch {
	case f.FromSeverity != viewmodel.Info && f.Mode != "":
		return f.source() + " " + f.clock()
	case f.FromSeverity != viewmodel.Info:
		return f.source()
	case f.Mode != "":
		return f.clock()
	}
	return ""
}

// leadership says which member leads, and how far the log is.
func (f *frame) leadership() string {
	return f.leader() + f.Dim.Render(f.Dot+"term ") + f.Term + f.Dim.Render(f.Dot+"commit ") + f.Commit
}

// recovery says how old the recovery point is: that of each store if they all fit into width columns, and otherwise
// the worst. It is empty if no store is known.
func (f *frame) recovery(width int) string {
	if f.Recovery.Text == "" {
		return ""
	}

	if each := f.recoveryPoints(f.Stores...); len(f.Stores) > 0 && textWidth(each) <= width {
		return each
	}
	return f.recoveryPoints(f.Recovery)
}

func (f *frame) recoveryPoints(points ...viewmodel.Cell) string {
	var parts []string
	for _, point := range points {
		text, _ := f.clean(point.Text)
		if point.Tone == viewmodel.ToneWarn {
			text = f.severity(viewmodel.Warn).Render(text)
		}
		parts = append(parts, text)
	}
	return f.Dim.Render("recovery point ") + strings.Join(parts, f.Dim.Render(f.Dot))
}

// nextKeys says what can be done with the command that helps.
func (f *frame) nextKeys() string { return f.Dim.Render("x opens the command" + f.Dot + "y copies it") }

func (f *frame) leader() string {
	style := f.Lead
	if f.Screen.Leader == "none" && f.Severity != viewmodel.Info {
		style = f.Crit
	}
	return "leader " + style.Render(f.cut(f.Screen.Leader, 20))
}

// source says which member is asked.
func (f *frame) source() string {
	if f.FromSeverity == viewmodel.Info {
		return f.Dim.Render(f.cut(f.From, min(40, f.width/4)))
	}
	return f.severity(f.FromSeverity).Render(f.cut(f.From, 40))
}

// clock is the time of what is shown, after a badge where that is not now.
func (f *frame) clock() string {
	if f.Mode != "" {
		return f.BadgeWarn.Render(" "+f.Mode+" ") + " " + f.Dim.Render(f.Clock)
	}
	return f.Dim.Render(f.Clock)
}

// next is the command that helps, or nothing.
func (f *frame) next() []string {
	if f.Next.Command == "" || f.width < narrow || f.height < 16 {
		return nil
	}

	lines := f.advice(f.width - 2)
	return f.under(pane{"next", f.nextKeys(), lines}.indented(), len(lines)+1)
}

// advice returns the text of the advice, in up to a sixth of the screen's lines, followed by its command.
func (f *frame) advice(width int) []string {
	lines := f.wrap(f.Next.Text, width)
	if last := f.height/6 - 1; len(lines) > last+1 {
		lines = append(lines[:last], f.cut(strings.Join(lines[last:], " "), width))
	}
	return append(lines, "  "+f.Command.Render(f.cut(f.Next.Command, width-2)))
}

func (f *frame) help() pane {
	return f.helpWith(f.Star + " leader   " + f.Up + " up   " + f.Slow + " slow   " + f.Busy + " reseeding   " + f.Down + " down   " + f.Cut + " cut off")
}

// helpWith has the help of the screen, and below it a line that explains the shapes.
func (f *frame) helpWith(shapes string) pane {
	p := pane{title: "help", remark: f.Dim.Render("esc: back")}
	for _, line := range f.Help {
		p.lines = append(p.lines, f.cut(line, f.width-2))
	}
	p.lines = append(p.lines, shapes)
	return p
}

// under returns exactly height lines: a rule with the title, and the pane's lines below it.
func (f *frame) under(p pane, height int) []string {
	remark := f.Rule.Render(f.Top)
	if p.remark != "" {
		remark = " " + p.remark + " " + remark
	}
	title := f.Rule.Render(f.Top+f.Top) + " " + f.Title.Render(p.title) + " "
	gap := f.width - ansi.StringWidth(title) - ansi.StringWidth(remark)
	lines := []string{fill(title+f.Rule.Render(repeat(f.Top, gap))+remark, f.width)}
	for _, line := range p.lines {
		lines = append(lines, fill(line, f.width))
	}
	for len(lines) < height {
		lines = append(lines, blank(f.width))
	}
	return slices.Clip(lines[:max(0, height)])
}
