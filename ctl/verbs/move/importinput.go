package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// tableInput is an import's input file, which is read in several passes.
type tableInput struct {
	name string
	size int64 // -1 while it is unknown

	file   *os.File       // nil for standard input
	stream *io.PipeReader // nil for a regular file
	spool  *os.File       // a temporary copy of stream, for later passes
}

// moreInput describes the wait on an idle pipe in progress messages.
const moreInput = "more input from the pipe"

// openTableInput opens a path, or standard input for "-".
func openTableInput(ctx context.Context, f *kit.Factory, path string) (*tableInput, error) {
	input, err := f.IO.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, &cmderr.NotFoundError{Kind: "file", Name: path}
	} else if err != nil {
		return nil, err
	}

	in := &tableInput{name: input.Name, size: -1, file: input.File}
	if size, isRegular := input.Size(); isRegular {
		in.size = size // Both passes end here, even if the file grows.
		return in, nil
	}

	source := input.Reader
	if input.Typed {
		f.Note("reading from the terminal; end with Ctrl-D")
	} else {
		source = waits.Reader(ctx, source, moreInput)
	}

	// Reads from standard input cannot be interrupted, but reads from an io.Pipe can.
	r, w := io.Pipe()
	in.stream = r
	go func() { // runs until EOF, the first write after close, or process exit
		_, err := io.Copy(w, source)
		w.CloseWithError(err)
	}()
	return in, nil
}

// first returns a reader for the first pass. A stream is spooled to a temporary file as it is read.
func (in *tableInput) first() (_ io.Reader, err error) {
	if in.stream == nil {
		return io.NewSectionReader(in.file, 0, in.size), nil
	}
	in.spool, err = os.CreateTemp("", "tidalctl-import-")
	if err != nil {
		return nil, fmt.Errorf("keep a copy of %s: %w", in.name, err)
	}
	_ = os.Remove(in.spool.Name()) // On systems that cannot remove an open file, close removes it.
	return io.TeeReader(in.stream, in.spool), nil
}

// second returns a reader for a later pass. The first pass must have read to EOF.
func (in *tableInput) second() (_ io.Reader, err error) {
	if in.spool == nil {
		return io.NewSectionReader(in.file, 0, in.size), nil
	}
	in.size, err = in.spool.Seek(0, io.SeekCurrent)
	return io.NewSectionReader(in.spool, 0, in.size), err
}

// is reports whether path refers to the input file.
func (in *tableInput) is(path string) bool {
	other, err := os.Stat(path)
	if err != nil || in.file == nil {
		return false
	}
	info, err := in.file.Stat()
	return err == nil && os.SameFile(info, other)
}

// interrupt unblocks any pending read from the stream.
func (in *tableInput) interrupt() {
	if in.stream != nil {
		_ = in.stream.Close() // It never fails.
	}
}

// close releases the files. Nothing that was written to them is needed any longer, so errors do not matter.
func (in *tableInput) close() {
	in.interrupt()
	if in.file != nil {
		_ = in.file.Close()
	}
	if in.spool != nil {
		_ = in.spool.Close()
		_ = os.Remove(in.spool.Name())
	}
}

// tableMeter is a reader that displays the progress of a pass over the file, once start has been called.
// Reads fail after ctx is cancelled.
type tableMeter struct {
	ctx  context.Context
	r    io.Reader
	size int64 // r's length in bytes, before any decompression, or -1 if unknown
	// total is the number of rows, or 0 if unknown. Rows measure progress better than bytes, because the
	// reader runs ahead of the cluster.
	total uint64
	// failed is set after an I/O error or cancellation, as opposed to a parse error.
	failed bool

	meter *kit.Meter // nil until start
	bytes uint64
}

func (m *tableMeter) Read(b []byte) (int, error) {
	n, err := m.r.Read(b)
	if m.ctx.Err() != nil {
		n, err = 0, context.Cause(m.ctx)
	}
	m.failed = m.failed || err != nil && !errors.Is(err, io.EOF)
	m.bytes += uint64(n)
	if m.meter != nil && m.total == 0 {
		m.meter.Update(kit.Work{Done: m.bytes, Total: uint64(max(m.size, 0))})
	}
	return n, err
}

// start turns on the progress display. It must not be called concurrently with Read.
func (m *tableMeter) start(f *kit.Factory, phase string) { m.meter = f.Meter(phase, showEvery) }

// settled updates the display with the rows that the cluster has accepted or rejected, including in earlier
// imports.
func (m *tableMeter) settled(so load.Result) {
	m.meter.Update(kit.Work{Unit: "rows", Done: so.Lines, Total: m.total, Earlier: so.Skipped})
}

// clear erases the progress line. The next update redraws it.
func (m *tableMeter) clear() { m.meter.Clear() }
