package data

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/bench"
)

// accepting is a transport that acknowledges every write after a millisecond.
type accepting struct{}

func (accepting) RoundTrip(*http.Request) (*http.Response, error) {
	<-time.After(time.Millisecond)
	return &http.Response{StatusCode: http.StatusNoContent, Body: io.NopCloser(strings.NewReader(""))}, nil
}

func TestBench_PrintsARowAnEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		io, out, _ := iostreams.Test()
		o := &benchOptions{
			Target: func() ([]string, string, error) { return []string{"http://127.0.0.1:9501"}, "", nil },
			IO:     io, Out: &output.Printer{Out: io.Out, Format: output.Format{Name: output.JSON}},
			Load: bench.Options{Op: bench.OpSignals, Clients: 2, For: 100 * time.Millisecond, Ack: "quorum", Keys: "uniform", Space: 3, Transport: accepting{}},
		}
		if err := runBench(t.Context(), o); err != nil {
			t.Fatalf("runBench = %v", err)
		}
		var doc struct {
			Schema string      `json:"schema"`
			Rows   []bench.Row `json:"rows"`
		}
		if err := json.Unmarshal(out.Bytes(), &doc); err != nil || doc.Schema != "tidalctl.bench/v1" || len(doc.Rows) != 1 || doc.Rows[0].Operations == 0 {
			t.Errorf("printed %s, %v", out, err)
		}
	})
}

func TestBench_InterruptedDoesNotDenyItsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		io, _, _ := iostreams.Test()
		o := &benchOptions{
			Target: func() ([]string, string, error) { return []string{"http://127.0.0.1:9501"}, "", nil }, IO: io,
			Load: bench.Options{Op: bench.OpSignals, Clients: 2, For: time.Minute, Ack: "quorum", Keys: "uniform", Space: 3, Transport: accepting{}},
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if f := ctl.Explain(runBench(ctx, o), ctl.ImpactChange); !strings.Contains(f.State, "acknowledged writes remain") {
			t.Errorf("%s: %s", f.What, f.State)
		}
	})
}

// If no write succeeds, there is no measurement, and the exit code says so.
func TestBench_ExitOfNothing(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		sum  bench.Row
		exit int
	}{
		{bench.Row{Operations: 7, Errors: 3, ByError: map[string]uint64{"connection": 3}}, 0},
		{bench.Row{}, 0},
		{bench.Row{Errors: 3, ByError: map[string]uint64{"connection": 3}}, exitcode.Unreachable},
		{bench.Row{Errors: 3, ByError: map[string]uint64{"connection": 2, "no_leader": 1}}, exitcode.Failed},
	} {
		exit := 0
		if e, ok := errors.AsType[*ctl.ConditionError](measured(bench.Report{Rows: []bench.Row{{}, tc.sum}})); ok {
			exit = e.Exit
		}
		if exit != tc.exit {
			t.Errorf("%+v: exit %d, want %d", tc.sum, exit, tc.exit)
		}
	}
}

func TestBench_RefusesWhatCannotBe(t *testing.T) {
	o := &benchOptions{
		Target: func() ([]string, string, error) { return []string{"http://127.0.0.1:1"}, "", nil },
		Load:   bench.Options{Op: "singals"},
	}
	err := runBench(context.Background(), o)
	if _, ok := err.(*cmderr.UsageError); !ok {
		t.Errorf("runBench = %v, want a usage error", err)
	}
}
