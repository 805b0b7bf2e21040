// Package view draws a viewmodel.Screen as text of a given size.
//
// Frame is a pure function of the screen, the size and the theme: the same values give the same bytes.
// It never returns more lines than the height nor a line wider than the width, and text that came from
// elsewhere is made harmless where it becomes a cell (text.go).
//
// A screen has the same parts in the same order at every size: the answer in a sentence, the picture of
// the quorum, the members with the worst one first, their links, what happened, the traffic in the room that is left, and the next
// command. large.go gives each a panel, small.go a few lines. Plain is the same
// screen for a file or a ticket.
//
// Lists are viewmodel.Table values, and table.go draws them all: the members, the rows of a tab, the clusters of a fleet,
// and menus. Texts that wrap, such as events and checks, are paragraphs after a head (hang).
//
// Two rules hold on every screen without a tab's help: a constant is written as a number and not drawn (steady.go), and a name
// that is shortened keeps what tells it from the others (names.go).
//
// Callers: tui, ctl/verbs.
package view
