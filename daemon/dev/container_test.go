package dev

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestAnnounce_WarnsThatAContainerHidesTheAddresses(t *testing.T) {
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	defer member.Close()
	members := []api.DevMember{{Name: "a", HTTP: member.URL}}

	for _, inContainer := range []bool{false, true} {
		var out strings.Builder
		o := Options{Empty: true, InContainer: inContainer, Out: &out}
		if err := o.announce(t.Context(), newClient(members, ""), t.TempDir(), members); err != nil {
			t.Fatal(err)
		}
		if warns := strings.Contains(out.String(), "published port"); warns != inContainer {
			t.Errorf("with InContainer = %t, announce prints\n%s", inContainer, out.String())
		}
	}
}

func TestRequests_NeedNoSampleInAnEmptyCluster(t *testing.T) {
	requests := Options{Empty: true}.requests("http://member")

	first, _, _ := strings.Cut(requests, "\n")
	if !strings.Contains(first, "POST http://member/items") || regexp.MustCompile(`u7|m0001|godfahter`).MatchString(requests) {
		t.Errorf("an empty cluster suggests\n%s", requests)
	}
}
