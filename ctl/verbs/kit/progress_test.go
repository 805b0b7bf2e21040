package kit

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/iostreams"
)

// A line that is redrawn must not wrap, wherever the data goes.
func TestProgress_FitsTheTerminalOfStderr(t *testing.T) {
	t.Parallel()
	io, _, errs := iostreams.Test()
	io.ErrTTY, io.ErrWidth = true, func() int { return 40 }
	p := Progress{io: io, prefix: "joining a\x1b[2J", Start: time.Now()}
	p.Show(strings.Repeat("x", 100))
	line := strings.TrimPrefix(errs.String(), "\r\x1b[K")
	if len(line) != 39 || strings.Contains(line, "\x1b") {
		t.Errorf("%d columns: %q", len(line), line)
	}
}
