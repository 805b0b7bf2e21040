package httpd_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// The refusal of a flat attribute with a reserved name points to the form that stores it.
func TestServer_AttributesWithReservedNames(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		for path, body := range map[string]string{
			"/items":  `{"id":"a","collection":"Summer"}`,
			"/ingest": `{"kind":"item","id":"a","key":"C"}` + "\n" + `{"kind":"item","id":"b","key":"C"}`,
		} {
			if g := n.do("POST", path, body); !strings.Contains(string(g.body), "use attrs=nested") {
				t.Errorf("POST %s = %d %s", path, g.status, g.body)
			}
		}
		const attrs = `{"collection":"Summer","id":7,"key":"C","kind":"ballad"}`
		n.do("POST", "/items?attrs=nested", `{"id":1,"attrs":`+attrs+`}`)
		n.do("POST", "/ingest?attrs=nested", `{"kind":"item","id":2,"attrs":`+attrs+`}`)
		for _, id := range []string{"1", "2"} {
			if g := leader.get("/items/" + id); string(decode[api.ItemAnswer](t, g).Attrs) != attrs {
				t.Errorf("item %s = %s", id, g.body)
			}
		}
	})
}
