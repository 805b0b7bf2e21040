package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// feeder is a member that answers each request for the feed with the next of its streams; then it is gone.
func feeder(name string, asked *[]string, streams ...string) func(*http.Request) (*http.Response, error) {
	roster := teller{name: name, roster: []string{"a", "b"}}
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/feeds/default/events" {
			return roster.answer(r)
		}
		*asked = append(*asked, name+" "+r.URL.Query().Get("after"))
		if len(streams) == 0 {
			return refused(r)
		}
		body := streams[0]
		streams = streams[1:]
		h := http.Header{api.HeaderMember: {name}}
		if code, isProblem := strings.CutPrefix(body, "!"); isProblem {
			h.Set("Content-Type", api.ProblemType)
			p := api.NewProblem(api.Code(code), "no")
			return answer(p.Status, h, fmt.Sprintf(`{"code":%q,"status":%d}`, code, p.Status)), nil
		}

		resp := answer(200, h, "")
		resp.Body = &lasting{lines: slices.Collect(strings.Lines(body)), every: time.Millisecond}
		return resp, nil
	}
}

func item(id string) string {
	return fmt.Sprintf(`{"id":"h-%s-0","kind":"item","item":%q}`+"\n", id, id)
}

func resolved(after, id string, n int) string {
	return fmt.Sprintf(`{"id":"h-%s","kind":"resolved","after":"h-%s","events":%d}`+"\n", id, after, n)
}

// Every change arrives once and in order, whatever becomes of the connections.
func TestFollow(t *testing.T) {
	t.Parallel()
	errEnough := errors.New("enough")
	for _, tc := range []struct {
		name  string
		a, b  []string
		want  string // items and the position of each batch
		asked string
		err   string
	}{
		{"a batch that was cut off comes again from another member",
			[]string{item("1") + resolved("0", "1", 1) + item("2") + `{"id":"h-3`},
			[]string{item("2") + item("3") + resolved("1", "3", 2)},
			"1 h-1, 2 3 h-3", "a h-0, b h-1", "enough"},
		{"a line was lost",
			[]string{item("1") + resolved("0", "2", 2)},
			[]string{item("1") + item("2") + resolved("0", "2", 2) + item("3") + resolved("2", "3", 1)},
			"1 2 h-2, 3 h-3", "a h-0, b h-0", "enough"},
		{"a resolved line was lost",
			[]string{item("1") + resolved("0", "1", 1) + item("3") + resolved("2", "3", 1)},
			[]string{item("2") + item("3") + resolved("1", "3", 2)},
			"1 h-1, 2 3 h-3", "a h-0, b h-1", "enough"},
		{"the member stops", []string{`{"id":"h-0","kind":"end","problem":{"code":"not_ready","status":503}}`}, []string{item("3") + resolved("0", "3", 1)},
			"3 h-3", "a h-0, b h-0", "enough"},
		{"the position is gone", []string{"!compacted"}, nil, "", "a h-0", "compacted"},
		{"the position is lost while it is read", []string{`{"id":"h-0","kind":"end","problem":{"code":"compacted","status":410}}`}, nil, "", "a h-0", "compacted"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var asked, got []string
				c := newClient(t, network{"a": feeder("a", &asked, tc.a...), "b": feeder("b", &asked, tc.b...)}, "a")
				err := c.Follow(t.Context(), client.FeedQuery{Feed: "default", After: "h-0"}, func(b client.Batch) error {
					words := []string{}
					for _, x := range b.Changes {
						words = append(words, x.Item)
					}
					got = append(got, strings.Join(append(words, b.Position), " "))
					if slices.Contains(words, "3") {
						return errEnough
					}
					return nil
				})
				if strings.Join(got, ", ") != tc.want || strings.Join(asked, ", ") != tc.asked || err == nil || !strings.Contains(err.Error(), tc.err) {
					t.Errorf("got %q, asked %q, %v; want %q, %q, %s", got, asked, err, tc.want, tc.asked, tc.err)
				}
			})
		})
	}
}

// lasting is a stream whose lines come at an interval.
type lasting struct {
	lines []string
	every time.Duration
}

func (l *lasting) Read(p []byte) (int, error) {
	if len(l.lines) == 0 {
		return 0, io.EOF
	}
	time.Sleep(l.every)
	n := copy(p, l.lines[0])
	l.lines = l.lines[1:]
	return n, nil
}

func (l *lasting) Close() error { return nil }

// A member can join, and the last one that the consumer knows can leave, within a few seconds.
func TestFollow_FindsAMemberThatHasJustJoined(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const joinsAt, leavesAt = 2500 * time.Millisecond, 4500 * time.Millisecond
		start := time.Now()
		leaving := func(r *http.Request) (*http.Response, error) {
			switch elapsed := time.Since(start); {
			case elapsed >= leavesAt:
				return refused(r)
			case r.URL.Path == "/feeds/default/events":
				stream := &lasting{every: time.Second}
				for n := range 5 {
					stream.lines = append(stream.lines, resolved(fmt.Sprint(n), fmt.Sprint(n+1), 0))
				}
				resp := answer(200, http.Header{api.HeaderMember: {"a"}}, "")
				resp.Body = stream
				return resp, nil
			case elapsed >= joinsAt:
				return teller{name: "a", roster: []string{"a", "b"}}.answer(r)
			}
			return teller{name: "a", roster: []string{"a"}}.answer(r)
		}

		var asked []string
		c := newClient(t, network{"a": leaving, "b": feeder("b", &asked, item("6")+resolved("5", "6", 1))}, "a")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		errArrived := errors.New("the change has arrived")
		err := c.Follow(ctx, client.FeedQuery{Feed: "default", After: "h-0"}, func(b client.Batch) error {
			if len(b.Changes) > 0 {
				return errArrived
			}
			return nil
		})
		if !errors.Is(err, errArrived) {
			t.Errorf("Follow did not continue on the new member: %v", err)
		}
	})
}

