package transfer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/table/formula"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// maxColumns is the most columns that spreadsheets can open.
const maxColumns = 16384

// ExportCSV writes the single selected collection's items to w, and returns how many there are. The header
// must list every item's attributes, so the items are spooled to a temporary file first. It calls progress
// with the number of items read so far.
func (s *Source) ExportCSV(ctx context.Context, w io.Writer, progress func(uint64)) (items uint64, err error) {
	least, _, err := s.open(ctx)
	if err != nil {
		return 0, err
	}
	spool, err := NewSpool()
	if err != nil {
		return 0, err
	}
	defer func() { _ = spool.Close() }()
	t, name := newItemTable(spool), s.Collections[0]
	only := selecting(name)
	only.Set("kind", api.KindItem)
	err = s.rows(ctx, only, least, func(row api.Change) error {
		if row.Kind != api.KindItem || row.Collection != name {
			return nil
		}
		items++
		progress(items)
		return t.add(row.Item, row.Attrs)
	})
	if err != nil {
		return items, err
	}
	return items, t.writeTo(cancelableWriter{ctx, w})
}

// cancelableWriter fails once ctx is done, even in the middle of a write. Without it, Ctrl-C could not stop
// an export that is only writing.
type cancelableWriter struct {
	ctx context.Context
	to  io.Writer
}

func (c cancelableWriter) Write(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	// A write to a pipe whose reader has stalled cannot be interrupted. Its goroutine ends when the owner closes the pipe or exits.
	own, done := bytes.Clone(p), make(chan struct{})
	var n int
	var err error
	go func() {
		defer close(done)
		n, err = c.to.Write(own)
	}()
	select {
	case <-done:
		return n, err
	case <-c.ctx.Done():
		return 0, context.Cause(c.ctx)
	}
}

// itemTable collects items until their columns are known.
type itemTable struct {
	spool      io.ReadWriteSeeker
	buffer     *bufio.Writer
	line       bytes.Buffer
	attributes map[string]bool
}

type tableItem struct {
	ID    string                     `json:"id"`
	Attrs map[string]json.RawMessage `json:"attrs"`
}

func newItemTable(spool io.ReadWriteSeeker) *itemTable {
	return &itemTable{spool: spool, buffer: bufio.NewWriter(spool), attributes: map[string]bool{}}
}

func (t *itemTable) add(id string, attrs json.RawMessage) error {
	item := tableItem{ID: id}
	if err := json.Unmarshal(attrs, &item.Attrs); err != nil {
		return fmt.Errorf("read the attributes of item %q: %w", id, err)
	}
	for name := range item.Attrs {
		t.attributes[name] = true
	}
	if len(t.attributes) >= maxColumns {
		return fmt.Errorf("the items need more than %d columns; export them as NDJSON", maxColumns)
	}

	if err := verbatim.Encode(&t.line, item); err != nil {
		return err
	}
	_, err := t.line.WriteTo(t.buffer)
	return err
}

func (t *itemTable) writeTo(w io.Writer) error {
	if err := t.buffer.Flush(); err != nil {
		return err
	}
	if _, err := t.spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(t.attributes))
	row := []string{"id"}
	for _, name := range names {
		if name == "id" {
			for name = "attrs.id"; t.attributes[name]; {
				name = "attrs." + name
			}
		}
		row = append(row, formula.Guard(name))
	}
	out := csv.NewWriter(w)
	for items := json.NewDecoder(t.spool); ; {
		if err := out.Write(row); err != nil {
			return err
		}
		var item tableItem
		if err := items.Decode(&item); errors.Is(err, io.EOF) {
			out.Flush()
			return out.Error()
		} else if err != nil {
			return fmt.Errorf("read the temporary file: %w", err)
		}
		row = append(row[:0], formula.Guard(item.ID))
		for _, name := range names {
			row = append(row, cell(item.Attrs[name]))
		}
	}
}

// cell formats a JSON value as a CSV cell. Strings are unquoted, arrays and objects remain JSON, and null is
// empty.
func cell(value json.RawMessage) string {
	var text string
	switch {
	case len(value) == 0 || json.Unmarshal(value, &text) == nil:
		return formula.Guard(text)
	case value[0] == '-': // a negative number, not a formula
		return string(value)
	}
	return formula.GuardJSON(string(value))
}
