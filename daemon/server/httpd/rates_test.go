package httpd

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestRates_AdmitABurstAndThenTheRate(t *testing.T) {
	t.Parallel()
	r := rates{perSecond: map[string]int{"page": 10}, paid: map[string]time.Time{}}
	now, admitted := time.Unix(1e9, 0), 0
	for range 3000 {
		if err := r.admit("backend", now); err != nil {
			t.Fatalf("a key without a rate: %v", err)
		}
		if err := r.admit("page", now); err == nil {
			admitted++
		} else if ms := api.ProblemOf(err).RetryAfterMS; ms < 1 || ms > 101 {
			t.Fatalf("retry after %d ms, want the time until the next request is due", ms)
		}
		now = now.Add(time.Millisecond)
	}
	if want := 10 + 29; admitted != want {
		t.Errorf("%d requests were admitted in 3 s, want %d", admitted, want)
	}
}
