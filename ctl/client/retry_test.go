package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

type film struct {
	Title string `json:"title"`
	Year  int    `json:"year,omitempty"`
}

// ledger is the state of a mock cluster, which applies a write once for each idempotency key.
type ledger struct {
	mu      sync.Mutex
	applied int
	indexes map[string]int
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.applied
}

// member starts a mock member that applies each write, and drops the connection instead of its first responses.
func (l *ledger) member(t *testing.T, drops int) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.mu.Lock()
		defer l.mu.Unlock()
		key := r.Header.Get("Idempotency-Key")
		if key == "" || l.indexes[key] == 0 {
			l.applied++
			l.indexes[key] = 100 + l.applied
		}
		drops--
		if drops >= 0 {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set(api.HeaderMember, "m")
		w.Header().Set(api.HeaderIndex, fmt.Sprint(l.indexes[key]))
		_, _ = io.WriteString(w, `{"accepted":1,"refused":[]}`)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func filmsAt(t *testing.T, endpoints ...string) *client.Collection[film] {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	return client.NewCollection[film](c, "films")
}

func view(ctx context.Context, films *client.Collection[film], opts ...client.WriteOption) (client.Written, error) {
	return films.AddSignals(ctx, []client.Signal{{Item: "alien", Type: "view"}}, opts...)
}

func TestCollection_AppliesAWriteOnceWhenResponsesAreLost(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, write := range map[string]func(*client.Collection[film]) (client.Written, error){
		"signals": func(c *client.Collection[film]) (client.Written, error) { return view(ctx, c) },
		"items": func(c *client.Collection[film]) (client.Written, error) {
			return c.PutItems(ctx, []client.Item[film]{{ID: "alien"}})
		},
		"embeddings": func(c *client.Collection[film]) (client.Written, error) {
			return c.PutEmbeddings(ctx, []client.Embedding{{Item: "alien", Vector: []float32{1}}})
		},
		"hide":        func(c *client.Collection[film]) (client.Written, error) { return c.Hide(ctx, "ada", "alien") },
		"delete item": func(c *client.Collection[film]) (client.Written, error) { return c.DeleteItem(ctx, "alien") },
		"delete user": func(c *client.Collection[film]) (client.Written, error) { return c.DeleteUser(ctx, "ada") },
	} {
		t.Run(name, func(t *testing.T) {
			l := &ledger{indexes: map[string]int{}}
			films := filmsAt(t, l.member(t, 1000), l.member(t, 1))
			for want := 1; want <= 2; want++ { // an equal second call is a write of its own
				written, err := write(films)
				if err != nil || written.Index != uint64(100+want) || l.count() != want {
					t.Fatalf("call %d: %+v, %v; %d writes were applied", want, written, err, l.count())
				}
			}
		})
	}
}

func TestCollection_DoesNotRepeatALostWriteWithoutAKey(t *testing.T) {
	t.Parallel()
	l := &ledger{indexes: map[string]int{}}
	_, err := view(t.Context(), filmsAt(t, l.member(t, 1), l.member(t, 0)), client.WithoutKey())
	if _, lost := errors.AsType[*client.LostError](err); !lost || l.count() != 1 {
		t.Errorf("%v; %d writes were applied, want a *LostError and 1", err, l.count())
	}
}

type reply = func(*http.Request) (*http.Response, error)

// inTurn responds with each of steps once, and then always with the last one. It appends the keys of the requests to keys.
func inTurn(keys *[]string, steps ...reply) reply {
	return func(r *http.Request) (*http.Response, error) {
		*keys = append(*keys, r.Header.Get("Idempotency-Key"))
		return steps[min(len(*keys), len(steps))-1](r)
	}
}

// connected reports a connection first, as a real transport does.
func connected(next reply) reply {
	return func(r *http.Request) (*http.Response, error) {
		httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
		return next(r)
	}
}

// failing is problem with the effect of the code, and a header Retry-After.
func failing(code api.Code, retryAfter string) reply {
	return func(*http.Request) (*http.Response, error) {
		p := api.NewProblem(code, "")
		h := http.Header{"Content-Type": {api.ProblemType}, api.HeaderMember: {"m"}, "Retry-After": {retryAfter}}
		return answer(p.Status, h, fmt.Sprintf(`{"code":%q,"effect":%q}`, p.Code, p.Effect)), nil
	}
}

func fromProxy(status int) reply {
	return func(*http.Request) (*http.Response, error) { return answer(status, http.Header{}, "<html>"), nil }
}

func TestCollection_Retries(t *testing.T) {
	t.Parallel()
	ok, unknown, noLeader := up("a", 1), failing(api.CodeOutcomeUnknown, ""), failing(api.CodeNoLeader, "")
	for name, tc := range map[string]struct {
		steps    []reply
		opt      client.WriteOption
		requests int // 0: many
		fails    bool
		lost     bool
		atLeast  time.Duration
	}{
		"429 waits as asked":          {steps: []reply{failing(api.CodeOverloaded, "3"), ok}, requests: 2, atLeast: 3 * time.Second},
		"429 beyond the deadline":     {steps: []reply{failing(api.CodeTooManyKeys, "3600"), ok}, requests: 1, fails: true},
		"503":                         {steps: []reply{noLeader, noLeader, ok}, requests: 3},
		"504":                         {steps: []reply{unknown, ok}, requests: 2},
		"no connection":               {steps: []reply{refused, ok}, requests: 2},
		"silence":                     {steps: []reply{connected(hung), ok}, requests: 2, atLeast: 5 * time.Second},
		"a busy proxy":                {steps: []reply{fromProxy(502), fromProxy(429), ok}, requests: 3},
		"a proxy that refuses":        {steps: []reply{fromProxy(413), ok}, requests: 1, fails: true},
		"400":                         {steps: []reply{failing(api.CodeBadRequest, ""), ok}, requests: 1, fails: true},
		"503 forever":                 {steps: []reply{noLeader}, fails: true, atLeast: client.RetryTimeout},
		"504, then 503 forever":       {steps: []reply{unknown, noLeader}, fails: true, lost: true},
		"504, then a refusal":         {steps: []reply{unknown, failing(api.CodeUnauthorized, "")}, requests: 2, fails: true, lost: true},
		"503 without a key":           {steps: []reply{noLeader, ok}, opt: client.WithoutKey(), requests: 2},
		"504 without a key":           {steps: []reply{unknown, ok}, opt: client.WithoutKey(), requests: 1, fails: true, lost: true},
		"a proxy's 502 without a key": {steps: []reply{fromProxy(502), ok}, opt: client.WithoutKey(), requests: 1, fails: true, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var keys []string
				films := client.NewCollection[film](newClient(t, network{"a": inTurn(&keys, tc.steps...)}, "a"), "films")
				opt, key, start := tc.opt, "", time.Now()
				if opt == nil {
					opt, key = client.WithKey("order-1815"), "order-1815"
				}
				_, err := view(t.Context(), films, opt)
				lostErr, lost := errors.AsType[*client.LostError](err)
				if (err != nil) != tc.fails || lost != tc.lost || lost && lostErr.Key != key {
					t.Errorf("error %#v; want a failure %t, lost %t", err, tc.fails, tc.lost)
				}
				if tc.requests != 0 && len(keys) != tc.requests || !slices.Equal(slices.Compact(slices.Clone(keys)), []string{key}) {
					t.Errorf("requests with the keys %q, want %d with %q", keys, tc.requests, key)
				}
				if took := time.Since(start); took < tc.atLeast || took > client.RetryTimeout {
					t.Errorf("took %s, want %s to %s", took, tc.atLeast, client.RetryTimeout)
				}
			})
		})
	}
}

