package data

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/testenv"
)

type degrees struct{ lat, lon float64 }

// metresTo is the haversine formula, apart from package geo.
func (a degrees) metresTo(b degrees) float64 {
	const radian = math.Pi / 180
	north, east := math.Sin((b.lat-a.lat)*radian/2), math.Sin((b.lon-a.lon)*radian/2)
	return 2 * 6_371_008.8 * math.Asin(math.Sqrt(min(north*north+math.Cos(a.lat*radian)*math.Cos(b.lat*radian)*east*east, 1)))
}

// drawDegrees returns a point around Berlin, the date line or a pole. Many are the same.
func drawDegrees(rng *rand.Rand) degrees {
	at := drawn(rng, degrees{52.5, 13.4}, degrees{-17, 180}, degrees{89.8, 0})
	if rng.IntN(8) == 0 {
		return at
	}
	spread := map[bool]float64{true: 360, false: 2}[at.lat > 89]
	round := func(x float64) float64 { return math.Round(x*1e5) / 1e5 }
	return degrees{round(min(at.lat+rng.Float64()-0.5, 90)), round(math.Remainder(at.lon+spread*(rng.Float64()-0.5), 360))}
}

func nearOf(at degrees, place ...string) *Near {
	point, _ := geo.PointAt(at.lat, at.lon)
	return &Near{Point: point, Place: place}
}

// spell writes places in each of the ways that are named in spelledPlaces.
func spell(places []degrees, attrs map[string]any) {
	var objects, points, texts []any
	for _, p := range places {
		objects = append(objects, map[string]any{"lat": p.lat, "lng": fmt.Sprint(p.lon)})
		points = append(points, map[string]any{"type": "Point", "coordinates": []float64{p.lon, p.lat}})
		texts = append(texts, fmt.Sprint(p.lat, ", ", p.lon))
	}
	attrs["_geoloc"], attrs["shape"], attrs["text"] = objects, points, texts
	if len(places) == 1 {
		attrs["_geoloc"], attrs["shape"], attrs["text"] = objects[0], points[0], texts[0]
	}
}

var spelledPlaces = [][]string{nil, {"_geoloc.lat", "_geoloc.lng"}, {"shape"}, {"text"}}

func TestNear_GivesWhatAScanGives(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(7, 8))
	places := map[string][]degrees{}

	// The later steps change what the caches have: they move items, swap their degrees, and pair them anew.
	for step := range 3 {
		var records []command.Record
		for i := range 1100 {
			id := fmt.Sprint("c", i)
			switch own := places[id]; {
			case step == 0 || step == 1 && rng.IntN(20) == 0:
				places[id] = nil
				for range drawn(rng, 0, 1, 1, 1, 1, 1, 3) {
					places[id] = append(places[id], drawDegrees(rng))
				}
			case step == 1 && rng.IntN(20) == 0:
				records = append(records, command.Delete{ID: id})
				continue
			case step == 2 && len(own) == 1 && math.Abs(own[0].lon) <= 90 && m.attrs[id] != nil && i%2 == 0:
				own[0] = degrees{own[0].lon, own[0].lat}
			default:
				continue
			}
			attrs := map[string]any{"open": i%3 > 0, "title": []string{"cafe", "cafe", "bar"}[i%7%3]}
			spell(places[id], attrs)
			records = append(records, itemOf(id, attrs), viewOf("", id, rng.IntN(9000)))
		}
		m.write(records...)

		for range 3 {
			for _, collection := range bothCollections {
				for _, place := range spelledPlaces {
					m.checkNear(rng, collection, place, places)
				}
			}
		}
	}
}

