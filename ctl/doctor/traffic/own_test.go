package traffic

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestWithoutOwn(t *testing.T) {
	type kinds = []api.RequestKind
	for name, c := range map[string]struct {
		kinds kinds // each on another member
		want  int
	}{
		"a poll":                  {kinds{{Route: "GET /feeds", Tool: true}}, 0},
		"a search":                {kinds{{Route: "POST /search", Collection: "films", Tool: true}}, 0},
		"a missing item":          {kinds{{Route: "GET /items/{id}", Tool: true, Status: 404, Code: api.CodeNotFound}}, 0},
		"a new collection":        {kinds{{Route: "GET /items", Tool: true, Status: 404, Code: api.CodeUnknownCollection}}, 0},
		"a drill's errors":        {kinds{{Route: "POST /signals", Collection: api.DrillPrefix, Tool: true, Status: 504}}, 0},
		"a read-only console":     {kinds{{Route: "GET /cluster/logs", Tool: true, Status: 403}}, 0},
		"a refused dry run":       {kinds{{Route: "POST /cluster/promote", Tool: true, Status: 409}}, 0},
		"an earlier release":      {kinds{{Route: "GET /cluster/status"}, {Route: "POST /items", Collection: api.DrillPrefix}}, 0},
		"an application's row":    {kinds{{Route: "GET /feed", Tool: true}, {Route: "GET /feed"}}, 1},
		"an application's errors": {kinds{{Route: "GET /feed", Tool: true}, {Route: "GET /feed", Status: 400}}, 1},
		"an import":               {kinds{{Route: "POST /ingest", Tool: true}, {Route: "POST /items", Collection: "films", Tool: true}}, 2},
		"a refused key":           {kinds{{Route: "GET /cluster/status", Tool: true, Status: 401}}, 1},
		"a refused join":          {kinds{{Route: "POST /cluster/join", Status: 409}}, 1},
		"a failing export":        {kinds{{Route: "GET /items", Tool: true}, {Route: "GET /items", Tool: true, Status: 503}}, 2},
	} {
		var members []Member
		for _, k := range c.kinds {
			members = append(members, Member{Requests: api.Requests{Rows: []api.RequestRow{{RequestKind: k}}, Latest: []api.Request{{RequestKind: k}}}})
		}

		var rows, singles int
		for _, m := range WithoutOwn(members) {
			rows += len(m.Rows)
			singles += len(m.Latest)
		}
		if rows != c.want || singles != c.want {
			t.Errorf("%s: %d rows and %d single requests remain, want %d", name, rows, singles, c.want)
		}
		if members[0].Rows[0].RequestKind != c.kinds[0] {
			t.Errorf("%s: the argument has changed", name)
		}
	}
}
