package view

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Plain draws the screen as lines for a file, a pipe or a ticket: no colour, nothing cut, every member.
func Plain(s viewmodel.Screen, ascii bool) string {
	const wide = 400
	f := newFrame(&s, theme.New(theme.Options{ASCII: ascii}), wide, wide)
	cluster := s.Cluster
	if s.Protected {
		cluster += " (protected)"
	}
	lines := []string{
		f.cut(f.Level+"  "+strings.Join(f.Headline, " "), wide),
		f.cut(fmt.Sprintf("%s; leader %s, term %s, commit %s", f.arithmetic(), f.Screen.Leader, f.Term, f.Commit), wide),
		f.cut(fmt.Sprintf("cluster %s, %s, %s", cluster, f.Clock, f.From), wide),
	}
	if len(f.Stages) > 0 {
		lines = append(lines, f.stages())
	}
	for _, e := range f.Endpoints {
		lines = append(lines, f.cut("  "+e.URL+"  "+e.Text, wide))
	}
	if f.Known > 0 {
		f.Screen.Cursor = -1
		lines = append(lines, f.members(wide, f.Known+1, 0)...)
	}
	for _, store := range f.Stores {
		lines = append(lines, "recovery point: "+f.cut(store.Text, wide))
	}
	if f.Next.Command != "" {
		lines = append(lines, "next: "+f.cut(f.Next.Text+" "+f.Next.Command, wide))
	}
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(strings.TrimRight(l, " ") + "\n")
	}
	return b.String()
}
