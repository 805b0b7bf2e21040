package importer

import (
	"errors"
	"io"
	"iter"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/table"
)

// File reads a file's rows in a single pass.
type File struct {
	*Mapping
	reader *table.Reader
	ahead  []readRow // Rows buffered by Sample that next has yet to return.
	cells  []string  // The last row's cells, if it came from ahead.

	itemless      uint64 // The number of events skipped for having no item.
	hasNotSet     bool   // Some row's item or user is notSet.
	hasDecodedIDs bool   // Some row's item or user is another placeholder, or had a formula guard.
	detectsGuards bool   // Options.DetectGuards applies, and no cell has been ambiguous so far.

	idSpellings IDSpellings // See KeepIDSpellings.

	catalog        *Catalog    // If nil, rows are not grouped.
	group          []table.Row // The rows read so far for a multi-row item.
	rows, groupEnd uint64      // Row numbers: the last one read by nextItem, and the last one in the group.
}

type readRow struct {
	row   table.Row
	err   error
	cells []string
}

// Open reads the start of a file and maps its columns. It passes on errors from table.Open and Map.
func Open(in io.Reader, name string, form table.Options, kind Kind, choices Choices) (*File, error) {
	form.Earlier, form.Each = choices.Earlier, kind == Signals
	form.DetectGuards = form.DetectGuards && !choices.LiteralIDs
	r, err := table.Open(in, name, form)
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(r.Describe().Format, "json") && isExportHeader(r.Peek()) {
		return nil, columnError(`this file was written by "tidalctl export" and is not a table; load it with "tidalctl import export FILE"`)
	}
	m, err := Map(r, kind, choices)
	if err != nil {
		return nil, err
	}

	f := &File{Mapping: m, reader: r, detectsGuards: form.DetectGuards && r.Describe().Delimiter != ""}
	f.keepDistinctIDs()
	if kind == Items && r.Describe().Delimiter != "" {
		m.woo = wooColumnsOf(r.Describe().Columns)
	}
	return f, nil
}

// isExportHeader reports whether row is the header line of a tidalctl export. It ignores unknown fields,
// since later releases may add some.
func isExportHeader(row map[string]string) bool {
	_, hasID := row["id"]
	_, err := time.Parse(time.RFC3339, row["at"])
	return row["kind"] == "export" && row["version"] != "" && err == nil && !hasID
}

// Form describes the file's format and columns.
func (f *File) Form() table.Description { return f.reader.Describe() }

// KeepTypes sets column types to match previously imported values (see table.Reader.KeepType). It must be
// called before any rows are read.
func (f *File) KeepTypes(types map[string]table.Type) {
	for name, t := range types {
		f.reader.KeepType(name, t)
	}
}

// BrokenEnd calls table.Reader.BrokenEnd.
func (f *File) BrokenEnd() int { return f.reader.BrokenEnd() }

// SawWrappers reports whether the first rows contain MongoDB Extended JSON values.
func (f *File) SawWrappers() bool { return f.reader.SawWrappers() }

// WrapperPaths calls table.Reader.WrapperPaths.
func (f *File) WrapperPaths() []string { return f.reader.WrapperPaths() }

// KeepWrappers calls table.Reader.KeepWrappers. It must be called before any rows are read.
func (f *File) KeepWrappers() { f.reader.KeepWrappers() }

// HasNotSet reports whether Choices.NotSetIsID would affect any row read so far.
func (f *File) HasNotSet() bool { return f.hasNotSet }

// HasDecodedIDs reports whether Choices.LiteralIDs could affect any row read so far.
func (f *File) HasDecodedIDs() bool { return f.hasDecodedIDs }

// DiffersFromBefore reports whether Choices.AsBefore could change the signals of the file that s describes.
func (f *File) DiffersFromBefore(s *Survey) bool {
	inheritsUnrated := f.choices.Unrated == nil && s.unrated > 0
	return f.likelySignal || inheritsUnrated || s.limitIgnoresSentinels
}