// Each lookup counts towards the API key's rate limit.
func TestFollow_RarelyLooksUpTheMembers(t *testing.T) {
	t.Parallel()
	const seconds = 125
	for name, tc := range map[string]struct {
		roster  []string
		entries int // that the log gains each second
		most    int
	}{
		"an idle member": {roster: []string{"a"}, most: 4},
		"a busy cluster": {roster: []string{"a", "b", "c"}, entries: 1, most: 13},
	} {
		synctest.Test(t, func(t *testing.T) {
			lookups := 0
			member := func(r *http.Request) (*http.Response, error) {
				if r.URL.Path != "/feeds/default/events" {
					lookups++
					return teller{name: "a", roster: tc.roster}.answer(r)
				}

				stream := &lasting{every: time.Second}
				for n := range seconds {
					stream.lines = append(stream.lines, resolved(fmt.Sprint(n*tc.entries), fmt.Sprint((n+1)*tc.entries), 0))
				}
				resp := answer(200, http.Header{api.HeaderMember: {"a"}}, "")
				resp.Body = stream
				return resp, nil
			}

			batches := 0
			errEnough := errors.New("enough")
			err := newClient(t, network{"a": member}, "a").Follow(t.Context(), client.FeedQuery{Feed: "default", After: "h-0"}, func(client.Batch) error {
				batches++
				if batches == seconds {
					return errEnough
				}
				return nil
			})
			if !errors.Is(err, errEnough) || lookups > tc.most {
				t.Errorf("%s: %d lookups in %d seconds, want at most %d; %v", name, lookups, seconds, tc.most, err)
			}
		})
	}
}

// While a consumer reads, all members of its configuration may be replaced. It continues on the others.
func TestFollow_FindsNewMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked []string
		began, now := false, teller{name: "a", roster: []string{"a", "b"}}
		old := func(r *http.Request) (*http.Response, error) {
			switch {
			case r.URL.Path != "/feeds/default/events" && !began:
				return now.answer(r)
			case r.URL.Path == "/cluster/members" && len(asked) == 1:
				asked = append(asked, "a for the members")
				return teller{name: "a", roster: []string{"c", "d"}}.answer(r) // which are to replace a and b
			case began:
				return refused(r)
			}
			began = true
			asked = append(asked, "a")
			stream := &lasting{every: 4 * time.Second}
			for n := range 20 {
				stream.lines = append(stream.lines, resolved(fmt.Sprint(n), fmt.Sprint(n+1), 0))
			}
			resp := answer(200, http.Header{api.HeaderMember: {"a"}}, "")
			resp.Body = stream
			return resp, nil
		}
		errEnough := errors.New("enough")
		c := newClient(t, network{"a": old, "b": refused, "c": refused, "d": feeder("d", &asked, item("21")+resolved("20", "21", 1))}, "a")
		err := c.Follow(t.Context(), client.FeedQuery{Feed: "default", After: "h-0"}, func(b client.Batch) error {
			if len(b.Changes) > 0 {
				return errEnough
			}
			return nil
		})
		if want := []string{"a", "a for the members", "d h-20"}; !errors.Is(err, errEnough) || !slices.Equal(asked, want) {
			t.Errorf("asked %q, %v; want %q", asked, err, want)
		}
	})
}

// What handle has accepted is stored as the checkpoint, at the latest when Follow returns.
func TestFollow_StoresItsProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		errEnough := errors.New("enough")
		var asked, stored []string
		stream := feeder("a", &asked, item("1")+resolved("0", "1", 1)+item("2")+resolved("1", "2", 1)+item("3")+resolved("2", "3", 1)+item("4")+resolved("3", "4", 1))
		c := newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/healthz" {
				return answer(200, http.Header{api.HeaderMember: {"a"}}, "{}"), nil
			}
			if r.URL.Path != "/feeds/default/checkpoint" {
				return stream(r)
			}
			var p api.Checkpoint
			if err := json.NewDecoder(r.Body).Decode(&p); err != nil {
				return nil, err
			}
			stored = append(stored, p.After)
			return answer(200, http.Header{api.HeaderMember: {"a"}}, "{}"), nil
		}}, "a")
		err := c.Follow(t.Context(), client.FeedQuery{Feed: "default", Checkpoint: true}, func(b client.Batch) error {
			if b.Position == "h-4" {
				return errEnough // it is not accepted
			}
			return nil
		})
		if want := []string{"", "h-1", "h-3"}; !errors.Is(err, errEnough) || !slices.Equal(stored, want) {
			t.Errorf("%v, stored %v, want %v: the check of the key, the first, and within a second only the last", err, stored, want)
		}
	})
}