func (m *market) checkNear(rng *rand.Rand, collection string, place []string, places map[string][]degrees) {
	m.t.Helper()
	here, radius := drawDegrees(rng), drawn(rng, 0, 9_000, 40_000, 5e6, 3e7, math.Inf(1))
	r := listing{isFeed: rng.IntN(2) == 0}
	r.Collection, r.Near, r.Limit = collection, nearOf(here, place...), drawn(rng, 3, 20, 600)
	r.Filter, r.Read.Scope = m.filter(drawn(rng, "", "", "open:true")), drawn(rng, nil, nil, m.scope("-id:c1|c2|c3,open:true"))
	if !math.IsInf(radius, 1) {
		r.Near.Radius = new(geo.Metres(radius))
	}
	conditions := slices.Concat(r.Filter, cmp.Or(r.Read.Scope, &Scope{}).Items)
	if !r.isFeed {
		r.Text = "cafe"
		conditions = append(conditions, m.filter("title:cafe")...)
	}

	distances := map[string]float64{}
	var want []string
	selects := conditions.Matcher()
	for id, attrs := range m.attrs {
		distances[id] = math.Inf(1)
		for _, p := range places[id] {
			distances[id] = min(distances[id], math.Round(100*here.metresTo(p))/100)
		}
		if selects(id, attrs) && distances[id] <= radius {
			want = append(want, id)
		}
	}
	slices.SortFunc(want, func(a, b string) int { return cmp.Or(cmp.Compare(distances[a], distances[b]), cmp.Compare(a, b)) })

	if r.Near.Radius != nil && radius < 1e6 {
		if got, _ := m.whole(r); !slices.Equal(slices.Sorted(slices.Values(resultIDs(got))), slices.Sorted(slices.Values(want))) {
			m.t.Fatalf("%+v within %g m of %v has %d items, want %d", r, radius, here, len(got), len(want))
		}
	}

	r.Sort = query.Sort{query.Closest}
	got, description := m.pages(r, 2)
	if !slices.Equal(resultIDs(got), want[:min(len(want), 2*r.Limit)]) || !r.isFeed && !strings.HasPrefix(description, fmt.Sprint(len(want), " ")) {
		m.t.Fatalf("%+v within %g m of %v at %q has %s and\n%v, want %d and\n%v", r, radius, here, place, description, resultIDs(got), len(want), want[:len(got)])
	}
	for _, x := range got {
		if metres := *cmp.Or(x.distance, new(math.Inf(1))); metres != distances[x.id] {
			m.t.Fatalf("%s is %g m from %v, want %g", x.id, metres, here, distances[x.id])
		}
	}
}

// A cell of a column has only the set of an item's values, so this write changes none.
func TestNear_FollowsCoordinatesThatAreSwapped(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	for _, coordinates := range [][]float64{{52.5, 13.4}, {13.4, 52.5}} {
		m.write(itemOf("a", map[string]any{"location": map[string]any{"type": "Point", "coordinates": coordinates}}))
		for _, collection := range bothCollections {
			r := listing{isFeed: true}
			r.Collection, r.Near = collection, nearOf(degrees{coordinates[1], coordinates[0]})
			r.Near.Radius = new(geo.Metre)
			if got, _ := m.whole(r); len(got) != 1 {
				t.Errorf("%s: the item at %v is not there", collection, coordinates)
			}
		}
	}
}

// The last three writes change no cell of the latitude or the longitude.
func TestNear_NeedsBothDegreesInOneObject(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	m.write(command.Item{ID: "far", Attrs: []byte(`{"shops":{"at":{"lat":50,"lon":50}}}`)})
	for _, step := range []struct {
		shops string
		want  int
	}{
		{`[{"at.lat":1},{"at.lon":2}]`, 0},
		{`[{"at.lat":1,"at.lon":2},{"at.lat":3,"at.lon":4}]`, 1},
		{`{"at":[{"lat":1},{"lon":2}]}`, 0},
		{`[{"at":{"lat":1,"lon":2}},{"at":{"lat":1}}]`, 1},
		{`[{"at":{"lon":2}},{"at":{"lat":1}}]`, 0},
	} {
		m.write(command.Item{ID: "a", Attrs: []byte(`{"shops":` + step.shops + `}`)})
		r := listing{isFeed: true}
		r.Near = nearOf(degrees{1, 2}, "shops.at.lat", "shops.at.lon")
		r.Near.Radius = new(geo.Metre)
		for _, r.Collection = range bothCollections {
			if got, _ := m.whole(r); len(got) != step.want {
				t.Errorf("%s: the circle has %d items with the shops %s, want %d", r.Collection, len(got), step.shops, step.want)
			}
		}
	}
}

func TestNear_ChoosesThePlaceByWhatATokenMaySee(t *testing.T) {
	t.Parallel()
	m := newMarket(t, ident.Eager)
	m.write(
		itemOf("shop", map[string]any{"kind": "shop", "lat": 1, "location": "Berlin", "lon": 1}),
		itemOf("home", map[string]any{"geo": map[string]any{"lat": 2, "lon": 2}, "kind": "home"}),
		itemOf("store", map[string]any{"kind": "shop", "lat": 3, "lon": 3}),
		itemOf("web", map[string]any{"kind": "web", "lat": 91, "lon": 1}),
	)

	for _, tc := range []struct {
		scope *Scope
		place []string
		want  string // the items with a distance, or a part of the refusal
	}{
		{nil, nil, "[home shop store]"},
		{m.scope("-id:shop"), nil, "[home store]"},
		{nil, []string{"geo"}, "[home]"},
		{nil, []string{"lat", "lon"}, "[shop store]"},
		{nil, []string{"location"}, `place: no item in the collection COLLECTION has a location at "location"`},
		{m.scope("-kind:home"), nil, "[shop store]"},
		{m.scope("-kind:home"), []string{"geo"}, `has a location at "geo"`},
		{m.scope("kind:web"), nil, "specify the attribute with place=PATH"},
		{m.scope("kind:none"), nil, "[]"},
		{m.scope("", "lat", "lon"), nil, "[shop store]"},
		{m.scope("", "geo.lat", "geo.lon", "lat"), nil, "[home]"},
		{m.scope("", "lat", "lon"), []string{"geo"}, `the token may not see the attribute "geo"`},
		{m.scope("", "lat"), []string{"lat", "lon"}, `the token may not see the attribute "lon"`},
		{m.scope("", "kind"), nil, "the token may not see any of the default location attributes"},
	} {
		for _, collection := range bothCollections {
			r := listing{isFeed: true}
			r.Collection, r.Limit, r.Read.Scope, r.Near = collection, 5, tc.scope, nearOf(degrees{}, tc.place...)
			page, _, _, err := m.read(r)
			got := fmt.Sprint(resultIDs(slices.DeleteFunc(page, func(x result) bool { return x.distance == nil })))
			if err != nil {
				got = strings.ReplaceAll(api.ProblemOf(err).Detail, `"`+collection+`"`, "COLLECTION")
			}
			if !strings.Contains(got, tc.want) {
				t.Errorf("%s with %+v and the place %q: %s, want %s", collection, tc.scope, tc.place, got, tc.want)
			}
		}
	}
}

