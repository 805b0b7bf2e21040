package runs

import (
	"cmp"
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Tail is a writer that keeps only the most recent output.
type Tail struct {
	Limit int       // bytes; 0 means enough for String
	echo  io.Writer // also receives everything; may be nil
	b     []byte
}

func (t *Tail) Write(p []byte) (int, error) {
	if t.echo != nil {
		_, _ = t.echo.Write(p) // An undo command must not fail because the terminal is gone.
	}
	t.b = append(t.b, p...)
	t.b = t.b[max(0, len(t.b)-cmp.Or(t.Limit, 4<<10)):]
	return len(p), nil
}

// Text returns all that was kept, without colour codes.
func (t *Tail) Text() string { return ansi.Strip(strings.ToValidUTF8(string(t.b), "\ufffd")) }

// String returns as much of the end as fits into a message.
func (t *Tail) String() string {
	const mostRunes = 300
	runes := []rune(t.Text())
	return strings.TrimSpace(string(runes[max(0, len(runes)-mostRunes):]))
}
