package importer

import (
	"bytes"
	"errors"
	"io"
	"iter"

	"github.com/tidaldb/tidal/ctl/importer/table"
	"github.com/tidaldb/tidal/ctl/load"
)

// File is one pass over the rows of a file.
type File struct {
	*Mapping
	reader *table.Reader
	ahead  []readRow // Sample has read these rows, and next has not returned them yet.
}

type readRow struct {
	row table.Row
	err error
}

// Open reads the beginning of a file and finds its columns. The errors are those of table.Open and Map.
func Open(in io.Reader, name string, form table.Options, kind Kind, choices Choices) (*File, error) {
	r, err := table.Open(in, name, form)
	if err != nil {
		return nil, err
	}
	m, err := Map(r, kind, choices)
	if err != nil {
		return nil, err
	}
	return &File{Mapping: m, reader: r}, nil
}

// Form reports how the file is read.
func (f *File) Form() table.Description { return f.reader.Describe() }

func (f *File) next() (table.Row, error) {
	if len(f.ahead) == 0 {
		return f.reader.Next()
	}
	r := f.ahead[0]
	f.ahead = f.ahead[1:]
	return r.row, r.err
}

// sampleReach is the number of rows in which Sample looks for good ones.
const sampleReach = 100

// Sample returns up to n of the first rows that can be imported, and the first row before them that cannot. It does not
// consume them. Call it once, before Survey and Lines.
func (f *File) Sample(n int) (rows []table.Row, bad *table.RowError, _ error) {
	for len(rows) < n && len(f.ahead) < sampleReach {
		row, err := f.reader.Next()
		row = row.Clone()
		f.ahead = append(f.ahead, readRow{row, err})
		if err == nil {
			err = f.check(row)
		}
		switch refused, ok := errors.AsType[*table.RowError](err); {
		case err == nil:
			rows = append(rows, row)
		case errors.Is(err, io.EOF):
			return rows, bad, nil
		case !ok:
			return nil, nil, err
		case bad == nil:
			bad = refused
		}
	}
	return rows, bad, nil
}

// Lines returns the rows as lines of POST /ingest?attrs=nested, and passes those that cannot be imported to refuse. A line
// depends on the values of its row and not on their spelling, so every saved form of a file has the same lines.
func (f *File) Lines(types Types, refuse func(Refusal) error) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		e := newEncoder(f.Mapping, types)
		for {
			row, err := f.next()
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

// LikelyLists returns the attributes that stay text although most of these rows have a value such as Drama|Crime.
func (f *File) LikelyLists(rows []table.Row) (columns []string) {
	for _, c := range f.Form().Columns {
		n := 0
		for _, row := range rows {
			if field := row.Field(c.Name); field != nil && field.JSON[0] == '"' && bytes.ContainsRune(field.Text, '|') {
				n++
			}
		}
		if f.Kind == Items && c.Name != f.Columns[ID] && 2*n > len(rows) {
			columns = append(columns, c.Name)
		}
	}
	return columns
}
