package httpd

import (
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
