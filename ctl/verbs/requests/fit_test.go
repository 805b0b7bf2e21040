package requests

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
)

func TestRowsView_KeepsTheNumbersAt80Columns(t *testing.T) {
	var a answer
	for _, region := range []string{"eu", "us"} {
		source := traffic.Source{Route: "POST /feeds/{name}/checkpoint", Collection: "catalogue-of-the-shop-" + region, Key: "storefront-production"}
		a.Rows = append(a.Rows, traffic.Row{Source: source, PerSecond: 12345, P99MS: new(31.0), Count: 2, Failed: 1, Errors: []traffic.Error{{Code: "no_leader"}}})
	}

	var out strings.Builder
	p := &output.Printer{Out: &out, Format: output.Format{Name: output.Table}, Width: func() int { return 80 }}
	if err := p.Print(a.document(func(wide bool) output.View { return a.rowsView(wide, p) })); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"12,345  31ms   50.0%  no_leader", "eu ", "us "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}
