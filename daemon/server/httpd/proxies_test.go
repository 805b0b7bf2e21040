package httpd_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/server/httpd"
)

func TestServer_LetsNoCacheStoreAResponse(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.do("POST", "/items", `{"id":"x"}`)
	wildcard := regexp.MustCompile(`{[^}]*}`)
	paths := []string{"/nothing", "/relay/a/feed", "/feed?limit=none"}
	for _, rt := range httpd.Routes() {
		if rt.Method == http.MethodGet {
			paths = append(paths, wildcard.ReplaceAllString(rt.Path, "x"))
		}
	}

	for _, path := range paths {
		if got := n.do(http.MethodHead, path, "").header["Cache-Control"]; !slices.Equal(got, []string{"no-store"}) {
			t.Errorf("%s has the Cache-Control %q", path, got)
		}
	}
}

func TestConditions_TakeTagsThatAProxyHasChanged(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	n.do("POST", "/items", `{"id":"i"}`)
	n.do("POST", "/signals", `{"item":"i","signal":"view"}`)
	for _, compressed := range []func(string) string{
		func(tag string) string { return "W/" + tag },
		func(tag string) string { return strings.TrimSuffix(tag, `"`) + `-gzip"` },
	} {
		tag := compressed(tagAt(t, n, "/items/i"))
		wantStatus(t, n.do("POST", "/items", `{"id":"i"}`, "If-Match", tag), http.StatusOK)
		wantProblem(t, n.do("POST", "/items", `{"id":"i"}`, "If-Match", tag), api.CodePreconditionFailed)
	}
}
