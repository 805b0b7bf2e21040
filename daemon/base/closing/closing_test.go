package closing

import (
	"errors"
	"io"
	"testing"
)

type closer struct{ err error }

func (c closer) Close() error { return c.err }

func TestInto_KeepsBothErrors(t *testing.T) {
	run := func(result, ofClose error) (err error) {
		defer Into(&err, closer{ofClose})
		return result
	}
	if err := run(nil, nil); err != nil {
		t.Errorf("without a failure, the error is %v", err)
	}
	if err := run(nil, io.ErrClosedPipe); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("after a failed Close, the error is %v", err)
	}
	if err := run(io.EOF, io.ErrClosedPipe); !errors.Is(err, io.EOF) || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("after two failures, the error is %v", err)
	}
}
