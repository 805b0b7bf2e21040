package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const alienPage = `{"results":[{"id":"alien","attrs":{"title":"Alien"}}]}`

func withBody(body string) reply {
	return func(*http.Request) (*http.Response, error) {
		return answer(http.StatusOK, http.Header{api.HeaderMember: {"m"}}, body), nil
	}
}

// multiReply responds to POST /multi with one result for each code. An empty code stands for alienPage.
func multiReply(codes ...api.Code) reply {
	var responses []string
	for _, code := range codes {
		status, body := http.StatusOK, alienPage
		if code != "" {
			status, body = api.NewProblem(code, "").Status, fmt.Sprintf(`{"code":%q}`, code)
		}
		responses = append(responses, fmt.Sprintf(`{"status":%d,"body":%s}`, status, body))
	}
	return withBody(`{"responses":[` + strings.Join(responses, ",") + `]}`)
}

func byPath(replies map[string]reply) reply {
	return func(r *http.Request) (*http.Response, error) { return replies[r.URL.Path](r) }
}

func TestMulti_SendsEachReadWithItsCollectionAndConsistency(t *testing.T) {
	t.Parallel()
	var sent []byte
	c := newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
		sent, _ = io.ReadAll(r.Body)
		return multiReply("", "", "", "")(r)
	}}, "a")
	films := client.NewCollection[film](c, "films").After(7).MaxLag(time.Second).Linearizable()
	books := client.NewCollection[map[string]any](c, "books")

	err := c.Multi(t.Context(),
		films.PrepareSearch(api.SearchRequest{Q: "alien", MinIndex: 5, Collection: "ignored"}),
		films.PrepareSearch(api.SearchRequest{MinIndex: 9, MaxLag: "2s", Consistency: api.ConsistencyLocal}),
		books.PrepareFeed(client.RankQuery{Like: []string{}, Fields: []string{}, Limit: -1}),
		films.PrepareFeed(client.RankQuery{
			User: "ada", IncludeSeen: true, Like: []string{"a"}, Filter: "f", Order: "o", Sort: "s", Diversity: "d", Exclude: []string{"e"},
			Fields: []string{"t"}, Explain: true, Complete: true, Limit: 3, Offset: 4, Next: "n", Boost: []string{"b"}, Near: "1,2",
			Within: "w", Place: "p", Distinct: "g",
		}),
	)
	if err != nil {
		t.Fatal(err)
	}

	const expected = `{"requests":[
		{"route":"search","params":{"collection":"films","q":"alien","min_index":7,"max_lag":"1s","consistency":"linearizable"}},
		{"route":"search","params":{"collection":"films","min_index":9,"max_lag":"2s","consistency":"local"}},
		{"route":"feed","params":{"collection":"books","fields":[],"limit":-1}},
		{"route":"feed","params":{"collection":"films","min_index":7,"max_lag":"1s","consistency":"linearizable",
			"user":"ada","seen":"include","like":["a"],"filter":"f","order":"o","sort":"s","diversity":"d","exclude":["e"],
			"fields":["t"],"explain":true,"require":"complete","limit":3,"offset":4,"next":"n","boost":["b"],"near":"1,2",
			"within":"w","place":"p","distinct":"g"}}]}`
	var got, want any
	if err := errors.Join(json.Unmarshal(sent, &got), json.Unmarshal([]byte(expected), &want)); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("sent %s, want %s", sent, expected)
	}
}

func TestMulti_GivesEachReadItsOwnResult(t *testing.T) {
	t.Parallel()
	var requests []string
	c := newClient(t, network{"a": inTurn(&requests, multiReply("", api.CodeHistoryChanged, ""))}, "a")
	films := client.NewCollection[film](c, "films")
	found := films.PrepareSearch(api.SearchRequest{})
	lost := films.After(900).PrepareFeed(client.RankQuery{})
	mistyped := client.NewCollection[map[string]int](c, "books").PrepareFeed(client.RankQuery{})

	if err := c.Multi(t.Context(), found, lost, mistyped); err != nil || len(requests) != 1 {
		t.Fatalf("%v after %d requests, want success after 1", err, len(requests))
	}

	if found.Err != nil || found.Page.Results[0].Attrs.Title != "Alien" {
		t.Errorf("the search returned %+v, %v", found.Page, found.Err)
	}
	p, isProblem := errors.AsType[*client.ProblemError](lost.Err)
	if !isProblem || p.Member != "m" || p.Problem.Code != api.CodeHistoryChanged {
		t.Errorf("the read of a lost write failed with %v, want history_changed from m", lost.Err)
	}
	if _, isMismatch := errors.AsType[*json.UnmarshalTypeError](mistyped.Err); !isMismatch {
		t.Errorf("the read with the wrong attribute type failed with %v", mistyped.Err)
	}
}

func TestMulti_RetriesFailedReadsWithinOneDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls []string
		notReady, tooStale := failing(api.CodeNotReady, ""), failing(api.CodeTooStale, "")
		multi := inTurn(&calls, failing(api.CodeOverloaded, "10"), multiReply(api.CodeNotReady, api.CodeTooStale, ""))
		c := newClient(t, network{
			"a": byPath(map[string]reply{"/multi": multi, "/search": notReady, "/feed": tooStale}),
			"b": byPath(map[string]reply{"/multi": refused, "/search": notReady, "/feed": withBody(alienPage)}),
		}, "a", "b")
		films := client.NewCollection[film](c, "films")
		hopeless := films.PrepareSearch(api.SearchRequest{})
		stale := films.PrepareFeed(client.RankQuery{})
		served := films.PrepareSearch(api.SearchRequest{})

		start := time.Now()
		err := c.Multi(t.Context(), hopeless, stale, served)

		if took := time.Since(start); err != nil || took != client.RetryTimeout {
			t.Errorf("%v after %s, want success after %s", err, took, client.RetryTimeout)
		}
		if !client.HasCode(hopeless.Err, api.CodeNotReady) {
			t.Errorf("the read that no member can serve failed with %v, want not_ready", hopeless.Err)
		}
		if len(stale.Page.Results) != 1 || len(served.Page.Results) != 1 {
			t.Errorf("the other reads lack their results: %v, %v", stale.Err, served.Err)
		}
	})
}

func TestMulti_KeepsTheMembersErrorIfTheRetryGetsNoResponse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newClient(t, network{"a": byPath(map[string]reply{"/multi": multiReply(api.CodeTooStale), "/feed": hung})}, "a")
		read := client.NewCollection[film](c, "films").PrepareFeed(client.RankQuery{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		if err := c.Multi(ctx, read); err != nil {
			t.Fatal(err)
		}
		if !client.HasCode(read.Err, api.CodeTooStale) || !errors.Is(read.Err, context.DeadlineExceeded) {
			t.Errorf("got %v, want too_stale and the deadline", read.Err)
		}
	})
}

func TestMulti_AFailedCallReplacesEarlierResults(t *testing.T) {
	t.Parallel()
	for want, failure := range map[string]reply{
		"unauthorized":              failing(api.CodeUnauthorized, ""),
		"has 2 results for 1 reads": multiReply("", ""),
	} {
		c := newClient(t, network{"a": inTurn(new([]string), multiReply(""), failure)}, "a")
		read := client.NewCollection[film](c, "films").PrepareFeed(client.RankQuery{})
		if err := c.Multi(t.Context(), read); err != nil {
			t.Fatal(err)
		}

		err := c.Multi(t.Context(), read)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if !errors.Is(read.Err, err) || read.Page.Results != nil {
			t.Errorf("%s: the read has %+v, %v", want, read.Page, read.Err)
		}
	}
}

func TestMulti_SendsNoInvalidOrEmptyCall(t *testing.T) {
	t.Parallel()
	var requests []string
	c := newClient(t, network{"a": inTurn(&requests, multiReply(make([]api.Code, api.MaxMultiRequests)...))}, "a")
	films := client.NewCollection[film](c, "films")
	var many []client.Read
	for range api.MaxMultiRequests + 1 {
		many = append(many, films.PrepareFeed(client.RankQuery{}))
	}

	for want, reads := range map[string][]client.Read{
		"has 33 reads, limit 32":            many,
		"the same PreparedRead as reads[0]": {many[0], many[0]},
		"reads[1]: bad_request: like":       {many[0], films.PrepareFeed(client.RankQuery{Like: []string{"a,b"}})},
		"reads[0]: bad_request: user":       {films.PrepareFeed(client.RankQuery{User: "\xff"})},
		"reads[0]: bad_request: collection": {client.NewCollection[film](c, "").PrepareSearch(api.SearchRequest{})},
		"does not belong to the Client":     {client.NewCollection[film](newClient(t, nil, "b"), "films").PrepareSearch(api.SearchRequest{})},
	} {
		err := c.Multi(t.Context(), reads...)
		if !client.HasCode(err, api.CodeBadRequest) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := c.Multi(t.Context()); err != nil || len(requests) != 0 {
		t.Errorf("%v; %d requests were sent, want none", err, len(requests))
	}

	if err := c.Multi(t.Context(), many[:api.MaxMultiRequests]...); err != nil {
		t.Errorf("a call at the limit failed: %v", err)
	}
}
