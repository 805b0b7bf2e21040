package httpd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestDeletions_RefuseToNegateAnUnknownAttribute(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		n.do("POST", "/items", `[{"id":"a","tenant":"acme","owner":{"name":"ada"},"variants":[{"size":"L"},{"size":"S"}]},{"id":"b"}]`)

		for conditions, path := range map[string]string{
			"-tennant:acme":                  "tennant",
			"-tennant:*":                     "tennant",
			"id:*,-owner.nmae:ada":           "owner.nmae",
			"-(tenant:bolt OR tennant:acme)": "tennant",
			"tenant:bolt OR -tennant:acme":   "tennant",
			"-variants{sise:L}":              "variants.sise",
			"variants{size:L,-colour:red}":   "variants.colour",
			"id:z OR -varaints{size:L}":      "varaints.size",
		} {
			for _, dryRun := range []bool{true, false} {
				p := wantProblem(t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":%t}`, conditions, dryRun)), api.CodeBadRequest)
				if p.Field != "filter" || !strings.Contains(p.Detail, fmt.Sprintf("negates %q", path)) {
					t.Errorf("%s is refused with %+v", conditions, p)
				}
			}
		}

		for conditions, want := range map[string]int{
			"id:*": 2, "-id:a": 1, "-tenant:bolt": 2, "-owner.name:ada": 1, "-variants{size:L}": 1, "tennant:acme": 0, "id:z,-tennant:acme": 0,
		} {
			got := decode[api.Deletion](t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":true}`, conditions)))
			if !got.DryRun || got.Matched != want {
				t.Errorf("%s gives %+v, want %d matches", conditions, got, want)
			}
		}
	})
}

func TestDeletions_ContinueAfterTheLastItemWithTheNegatedAttribute(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		items := []string{`{"id":"a","tenant":"bolt"}`}
		for i := range api.MaxDeleted {
			items = append(items, fmt.Sprintf(`{"id":"b%d"}`, i))
		}
		n.do("POST", "/items", "["+strings.Join(items, ",")+"]")

		first := decode[api.Deletion](t, n.do("POST", "/deletions", `{"filter":"-tenant:acme"}`))
		second := decode[api.Deletion](t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":"-tenant:acme","next":%q}`, first.Next)))
		if first.Deleted != api.MaxDeleted || second.Deleted != 1 {
			t.Errorf("the pages are %+v and %+v", first, second)
		}
	})
}

func TestDeletions_RefuseToNegateAValueOfAnotherType(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		items := []string{`{"id":"z","price":"$25","stock":"12","sale":true,"variants":[{"price":"$5","size":40}]}`}
		for i := range 300 {
			items = append(items, fmt.Sprintf(`{"id":"a%d","price":"$19","stock":"unknown"}`, i))
		}
		n.do("POST", "/items", "["+strings.Join(items, ",")+"]")

		for _, conditions := range []string{"-price<20", "-(price<20 OR id:a1)", "-variants{price<20}", "-sale:yes", "-variants.size>4x"} {
			for _, dryRun := range []bool{true, false} {
				p := wantProblem(t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":%t}`, conditions, dryRun)), api.CodeBadRequest)
				if p.Field != "filter" || !strings.Contains(p.Detail, "type") {
					t.Errorf("%s is refused with %+v", conditions, p)
				}
			}
		}

		for conditions, want := range map[string]int{"-stock<20": 300, "-stock<5": 301, "-price:free": 301, "-variants{size>50}": 301, "price<20": 0} {
			got := decode[api.Deletion](t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":true}`, conditions)))
			if !got.DryRun || got.Matched != want {
				t.Errorf("%s gives %+v, want %d matches", conditions, got, want)
			}
		}
	})
}

func TestDeletions_RefuseANegationThatMissesItsItems(t *testing.T) {
	t.Parallel()
	onEach(t, options{}, func(t *testing.T, leader, n *node) {
		n.do("POST", "/items", `[
			{"id":"a","keep":"True","paid":"yes","tenant":"acme","price":"$19","sale":false,"new":"false","old":false,"brand":"bolt","tags":[{"name":"Red "}]},
			{"id":"b","keep":"False","paid":"no","tenant":"école","price":"$25","old":"TRUE","brand":"Bolt"}]`)

		for conditions, want := range map[string]string{
			"-keep:true":         "type",
			"-paid:false":        "type",
			"-tenant:true":       "type",
			"-price:<20|abc":     "type",
			"-price:abc|19":      "type",
			"-sale:true|maybe":   "type",
			"-old:true":          `"TRUE"`,
			"-tenant:Acme":       `"acme"`,
			`-tenant:" acme"`:    `"acme"`,
			"-tenant:acme|ÉCOLE": `"école"`,
			"-tags{name:red}":    `"Red "`,
			"-id:A":              `"a"`,
		} {
			for _, dryRun := range []bool{true, false} {
				p := wantProblem(t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":%t}`, conditions, dryRun)), api.CodeBadRequest)
				if p.Field != "filter" || !strings.Contains(p.Detail, want) {
					t.Errorf("%s is refused with %+v", conditions, p)
				}
			}
		}

		for conditions, want := range map[string]int{
			"-keep:True": 1, "-sale:true": 2, "-new:true": 2, "-tenant:archived": 2, "-tenant:acme|archived": 1, "-brand:Bolt": 1,
			"-tenant:acme|Acme": 1, "-tenant:Acme,-tenant:acme": 1, "-id:7": 2,
		} {
			got := decode[api.Deletion](t, n.do("POST", "/deletions", fmt.Sprintf(`{"filter":%q,"dry_run":true}`, conditions)))
			if !got.DryRun || got.Matched != want {
				t.Errorf("%s gives %+v, want %d matches", conditions, got, want)
			}
		}
	})
}
