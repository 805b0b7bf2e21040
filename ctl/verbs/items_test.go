package verbs_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func TestItemsSet_SendsOnePatch(t *testing.T) {
	t.Parallel()
	var sent []byte
	exit, out, errs, _ := runInFakeTime(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch {
			sent, _ = io.ReadAll(r.Body) // the comparison below notices an error
		}
		films(nil)(w, r)
	}), strings.Fields(`items set 1 year=1995 agent=007 code=12 tags=["a"] note=a=b empty= --unset draft --collection movies --yes`)...)
	const want = `{"attrs":{"agent":"007","code":"12","draft":null,"empty":"","note":"a=b","tags":["a"],"year":1995}}`
	if exit != 0 || string(sent) != want {
		t.Errorf("exit %d, sent %s, want %s\n%s%s", exit, sent, want, out, errs)
	}
}

func TestItemsDelete_CountsAsksAndContinues(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		args         string
		exit, writes int
		want         string
	}{
		{"--filter year:1 --yes", 64, 0, "1,007 items with year:1 in movies will be deleted"},
		{"--filter year:1 --dry-run", 0, 0, "1,007 items with year:1 in movies would be deleted"},
		{"--filter year:1 --confirm=movies", 0, 2, "deleted 1,005 items in movies\n  kept 2 items"},
		{"a b --dry-run", 0, 0, "0 items of the 2 named in movies, and whatever is left of 2 ids without an item, would be deleted"},
		{"a b --confirm=movies", 0, 1, "also deleted any signals and embeddings of 2 ids without an item"},
		{"--filter= --confirm=movies", 64, 0, "non-empty"},
		{"a --filter year:1 --confirm=movies", 64, 0, "either"},
	} {
		writes := 0
		exit, out, errs, _ := runInFakeTime(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var req api.DeletionRequest
			if r.Method == http.MethodPost && json.NewDecoder(r.Body).Decode(&req) == nil && !req.DryRun {
				writes++
			}
			response := map[string]string{"": `{"matched":1000,"deleted":998,"next":"c"}`, "c": `{"matched":7,"deleted":7}`}[req.Next]
			if req.IDs != nil {
				response = `{"matched":0,"deleted":0}`
			}
			films(map[string]string{"/deletions": response})(w, r)
		}), strings.Fields("items delete --collection movies "+tc.args)...)
		if exit != tc.exit || writes != tc.writes || !strings.Contains(out+errs, tc.want) {
			t.Errorf("%s: exit %d after %d deletions, want %d after %d and %q\n%s%s", tc.args, exit, writes, tc.exit, tc.writes, tc.want, out, errs)
		}
	}
}

func TestItems_PrintDocumentsOfTheirSchemas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	all := schemas(t)
	member := films(map[string]string{
		"/items":     `{"items":[{"id":"1","version":4,"attrs":{"title":"Heat"}}]}`,
		"/items/1":   `{"id":"1","attrs":{"title":"Heat"},"signals":{"view":{"count":2}}}`,
		"/users/ada": `{"interactions":[{"item":"1","ts":null,"means":"seen"}],"hidden":[{"item":"2","ts":"2020-01-02T00:00:00Z"}]}`,
		"/deletions": `{"matched":1,"deleted":1}`,
		"/feed":      `{"order":"personal","unavailable_shards":[],"results":[{"id":"7","attrs":{},"explanation":{"because":["1"]}}]}`,
	})
	for _, line := range []string{
		"items list", "items show 1", "items set 1 a=b --yes", "items set 1 a=b --dry-run", "items delete 1 --confirm=default",
		"users show ada", "users delete ada --all-collections --confirm=ada", "users delete ada --collection movies --dry-run",
		"recommend --user ada",
	} {
		exit, out, errs, _ := runInFakeTime(t, member, strings.Fields(line+" -o json")...)
		if exit != 0 || out == "" {
			t.Errorf("%s: exit %d\n%s", line, exit, errs)
		}
		checkDocuments(t, all, line, out)
	}
}
