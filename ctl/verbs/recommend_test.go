package verbs_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// films is a member with the collection movies. It responds with the given bodies by path, and otherwise as if the item is missing.
func films(bodies map[string]string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "a")
		body, ok := bodies[r.URL.Path]
		if !ok {
			body, ok = map[string]string{
				"/collections/movies":  `{"name":"movies","personal_feeds":true,"attributes":{"code":"string"}}`,
				"/collections/default": `{"name":"default","personal_feeds":true}`,
				"/collections":         `{"collections":[{"name":"default"},{"name":"movies","items":9742}]}`,
				"/items/1":             `{"id":"1","attrs":{"title":"Matrix, The (1999)"}}`,
				"/items/2":             `{"id":"2","attrs":{"Name":1917}}`,
			}[r.URL.Path]
		}
		if !ok {
			w.Header().Set("Content-Type", api.ProblemType)
			w.WriteHeader(http.StatusNotFound)
			body = `{"code":"not_found"}`
		}
		_, _ = io.WriteString(w, body)
	}
}

func TestRecommend_GivesReasonsWithTitles(t *testing.T) {
	t.Parallel()
	exit, out, errs, _ := runInFakeTime(t, films(map[string]string{"/feed": `{"order":"personal","results":[
		{"id":"7","score":1.25,"attrs":{"title":"Heat\u001b[2J"},"explanation":{"because":["1","2","3"],"neighbours":54,"personal":1}},
		{"id":"8","score":0.25,"attrs":{},"explanation":{"popularity":0.25}}]}`}), "recommend", "--user", "ada", "--collection", "movies")
	const want = `Personalized feed for user ada in movies

Ranked by the interests of similar users, and by popularity:
  1. Heat\x1b[2J  [item 7, score 1.25]
     liked by 54 similar users; because of "Matrix, The (1999)", "1917" and item 3
  2. item 8  [score 0.250]
     popular among all users
`
	if exit != 0 || out != want || errs != "" {
		t.Errorf("exit %d\n%s%s\nwant\n%s", exit, out, errs, want)
	}
}

func TestRecommend_SaysWhyAFeedIsNotPersonal(t *testing.T) {
	t.Parallel()
	const popular = `{"order":"score","results":[{"id":"7","score":3,"attrs":{}}]}`
	for _, tc := range []struct{ args, path, body, want string }{
		{"--collection movies", "", "", "not personalized: no --user"},
		{"--collection movies --user ada", "/users/ada", `{}`, "not personalized: the user is unknown"},
		{"--collection movies --user ada", "/users/ada", `{"interests":1,"seen":9}`, "items that the collection does not have"},
		{"--collection movies --user ada", "/users/ada", `{"seen":9}`, "has only seen 9 items"},
		{"--collection movies --user ada", "/users/ada", `{"interests":5}`, "items that the collection does not have"},
		{"--collection movies --user ada", "", "", "not personalized: the user must first show interest in an item"},
		{"--collection movies --user ada", "/collections/movies", `{"name":"movies"}`, "personal_feeds switched off"},
		{"--collection movies --user ada --order score", "", "", "Popular items for user ada in movies\n\n"},
		{"--collection movies --filter year:1", "/feed", `{"order":"score"}`, "No item matches the filter."},
		{"--user ada", "/feed", `{"order":"score"}`, "default has no items, but movies has 9,742: add --collection movies"},
	} {
		exit, out, errs, _ := runInFakeTime(t, films(map[string]string{"/feed": popular, tc.path: tc.body}), strings.Fields("recommend "+tc.args)...)
		if exit != 0 || !strings.Contains(out, tc.want) {
			t.Errorf("%s with %s: exit %d, no %q in\n%s%s", tc.args, tc.body, exit, tc.want, out, errs)
		}
	}
}
