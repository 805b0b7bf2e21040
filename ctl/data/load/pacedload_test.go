package load_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Deletions are short lines that take a large cluster long. A request that has timed out must not be repeated at its full size.
func TestRun_SendsLessAfterARequestHasTimedOut(t *testing.T) {
	const lines, mostInTime, refusedLine = 2500, 1000, 2400
	line := func(n int) string { return fmt.Sprintf(`{"kind":"delete","item":"i%d"}`, n) }

	var mu sync.Mutex
	var applied []string
	var sizes []int // of the requests that were applied, in bytes
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		body, _ := io.ReadAll(r.Body)
		got := strings.Fields(string(body))
		if len(got) > mostInTime {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusGatewayTimeout)
			_ = json.NewEncoder(w).Encode(api.NewProblem(api.CodeOutcomeUnknown, "too slow"))
			return
		}

		mu.Lock()
		defer mu.Unlock()
		applied = append(applied, got...)
		sizes = append(sizes, len(body))
		ack := api.Ack{Acked: uint64(len(got))}
		if i := slices.Index(got, line(refusedLine)); i >= 0 {
			ack.Refused = []api.LineRefusal{{Line: uint64(i + 1), Code: api.CodeBadRequest}}
		}
		w.Header().Set("Content-Type", api.NDJSONType)
		_ = json.NewEncoder(w).Encode(ack)
		_, _ = io.WriteString(w, `{"done":true}`+"\n")
	}))
	defer member.Close()

	var want []string
	var refused []uint64
	job := load.Job{Refused: func(r load.Refusal) error {
		refused = append(refused, r.Number)
		return nil
	}}
	result, err := load.Run(t.Context(), connect(t, member.URL), job, func(yield func(load.Line, error) bool) {
		for n := 1; n <= lines && yield(load.Line{Text: []byte(line(n)), Number: uint64(n)}, nil); n++ {
			want = append(want, line(n))
		}
	})

	mu.Lock()
	defer mu.Unlock()
	if err != nil || result.Lines != lines || !slices.Equal(applied, want) || !slices.Equal(refused, []uint64{refusedLine}) {
		t.Errorf("the load came to %+v, %v; the member got %d lines, and refused %v", result, err, len(applied), refused)
	}

	// However slow the machine is, the first responses let the size grow.
	const aboveFirst = 12 << 10
	if !slices.ContainsFunc(sizes, func(size int) bool { return size > aboveFirst }) {
		t.Errorf("the requests have %v bytes, and do not grow", sizes)
	}
}
