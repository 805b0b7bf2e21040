package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// oneChange starts a member whose feeds have one change. It calls again when a client comes back for what follows it.
func oneChange(t *testing.T, again func()) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "us-west")
		out := json.NewEncoder(w)
		switch {
		case r.Method != http.MethodGet && strings.Contains(r.URL.Path, api.DefaultFeed):
			answerJSON(t, w, http.StatusBadRequest, api.BadField("name", "the feed default has no checkpoint"))
		case !strings.HasSuffix(r.URL.Path, "/events"):
			_ = out.Encode(struct{}{})
		case r.FormValue("after") != "":
			again()
		default:
			_ = out.Encode(api.Change{ID: "7f3a91c2-2-0", Kind: api.KindDelete, Item: "a"})
			_ = out.Encode(api.Change{ID: "7f3a91c2-2", Kind: api.KindResolved, After: "7f3a91c2-1", Events: new(uint64(1))})
		}
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// webhookArgs starts a webhook that calls received for each request, and returns the arguments that name it.
func webhookArgs(t *testing.T, received func(*http.Request)) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { received(r) }))
	t.Cleanup(s.Close)
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("whsec_"+strings.Repeat("abcd", 8)), 0o600); err != nil {
		t.Fatal(err)
	}
	return s.URL + " --secret-file " + key
}

func TestFeedsForward_RefusesTheDefaultFeedBeforeItSends(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	dir := t.TempDir()
	for _, target := range []string{webhookArgs(t, func(*http.Request) { requests.Add(1) }), "file://" + dir + "/changes", "-- tee " + dir + "/got"} {
		exit, _, errs := run(t, []string{oneChange(t, func() {})}, strings.Fields("feeds forward default "+target)...)
		written, _ := os.ReadDir(dir)
		if exit != exitcode.Usage || !strings.Contains(errs, "has no checkpoint") || requests.Swap(0) > 0 || len(written) > 0 {
			t.Errorf("%s: exit %d, files %v; want 64 and no delivery\n%s", target, exit, written, errs)
		}
	}
}
