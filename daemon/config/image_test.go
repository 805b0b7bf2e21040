package config

import (
	"os"
	"path/filepath"
	"testing"
)

// The default of the container image yields to every other setting, and never opens a port without a key.
func TestLoad_DefaultHTTP(t *testing.T) {
	const key = "0123456789abcdef"
	file := filepath.Join(t.TempDir(), "tidal.yaml")
	if err := os.WriteFile(file, []byte(`members: [{name: a, grpc_addr: "127.0.0.1:9600", http_addr: "127.0.0.1:9500"}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		flags Flags
		env   []string
		want  string
	}{
		{"a key", Flags{}, []string{"TIDAL_API_KEY", key}, ":9501"},
		{"no key", Flags{}, nil, "127.0.0.1:9501"},
		{"a variable", Flags{}, []string{"TIDAL_API_KEY", key, "TIDAL_HTTP", ":80"}, ":80"},
		{"a flag", Flags{HTTP: ":80"}, []string{"TIDAL_API_KEY", key}, ":80"},
		{"a file", Flags{Config: file, Name: "a"}, []string{"TIDAL_API_KEY", key}, "127.0.0.1:9500"},
	} {
		got, err := Load(c.flags, env(append(c.env, EnvDefaultHTTP, ":9501")...))
		if err != nil {
			t.Errorf("with %s: %v", c.name, err)
		} else if got.HTTPBind != c.want {
			t.Errorf("with %s, HTTP listens at %s, want %s", c.name, got.HTTPBind, c.want)
		}
	}
}
