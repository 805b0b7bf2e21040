package table

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
)

// sniffSize is the number of leading bytes used to detect the file format.
const sniffSize = 4096

func sniff(in io.Reader) (*bufio.Reader, []byte, error) {
	b := bufio.NewReaderSize(in, sniffSize)
	head, err := b.Peek(sniffSize)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b, head, explainReadError(err)
}

// unpack decompresses in if it is gzipped. It returns the content, its first bytes, and whether it was
// compressed.
func unpack(in io.Reader) (content io.Reader, head []byte, packed bool, err error) {
	b, head, err := sniff(in)
	packed = err == nil && bytes.HasPrefix(head, []byte("\x1f\x8b"))
	if packed {
		var z *gzip.Reader
		z, err = gzip.NewReader(b)
		if err != nil {
			return nil, nil, true, explainReadError(err)
		}
		b, head, err = sniff(z)
	}
	if err == nil {
		err = foreignFormat(head)
	}
	return b, head, packed, err
}

func explainReadError(err error) error {
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the file is cut off: %w", err)
	case errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader):
		return fmt.Errorf("the compressed file is damaged: %w", err)
	}
	return err
}

// foreignFormat returns an error that identifies common file formats that this package cannot read.
func foreignFormat(head []byte) error {
	const (
		save    = "save the sheet as CSV UTF-8"
		extract = "unpack it, or pipe its content to standard input"
		convert = "convert it to CSV or NDJSON"
	)
	begins := func(s string) bool { return bytes.HasPrefix(head, []byte(s)) }
	has := func(s string) bool { return bytes.Contains(head, []byte(s)) }
	var kind, fix string
	switch zip := begins("PK\x03\x04") || begins("PK\x05\x06"); {
	case zip && (has("[Content_Types].xml") || has("xl/") || has("docProps/")):
		kind, fix = "an Excel workbook (.xlsx)", save
	case zip && has("opendocument"):
		kind, fix = "an OpenDocument file (.ods)", save
	case zip:
		kind, fix = "a zip archive", extract
	case begins("\xd0\xcf\x11\xe0"):
		kind, fix = "an Excel workbook (.xls)", save
	case begins("PAR1") && len(head) > 4 && head[4] < ' ':
		kind, fix = "a Parquet file", convert
	case begins("ARROW1\x00"):
		kind, fix = "an Arrow file", convert
	case begins("\x93NUMPY"):
		kind, fix = "a NumPy array", convert
	case begins("SQLite format 3\x00"):
		kind, fix = "an SQLite database", convert
	case begins("%PDF-"):
		kind, fix = "a PDF document", convert
	case begins("<?xml"), begins("<!DOCTYPE"), begins("<!doctype"), begins("<html"):
		kind, fix = "an XML or HTML document", convert
	case begins("\x28\xb5\x2f\xfd"):
		kind, fix = "compressed with zstd", extract
	case begins("\xfd7zXZ\x00"):
		kind, fix = "compressed with xz", extract
	case begins("BZh") && has("1AY&SY"):
		kind, fix = "compressed with bzip2", extract
	case begins("\x1f\x8b"):
		kind, fix = "compressed twice", extract
	case len(head) > 262 && string(head[257:262]) == "ustar" && head[256] == 0:
		kind, fix = "a tar archive", extract
	default:
		return nil
	}
	return fmt.Errorf("the file is %s; %s", kind, fix)
}

// windowSize is the size of a Reader's input buffer. The look-ahead is limited to the first window, minus its
// last MaxRow bytes.
const windowSize = 4 * MaxRow

// errLookAheadEnds reports that a preview would have to read past the first window.
var errLookAheadEnds = errors.New("end of the look-ahead")

// window is a buffer over the input that always holds a whole row, so the scanners work on slices and can back up.
type window struct {
	in      io.Reader // Nil after the end of the input.
	charset charset   // The encoding that in converts from.
	buf     []byte
	pos     int
	line    int  // The line number at pos.
	afterCR bool // The byte before pos is a carriage return.
	frozen  bool // The buffer belongs to another window and must not change.
}

// preview returns a window that reads the buffered rows without consuming them.
func (w window) preview() window {
	w.frozen = true
	return w
}

