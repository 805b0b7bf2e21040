package verbs_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestEmptyTarget_IsAUsageError(t *testing.T) {
	t.Parallel()
	cluster := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("the command sent %s %s", r.Method, r.URL)
	})

	for _, args := range [][]string{
		{"items", "delete", "a", "--confirm=default", "--collection="},
		{"items", "delete", "a", "--confirm=default", "--context="},
		{"items", "delete", "a", "--confirm=default", "--endpoint="},
		{"items", "delete", "a", "--dry-run", "--collection="},
		{"items", "delete", "", "--confirm=default"},
		{"search", "lamp", "--collection="},
		{"feeds", "create", "audit", "--collection="},
		{"backup", "log", "store", "--collection="},
		{"members", "drain", ""},
	} {
		exit, _, errs, _ := runInFakeTime(t, cluster, args...)
		if exit != 64 || !strings.Contains(errs, " is empty") {
			t.Errorf("%q: exit %d: %s", args, exit, errs)
		}
	}
}

func TestItemsDelete_WarnsAboutAValueOfAnotherType(t *testing.T) {
	t.Parallel()
	responses := map[string]string{
		"/collections/default": `{"name":"default"}`,
		"/deletions":           `{"matched":7}`,
		"/search":              `{"ignored":["filter.price"]}`,
	}
	cluster := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		_, _ = w.Write([]byte(responses[r.URL.Path]))
	})

	for _, flag := range []string{"--dry-run", "--confirm=other"} {
		_, out, errs, _ := runInFakeTime(t, cluster, "items", "delete", "--filter=price<20", flag)
		if !strings.Contains(out+errs, `no item has a suitable value in "price"`) {
			t.Errorf("%s prints\n%s%s", flag, out, errs)
		}
	}
}