func TestCollection_RetriesUntilTheContextEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		films := client.NewCollection[film](newClient(t, network{"a": refused, "b": failing(api.CodeNoLeader, "")}, "a", "b"), api.DefaultCollection)
		for name, call := range map[string]func(context.Context) error{
			"write": func(ctx context.Context) error { _, err := view(ctx, films); return err },
			"read":  func(ctx context.Context) error { _, err := films.Feed(ctx, client.RankQuery{}); return err },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			start := time.Now()
			err := call(ctx)
			cancel()
			p, ok := errors.AsType[*client.ProblemError](err)
			if !ok || p.Problem.Code != api.CodeNoLeader || !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 2*time.Minute {
				t.Errorf("%s: %v after %s, want no_leader and the deadline after 2m", name, err, time.Since(start))
			}
		}
	})
}

func TestCollection_SearchFailsOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var keys []string
		found := func(*http.Request) (*http.Response, error) {
			return answer(200, http.Header{api.HeaderMember: {"b"}}, `{"results":[{"id":"alien","score":2,"attrs":{"title":"Alien"}}],"next":"n"}`), nil
		}
		c := newClient(t, network{"a": hung, "b": inTurn(&keys, failing(api.CodeIndexTimeout, ""), found)}, "a", "b")
		page, err := client.NewCollection[film](c, api.DefaultCollection).Search(t.Context(), api.SearchRequest{Q: "alien"})
		if err != nil || len(page.Results) != 1 || page.Results[0].Attrs.Title != "Alien" || page.Results[0].Score != 2 || page.Next != "n" {
			t.Errorf("%+v, %v", page, err)
		}
	})
}

func TestCollection_ReadsNameTheirConsistency(t *testing.T) {
	t.Parallel()
	var queries []string
	films := client.NewCollection[film](newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
		queries = append(queries, r.URL.RawQuery)
		return up("a", 1)(r)
	}}, "a"), "films")
	for _, c := range []*client.Collection[film]{films.After(7).After(5), films.Linearizable(), films.MaxLag(5 * time.Second), films} {
		if _, err := c.Feed(t.Context(), client.RankQuery{}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"collection=films&min_index=7", "collection=films&consistency=linearizable", "collection=films&max_lag=5s", "collection=films"}; !slices.Equal(queries, want) {
		t.Errorf("queries %q, want %q", queries, want)
	}
}

func TestCollection_RefusesWhatItCannotSendFaithfully(t *testing.T) {
	t.Parallel()
	c := newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
		t.Errorf("%s was sent", r.URL)
		return up("a", 1)(r)
	}}, "a")
	ctx, films := t.Context(), client.NewCollection[film](c, "films")
	errOf := func(_ any, err error) error { return err }
	for want, err := range map[string]error{
		"[1].id":          errOf(films.PutItems(ctx, []client.Item[film]{{ID: "a"}, {ID: "\xff"}})),
		"[0].user":        errOf(films.AddSignals(ctx, []client.Signal{{Item: "a", Type: "view", User: "\xff"}})),
		"[0].attrs":       errOf(client.NewCollection[int](c, api.DefaultCollection).PutItems(ctx, []client.Item[int]{{ID: "a"}})),
		"too_large":       errOf(films.PutItems(ctx, []client.Item[film]{{ID: "a", Attrs: film{Title: strings.Repeat("x", api.MaxBodyBytes)}}})),
		"Idempotency-Key": errOf(view(ctx, films, client.WithKey("a\nb"))),
		"id: is empty":    errOf(films.DeleteItem(ctx, "")),
		"like":            errOf(films.Feed(ctx, client.RankQuery{Like: []string{"a,b"}})),
		"exclude":         errOf(films.Feed(ctx, client.RankQuery{Exclude: []string{"a "}})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}
