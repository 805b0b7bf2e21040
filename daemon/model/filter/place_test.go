package filter_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
)

var placesAtP = map[string]string{
	`{"p":{"lat":1,"lon":2}}`:                                     "[{1 2}]",
	`{"p":{"latitude":"-1","longitude":"+2"}}`:                    "[{-1 2}]",
	`{"p.lat":1,"p.long":2}`:                                      "[{1 2}]",
	`{"p":[{"lat":1,"lng":2},{"lat":3},{"lat":1,"lng":4}]}`:       "[{1 2} {1 4}]",
	`{"p":{"coordinates":[2,1,300],"type":"Point"}}`:              "[{1 2}]",
	`{"p":{"coordinates":[[2,1],[180,-90]],"type":"MultiPoint"}}`: "[{1 2} {-90 180}]",
	`{"p":["1, 2","Berlin, Germany"]}`:                            "[{1 2}]",
	`{"p":{"coordinates":[[2,1],[4,3]],"type":"LineString"}}`:     "[]",
	`{"p":{"coordinates":[2,91],"type":"Point"}}`:                 "[]",
	`{"p":{"lat":"1 ","lon":" 2"}}`:                               "[{1 2}]",
	`{"p":[{"lat":1},{"lon":2}]}`:                                 "[]",
	`{"p":[{"lat":1,"lon":null},[{"lon":2}]]}`:                    "[]",
	`{"p":{"lat":1},"p.lon":2}`:                                   "[{1 2}]",
	`{"p":{"lat":3,"lon":4},"p.lat":1,"p.lon":2}`:                 "[{1 2}]",
	`{"p":[1,2]}`:                     "[]",
	`{"p":{"lat":[1,3],"lon":[2,4]}}`: "[]",
	`{"p":[{"lat":null,"lon":2},{"lat":"","lon":""},{"type":"Point"}]}`: "[]",
}

func pointsAtP(attrs string) (points []geo.Point) {
	for _, spelling := range filter.PlaceNamed([]string{"p"}).Place {
		points = append(points, spelling.Points([]byte(attrs))...)
	}
	return points
}

func TestSpelling_FindsThePlacesOfAnItem(t *testing.T) {
	t.Parallel()
	for attrs, want := range placesAtP {
		points := pointsAtP(attrs)
		for i, p := range points {
			points[i] = geo.Point{Lat: p.Lat / 1e7, Lon: p.Lon / 1e7}
		}
		if got := fmt.Sprint(points); got != want {
			t.Errorf("%s has the places %s, want %s", attrs, got, want)
		}
	}
}

// Python's Decimal and Java's BigDecimal write all digits of a float, which are the more the closer it is to zero.
func TestSpelling_ReadsDegreesWithAllDigitsOfAFloat(t *testing.T) {
	t.Parallel()
	const lat = "51.4778999999999982151166477706283330917358398437500"
	const lon = "-0.00150000000000000003122502256758252769941464066505432128906250"

	for _, attrs := range []string{
		`{"p":"` + lat + `, ` + lon + `"}`,
		`{"p":{"lat":"` + lat + `","lon":"` + lon + `"}}`,
	} {
		want := pointsAtP(`{"p":"51.4779, -0.0015"}`)
		if got := pointsAtP(attrs); len(got) != 1 || !slices.Equal(got, want) {
			t.Errorf("%s has the places %v, want %v", attrs, got, want)
		}
	}
}

// Otherwise naming the attribute that was found by itself would change the results.
func TestUsualPlaces_HaveAllSpellingsOfTheirNames(t *testing.T) {
	t.Parallel()
	for _, usual := range filter.UsualPlaces() {
		if named := filter.PlaceNamed(strings.Split(usual.Name, ",")); !slices.Equal(named.Place, usual.Place) {
			t.Errorf("%s has the spellings %v, but %v if it is named", usual.Name, usual.Place, named.Place)
		}
	}
}

func FuzzSpelling(f *testing.F) {
	for attrs := range placesAtP {
		f.Add(attrs)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var object map[string]any
		if json.Unmarshal([]byte(text), &object) != nil || object == nil {
			return
		}
		attrs, err := json.Marshal(object)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range pointsAtP(string(attrs)) {
			if d := geo.Between(geo.Point{}, p); d < 0 || d >= geo.Farthest || max(p.Lat, -p.Lat) > 90e7 {
				t.Errorf("%s has the place %v", attrs, p)
			}
		}
	})
}
