package view

import (
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// HasTabBar reports whether a screen of that size can spare a line for the bar of tabs.
func HasTabBar(width, height int) bool { return width >= tinyWidth && height > tinyHeight }

// TabBar draws the first line of the console: the tabs and, as far as there is room, the cluster, the member that
// was asked and the time.
func TabBar(s viewmodel.Screen, tabs []viewmodel.TabLabel, current, width int, t theme.Theme) string {
	f := frame{Screen: &s, Theme: t, width: width, height: 1}
	left := f.tabLabels(tabs, current, true)
	if ansi.StringWidth(left) > width {
		left = f.tabLabels(tabs, current, false)
	}
	cluster, clock, dot := f.Title.Render(f.cut(s.Cluster, 20)), f.Dim.Render(s.Clock), f.Dim.Render(f.Dot)
	for _, right := range []string{cluster + dot + f.source() + dot + clock, cluster + dot + clock, cluster} {
		if ansi.StringWidth(left)+ansi.StringWidth(right)+1 < width {
			return spread(left, right+" ", width)
		}
	}
	return fill(left, width)
}

// tabLabels draws the tabs. Without titles, only the current tab has one.
func (f *frame) tabLabels(tabs []viewmodel.TabLabel, current int, titles bool) string {
	var b strings.Builder
	for i, tab := range tabs {
		number, title, dot := strconv.Itoa(i+1), "", ""
		if titles || i == current {
			title = " " + tab.Title
		}
		if tab.Severity != viewmodel.Info {
			dot = f.Up
			if f.ASCII {
				dot = "!"
			}
		}
		switch {
		case i != current:
			b.WriteString(" " + f.Title.Render(number) + f.Dim.Render(title) + " ")
		case f.Voter == theme.Style{}: // there are no colours
			b.WriteString("[" + number + title + "]")
		default:
			b.WriteString(f.Voter.Render(" " + number + title + " "))
		}
		if dot != "" {
			b.WriteString(f.severity(tab.Severity).Render(dot) + " ")
		}
	}
	return b.String()
}
