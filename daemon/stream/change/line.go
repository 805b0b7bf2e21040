package change

import (
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// Line is a line of a change feed with its text. Readers share lines, so a Line never changes.
type Line struct {
	api.Change
	Position Position // that in its ID
	Text     []byte   // JSON, with a line break
	Private  bool     // it is a user's deletion that limited API keys must not see

	keys [][16]byte // the hashes of its idempotency keys, for AttachReceipts
}

// lineBytes is enough for most lines, apart from their attributes or vector.
const lineBytes = 320

// MakeLine returns the line of c at a position.
func MakeLine(c api.Change, at Position) *Line {
	c.ID = at.String()
	line := &Line{Change: c, Position: at}

	text, err := verbatim.AppendChange(make([]byte, 0, lineBytes+len(c.Attrs)+12*len(c.Vector)), &line.Change)
	if err != nil {
		panic(err) // Stored attributes are valid JSON, and our own types cannot fail.
	}
	line.Text = text
	return line
}

// Rounded returns l as a reader gets it that has not asked for the mantissas of totals and the ages of copied items.
func (l *Line) Rounded() *Line {
	if l.Created != 0 {
		c := l.Change
		c.Created = 0
		return MakeLine(c, l.Position)
	}
	if l.Totals == nil {
		return l
	}
	if c, changed := rounded(l.Change); changed {
		return MakeLine(c, l.Position)
	}
	return l
}
