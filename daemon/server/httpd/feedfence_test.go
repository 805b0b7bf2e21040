package httpd_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// endOf reads a stream to its end, and returns the last line.
func endOf(t *testing.T, resp *http.Response) api.Change {
	t.Helper()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	c := lastLine(t, got{status: resp.StatusCode, body: body})
	if c.Problem == nil {
		t.Fatalf("the stream ends without a problem: %s", body)
	}
	return c
}

func TestFeeds_ARewindFencesTheConsumer(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, again := range []bool{false, true} {
		t.Run(fmt.Sprint("created again=", again), func(t *testing.T) {
			t.Parallel()
			n := start(t, options{}, "a")[0]
			begin := decode[api.Feed](t, n.do("PUT", "/feeds/f", "{}")).Checkpoint
			n.do("POST", "/items", `{"id":"x"}`)
			stream := n.open("/feeds/f/events?follow=true")
			read := lastLine(t, n.get("/feeds/f/events")).ID
			store := func(epoch uint64) got {
				body, err := json.Marshal(api.Checkpoint{After: read, Epoch: epoch})
				if err != nil {
					t.Fatal(err)
				}
				return n.do("POST", "/feeds/f/checkpoint", string(body))
			}
			if again {
				n.do("DELETE", "/feeds/f", "")
			}
			n.do("PUT", "/feeds/f", `{"after":"`+begin.After+`"}`)
			if end := endOf(t, stream); !again && (end.Problem.Code != api.CodeRewound || end.ID != begin.After) {
				t.Errorf("the stream ends at %s with %v, want rewound at %s", end.ID, end.Problem, begin.After)
			}
			wantProblem(t, store(0), api.CodeRewound)
			n.get("/feeds/f/events?after=" + read) // The consumer reconnects where it was.
			n.do("POST", "/feeds/f/checkpoint", `{"error":"down"}`)
			wantProblem(t, store(0), api.CodeRewound)

			// Neither a read nor a checkpoint in the new epoch lets a checkpoint without an epoch through.
			n.get("/feeds/f/events")
			was := decode[api.Feed](t, n.get("/feeds/f")).Checkpoint
			n.do("POST", "/feeds/f/checkpoint", fmt.Sprintf(`{"after":%q,"note":"resumed","epoch":%d}`, begin.After, was.Epoch))
			wantProblem(t, store(begin.Epoch), api.CodeRewound)
			wantProblem(t, store(0), api.CodeRewound)

			if g := store(was.Epoch); g.status != http.StatusOK {
				t.Fatalf("with the new epoch: %d %s", g.status, g.body)
			}
			now := decode[api.Feed](t, n.do("PUT", "/feeds/f", `{"paused":true}`)).Checkpoint
			if now.After != read || now.Epoch != was.Epoch || now.Error != "" {
				t.Errorf("after a pause the checkpoint is %+v, want %s in epoch %d", now, read, was.Epoch)
			}
		})
	}
}

func TestFeeds_ACutOffMemberSaysSo(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.do("PUT", "/feeds/f", "{}")
	begin := lastLine(t, n.get("/feeds/f/events")).ID
	n.do("POST", "/items", `{"id":"x"}`)
	stream := n.open("/feeds/f/events?follow=true")
	n.member.Lead(2, 0)
	end := endOf(t, stream)
	if end.Problem.Code != api.CodeCutOff || !end.Problem.Retryable {
		t.Errorf("the stream ends with %v, want cut_off", end.Problem)
	}
	wantProblem(t, n.get("/feeds/f/events?after="+end.ID), api.CodeCutOff)
	wantProblem(t, n.get("/feeds/f/events?follow=true&after="+end.ID), api.CodeCutOff)
	wantProblem(t, n.do("POST", "/feeds/f/subscribe", "", "Connection", "close"), api.CodeCutOff)
	wantProblem(t, n.get("/feeds/f/events"), api.CodeCutOff)
	if last := lastLine(t, n.get("/feeds/f/events?after="+begin)); last.Problem == nil || last.Problem.Code != api.CodeCutOff {
		t.Errorf("a page with a change ends with %+v, want cut_off", last)
	}
}
