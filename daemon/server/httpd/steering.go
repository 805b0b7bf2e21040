package httpd

import (
	"math"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
)

// steeringParams lists the boosting, merchandising and geo search parameters shared by searches and feeds. An empty value is
// treated as absent, because HTML forms submit empty fields.
var steeringParams = []string{"boost", "near", "within", "place", "rules"}

// boostSeparator joins multiple boost values. It is invalid UTF-8, so it cannot appear in a valid filter.
const boostSeparator = "\xff"

// joinBoosts combines the boost values from a query or body into a single params value, so that a cursor
// depends on all of them.
func joinBoosts(values []string) string {
	var given []string
	for _, value := range values {
		if strings.TrimSpace(value) != "" {
			given = append(given, strings.ReplaceAll(value, boostSeparator, "\xfe")) // The filter still refuses it.
		}
	}
	return strings.Join(given, boostSeparator)
}

// boosts parses the boost parameter.
func (p params) boosts() (boosts []query.Boost, _ error) {
	joined := p["boost"]
	if joined == "" {
		return nil, nil
	}
	if n := strings.Count(joined, boostSeparator) + 1; n > api.MaxBoosts {
		return nil, api.BadField("boost", "%d boosts, limit %d", n, api.MaxBoosts).Exceeds(float64(n), api.MaxBoosts, "boosts")
	}
	if n := len(joined); n > api.MaxQueryBytes {
		return nil, api.BadField("boost", "has %d bytes, limit %d", n, api.MaxQueryBytes).Exceeds(float64(n), api.MaxQueryBytes, "bytes")
	}

	for text := range strings.SplitSeq(joined, boostSeparator) {
		conditions, factor, err := filter.ParseBoost(text)
		if err != nil {
			return nil, err
		}
		boosts = append(boosts, query.Boost{Filter: conditions, Factor: factor})
	}
	return boosts, nil
}

// merchandising parses the rules parameter. preview may be nil.
func (p params) merchandising(preview *api.RulePreview) (data.Merchandising, error) {
	if p["rules"] == "" {
		return data.Merchandising{Preview: preview}, nil
	}

	rules, err := p.choice("rules", api.RulesOn, api.RulesOff)
	if rules == api.RulesOff && preview != nil {
		err = api.BadField("preview", "cannot be combined with rules=off")
	}
	return data.Merchandising{NoRules: rules == api.RulesOff, Preview: preview}, err
}

// near parses the near, within and place parameters. It returns nil if near is not set.
func (p params) near() (*data.Near, error) {
	if p["near"] == "" {
		return nil, p.checkWithoutNear()
	}

	point, err := parsePoint(p["near"])
	if err != nil {
		return nil, err
	}
	place, err := p.attributes("place", nil)
	if err != nil {
		return nil, err
	}

	near := &data.Near{Point: point, Place: place}
	if len(near.Place) > 2 {
		return nil, api.BadField("place", "%s has %d paths, limit 2; expected PATH or LATPATH,LONPATH", quoted(p["place"]), len(near.Place))
	}
	if err := checkAttributes("place", near.Place, 2, "that hold the location", "*", filter.ID); err != nil {
		return nil, err
	}

	if p["within"] != "" {
		radius, err := parseRadius(p["within"])
		if err != nil {
			return nil, err
		}
		near.Radius = &radius
	}
	return near, nil
}

// checkWithoutNear rejects the parameters that require near.
func (p params) checkWithoutNear() error {
	const needs = "%s needs near=LAT,LON, the point from which distances are measured"
	for _, name := range []string{"within", "place"} {
		if p[name] != "" {
			return api.BadField(name, needs, quoted(p[name]))
		}
	}
	if p["order"] == api.OrderNear {
		return api.BadField("order", needs, quoted(api.OrderNear))
	}
	return nil
}

// parsePoint reads LAT,LON.
func parsePoint(text string) (geo.Point, error) {
	first, second, _ := strings.Cut(text, ",")
	lat, isLatitude := filter.ParseDecimal(first)
	lon, isLongitude := filter.ParseDecimal(second)
	point, inRange := geo.PointAt(lat, lon)
	switch {
	case !isLatitude || !isLongitude:
		return point, api.BadField("near", "%s is not a latitude and a longitude in degrees; expected LAT,LON, such as 52.52,13.40", quoted(text))
	case math.Abs(lat) > geo.MaxLatitude:
		return point, api.BadField("near", "the latitude %g is not between -90 and 90; the latitude comes first, so the two may be swapped", lat).
			Exceeds(lat, math.Copysign(geo.MaxLatitude, lat), "degrees")
	case !inRange:
		return point, api.BadField("near", "the longitude %g is not between -180 and 180", lon).Exceeds(lon, math.Copysign(geo.MaxLongitude, lon), "degrees")
	}
	return point, nil
}

// radiusUnits lists the units for the within parameter. They are matched as suffixes, so "km" comes before
// "m".
var radiusUnits = []struct {
	name   string
	metres float64
}{{"km", 1000}, {"mi", 1609.344}, {"m", 1}}

// parseRadius reads a distance such as 25km.
func parseRadius(text string) (geo.Distance, error) {
	for _, unit := range radiusUnits {
		number, hasUnit := strings.CutSuffix(strings.ToLower(strings.TrimSpace(text)), unit.name)
		length, isNumber := filter.ParseDecimal(number)
		switch {
		case !hasUnit || !isNumber:
		case length < 0:
			return 0, api.BadField("within", "%s is below the minimum of 0", quoted(text)).Exceeds(length, 0, unit.name)
		default:
			return geo.Metres(length * unit.metres), nil
		}
	}
	return 0, api.BadField("within", "%s is not a number with the unit m, km or mi, such as 25km", quoted(text))
}
