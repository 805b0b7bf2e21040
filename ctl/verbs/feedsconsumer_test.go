package verbs_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// claimedFeed starts a member whose feed search has one change, and was claimed by the key indexer.
func claimedFeed(t *testing.T) string {
	t.Helper()
	const stream = `{"id":"7f3a91c2-2-0","kind":"delete","item":"a"}
{"id":"7f3a91c2-2","kind":"resolved","after":"7f3a91c2-1","events":1}
`
	feed := api.Feed{Name: "search", State: api.FeedNormal, Checkpoint: &api.Checkpoint{After: "7f3a91c2-1"}, ClaimedBy: "indexer"}

	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "us-west")
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/checkpoint"):
			answerJSON(t, w, http.StatusForbidden, api.NewProblem(api.CodeNotAllowed, "the key indexer has claimed the feed"))
		case strings.HasSuffix(path, "/events"):
			_, _ = w.Write([]byte(stream))
		case path == "/feeds/search":
			answerJSON(t, w, http.StatusOK, feed)
		default:
			answerJSON(t, w, http.StatusOK, struct{}{})
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestFeedsForward_RefusesAnotherKeyBeforeItSends(t *testing.T) {
	t.Parallel()
	var deliveries atomic.Int64
	command := "feeds forward search " + webhookArgs(t, func(*http.Request) { deliveries.Add(1) })
	member := claimedFeed(t)

	for _, line := range []string{command, command + " --dry-run"} {
		exit, out, errs := run(t, []string{member}, strings.Fields(line)...)
		if exit == exitcode.OK || !strings.Contains(out+errs, "has claimed the feed") || strings.Contains(errs, "changed, but") || deliveries.Swap(0) > 0 {
			t.Errorf("%s: exit %d, want a refusal and no delivery\n%s%s", line, exit, out, errs)
		}
	}
}

func TestFeedsShow_MarksAClaim(t *testing.T) {
	t.Parallel()
	_, out, errs := run(t, []string{claimedFeed(t)}, "feeds", "show", "search")
	if !strings.Contains(out, "indexer (claimed)") {
		t.Errorf("the output is\n%s%s", out, errs)
	}
}

func TestFeedsCreate_RefusesAnUnknownConsumer(t *testing.T) {
	t.Parallel()
	exit, _, errs := run(t, []string{claimedFeed(t)}, "feeds", "create", "search", "--consumer=nosuch")
	if exit != exitcode.Usage || !strings.Contains(errs, `named "nosuch"`) {
		t.Errorf("exit %d: %s", exit, errs)
	}
}
