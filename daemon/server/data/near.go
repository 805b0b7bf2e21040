package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/query"
)

// Near holds the geo search parameters. It requests each result's distance from a point.
type Near struct {
	Point  geo.Point
	Radius *geo.Distance // if not nil, excludes items that are farther away or have no location
	Place  []string      // paths for filter.PlaceNamed; if nil, detected from filter.UsualPlaces
}

// locate sets the origin for near, which may be nil, and returns its radius filter. It returns an
// *api.Problem if no item has a location.
//
// Detection considers only the items and attributes in scope, so neither results nor errors leak anything
// about the rest.
func (p *partSet) locate(near *Near) (circle filter.Filter, _ error) {
	if near == nil {
		return nil, nil
	}
	candidates, err := p.scope.placesFor(near)
	if err != nil {
		return nil, err
	}
	spellings, err := p.spellings(candidates)
	if err != nil {
		return nil, err
	}

	used := usedPlaces(candidates, spellings.Used)
	mayHaveOthers := p.shards != nil && len(p.shards.missing) > 0
	if len(used) == 0 && spellings.HasItems && !mayHaveOthers {
		return nil, noPlace(p.c.Name, near)
	}

	p.origin = originOf(near.Point, used)
	if near.Radius == nil {
		return nil, nil
	}
	return filter.Filter{{Within: &filter.Circle{Origin: *p.origin, Radius: *near.Radius}}}, nil
}

// originOf returns the origin at point for items whose locations are in places, in order of precedence.
func originOf(point geo.Point, places []filter.NamedPlace) *filter.Origin {
	origin := &filter.Origin{Point: point}
	for i, named := range places {
		if i == 0 {
			origin.Place = named.Place
		} else {
			origin.Fallbacks = append(origin.Fallbacks, named.Place)
		}
	}
	return origin
}

// placesFor returns the location attributes that near may refer to, restricted to the spellings visible in s.
// Errors are of type *api.Problem.
func (s *Scope) placesFor(near *Near) ([]filter.NamedPlace, error) {
	var places []filter.NamedPlace
	if near.Place != nil {
		places = append(places, filter.PlaceNamed(near.Place))
	} else {
		places = filter.UsualPlaces()
	}
	if s.Attributes == nil {
		return places, nil
	}

	isHidden := func(path string) bool { return !s.Shows(path) }
	for i := range places {
		places[i].Place = slices.DeleteFunc(places[i].Place, func(x filter.Spelling) bool { return slices.ContainsFunc(x.Paths(), isHidden) })
	}
	places = slices.DeleteFunc(places, func(x filter.NamedPlace) bool { return len(x.Place) == 0 })
	switch {
	case len(places) > 0:
		return places, nil
	case near.Place != nil:
		hidden := near.Place[slices.IndexFunc(near.Place, isHidden)]
		return nil, api.NewProblem(api.CodeNotAllowed, fmt.Sprintf("the token may not see the attribute %q", api.Shortened(hidden)))
	}
	return nil, api.NewProblem(api.CodeNotAllowed, "the token may not see any of the default location attributes; set place to an attribute that it may see")
}

// spellings returns which spellings of places the items in all parts use.
func (p *partSet) spellings(places []filter.NamedPlace) (all query.Spellings, _ error) {
	var candidates filter.Place
	for _, named := range places {
		candidates = append(candidates, named.Place...)
	}
	if p.shards == nil {
		return query.SpellingsOf(p.view, p.c, p.scope.ofIndex(), candidates)
	}

	for _, part := range p.shards.ask(ShardQuery{Places: candidates}, p.shards.all(0)) {
		all.Used = append(all.Used, part.Spellings.Used...)
		all.HasItems = all.HasItems || part.Spellings.HasItems
	}
	return all, nil
}

// usedPlaces restricts each of places to the spellings in used, and drops any left with none. It modifies
// places.
func usedPlaces(places []filter.NamedPlace, used filter.Place) []filter.NamedPlace {
	for i := range places {
		places[i].Place = slices.DeleteFunc(places[i].Place, func(x filter.Spelling) bool { return !slices.Contains(used, x) })
	}
	return slices.DeleteFunc(places, func(x filter.NamedPlace) bool { return len(x.Place) == 0 })
}

func noPlace(collection string, near *Near) error {
	const ranges = "latitude ranges from -90 to 90, and longitude from -180 to 180"
	named := api.Shortened(strings.Join(near.Place, ","))
	switch len(near.Place) {
	case 0:
		return api.BadField("place", "no item in the collection %q has a location in latitude and longitude, in lat with lon, lng or long, or under "+
			"location, geo, _geo, _geoloc or geometry; specify the attribute with place=PATH or place=LATPATH,LONPATH", collection)
	case 1:
		return api.BadField("place", `no item in the collection %q has a location at %q; expected {"lat":52.5,"lon":13.4}, a GeoJSON point or `+
			`the string "52.5,13.4"; %s`, collection, named, ranges)
	}
	return api.BadField("place", "no item in the collection %q has a latitude and a longitude at %q, in this order; %s", collection, named, ranges)
}

// measure sets item's distance if there is an origin. The item must still have all its attributes.
func (p *partSet) measure(item *query.Ranked) {
	if p.origin == nil || len(item.Attrs) == 0 {
		return
	}
	if distance, hasPlace := p.origin.Distance(item.Attrs); hasPlace {
		item.Distance = new(distance.Metres())
	}
}

// byDistance returns the comparison function for query.Closest followed by tieBreakers. It caches each item's
// distance from origin.
func byDistance(origin *filter.Origin, tieBreakers query.Sort) func(a, b query.Ranked) int {
	breakTie := tieBreakers.Comparer()
	known := map[string]geo.Distance{}
	distanceOf := func(item query.Ranked) geo.Distance {
		distance, ok := known[item.ID]
		if !ok {
			distance, _ = origin.Distance(item.Attrs)
			known[item.ID] = distance
		}
		return distance
	}
	return func(a, b query.Ranked) int {
		if order := cmp.Compare(distanceOf(a), distanceOf(b)); order != 0 {
			return order
		}
		return breakTie(a, b)
	}
}
