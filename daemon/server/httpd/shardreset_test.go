package httpd_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestServer_ResetNamesAWrongShard(t *testing.T) {
	t.Parallel()
	n := start(t, options{}, "a")[0]
	for body, want := range map[string]string{`{"shard":0}`: "is 0, expected 1 to", `{"shard":-2}`: "is -2, expected 1 to", `{}`: "is missing"} {
		got := n.do("POST", "/cluster/shards/reset", body)
		wantProblem(t, got, api.CodeBadRequest)
		if !strings.Contains(string(got.body), want) {
			t.Errorf("%s: got %s, want %q", body, got.body, want)
		}
	}
}
