package verbs_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestEmptyTarget_WarnsAndKeepsTheExitCode(t *testing.T) {
	t.Parallel()
	cluster := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		_, _ = w.Write([]byte(`{"name":"default","matched":1,"deleted":1}`))
	})

	for _, flag := range []string{"--collection", "--context"} {
		exit, _, errs, _ := runInFakeTime(t, cluster, "items", "delete", "a", "--confirm=default", flag+"=")
		if exit != 0 || !strings.Contains(errs, "warning: "+flag+" is empty") {
			t.Errorf("%s: exit %d: %s", flag, exit, errs)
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