func TestNear_UsesEachItemsFirstPlace(t *testing.T) {
	t.Parallel()
	const atOrigin = `{"coordinates":[0,0],"type":"Point"}`
	var records []command.Record
	for id, attrs := range map[string]string{
		"text":     `{"location":"1, 0"}`,
		"invalid":  `{"geo":"2,0","lat":91,"lng":0}`,
		"geojson":  `{"Latitude":0,"Longitude":0,"geometry":{"coordinates":[[0,3],[0,9]],"type":"multipoint"}}`,
		"capitals": `{"Latitude":4,"Longitude":0,"geometry":{"coordinates":[[0,0],[1,1]],"type":"LineString"}}`,
		"stray":    `{"lat":5,"lng":0,"location":"0, 0"}`,
		"pair":     `{"geometry":` + atOrigin + `,"lat":6,"lng":0}`,
		"nowhere":  `{"location":"Old Town"}`,
	} {
		records = append(records, command.Item{ID: id, Attrs: []byte(attrs)})
	}

	const all, within = "[text invalid geojson capitals stray pair nowhere]", "[text invalid geojson]"
	m := newMarket(t, ident.Eager)
	m.write(records...)
	for radius, want := range map[*geo.Distance]string{nil: all, new(geo.Metres(400_000)): within} {
		r := listing{}
		r.Near = &Near{Radius: radius}
		r.Sort = query.Sort{query.Closest}
		r.Limit = 2
		for _, r.Collection = range bothCollections {
			if got, _ := m.pages(r, len(records)); fmt.Sprint(resultIDs(got)) != want {
				t.Errorf("%s: %v, want %s", r.Collection, resultIDs(got), want)
			}
		}
	}
}

// All items are due north of the origin, so sorting by latitude is an independent way to sort by distance.
func TestNear_BreaksTiesBySort(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	m, rng := newMarket(t, ident.Eager), rand.New(rand.NewPCG(9, 10))
	var records []command.Record
	for i := range 60 {
		id := fmt.Sprint("j", i)
		attrs := map[string]any{"about": drawn(rng, "cook", "head cook"), "pay": drawn[any](rng, 1, 2, 3, "ask", nil)}
		if city := rng.IntN(5); city < 4 {
			attrs["geo"] = []any{map[string]int{"lat": city, "lon": 0}, map[string]int{"lat": city + rng.IntN(2), "lon": 0}}
		}
		records = append(records, itemOf(id, attrs), viewOf("", id, 1000*rng.IntN(3)))
	}
	m.write(records...)

	for _, tieBreakers := range []query.Sort{
		{{Attribute: "pay", Descending: true}},
		{{Attribute: "pay"}, {Attribute: "id", Descending: true}},
		{{Attribute: api.SortByScore, Descending: true}},
	} {
		r := listing{}
		r.Near = &Near{}
		r.Boosts = []query.Boost{{Filter: m.filter("pay:2"), Factor: 3}}
		for _, r.Text = range []string{"", "cook"} {
			r.Collection = "whole"
			r.Sort = append(query.Sort{{Attribute: "geo.lat"}}, tieBreakers...)
			want, _ := m.whole(r)

			r.Sort[0] = query.Closest
			r.Limit = drawn(rng, 3, 7, 25)
			for _, r.Collection = range bothCollections {
				if got, _ := m.pages(r, len(want)); !slices.Equal(resultIDs(got), resultIDs(want)) {
					t.Errorf("%s, %q by %+v:\n%v, want\n%v", r.Collection, r.Text, tieBreakers, resultIDs(got), resultIDs(want))
				}
			}
		}
	}
}
