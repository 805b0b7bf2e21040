package journal

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// refusals returns the events of j as "key code requests", and the sum of their requests.
func refusals(t *testing.T, j *Journal) (lines []string, requests int) {
	t.Helper()
	synctest.Wait()
	all, err := j.After(ID{}, Capacity)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range all {
		f := e.Fact.(RequestRefused)
		lines, requests = append(lines, fmt.Sprint(e.KeyName, " ", f.Code, " ", f.Requests)), requests+f.Requests
	}
	return lines, requests
}

func TestAudit_CountsByKeyAndCode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		j := New(Options{})
		a := NewAudit(j)
		defer a.Close()
		for range 1000 {
			a.Refused("app", RequestRefused{Code: api.CodeNotAllowed})
		}
		a.Refused("other", RequestRefused{Code: api.CodeNotAllowed})
		a.Refused("app", RequestRefused{Code: api.CodeNotYourCluster})
		want := []string{"app not_allowed 1", "other not_allowed 1", "app not_your_cluster 1"}
		if got, _ := refusals(t, j); !slices.Equal(got, want) {
			t.Errorf("immediately: %q, want %q", got, want)
		}
		time.Sleep(lastWindow)
		a.Refused("app", RequestRefused{Code: api.CodeNotAllowed})
		want = append(want, "app not_allowed 999", "app not_allowed 1")
		if got, _ := refusals(t, j); !slices.Equal(got, want) {
			t.Errorf("after a pause: %q, want %q", got, want)
		}
	})
}

// Many keys that are refused all day take bounded memory, leave room in the journal, and are all counted.
func TestAudit_IsBounded(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys, rounds = 3 * maxSubjects, 24 * 60 * 2
		j := New(Options{})
		a := NewAudit(j)
		names := make([]string, keys)
		for i := range names {
			names[i] = fmt.Sprint("key-", i)
		}
		for range rounds {
			for _, name := range names {
				a.Refused(name, RequestRefused{Code: api.CodeNotAllowed})
			}
			time.Sleep(30 * time.Second)
		}
		synctest.Wait()
		if n := len(a.mu.open); n > maxSubjects+1 {
			t.Errorf("%d subjects, want at most %d", n, maxSubjects+1)
		}
		a.Close()
		if _, requests := refusals(t, j); requests != keys*rounds {
			t.Errorf("the events count %d requests, want %d", requests, keys*rounds)
		}
	})
}
