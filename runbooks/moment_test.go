package runbooks

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestMistake_OutlastsAnElection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// The first PUT and the first DELETE get no result, and the second DELETE finds that the item is gone.
	codes := map[string][]api.Code{http.MethodPut: {api.CodeNoLeader}, http.MethodDelete: {api.CodeOutcomeUnknown, api.CodeNotFound}}
	asked := map[string]*atomic.Int64{http.MethodPut: {}, http.MethodDelete: {}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		if count := asked[r.Method]; count != nil {
			if n := int(count.Add(1)); n <= len(codes[r.Method]) {
				p := api.NewProblem(codes[r.Method][n-1], "no")
				w.Header().Set("Content-Type", api.ProblemType)
				w.WriteHeader(p.Status)
				_ = json.NewEncoder(w).Encode(p)
				return
			}
		}
		_ = json.NewEncoder(w).Encode(api.Members{Roster: api.Roster{Members: []api.Member{{Name: "a", HTTPAddr: r.Host}}}})
	}))
	defer s.Close()
	c, err := client.New(client.Options{Endpoints: []string{s.URL}})
	if err != nil {
		t.Fatal(err)
	}
	m := &Mistake{Client: c}
	if _, err := m.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.stop()
	m.running.Wait()
	if err := m.delete(t.Context()); err != nil || asked[http.MethodDelete].Load() != mistakes+1 {
		t.Errorf("%v after %d deletions, want %d", err, asked[http.MethodDelete].Load(), mistakes+1)
	}
}

func TestLedger_IsJudgedAgainstTheMoment(t *testing.T) {
	moment := time.Date(2026, 12, 25, 14, 2, 59, 0, time.UTC)
	// Two writes are before the moment, two near it, and two after it.
	offsets := []time.Duration{-2 * time.Second, -time.Second, -clockDoubt / 2, clockDoubt / 2, time.Second, 2 * time.Second}
	for restored, want := range map[string]Count{
		"xx....": {Acknowledged: 2},
		"xxx...": {Acknowledged: 3},
		"xxxx..": {Acknowledged: 4},
		".x....": {Acknowledged: 2, Lost: 1}, // the deletion was restored too
		"x.....": {Acknowledged: 2, Lost: 1},
		"xx.x..": {Acknowledged: 4, Lost: 1},
		"xxxxx.": {Acknowledged: 4, Extra: 1},
		"x?x...": {Acknowledged: 2, Unknown: 1},
	} {
		var entries []entry
		for i, d := range offsets {
			e := entry{sent: moment.Add(d), restored: restored[i] == 'x'}
			if restored[i] != '?' {
				e.acknowledged = e.sent.Add(time.Millisecond)
			}
			entries = append(entries, e)
		}
		got := judgeLedger(entries, moment)
		got.LongestPauseMS = 0
		if got != want {
			t.Errorf("%s: %+v, want %+v", restored, got, want)
		}
	}
}
