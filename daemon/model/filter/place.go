package filter

import (
	"bytes"
	"iter"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// Members exchange the types in this file as JSON, so their field names must not change.

// Spelling is one format in which items store locations. Either Lat and Lon are set, or one of the other
// paths is.
type Spelling struct {
	Lat     string `json:"Lat,omitempty"`
	Lon     string `json:"Lon,omitempty"`
	GeoJSON string `json:"GeoJSON,omitempty"` // path of a Point or MultiPoint
	Text    string `json:"Text,omitempty"`    // path of a string such as "52.52,13.40"
}

// Place describes a location attribute as a list of accepted spellings.
type Place []Spelling

// Origin is a point to measure distances from, together with the attribute that holds each item's location.
type Origin struct {
	Point geo.Point `json:"Point"`
	Place Place     `json:"Place"`
	// Fallbacks are tried in order for an item without a location in Place, until one has a location.
	Fallbacks []Place `json:"Fallbacks,omitempty"`
}

// Circle is a radius filter. It matches items with a location within Radius of its origin.
type Circle struct {
	Origin
	Radius geo.Distance `json:"Radius"`
}

// NamedPlace is a Place together with the value of the place parameter that selects it.
type NamedPlace struct {
	Name  string
	Place Place
}

// usualPairs lists common names for latitude and longitude attributes.
var usualPairs = [][2]string{{"latitude", "longitude"}, {"lat", "lon"}, {"lat", "lng"}, {"lat", "long"}}

// secondaryPlaces lists the paths of the usual places with the lowest precedence. New names belong at the end,
// where they cannot move an item that already has a location.
var secondaryPlaces = [][]string{
	{"geometry"},
	{"Latitude", "Longitude"}, {"Lat", "Lon"}, {"Lat", "Lng"}, {"Lat", "Long"}, {"LATITUDE", "LONGITUDE"},
	{"location.Latitude", "location.Longitude"}, {"Location.Latitude", "Location.Longitude"},
}

// UsualPlaces returns the location attributes that are detected automatically, in order of precedence.
func UsualPlaces() (all []NamedPlace) {
	for _, pair := range usualPairs {
		all = append(all, PlaceNamed(pair[:]))
	}
	for _, path := range []string{"location", "geo", "_geo", "_geoloc"} {
		all = append(all, PlaceNamed([]string{path}))
	}
	for _, paths := range secondaryPlaces {
		all = append(all, PlaceNamed(paths))
	}
	return all
}

// PlaceNamed returns the location attribute for paths: either one object or string, or a latitude and a
// longitude.
func PlaceNamed(paths []string) NamedPlace {
	if len(paths) == 1 {
		return NamedPlace{Name: paths[0], Place: append(objectsAt(paths[0]), Spelling{Text: paths[0]})}
	}
	return NamedPlace{Name: strings.Join(paths, ","), Place: Place{{Lat: paths[0], Lon: paths[1]}}}
}

func objectsAt(path string) Place {
	place := Place{{GeoJSON: path}}
	for _, pair := range usualPairs {
		place = append(place, Spelling{Lat: path + "." + pair[0], Lon: path + "." + pair[1]})
	}
	return place
}

// Paths returns the paths that s reads. An item without a value at the first path has no location.
func (s Spelling) Paths() []string {
	switch {
	case s.GeoJSON != "":
		return []string{s.GeoJSON + ".coordinates", s.GeoJSON + ".type"}
	case s.Text != "":
		return []string{s.Text}
	}
	return []string{s.Lat, s.Lon}
}

// Distance returns the distance to the nearest location in the first of o's places that attrs uses, or
// geo.Farthest and false if there is none.
func (o *Origin) Distance(attrs []byte) (nearest geo.Distance, hasPlace bool) {
	nearest = o.distanceIn(o.Place, attrs)
	for _, place := range o.Fallbacks {
		if nearest < geo.Farthest {
			break
		}
		nearest = o.distanceIn(place, attrs)
	}
	return nearest, nearest < geo.Farthest
}

func (o *Origin) distanceIn(place Place, attrs []byte) geo.Distance {
	nearest := geo.Farthest
	for _, spelling := range place {
		for _, point := range spelling.Points(attrs) {
			nearest = min(nearest, geo.Between(o.Point, point))
		}
	}
	return nearest
}

// Has reports whether an item is in the circle.
func (c *Circle) Has(attrs []byte) bool {
	distance, hasPlace := c.Distance(attrs)
	return hasPlace && distance <= c.Radius
}

// HasCircle reports whether f contains a radius filter.
func (f Filter) HasCircle() bool {
	return slices.ContainsFunc(f, func(c Condition) bool { return c.Within != nil })
}

// Points returns the locations in attrs, skipping values that are not numbers or are out of range.
func (s Spelling) Points(attrs []byte) (points []geo.Point) {
	add := func(point geo.Point, ok bool) {
		if ok {
			points = append(points, point)
		}
	}

	switch {
	case s.GeoJSON != "":
		s.eachGeoJSON(attrs, add)
	case s.Text != "":
		for raw := range Values(attrs, s.Text) {
			add(PointInText(raw))
		}
	default:
		eachPair(attrs, Key(s.Lat), Key(s.Lon), add)
	}
	return points
}

// eachPair finds the locations under value, given the Keys of the latitude and longitude paths. It follows
// both paths together as far as possible, so that a location's coordinates never come from different array
// elements.
func eachPair(value, lat, lon []byte, add func(geo.Point, bool)) {
	if len(value) > 0 && value[0] == '[' {
		for element := range entity.Elements(value) {
			eachPair(element, lat, lon, add)
		}
		return
	}

	type step struct{ value, lat, lon []byte }
	var shared []step
	diverge := false
	for key, member := range entity.Members(value) {
		latRest, leadsToLat := pathBelow(lat, key)
		lonRest, leadsToLon := pathBelow(lon, key)
		if len(latRest) > 0 && len(lonRest) > 0 {
			shared = append(shared, step{member, latRest[1:], lonRest[1:]})
		} else if leadsToLat || leadsToLon {
			diverge = true
		}
	}

	// As in filters, a dotted key such as "p.lat" takes precedence over a nested object p.
	if diverge {
		latitude := onlyValue(ValuesAt(value, lat))
		longitude := onlyValue(ValuesAt(value, lon))
		if latitude != nil && longitude != nil {
			add(PointOf(latitude, longitude))
			return
		}
	}
	for _, s := range shared {
		eachPair(s.value, s.lat, s.lon, add)
	}
}

// pathBelow strips the leading key from path. The remainder is empty or starts with a dot. It returns false
// if key is neither path nor one of its ancestors.
func pathBelow(path, key []byte) (rest []byte, ok bool) {
	rest, ok = bytes.CutPrefix(path, key)
	if !ok || len(rest) > 0 && rest[0] != '.' {
		return nil, false
	}
	return rest, true
}

// Parent returns the closest common ancestor of s.Lat and s.Lon, or "" if there is none, and both paths
// relative to it.
func (s Spelling) Parent() (parent, lat, lon string) {
	same := 0
	for same < min(len(s.Lat), len(s.Lon)) && s.Lat[same] == s.Lon[same] {
		same++
	}
	dot := strings.LastIndexByte(s.Lat[:same], '.')
	return s.Lat[:max(dot, 0)], s.Lat[dot+1:], s.Lon[dot+1:]
}

// onlyValue returns the single distinct value in values, or nil if there is not exactly one.
func onlyValue(values iter.Seq[[]byte]) (only []byte) {
	for raw := range values {
		if only != nil && !bytes.Equal(only, raw) {
			return nil
		}
		only = raw
	}
	return only
}

// The GeoJSON types that hold locations, as JSON strings.
const (
	typePoint      = `"Point"`
	typeMultiPoint = `"MultiPoint"`
)

// IsPointType reports whether the JSON scalar raw names a GeoJSON type that holds locations.
func IsPointType(raw []byte) bool {
	return bytes.EqualFold(raw, []byte(typePoint)) || bytes.EqualFold(raw, []byte(typeMultiPoint))
}

func (s Spelling) eachGeoJSON(attrs []byte, add func(geo.Point, bool)) {
	eachObject(attrs, Key(s.GeoJSON), func(object []byte) {
		kind, _ := entity.Member(object, []byte("type"))
		coordinates, _ := entity.Member(object, []byte("coordinates"))
		switch {
		case bytes.EqualFold(kind, []byte(typePoint)):
			add(positionOf(coordinates))
		case bytes.EqualFold(kind, []byte(typeMultiPoint)):
			for position := range entity.Elements(coordinates) {
				add(positionOf(position))
			}
		}
	})
}

// positionOf parses a GeoJSON position: a longitude, a latitude and an optional altitude.
func positionOf(array []byte) (geo.Point, bool) {
	numbers := slices.Collect(entity.Elements(array))
	if len(numbers) < 2 {
		return geo.Point{}, false
	}
	return PointOf(numbers[1], numbers[0])
}

// maxDegreeBytes limits the length of a location or coordinate. It fits two full-precision floats, and
// columns truncate only longer values.
const maxDegreeBytes = 256

// PointOf parses lat and lon, which are canonical JSON scalars in degrees. It returns false if either is
// invalid.
func PointOf(lat, lon []byte) (geo.Point, bool) {
	if max(len(lat), len(lon)) > maxDegreeBytes {
		return geo.Point{}, false
	}

	// Splitting "lat, lon" at the comma leaves a space before the longitude.
	const padding = `" `
	latitude, isLatitude := value.Number(bytes.Trim(lat, padding))
	longitude, isLongitude := value.Number(bytes.Trim(lon, padding))
	if !isLatitude || !isLongitude {
		return geo.Point{}, false
	}
	return geo.PointAt(latitude, longitude)
}

// PointInText is like PointOf, for a single "lat,lon" string.
func PointInText(raw []byte) (geo.Point, bool) {
	if len(raw) > maxDegreeBytes {
		return geo.Point{}, false
	}
	lat, lon, _ := bytes.Cut(raw, []byte(","))
	return PointOf(lat, lon)
}
