package transfer

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// The kinds of the first and the last line of an export.
const (
	kindHeader = "export"
	kindEnd    = "export_end"
)

// exportVersion is the newest format that this program reads, and the one that it writes.
const exportVersion = 1

// maxLineBytes bounds a line of an export. Settings with their rules are the longest.
const maxLineBytes = api.MaxChangeBytes

type header struct {
	Kind    string    `json:"kind"`
	Version int       `json:"version"`
	At      time.Time `json:"at"`
	Cluster string    `json:"cluster,omitempty"` // the source's id; exports from earlier releases lack it
	Applied bool      `json:"applied,omitempty"` // the source could send facts
	Unhides bool      `json:"unhides,omitempty"` // the source could send unhidden items
	Repeats bool      `json:"repeats,omitempty"` // the histories count repeated choices
	// Analyses holds each collection's analyzer version. Exports from earlier releases lack it.
	Analyses map[string]int `json:"analyses,omitempty"`
}

type end struct {
	Kind  string `json:"kind"`
	Lines uint64 `json:"lines"` // number of lines between the header and the end line
}

// Export writes the data to w, and returns the number of lines between the header and the end line. It calls progress with that
// number after each line. Each write to w consists of whole lines.
func (s *Source) Export(ctx context.Context, w io.Writer, progress func(uint64)) (lines uint64, err error) {
	repeats, err := s.uses(ctx, api.CapabilityRepeats)
	if err != nil {
		return 0, err
	}
	s.hasAges, err = s.uses(ctx, api.CapabilitySync)
	if err != nil {
		return 0, err
	}
	analyses, err := s.analyses(ctx)
	if err != nil {
		return 0, err
	}
	clusterID, err := s.ID(ctx)
	if err != nil {
		return 0, err
	}
	out := bufio.NewWriterSize(cancelableWriter{ctx, w}, 64<<10)
	first := header{
		Kind: kindHeader, Version: exportVersion, At: time.Now().UTC().Truncate(time.Millisecond),
		Cluster: clusterID, Applied: true, Unhides: true, Repeats: repeats, Analyses: analyses,
	}
	if err := json.NewEncoder(out).Encode(first); err != nil {
		return 0, err
	}
	for l, err := range s.lines(ctx, "", targetState{needsSalt: true}) {
		if err != nil {
			return lines, err
		}
		if len(l.Text) == 0 {
			continue
		}
		if len(l.Text) >= out.Available() {
			if err := out.Flush(); err != nil {
				return lines, err
			}
		}
		if _, err := out.Write(append(l.Text, '\n')); err != nil {
			return lines, err
		}
		lines++
		progress(lines)
	}
	if err := out.Flush(); err != nil {
		return lines, err
	}
	return lines, json.NewEncoder(w).Encode(end{kindEnd, lines})
}

// FormatError reports that a file is not a complete, valid export.
type FormatError struct{ Detail string }

func (e *FormatError) Error() string { return e.Detail }

func malformed(format string, args ...any) error { return &FormatError{fmt.Sprintf(format, args...)} }

// ReadExport validates the export in file, which may be gzipped, and returns it as an Input along with its
// line count. It returns a *FormatError if the export is malformed. The Input rereads file when it is
// applied. Its name in the target is a hash of its lines, so a copy of the file is the same input.
func ReadExport(ctx context.Context, file io.ReadSeeker) (in Input, lines uint64, err error) {
	in.sharded, in.deletes = map[string]bool{}, map[string]bool{}
	in.schemas = map[string]api.Schema{}
	analyses := newExportAnalyses()
	in.analysis = analyses.of
	in.ages = true
	sum := sha256.New()
	for l, err := range exportLines(ctx, file) {
		if err != nil {
			return Input{}, 0, err
		}
		lines++
		in.facts = l.header.Applied
		in.unhides = l.header.Unhides
		in.repeats = l.header.Repeats
		in.taken = l.header.At
		in.origin = l.header.Cluster
		in.position = l.ID
		analyses.add(l)
		_, _ = sum.Write(l.text) // a hash does not fail
		if _, known := in.sharded[l.Collection]; !known && l.Schema != nil {
			in.sharded[l.Collection] = l.Schema.Sharded
			in.schemas[l.Collection] = *l.Schema
		} else if !known {
			return Input{}, 0, malformed("line %d belongs to the collection %q, but no earlier line contains its settings", lines+1, l.Collection)
		}
		if deletion := l.Kind == api.KindDeleteCollection; deletion || in.deletes[l.Collection] {
			in.deletes[l.Collection] = deletion
		}
		if l.Salt != "" {
			in.salt = l.Salt
		}
	}
	in.name = fmt.Sprintf("export-%x", sum.Sum(nil)[:16])
	if in.origin == "" { // The history is the next best identity.
		at, _ := position.Parse(in.position) // The target refuses a line with an invalid id.
		in.origin = string(at.History)
	}
	in.inventory = func(ctx context.Context, collection string, withHistories bool) (*inventory, error) {
		v := newInventory(collection)
		return v, scanExport(ctx, file, func(l exportLine) bool {
			var c api.Change
			isWanted := l.Collection == collection && (withHistories || l.Kind != api.KindInteraction)
			if isWanted && json.Unmarshal(l.text, &c) == nil { // The target refuses a malformed line.
				v.add(c)
			}
			return true
		})
	}
	in.lines = func(ctx context.Context, after string, _ targetState) iter.Seq2[Line, error] {
		return linesAfter(ctx, file, after)
	}
	in.scan = func(ctx context.Context, kind string, visit func(api.Change)) error {
		return scanExport(ctx, file, func(l exportLine) bool {
			var c api.Change
			if l.Kind == kind && json.Unmarshal(l.text, &c) == nil { // The target has refused a malformed line.
				visit(c)
			}
			return true
		})
	}
	return in, lines, nil
}

