package importer

import (
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/data/table/formula"
)

// Refusal is a row that was not imported.
type Refusal struct {
	Line   int    `json:"line"` // 1-based line in the file
	Reason string `json:"reason"`
	Row    string `json:"row"` // the original text
}

// firstRefusals is the number of refusals that are kept for the summary.
const firstRefusals = 5

// RefusedFile collects rejected rows in a CSV file. It has line and reason columns followed by the imported
// file's columns, so the rows can be corrected and imported from it. A JSON object is written as one cell.
// The file is created on the first rejection, so a clean import leaves none.
type RefusedFile struct {
	// Path is the file to write, and is updated if another name is used. Unless Replace is set, a numeric
	// suffix is added to avoid overwriting an existing file, and the temporary directory is used if Path's
	// directory is not writable.
	Path    string
	Replace bool
	// Out, if not nil, receives the rows instead of a file, and Path is only its display name. If Terminal is
	// set, no control characters are written to it.
	Out      io.Writer
	Terminal bool
	// KeepAll collects all rows in First, including rows passed to AddEarlier, instead of writing them.
	KeepAll bool
	// Form is the format of the imported file.
	Form table.Description

	// Count and Earlier count the calls to Add and AddEarlier. First holds the added rows with the lowest
	// line numbers.
	Count, Earlier uint64
	First          []Refusal

	mu   sync.Mutex
	file *os.File
	csv  *csv.Writer
}

// Add appends a refusal. It is safe for concurrent use.
func (f *RefusedFile) Add(r Refusal) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	// The cluster's rejections arrive after local rejections of later rows, so First must be re-sorted.
	f.Count++
	if !f.KeepAll {
		f.First = append(f.First, r)
		f.sortFirst()
		f.First = f.First[:min(len(f.First), firstRefusals)]
	}
	return f.append(r)
}

// REQUIRES: f.mu is held.
func (f *RefusedFile) sortFirst() {
	slices.SortStableFunc(f.First, func(a, b Refusal) int { return cmp.Compare(a.Line, b.Line) })
}

// AddEarlier appends a row that the cluster rejected during an earlier import, which may have exited before
// receiving the response. It is safe for concurrent use.
func (f *RefusedFile) AddEarlier(r Refusal) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.Earlier++
	return f.append(r)
}

// REQUIRES: f.mu is held.
func (f *RefusedFile) append(r Refusal) error {
	if f.KeepAll {
		f.First = append(f.First, r)
		return nil
	}

	if f.csv == nil {
		if err := f.begin(); err != nil {
			return err
		}
	}
	return f.write(append([]string{strconv.Itoa(r.Line), r.Reason}, f.cells(r.Row)...))
}

// cells splits row into cells. A row with malformed quoting is kept as a single cell.
func (f *RefusedFile) cells(row string) []string {
	if f.Form.Delimiter == "" {
		return []string{row}
	}
	cells := f.Form.Split(row)
	if cells == nil {
		cells = []string{row}
	}
	return append(cells, make([]string, max(0, len(f.Form.Columns)-len(cells)))...)
}

// write is unbuffered, because if the import is killed, the cluster may not report a rejected signal again
// when it is resumed.
func (f *RefusedFile) write(cells []string) error {
	for i := range cells {
		cells[i] = inert(cells[i])
		if f.Terminal {
			cells[i] = words.Clean(cells[i], false)
		}
	}
	return f.csv.WriteAll([][]string{cells})
}

// open opens f.Path. If flags include O_EXCL and the file exists, it tries numeric suffixes until it finds an
// unused name.
func (f *RefusedFile) open(flags int) (err error) {
	stem := strings.TrimSuffix(f.Path, ".csv")
	for n := 2; ; n++ {
		f.file, err = os.OpenFile(f.Path, flags, 0o600)
		if !errors.Is(err, os.ErrExist) {
			return err
		}
		f.Path = stem + "-" + strconv.Itoa(n) + ".csv"
	}
}

func (f *RefusedFile) create() (err error) {
	flags := os.O_WRONLY | os.O_CREATE | os.O_EXCL
	if f.Replace {
		flags = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	}
	err = f.open(flags)

	// A container's working directory is often not writable.
	if isForbidden := errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS); isForbidden && !f.Replace {
		f.Path = filepath.Join(os.TempDir(), filepath.Base(f.Path))
		err = f.open(flags)
	}
	return err
}

// begin creates the file, unless f.Out is set, and writes the header.
func (f *RefusedFile) begin() error {
	out := f.Out
	if out == nil {
		if err := f.create(); err != nil {
			return err
		}
		out = f.file
	}

	// The output is UTF-8. Without a byte order mark, a spreadsheet or a rerun with the same --encoding would
	// misread it as the input's encoding.
	if f.Form.Encoding != "" && f.Form.Encoding != "utf-8" {
		if _, err := io.WriteString(out, "\ufeff"); err != nil {
			return err
		}
	}

	f.csv = csv.NewWriter(out)
	if f.Form.Delimiter == "" {
		return f.write([]string{"line", "reason", "row"})
	}
	f.csv.Comma = rune(f.Form.Delimiter[0])
	header := []string{"line", "reason"}
	for _, c := range f.Form.Columns {
		header = append(header, c.Name)
	}
	return f.write(header)
}

// Close sorts f.First and closes the file, if one was created.
func (f *RefusedFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.sortFirst()
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

// ListsRefusedRows reports whether f was written by a RefusedFile.
func (f *File) ListsRefusedRows() bool {
	return len(f.columns) > 2 && f.columns[0] == "line" && f.columns[1] == "reason"
}

var number = regexp.MustCompile(`^[+-][0-9.]+(?:[eE][+-]?[0-9]+)?$`)

// inert protects cell against spreadsheet formula injection. Numbers are left unchanged.
func inert(cell string) string {
	if number.MatchString(cell) {
		return cell
	}
	return formula.Guard(cell)
}
