package httpd

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv/golden"
)

var update = flag.Bool("update", false, "write the table into ROUTES.md")

func TestRoutes_DocumentIsCurrent(t *testing.T) {
	var b strings.Builder
	b.WriteString("| route | runs | query | body | role | responses |\n|---|---|---|---|---|---|\n")
	for _, rt := range new(Server).routes() {
		body, role := "", string(rt.role)
		if rt.maxBody > 0 {
			body = fmt.Sprint(rt.maxBody)
		} else if rt.maxBody == aStream {
			body = "a stream"
		}
		if role == "" {
			role = "none"
		} else {
			role = rt.roles()
		}
		fmt.Fprintf(&b, "| `%s %s` | %s | %s | %s | %s | %s |\n", rt.method, rt.path, rt.class, strings.Join(rt.params, ", "), body, role, rt.answers)
	}
	golden.Table(t, "ROUTES.md", b.String(), *update)
}
