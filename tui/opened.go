package tui

import (
	"context"

	"github.com/tidaldb/tidal/tui/viewmodel"
)

type openedKey struct{}

// OpenedMember returns the member whose detail view is open, or "". ctx must be the context passed to
// Source.Look, which should then add that member's checks to its sample. Using the context lets the name pass
// through sources that wrap others.
func OpenedMember(ctx context.Context) string {
	name, _ := ctx.Value(openedKey{}).(string)
	return name
}

// withOpened adds the opened member, if any, to the context for Source.Look.
func (m model) withOpened(ctx context.Context) context.Context {
	if s := &m.screen; m.current == 0 && s.Pane == viewmodel.PaneDetail && s.Cursor >= 0 && s.Cursor < len(s.Members) {
		return context.WithValue(ctx, openedKey{}, s.Members[s.Cursor].Name)
	}
	return ctx
}
