package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/waits"
)

// tableInput is the file of an import. It is read more than once.
type tableInput struct {
	name string
	size int64 // -1 while it is unknown

	file   *os.File       // nil for standard input
	stream *io.PipeReader // nil for a regular file
	spool  *os.File       // the copy of a stream that is read twice
}

// moreInput is what a command waits for while the writer of a pipe sends nothing.
const moreInput = "more input from the pipe"

// openTableInput opens a path, or standard input for "-".
func openTableInput(ctx context.Context, f *kit.Factory, path string) (*tableInput, error) {
	input, err := f.IO.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, &ctl.NotFoundError{Kind: "file", Name: path}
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

	// A read of standard input cannot be interrupted, but a read of a pipe can.
	r, w := io.Pipe()
	in.stream = r
	go func() { // It ends with its input, at its first write after close, or with the process.
		_, err := io.Copy(w, source)
		w.CloseWithError(err)
	}()
	return in, nil
}

// first returns the bytes for the first pass. A stream is copied to a temporary file as it is read.
func (in *tableInput) first() (_ io.Reader, err error) {
	if in.stream == nil {
		return io.NewSectionReader(in.file, 0, in.size), nil
	}
	in.spool, err = os.CreateTemp("", "tidalctl-import-")
	if err != nil {
		return nil, fmt.Errorf("keep a copy of %s: %w", in.name, err)
	}
	_ = os.Remove(in.spool.Name()) // Where an open file cannot be removed, close does it.
	return io.TeeReader(in.stream, in.spool), nil
}

// second returns the bytes again, after the first pass has read them all.
func (in *tableInput) second() (_ io.Reader, err error) {
	if in.spool == nil {
		return io.NewSectionReader(in.file, 0, in.size), nil
	}
	in.size, err = in.spool.Seek(0, io.SeekCurrent)
	return io.NewSectionReader(in.spool, 0, in.size), err
}

// is reports whether path names the input.
func (in *tableInput) is(path string) bool {
	other, err := os.Stat(path)
	if err != nil || in.file == nil {
		return false
	}
	info, err := in.file.Stat()
	return err == nil && os.SameFile(info, other)
}

// interrupt ends a read that waits for a stream.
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

// tableMeter shows how far a pass over a file is, once it is started. Its reads fail when ctx has ended.
type tableMeter struct {
	ctx  context.Context
	r    io.Reader
	size int64 // of the bytes that r has, which may be compressed; -1: unknown
	// total is the number of rows, or 0 if it is unknown. It is the better measure, because the reader is ahead of the cluster.
	total uint64
	// failed is set after a read has failed, for a reason other than the content.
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

// start begins to show the progress. No read may run at the same time.
func (m *tableMeter) start(f *kit.Factory, phase string) { m.meter = f.Meter(phase, showEvery) }

// settled sets the rows that the cluster has decided, in this import or in an earlier one.
func (m *tableMeter) settled(so load.Result) {
	m.meter.Update(kit.Work{Unit: "rows", Done: so.Lines, Total: m.total, Earlier: so.Skipped})
}

// clear removes a redrawn line. The next update draws it again.
func (m *tableMeter) clear() { m.meter.Clear() }
