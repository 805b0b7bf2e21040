package config_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
)

func TestParse_ClusterID(t *testing.T) {
	t.Parallel()
	const digits, letters = "12345678901234567890123456789012", "0123456789abcdef0123456789abcdef"
	for _, tc := range []struct{ file, env, want string }{
		{digits, "", digits}, // YAML would read a number.
		{digits, letters, letters},
		{"orders", "", `tidal.yaml:1: cluster_id: is "orders"`},
		{strings.Repeat("0", 32), "", "cluster_id: is"},
		{digits, "0123", `TIDAL_CLUSTER_ID: is "0123"`},
	} {
		text := "cluster_id: " + tc.file + "\nmembers: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\n"
		env := map[string]string{"TIDAL_CLUSTER_ID": tc.env}
		c, err := config.Parse("tidal.yaml", []byte(text), config.Flags{Name: "a"}, func(key string) string { return env[key] })
		if err == nil && c.ClusterID.String() != tc.want || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: %+v, %v", tc, c, err)
		}
	}
}
