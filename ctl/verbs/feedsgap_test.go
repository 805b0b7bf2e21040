package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// endingFeed starts a member whose feeds send one change, and then end with problem.
func endingFeed(t *testing.T, problem *api.Problem) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "us-west")
		out := json.NewEncoder(w)
		if !strings.HasSuffix(r.URL.Path, "/events") {
			_ = out.Encode(struct{}{})
			return
		}

		_ = out.Encode(api.Change{ID: "7f3a91c2-2-0", Kind: api.KindDelete, Item: "a"})
		_ = out.Encode(api.Change{ID: "7f3a91c2-2", Kind: api.KindResolved, After: "7f3a91c2-1", Events: new(uint64(1))})
		_ = out.Encode(api.Change{ID: "7f3a91c2-2", Kind: api.KindEnd, Problem: problem})
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestFeeds_AConsumerAdmitsAGapAndSuggestsACommand(t *testing.T) {
	t.Parallel()
	forward := "feeds forward out " + webhookArgs(t, func(*http.Request) {})
	for _, code := range []api.Code{api.CodeCompacted, api.CodeHistoryChanged} {
		problem := api.NewProblem(code, "the changes are gone: read the data again, with after=snapshot")
		problem.Floor = "7f3a91c2-90"

		for line, wanted := range map[string][]string{
			forward:                        {"the target is out of date", "feeds rewind out --after snapshot"},
			"feeds follow out --kind item": {"feeds follow out --kind item --after snapshot"},
		} {
			exit, _, errs := run(t, []string{endingFeed(t, problem)}, strings.Fields(line)...)
			said := strings.Join(strings.Fields(errs), " ")
			if exit == exitcode.OK || strings.Contains(said, "nothing is lost") || strings.Contains(said, "after=") {
				t.Errorf("%s: %s exits with %d:\n%s", code, line, exit, errs)
			}
			if offersGap := strings.Contains(said, "--after "+problem.Floor); offersGap != (code == api.CodeCompacted) {
				t.Errorf("%s: %s offers to continue after the gap: %t", code, line, offersGap)
			}
			for _, want := range wanted {
				if !strings.Contains(said, want) {
					t.Errorf("%s: %s does not say %q:\n%s", code, line, want, errs)
				}
			}
		}
	}
}

func TestFeedsForward_DoesNotPromiseToResumeARemovedFeed(t *testing.T) {
	t.Parallel()
	member := endingFeed(t, api.NewProblem(api.CodeNotFound, `there is no change feed "out"`))
	_, _, errs := run(t, []string{member}, strings.Fields("feeds forward out "+webhookArgs(t, func(*http.Request) {}))...)

	said := strings.Join(strings.Fields(errs), " ")
	if strings.Contains(said, "resumes") || !strings.Contains(said, "the feed was removed") {
		t.Errorf("the forwarder says:\n%s", errs)
	}
}
