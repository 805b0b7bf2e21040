package httpd_test

import (
	"bufio"
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// A key that was removed does not keep the streams that were opened with it, on any member.
func TestStreams_EndWithTheirKey(t *testing.T) {
	t.Parallel()
	for i, name := range []string{"leader", "follower"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			revoked := &atomic.Bool{}
			n := start(t, options{
				peerKey: []byte("secret"), recheck: 20 * time.Millisecond, revoked: revoked,
				keys: map[string]auth.Principal{"leaked": {Name: "app", Roles: auth.Roles()}},
			}, "a", "b")[i]
			records := n.ingest("", "Authorization", "Bearer leaked")
			feed := n.open("/feeds/default/events?follow", "Authorization", "Bearer leaked")
			revoked.Store(true)
			if e := records.end(); e.Done || e.Problem == nil || i == 0 && e.Problem.Code != api.CodeUnauthorized {
				t.Errorf("the stream of records ends with %+v, problem %+v", e, e.Problem)
			}
			var last api.Change
			for lines := bufio.NewScanner(feed.Body); lines.Scan(); {
				last = api.Change{}
				if err := json.Unmarshal(lines.Bytes(), &last); err != nil {
					t.Fatal(err)
				}
			}
			if last.Kind != api.KindEnd || last.Problem == nil || last.Problem.Code != api.CodeUnauthorized {
				t.Errorf("the change feed ends with %+v, problem %+v", last, last.Problem)
			}
		})
	}
}

func TestStreams_EndWhenTheirKeyIsNarrowed(t *testing.T) {
	t.Parallel()
	for _, collections := range [][]string{nil, {"default", "posts"}} {
		narrowed := &atomic.Bool{}
		nodes := start(t, options{
			peerKey: []byte("secret"), recheck: 20 * time.Millisecond, narrowed: narrowed,
			keys: map[string]auth.Principal{"wide": {Name: "blog", Roles: auth.CollectionRoles(), Collections: collections}},
		}, "a", "b")
		direct := nodes[0].ingest("", "Authorization", "Bearer wide")
		forwarded := nodes[1].ingest("", "Authorization", "Bearer wide")

		narrowed.Store(true)
		if e := direct.end(); e.Problem == nil || e.Problem.Code != api.CodeNotAllowed {
			t.Errorf("from %q: the leader's stream ends with %+v", collections, e.Problem)
		}
		if e := forwarded.end(); e.Problem == nil {
			t.Errorf("from %q: the follower's stream ends without a problem", collections)
		}
	}
}
