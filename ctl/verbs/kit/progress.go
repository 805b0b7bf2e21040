package kit

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/words"
)

// stillWaiting is how often progress is written while nothing changes.
const stillWaiting = 30 * time.Second

// Progress shows the state of a wait on Err: on a terminal as one line that is redrawn, otherwise as a new line
// whenever something changed and at least every stillWaiting.
type Progress struct {
	io     *iostreams.Streams
	prefix string
	Start  time.Time // of the wait, whose duration each line shows

	pace   Pace
	last   string
	lastAt time.Time
	drawn  bool // the last line is redrawn and has no line break yet
}

// Progress returns the display of a wait that begins now. Each line begins with prefix.
func (f *Factory) Progress(prefix string) *Progress {
	return &Progress{io: f.IO, prefix: prefix, Start: time.Now()}
}

// Show reports the current state.
func (p *Progress) Show(seen string) {
	now := time.Now()
	line := words.Clean(fmt.Sprintf("%s: %s (%s)", p.prefix, seen, words.Age(now.Sub(p.Start))), true)
	if p.io.ErrTTY {
		if width := p.io.ErrWidth(); width > 0 && len(line) >= width { // a line that wraps cannot be redrawn
			line = line[:width-1]
		}
		fmt.Fprint(p.io.Notes, "\r\x1b[K"+line)
		p.drawn = true
		return
	}
	if seen == p.last && now.Sub(p.lastAt) < stillWaiting {
		return
	}
	p.last, p.lastAt = seen, now
	fmt.Fprintln(p.io.Notes, line)
}

// End finishes a redrawn line. It may be called twice.
func (p *Progress) End() {
	if p.drawn {
		fmt.Fprintln(p.io.Notes)
		p.drawn = false
	}
}

// Clear removes a redrawn line. The next call of Show draws it again.
func (p *Progress) Clear() {
	if p.drawn {
		_, _ = fmt.Fprint(p.io.Notes, "\r\x1b[K") // There is no other place to report a failure.
		p.drawn = false
	}
}
