package httpd

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
)

// sometimes sets a few fields of a struct that are pointers, maps or flags, so that one that writeResults does not know is noticed.
func sometimes(t *rapid.T, result any) {
	v := reflect.ValueOf(result).Elem()
	for i := 3; i < v.NumField(); i++ { // after the id, the score and the attributes
		if rapid.IntRange(0, 4).Draw(t, "set") > 0 {
			continue
		}
		switch f := v.Field(i); f.Kind() {
		case reflect.Pointer:
			f.Set(reflect.New(f.Type().Elem()))
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Map:
			f.Set(reflect.MakeMap(f.Type()))
			f.SetMapIndex(reflect.ValueOf("title"), reflect.Zero(f.Type().Elem()))
		default:
			t.Fatalf("field %s is of a kind that this test cannot set", v.Type().Field(i).Name)
		}
	}
}

func TestWriteResults_IsWriteJSON(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		feed := api.FeedAnswer{Order: api.OrderScore, Next: rapid.String().Draw(t, "next")}
		found := api.SearchAnswer{Matches: new(7), Facets: map[string]map[string]int{"<a>": {"b": 1}}}
		if n := rapid.IntRange(-1, 8).Draw(t, "results"); n >= 0 {
			feed.Results, found.Results = make([]api.FeedItem, n), make([]api.SearchItem, n)
		}
		for i := range feed.Results {
			id := rapid.OneOf(rapid.String(), rapid.StringMatching(`[ -\x7f]{1,5}`), rapid.Just("\xff\u2028")).Draw(t, "id")
			score := rapid.OneOf(rapid.Float64(), rapid.SampledFrom([]float64{0, 1e-6, 9e-7, 1e-9, 1e-10, 1e-100, 1e20, 1e21})).Draw(t, "score")
			attrs := rapid.SampledFrom([][]byte{nil, []byte(`{}`), []byte("{\"a\":[1.0,\"<\u2028 \\n\"]}")}).Draw(t, "attrs")
			feed.Results[i], found.Results[i] = api.FeedItem{ID: id, Score: score, Attrs: attrs}, api.SearchItem{ID: id, Score: score, Attrs: attrs}
			sometimes(t, &feed.Results[i])
			sometimes(t, &found.Results[i])
		}
		got, want := httptest.NewRecorder(), httptest.NewRecorder()
		if err := errors.Join(writeFeed(got, feed), writeFound(got, found), writeJSON(want, http.StatusOK, feed), writeJSON(want, http.StatusOK, found)); err != nil {
			t.Fatal(err)
		}
		if got.Body.String() != want.Body.String() || !reflect.DeepEqual(got.Header(), want.Header()) {
			t.Fatalf("got %v\n%swant %v\n%s", got.Header(), got.Body, want.Header(), want.Body)
		}
	})
}
