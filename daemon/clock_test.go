package daemon

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// A member whose clock is 10 s ahead is marked in the status of every observer, and each of the others records it
// once. It does not lead, and accepts writes.
func TestClock_ASkewedMemberShows(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	cs, stops := threeBy(t, func(i int) func() time.Time {
		if i == 2 {
			return func() time.Time { return time.Now().Add(10 * time.Second) }
		}
		return time.Now
	})
	defer func() {
		for _, stop := range stops {
			stop()
		}
	}()
	for _, c := range cs {
		skew := map[string]int64{}
		eventually(t, "the skew of c to show on "+c.Name, func() bool {
			var s api.Status
			_, body := request(t, "GET", "http://"+c.HTTPBind+"/cluster/status", "")
			if err := json.Unmarshal([]byte(body), &s); err != nil {
				t.Fatal(err)
			}
			for _, r := range s.Regions {
				if r.ClockSkewMS != nil {
					skew[r.Name] = *r.ClockSkewMS
				}
			}
			var said []string
			for _, r := range s.Health.Reasons {
				if r.Code == "clock_skew" {
					said = append(said, r.Member+": "+r.Detail)
				}
			}
			// Each ping measures again, and one that was delayed is inexact.
			exact := skew["c"] >= 9_000 && skew["c"] <= 11_000 && skew["a"] >= -500 && skew["a"] <= 500
			return exact && len(said) == 1 && strings.HasPrefix(said[0], "c: its clock is ") && strings.Contains(said[0], "ahead of most clocks")
		})
	}
	eventually(t, "another leader than c", func() bool {
		var s api.Status
		_, body := request(t, "GET", "http://"+cs[0].HTTPBind+"/cluster/status", "")
		if err := json.Unmarshal([]byte(body), &s); err != nil {
			t.Fatal(err)
		}
		return s.Leader != nil && *s.Leader != "c"
	})
	eventually(t, "a refusal to promote c", func() bool { // the leader has to know two clocks that agree
		st, b := request(t, "POST", "http://"+cs[0].HTTPBind+"/cluster/promote", `{"region":"c"}`)
		return st == http.StatusConflict && strings.Contains(b, "target_clock_wrong")
	})
	for _, c := range cs {
		eventually(t, c.Name+" to be ready", func() bool { // it may still look for the cluster of the other two
			st, _ := request(t, "GET", "http://"+c.HTTPBind+"/readyz", "")
			return st == http.StatusOK
		})
	}
	for i := range 20 {
		if st, b := request(t, "POST", "http://"+cs[i%3].HTTPBind+"/items", `{"id":"x"}`); st != http.StatusOK && st != http.StatusCreated {
			t.Errorf("POST /items at %s = %d %s", cs[i%3].Name, st, b)
		}
	}
	for _, c := range cs[:2] {
		events := func() (n int) {
			_, body := request(t, "GET", "http://"+c.HTTPBind+"/cluster/events", "")
			all, _ := kinds(t, body)
			for _, kind := range all {
				if kind == "clock_skewed" {
					n++
				}
			}
			return n
		}
		eventually(t, c.Name+" to record a wrong clock", func() bool { return events() > 0 })
		if n := events(); n != 1 {
			t.Errorf("%s recorded a wrong clock %d times, want once", c.Name, n)
		}
	}
}

// eventually waits until f.
func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.After(30 * time.Second); !f(); {
		select {
		case <-poll.C:
		case <-deadline:
			t.Fatalf("waited 30 s for %s", what)
		}
	}
}
