package transfer

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/table/formula"
)

func TestInert_MarksEveryTabOfALongRun(t *testing.T) {
	const tabs = 30000
	got := formula.Guard(strings.Repeat("\t", tabs) + "- fine")
	if want := "'" + strings.Repeat("\t'", tabs) + "- fine"; got != want {
		t.Errorf("got %d apostrophes, want one at the start and one after each of the %d tabs", strings.Count(got, "'"), tabs)
	}
}

func TestCancelableWriter_WritesNothingAfterTheContextEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out strings.Builder
	w := cancelableWriter{ctx, &out}
	if _, err := w.Write([]byte("before")); err != nil {
		t.Fatal(err)
	}
	cancel()
	if _, err := w.Write([]byte("after")); !errors.Is(err, context.Canceled) || out.String() != "before" {
		t.Errorf("got %v and %q, want context.Canceled and only the first write", err, out.String())
	}
}

func TestCancelableWriter_EndsAWriteThatIsBlocked(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	defer func() { _ = r.Close() }()
	go func() {
		_, _ = r.Read(make([]byte, 1)) // the write has begun, and its rest is never read
		cancel()
	}()
	if _, err := (cancelableWriter{ctx, w}).Write([]byte("row")); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}
