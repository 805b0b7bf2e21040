package daemon

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestFeeds_TroubleIsTheSameOnEveryMember(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startWith(t, "", patient, "us-east", "us-west", "ap-south")
	_, others := r.leader()
	r.must(others[0], "PUT", "/feeds/search", `{}`, nil)
	r.must(others[0], "POST", "/items", `{"id":"a"}`, nil)
	r.must(others[0], "POST", "/feeds/search/checkpoint", `{"error":"HTTP 500"}`, nil)
	soon(t, "one failing feed with one lag on all members", func() bool {
		var seen [][]any
		for _, name := range r.names {
			var f api.Feed
			_, body := request(t, "GET", "http://"+r.at[name].http+"/feeds/search", "")
			if json.Unmarshal([]byte(body), &f) != nil || f.State != api.FeedFailing || f.LastError != "HTTP 500" || f.CheckpointLagSeconds == nil || *f.CheckpointLagSeconds == 0 {
				return false
			}
			seen = append(seen, []any{f.CheckpointLagSeconds, f.ResolvedLagSeconds, f.LagAt})
		}
		return reflect.DeepEqual(seen[0], seen[1]) && reflect.DeepEqual(seen[0], seen[2])
	})
}

func TestFeeds_HaveALagWhileANonVoterIsLost(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	a := startVoters(t, "a")[0]
	a.join("edge", true).stop()
	request(t, "PUT", a.url()+"/feeds/search", `{}`)
	soon(t, "a lag", func() bool {
		var f api.Feed
		_, body := request(t, "GET", a.url()+"/feeds/search", "")
		return json.Unmarshal([]byte(body), &f) == nil && f.CheckpointLagSeconds != nil
	})
}
