package view

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// HasTabBar reports whether a screen of the given height has room for the tab bar.
func HasTabBar(height int) bool { return height > 1 }

// labelling is a tab bar layout.
type labelling struct {
	tight    bool  // only one space between tabs
	packed   bool  // no space before a problem indicator
	untitled []int // the tabs that have only their number
}

// labellings returns the possible tab bar layouts, widest first. Truncated titles would be cryptic, so titles
// are dropped whole, from right to left, and tabs with a problem lose theirs last.
func labellings(tabs []viewmodel.TabLabel, current int) []labelling {
	all := []labelling{{}, {tight: true}, {tight: true, packed: true}}
	var untitled []int
	for _, troubled := range []bool{false, true} {
		for i := len(tabs) - 1; i >= 0; i-- {
			if i != current && (tabs[i].Severity != viewmodel.Info) == troubled {
				untitled = append(slices.Clip(untitled), i)
				all = append(all, labelling{tight: true, packed: true, untitled: untitled})
			}
		}
	}
	return all
}

// TabBar draws the console's first line: the tabs, the cluster name and, if there is room, the responding
// member and the time. The name takes priority over the tabs, and is shortened only if it is wider than the
// line.
func TabBar(s viewmodel.Screen, tabs []viewmodel.TabLabel, current, width int, t theme.Theme) string {
	f := newFrame(&s, t, width, 1)
	cluster := f.context(width - 2)
	clock := f.Dim.Render(f.Dot + s.Clock)
	for _, l := range labellings(tabs, current) {
		left := f.tabLabels(tabs, current, l)
		for _, right := range []string{cluster + f.Dim.Render(f.Dot) + f.source() + clock, cluster + clock, cluster} {
			if textWidth(left)+textWidth(right)+2 <= width {
				return spread(left, right+" ", width)
			}
		}
	}
	return fill(" "+cluster, width)
}

// context draws the name of the cluster in about width columns, as a badge if its context is protected.
func (f *frame) context(width int) string {
	const badge = " PROTECTED "
	if f.Protected {
		return f.BadgeProtected.Render(" " + f.name(f.Cluster, max(leastName, width-len(badge)-1), nil) + badge)
	}
	return f.Title.Render(f.name(f.Cluster, max(1, width), nil))
}

// tabLabels draws the tabs. The current one always has its whole title.
func (f *frame) tabLabels(tabs []viewmodel.TabLabel, current int, l labelling) string {
	var b strings.Builder
	for i, tab := range tabs {
		number, title, dot, pad := strconv.Itoa(i+1), " "+tab.Title, "", " "
		if slices.Contains(l.untitled, i) {
			title = f.More // A bare number would look like part of the next tab.
		}
		if tab.Severity != viewmodel.Info {
			dot = f.Up
			if f.ASCII {
				dot = "!"
			}
		}
		if l.tight && i+1 != current {
			pad = ""
		}
		switch {
		case i != current && dot != "" && l.packed:
			b.WriteString(" " + f.Title.Render(number) + f.Dim.Render(title))
		case i != current && dot != "":
			b.WriteString(" " + f.Title.Render(number) + f.Dim.Render(title) + " ")
		case i != current:
			b.WriteString(" " + f.Title.Render(number) + f.Dim.Render(title) + pad)
		case f.Voter == theme.Style{}: // there are no colours
			b.WriteString("[" + number + title + "]")
		default:
			b.WriteString(f.Voter.Render(" " + number + title + " "))
		}
		if dot != "" {
			b.WriteString(f.severity(tab.Severity).Render(dot) + pad)
		}
	}
	return b.String()
}
