package verbs_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestEmptyTarget_IsRefusedBeforeAnyRequest(t *testing.T) {
	t.Parallel()
	cluster := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) })
	for _, line := range []string{
		"items delete a --confirm=default --collection=",
		"users delete ada --collection=",
		"feeds create search --collection=",
		"collections delete films --confirm=films --context=",
	} {
		if exit, _, errs, _ := runInFakeTime(t, cluster, strings.Fields(line)...); exit != 64 || !strings.Contains(errs, " is empty") {
			t.Errorf("%s: exit %d: %s", line, exit, errs)
		}
	}
}

func TestItemsDelete_WarnsAboutAnUnknownAttribute(t *testing.T) {
	t.Parallel()
	responses := map[string]string{
		"/collections/default": `{"name":"default"}`,
		"/deletions":           `{"matched":7}`,
		"/search":              `{"ignored":["filter.tennant"]}`,
	}
	cluster := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		_, _ = w.Write([]byte(responses[r.URL.Path]))
	})

	for _, flag := range []string{"--dry-run", "--confirm=other"} {
		_, out, errs, _ := runInFakeTime(t, cluster, "items", "delete", "--filter=-tennant:t1", flag)
		if !strings.Contains(out+errs, `no item has a suitable value in "tennant"`) {
			t.Errorf("%s prints\n%s%s", flag, out, errs)
		}
	}
}
