package load

import (
	"bytes"
	"fmt"
	"hash"
	"iter"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// A part ends with the line that reaches one of these limits. Even with that line and with idempotency keys,
// it stays below the 1 MiB that members and nginx's default configuration accept.
const (
	partBytes = 512 << 10
	partLines = api.MaxRecords
	rawBytes  = 1 << 20

	// Without a source, only one request is in flight at a time, so requests are larger.
	plainBytes = 768 << 10
	plainLines = 4 * api.MaxRecords
)

// part is a batch of consecutive lines that are sent in one request. The sender may split it.
type part struct {
	text  []byte // the lines, each with its line break
	raw   []byte
	lines []partLine

	// The remaining fields belong to the sender.
	from, to Position
	before   hash.Cloner // hash state after all lines up to from
	unknown  bool        // it was sent, and the outcome is not known
	response chan response
}

// partLine locates a line in its part.
type partLine struct {
	text, raw span
	number    uint64
	cursor    string
}

type span struct{ start, end int }

// line returns the line at index i.
func (p *part) line(i int) Line {
	l := p.lines[i]
	return Line{Text: p.text[l.text.start : l.text.end-1], Raw: p.raw[l.raw.start:l.raw.end], Number: l.number, Cursor: l.cursor}
}

// body returns the request body for the first n lines. n must be at least 1.
func (p *part) body(n int) []byte { return p.text[p.lines[0].text.start:p.lines[n-1].text.end] }

// linesWithin returns the number of lines in the shortest prefix of p that reaches the given size, or all of
// them if p is smaller.
func (p *part) linesWithin(bytes int) int {
	n := 1
	for n < len(p.lines) && len(p.body(n)) < bytes {
		n++
	}
	return n
}

// input batches the caller's lines into parts.
type input struct {
	full      chan *part    // unbuffered, so that no line is added while a full part waits; closed after the last part
	abandoned chan struct{} // closed when the sender has stopped
	maxBytes  int
	maxLines  int
	cursor    string // the last line's cursor

	mu   sync.Mutex
	open *part // the part being filled, or nil until it has a line
	last *part // the last full part, used to size the next one's buffers
}

func newInput(job Job) *input {
	in := &input{full: make(chan *part), abandoned: make(chan struct{}), maxBytes: partBytes, maxLines: partLines}
	if job.Source == "" {
		in.maxBytes, in.maxLines = plainBytes, plainLines
	}
	if job.From != nil {
		in.cursor = job.From.Mark
	}
	return in
}

// fill reads lines until they run out or the sender stops.
func (in *input) fill(lines iter.Seq2[Line, error]) error {
	defer close(in.full)
	defer in.flush()
	for l, err := range lines {
		if err != nil {
			return err
		}
		if bytes.IndexByte(bytes.TrimSuffix(l.Text, []byte("\n")), '\n') >= 0 {
			return fmt.Errorf("line %d contains a line break", l.Number)
		}
		if in.add(l) {
			in.flush()
		}
		select {
		case <-in.abandoned:
			return nil
		default:
		}
	}
	return nil
}

// sent returns text as it is sent, without a line break. An oversized line is truncated to just over the
// limit, which is enough for the cluster to refuse it.
func sent(text []byte) []byte {
	text = bytes.TrimSuffix(text, []byte("\n"))
	return text[:min(len(text), api.MaxLineBytes+1)]
}

// add appends l to the open part, and reports whether the part is now full.
func (in *input) add(l Line) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.open == nil {
		in.open = &part{}
		if like := in.last; like != nil {
			in.open = &part{text: make([]byte, 0, cap(like.text)), raw: make([]byte, 0, min(cap(like.raw), rawBytes)), lines: make([]partLine, 0, in.maxLines)}
		}
	}
	if l.Cursor != "" {
		in.cursor = l.Cursor
	}
	p := in.open
	text, raw := len(p.text), len(p.raw)
	p.text = append(append(p.text, sent(l.Text)...), '\n')
	p.raw = append(p.raw, l.Raw...)
	p.lines = append(p.lines, partLine{span{text, len(p.text)}, span{raw, len(p.raw)}, l.Number, in.cursor})
	full := len(p.lines) >= in.maxLines || len(p.text) >= in.maxBytes || len(p.raw) >= rawBytes
	if full {
		in.last = &part{text: p.text, raw: p.raw}
	}
	return full
}

// flush passes the open part to the sender.
func (in *input) flush() {
	if p := in.take(); p != nil {
		select {
		case in.full <- p:
		case <-in.abandoned:
		}
	}
}

// take removes and returns the open part, or nil. The sender also calls it, so that a slow input's lines need
// not wait for a full part.
func (in *input) take() *part {
	in.mu.Lock()
	defer in.mu.Unlock()
	p := in.open
	in.open = nil
	return p
}
