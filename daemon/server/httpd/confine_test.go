package httpd

import (
	"maps"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
)

func TestConfine_RefusesAHiddenAttributeInAGroup(t *testing.T) {
	t.Parallel()
	r := request{scope: &data.Scope{Scope: api.Scope{Collections: []string{"shop"}, Attributes: []string{"sale", "variants.size"}}}}
	for text, isAllowed := range map[string]bool{
		"variants{size:L} OR sale:true": true,
		"variants{size:L, cost>5}":      false,
		"sale:true OR cost>5":           false,
		"sale:true OR variants{cost>5}": false,
	} {
		f, err := filter.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		err = r.confine(&query.SearchRequest{Collection: "shop", Filter: f}, &data.Read{}, &data.Page{})
		if (err == nil) != isAllowed {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestWithTokenUser_OnlyFillsInAMissingUser(t *testing.T) {
	t.Parallel()
	ofAnn := &data.Scope{Scope: api.Scope{User: "ann"}}
	for name, tc := range map[string]struct {
		scope       *data.Scope
		given, want params
	}{
		"no token":               {nil, params{}, params{}},
		"a token without a user": {&data.Scope{}, params{}, params{}},
		"an omitted user":        {ofAnn, params{"q": "lamp"}, params{"q": "lamp", "user": "ann"}},
		"another user":           {ofAnn, params{"user": "bob"}, params{"user": "bob"}},
	} {
		r := request{scope: tc.scope}
		if got := r.withTokenUser(tc.given); !maps.Equal(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
