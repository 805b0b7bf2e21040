package client_test

import (
	"net/http"
	"net/url"
	"reflect"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
)

func TestCollection_SendsBoostsAndPlaces(t *testing.T) {
	t.Parallel()
	var got url.Values
	films := client.NewCollection[film](newClient(t, network{"a": func(r *http.Request) (*http.Response, error) {
		got = r.URL.Query()
		return up("a", 1)(r)
	}}, "a"), "films")
	_, err := films.Feed(t.Context(), client.RankQuery{
		Boost: []string{client.Boost("title:C++", 1.5), client.Boost("year:..1990", 0.01)},
		Near:  client.Near(-0.0000001, 180), Within: "2km", Place: "shop",
	})
	want := url.Values{
		"collection": {"films"}, "boost": {"title:C++^1.5", "year:..1990^0.01"}, "near": {"-0.0000001,180"}, "within": {"2km"}, "place": {"shop"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("sent %v with the error %v, want %v", got, err, want)
	}
}
