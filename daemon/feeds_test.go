package daemon

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// feed reads the changes that a member has after a position, as they came, and the position after them.
func (r *regions) feed(name, after string) (lines []string, next string) {
	r.t.Helper()
	st, body := request(r.t, "GET", "http://"+r.at[name].http+"/feeds/default/events?limit=4096&after="+after, "")
	if st != http.StatusOK {
		r.t.Fatalf("feed of %s after %q: %d %s", name, after, st, body)
	}
	for line := range strings.Lines(body) {
		var c api.Change
		if err := json.Unmarshal([]byte(line), &c); err != nil {
			r.t.Fatalf("%s: %v", line, err)
		}
		if next = c.ID; !c.IsMessage() {
			lines = append(lines, line)
		}
	}
	return lines, next
}

// Every member has the same feed, in which each change is once; a member that stops says so to its readers, and after a
// restart it continues where they were.
func TestFeeds_AreTheSameOnEveryMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	_, others := r.leader()
	_, start := r.feed(others[0], "")
	var index string
	for i := range 10 {
		at := r.names[i%3]
		r.must(at, "POST", "/items", fmt.Sprintf(`[{"id":"a%d"},{"id":"b%d"}]`, i, i), nil)
		for range 2 { // the second one is a repetition
			index = r.must(at, "POST", "/signals", fmt.Sprintf(`[{"item":"a%d","signal":"view","key":"k%d"}]`, i, i), nil).Get(api.HeaderIndex)
		}
	}
	for _, name := range r.names {
		r.must(name, "GET", "/items/a0?min_index="+index, "", nil)
	}
	want, next := r.feed(r.names[0], start)
	if len(want) != 30 {
		t.Errorf("%d changes, want 30:\n%s", len(want), strings.Join(want, ""))
	}
	for _, name := range r.names[1:] {
		if got, _ := r.feed(name, start); !slices.Equal(got, want) {
			t.Errorf("%s has\n%swant\n%s", name, strings.Join(got, ""), strings.Join(want, ""))
		}
	}

	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+r.at[others[0]].http+"/feeds/default/events?follow=true&after="+next, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	stream, err := httpClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	r.stops[others[0]]()
	rest, err := io.ReadAll(stream.Body)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(rest)), "\n")
	var end api.Change
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &end); err != nil || end.Kind != api.KindEnd || !end.Problem.Retryable {
		t.Errorf("the last line of a member that stops is %s", rest)
	}
	r.must(others[1], "POST", "/items", `{"id":"c"}`, nil)
	r.start(others[0])
	r.agree()
	r.until("the change made meanwhile", func() error {
		if got, _ := r.feed(others[0], end.ID); len(got) != 1 || !strings.Contains(got[0], `"item":"c"`) {
			return fmt.Errorf("changes after %s: %v", end.ID, got)
		}
		return nil
	})
}