func (f *File) next() (table.Row, error) {
	if len(f.ahead) == 0 {
		f.cells = nil
		return f.read()
	}
	r := f.ahead[0]
	f.ahead, f.cells = f.ahead[1:], r.cells
	return r.row, r.err
}

// read returns the file's next row. If events list their items in an array, it skips events that have none,
// such as page views.
func (f *File) read() (table.Row, error) {
	for {
		row, err := f.reader.Next()
		f.checkQuotations(row)
		if f.Kind == Signals {
			f.noteFormerIDs(row)
		}
		if err != nil || f.Kind != Signals || !table.Repeats(f.Columns[Item]) || f.filled(row, Item) {
			return f.woo.withParent(row), err
		}
		f.itemless++
	}
}

// lastCells returns the cells of the row that next has just returned.
func (f *File) lastCells() []string {
	if f.cells != nil {
		return f.cells
	}
	return f.reader.Cells()
}

// sampleReach is the maximum number of rows that Sample examines.
const sampleReach = 100

// Sample returns up to n importable rows from the start of the file, without consuming them. It may be called
// only once, before any other method that reads rows.
func (f *File) Sample(n int) (rows []table.Row, _ error) {
	for len(rows) < n && len(f.ahead) < sampleReach {
		row, err := f.read()
		row = row.Clone()
		f.ahead = append(f.ahead, readRow{row: row, err: err})
		if err == nil {
			f.ahead[len(f.ahead)-1].cells = f.reader.Cells()
			err = f.check(row)
		}
		switch _, refused := errors.AsType[*table.RowError](err); {
		case err == nil:
			rows = append(rows, row)
		case errors.Is(err, io.EOF):
			return rows, nil
		case !refused:
			return nil, err
		}
	}
	return rows, nil
}

// Lines converts the rows into lines for POST /ingest?attrs=nested, passing invalid rows to refuse. Values
// are normalized, so the same data produces the same lines in any file format.
func (f *File) Lines(types Types, refuse func(Refusal) error) iter.Seq2[load.Line, error] {
	return f.lines(types, refuse, func() {})
}

// lines is like Lines, but also calls skipped for each row that is rejected or omitted.
func (f *File) lines(types Types, refuse func(Refusal) error, skipped func()) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		e := newEncoder(f.Mapping, types)
		for {
			row, err := f.nextFinal()
			var text []byte
			if err == nil {
				text, err = e.line(row)
			}
			if err == nil {
				if !yield(load.Line{Text: text, Number: uint64(row.Line), Raw: row.Raw}, nil) {
					return
				}
				continue
			}
			if bad, ok := errors.AsType[*table.RowError](err); ok {
				skipped()
				if bad.LeftOut {
					continue
				}
				err = refuse(Refusal{Line: bad.Line, Reason: bad.Reason, Row: bad.Raw})
			}
			if err != nil {
				if !errors.Is(err, io.EOF) {
					yield(load.Line{}, err)
				}
				return
			}
		}
	}
}

// Signals iterates over the signals that Lines would accept. Their timestamps are zero if the file has none.
func (f *File) Signals(types Types) iter.Seq2[client.Signal, error] {
	return func(yield func(client.Signal, error) bool) {
		e := newEncoder(f.Mapping, types)
		for {
			row, err := f.next()
			if err == nil {
				_, err = e.line(row)
			}
			if _, refused := errors.AsType[*table.RowError](err); refused {
				continue
			}
			if err != nil {
				if !errors.Is(err, io.EOF) {
					yield(client.Signal{}, err)
				}
				return
			}

			ev, _ := f.event(row) // e.line has already validated the row.
			signal, weight := types.of(ev)
			if !yield(client.Signal{Item: string(ev.item), Type: signal, User: string(ev.user), Weight: weight, Time: ev.at}, nil) {
				return
			}
		}
	}
}
