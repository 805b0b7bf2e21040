package tui

import (
	"context"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

type openedKey struct{}

// OpenedMember returns, for the context of a Source's Look, the member whose detail is on the screen, or "". The source
// should add the checks of that member to its sample. The context carries the name through sources that wrap others.
func OpenedMember(ctx context.Context) string {
	name, _ := ctx.Value(openedKey{}).(string)
	return name
}

// withOpened returns the context for a look.
func (m model) withOpened(ctx context.Context) context.Context {
	if s := &m.screen; m.current == 0 && s.Pane == viewmodel.PaneDetail && s.Cursor >= 0 && s.Cursor < len(s.Members) {
		return context.WithValue(ctx, openedKey{}, s.Members[s.Cursor].Name)
	}
	return ctx
}
