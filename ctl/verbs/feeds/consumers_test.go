package feeds

import (
	"io"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestCheckKeysExist_NeedsTheKeyOnOneMember(t *testing.T) {
	t.Parallel()
	with := func(name string) (s client.MemberSetup) {
		s.APIKeys = []api.APIKey{{Name: name}}
		return s
	}
	down := client.MemberSetup{Err: io.EOF}
	cluster := []client.MemberSetup{down, with("indexer"), with("cache+next")}

	if err := checkKeysExist([]string{"indexer", "cache"}, cluster); err != nil {
		t.Errorf("with existing keys: %v", err)
	}

	for _, tc := range []struct {
		name   string
		setups []client.MemberSetup
		want   string
	}{
		{"nosuch", cluster, `named "nosuch"`},
		{"indexer", []client.MemberSetup{{}}, `named "indexer"`},
		{"s3cr3t/s3cr3t==", cluster, "takes the name"},
		{"indexer", []client.MemberSetup{down}, "EOF"},
	} {
		if err := checkKeysExist([]string{tc.name}, tc.setups); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %s", tc.name, err, tc.want)
		}
	}
}