// rest returns the unread bytes, refilling the buffer so that it holds either more than a maximum-size row or
// all remaining input. It returns io.EOF at the end.
func (w *window) rest() ([]byte, error) {
	if w.in != nil && len(w.buf)-w.pos <= MaxRow+len("\r\n") {
		if w.frozen {
			return nil, errLookAheadEnds
		}
		if err := w.fill(); err != nil {
			return nil, err
		}
	}
	if w.pos == len(w.buf) {
		return nil, io.EOF
	}
	return w.buf[w.pos:], nil
}

func (w *window) fill() error {
	w.buf, w.pos = w.buf[:copy(w.buf, w.buf[w.pos:])], 0
	for len(w.buf) < windowSize {
		if len(w.buf) == cap(w.buf) {
			w.buf = append(make([]byte, 0, min(windowSize, max(sniffSize, 32*cap(w.buf)))), w.buf...)
		}
		n, err := w.in.Read(w.buf[len(w.buf):cap(w.buf)])
		w.buf = w.buf[:len(w.buf)+n]
		if errors.Is(err, io.EOF) {
			w.in, w.buf = nil, withoutEndMark(w.buf)
			break
		} else if errors.Is(err, encoding.ErrInvalidUTF8) {
			return w.invalidAt(len(w.buf))
		} else if err != nil {
			return explainReadError(err)
		}
	}

	// The other decoders replace invalid bytes with U+FFFD, so only a UTF-8 file may really contain that character.
	if w.charset.name != nameUTF8 {
		if i := bytes.Index(w.buf, []byte("\ufffd")); i >= 0 {
			return w.invalidAt(i)
		}
	}
	return nil
}

// invalidAt returns the error for invalid text at w.buf[i].
func (w window) invalidAt(i int) error {
	w.advance(i - w.pos)
	return &EncodingError{line: w.line, charset: w.charset}
}

// withoutEndMark strips the trailing Ctrl-Z characters that old Windows programs use as an end-of-file marker
// or padding, even if they are on their own line.
func withoutEndMark(b []byte) []byte {
	const ctrlZ = "\x1a"
	text := bytes.TrimRight(b, ctrlZ+"\r\n")
	if !bytes.Contains(b[len(text):], []byte(ctrlZ)) {
		return b
	}
	if end := len(text) + lineEnd(b[len(text):]); end < len(b) {
		return b[:afterLineEnd(b, end)]
	}
	return text
}

// advance consumes n bytes. LF, CRLF and CR each end one line.
func (w *window) advance(n int) {
	if n == 0 {
		return
	}
	b := w.buf[w.pos : w.pos+n]
	w.line += bytes.Count(b, []byte("\n"))
	if returns := bytes.Count(b, []byte("\r")); returns > 0 {
		w.line += returns - bytes.Count(b, []byte("\r\n"))
	}
	if w.afterCR && b[0] == '\n' {
		w.line--
	}
	w.pos, w.afterCR = w.pos+n, b[n-1] == '\r'
}

// skipLine consumes a line of any length.
func (w *window) skipLine() error {
	for {
		b, err := w.rest()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		end := lineEnd(b)
		w.advance(afterLineEnd(b, end))
		if end < len(b) {
			return nil
		}
	}
}

// refuseLongLine consumes a line that exceeds MaxRow and begins with b.
func (w *window) refuseLongLine(b []byte) error {
	refusal := tooLong(w.line, b)
	if err := w.skipLine(); err != nil {
		return err
	}
	return refusal
}

func tooLong(line int, b []byte) *RowError {
	return refuse(line, b[:min(len(b), 1024)], "the row is longer than the limit of 1 MiB")
}

// lineEnd returns the index of the first line ending, or len(b).
func lineEnd(b []byte) int {
	for i, c := range b {
		if c <= '\r' && (c == '\n' || c == '\r') {
			return i
		}
	}
	return len(b)
}

// afterLineEnd returns the index that follows the line ending at i.
func afterLineEnd(b []byte, i int) int {
	if i+1 < len(b) && b[i] == '\r' && b[i+1] == '\n' {
		return i + 2
	}
	return min(i+1, len(b))
}
