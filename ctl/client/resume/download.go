package resume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"
)

// A download gives up after maxFailures consecutive failures with no new data. The delay between attempts
// starts at firstPause and doubles each time.
const (
	maxFailures = 6
	firstPause  = 100 * time.Millisecond
)

// Download is a file that is requested through a Transport, and whose contents do not change.
type Download struct {
	// Request asks for the file from a byte offset on. It returns the offset at which the body begins, which is 0 if the server
	// ignores ranges.
	Request func(ctx context.Context, offset int64) (body io.ReadCloser, start int64, err error)
	// Transient reports whether a failed Request is worth retrying. Leave it nil if Request does its own
	// retries.
	Transient func(error) bool
}

// Open returns a reader for the file. The reader resumes after stalls and broken connections for as long as
// it keeps making progress. When it gives up, it returns the last attempt's error, ErrStalled or
// context.Cause(ctx).
func (d Download) Open(ctx context.Context) (io.ReadCloser, error) {
	ctx, op := begin(ctx)
	r := &reader{Download: d, ctx: ctx, op: op}
	if err := r.request(); err != nil {
		op.end(nil)
		return nil, err
	}
	return r, nil
}

type reader struct {
	Download
	ctx context.Context
	op  *operation

	body     io.ReadCloser // nil if no response is open
	offset   int64         // how many bytes Read has returned
	skip     int64         // how many bytes of body precede offset
	failures int           // since offset last grew
	err      error         // ends the download
}

func (r *reader) request() error {
	for {
		body, start, err := r.Request(r.ctx, r.offset)
		if err == nil {
			r.body, r.skip = body, r.offset-start
			return nil
		}
		if r.Transient == nil || !r.Transient(err) {
			return explain(r.ctx, err)
		}
		if err := r.pause(err); err != nil {
			return err
		}
	}
}

// pause waits before retrying after failure, or returns an error if the download should give up.
func (r *reader) pause(failure error) error {
	r.failures++
	if r.failures >= maxFailures {
		return fmt.Errorf("the transfer failed %d times at byte %d: %w", r.failures, r.offset, failure)
	}
	select {
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	case <-time.After(firstPause << (r.failures - 1)):
		return nil
	}
}

func (r *reader) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && r.err == nil {
		if r.body == nil {
			r.err = r.request()
			continue
		}
		n, err = r.readBody(p)
		if n > 0 {
			r.offset, r.failures = r.offset+int64(n), 0
			r.op.stalls.Store(0)
		}
		if errors.Is(err, io.EOF) {
			r.err = io.EOF
		} else if err != nil {
			_ = r.body.Close() // It has failed already.
			r.body, r.err = nil, r.pause(err)
		}
	}
	return n, r.err
}

func (r *reader) readBody(p []byte) (int, error) {
	if r.skip > 0 {
		if _, err := io.CopyN(io.Discard, r.body, r.skip); err != nil {
			return 0, err
		}
		r.skip = 0
	}
	return r.body.Read(p)
}

func (r *reader) Close() error {
	defer r.op.end(nil)
	body := r.body
	r.body, r.err = nil, fs.ErrClosed
	if body == nil {
		return nil
	}
	return body.Close()
}
