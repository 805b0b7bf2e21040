package hosts

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestCheckOldKeyFiles_NamesTheLinesOfOldMembers(t *testing.T) {
	t.Parallel()
	members := []api.Region{
		{Name: "upgraded", Capabilities: ident.Supported.Names(), UnnamedKeyLines: []int{3}},
		{Name: "named", Capabilities: ident.Required.Names()},
	}
	if err := checkOldKeyFiles(members); err != nil {
		t.Errorf("without an unchecked line: %v", err)
	}

	members = append(members, api.Region{Name: "old", Capabilities: ident.Required.Names(), UnnamedKeyLines: []int{2, 5}})
	if err := checkOldKeyFiles(members); err == nil || !strings.Contains(err.Error(), "(old: line 2, line 5)") {
		t.Errorf("got %v, want a refusal that names the lines", err)
	}
}