// linesAfter returns an export's lines after the cursor after, which is a line number.
func linesAfter(ctx context.Context, file io.ReadSeeker, after string) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		done, err := strconv.ParseUint(after, 10, 64)
		if err != nil && after != "" {
			yield(Line{}, fmt.Errorf("the target has stored the position %q, which is not a line number", after))
			return
		}
		var n uint64
		for l, err := range exportLines(ctx, file) {
			n++
			if n <= done && err == nil {
				continue
			}
			line := Line{Kind: l.Kind, Collection: l.Collection, Text: l.dated(), Cursor: strconv.FormatUint(n, 10), position: l.position()}
			if !yield(line, err) || err != nil {
				return
			}
		}
		yield(Line{Kind: kindWhole}, nil)
	}
}

// exportLine holds the fields of an export line that this package inspects. The target parses the rest.
type exportLine struct {
	ID         string          `json:"id"`
	Kind       string          `json:"kind"`
	Version    int             `json:"version"`
	Lines      uint64          `json:"lines"`
	Collection string          `json:"collection"`
	Salt       string          `json:"salt"`
	Schema     *api.Schema     `json:"schema"`
	Attrs      json.RawMessage `json:"attrs"`
	At         json.RawMessage `json:"at"`
	Applied    json.RawMessage `json:"applied"`

	text   []byte
	header *header // the export's header
}

// position returns the source position that the line carries, or nil.
func (l exportLine) position() *api.AppliedSource {
	var facts []api.Applied
	if l.Kind != api.KindApplied || json.Unmarshal(l.Applied, &facts) != nil || len(facts) == 0 { // The target refuses a bad fact.
		return nil
	}
	return facts[0].Source
}

// dated returns the line's text. A hidden item without a timestamp is given the export's timestamp, so that
// it cannot resurrect a user who has since been deleted.
func (l exportLine) dated() []byte {
	if l.Kind != api.KindHardNeg || l.At != nil || l.header.At.IsZero() {
		return l.text
	}
	return fmt.Appendf(nil, `{"at":%q,%s`, l.header.At.Format(time.RFC3339Nano), l.text[1:])
}

// exportLines returns the lines between the header and the end line. An error is the last element.
func exportLines(ctx context.Context, file io.ReadSeeker) iter.Seq2[exportLine, error] {
	return func(yield func(exportLine, error) bool) {
		err := scanExport(ctx, file, func(l exportLine) bool { return yield(l, nil) })
		if err != nil {
			yield(exportLine{}, err)
		}
	}
}

func scanExport(ctx context.Context, file io.ReadSeeker, yield func(exportLine) bool) error {
	text, err := uncompressed(file)
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(text)
	lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	var n uint64
	var first header
	ended := false
	for lines.Scan() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		l := exportLine{header: &first, text: bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff")))}
		if len(l.text) == 0 {
			continue
		}
		n++
		err := json.Unmarshal(l.text, &l)
		switch {
		case n == 1 && (err != nil || l.Kind != kindHeader):
			return malformed(`the first line is not an export header; use "tidalctl import items" for tables, including exported CSV`)
		case n == 1 && l.Version > exportVersion:
			return malformed("the export has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", l.Version, exportVersion)
		case n == 1:
			_ = json.Unmarshal(l.text, &first) // Its other fields are optional.
		case ended:
			return malformed("line %d follows the end line; import one export at a time", n)
		case err != nil:
			return malformed("line %d is truncated or corrupt: %v", n, err)
		case l.Kind == kindEnd && l.Lines != n-2:
			return malformed("the end line says that the export has %d lines of data, but it has %d", l.Lines, n-2)
		case l.Kind == kindEnd:
			ended = true
		case !yield(l):
			return nil
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return malformed("line %d is longer than %d bytes, so the file is not an export", n+1, maxLineBytes)
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, io.ErrUnexpectedEOF):
		return malformed("the compressed file is truncated or corrupt: %v", err)
	case err != nil:
		return err
	case !ended:
		return malformed("the file is truncated: it has %d lines, and no end line", n)
	}
	return nil
}

// uncompressed rewinds file and returns its contents, decompressing them if they are gzipped.
func uncompressed(file io.ReadSeeker) (io.Reader, error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	r := bufio.NewReader(file)
	if magic, _ := r.Peek(2); string(magic) != "\x1f\x8b" { // the next read repeats an error
		return r, nil
	}
	text, err := gzip.NewReader(r)
	if err != nil {
		return nil, malformed("the compressed file is truncated or corrupt: %v", err)
	}
	return text, nil
}
