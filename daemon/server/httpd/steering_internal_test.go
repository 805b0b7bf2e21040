package httpd

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter/geo"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
)

func TestConfine_RefusesABoostByAHiddenAttribute(t *testing.T) {
	t.Parallel()
	r := request{scope: &data.Scope{Scope: api.Scope{Collections: []string{"shop"}, Attributes: []string{"sale"}}}}
	for text, isAllowed := range map[string]bool{"sale:true^2": true, "id:a^2": true, "margin>5^2": false, "sale:true OR margin>5^2": false} {
		boosts, err := params{"boost": joinBoosts([]string{"sale:true^3", text})}.boosts()
		if err != nil {
			t.Fatal(err)
		}
		err = r.confine(&query.SearchRequest{Collection: "shop", Boosts: boosts}, &data.Read{}, &data.Page{})
		if (err == nil) != isAllowed {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// Any text is refused with the name of its parameter, or gives values within the limits.
func FuzzSteeringParameters(f *testing.F) {
	f.Add(`brand:"a^b"^2`, "52.52,13.40", "25km")
	f.Add("a:\xff^1e2", "-90,+180", "1e400m")
	f.Add("^", "0x1p2,Inf", "1e308mi")
	f.Fuzz(func(t *testing.T, boost, point, within string) {
		p := params{"boost": joinBoosts([]string{boost}), "near": point, "within": within}
		boosts, err := p.boosts()
		if err != nil && api.ProblemOf(err).Field != "boost" || len(boosts) > 1 {
			t.Errorf("%v, %v", boosts, err)
		}
		for _, b := range boosts {
			if isInRange := api.MinBoostFactor <= b.Factor && b.Factor <= api.MaxBoostFactor; !isInRange || len(b.Filter) == 0 {
				t.Errorf("the boost %+v is accepted", b)
			}
		}

		near, err := p.near()
		if err != nil && api.ProblemOf(err).Field == "" {
			t.Errorf("%v names no field", err)
		}
		if near != nil && near.Radius != nil && (*near.Radius < 0 || *near.Radius > geo.Farthest) {
			t.Errorf("the radius %d is accepted", *near.Radius)
		}
	})
}
