package config

import (
	"slices"
	"strings"
	"testing"
)

func TestParse_CORSOrigins(t *testing.T) {
	t.Parallel()
	const members = "members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\n"
	for _, tc := range []struct {
		name, list string
		env        map[string]string
		want       []string
		wantErr    string
	}{
		{name: "none by default"},
		{name: "as browsers write them", list: "'https://Shop.example.com:443/', 'http://localhost:5173'", want: []string{"https://shop.example.com", "http://localhost:5173"}},
		{name: "the environment wins", list: "'https://a.test'", env: map[string]string{EnvCORSOrigins: "https://b.test, https://c.test"}, want: []string{"https://b.test", "https://c.test"}},
		{name: "every site with a key", list: "'*'", env: map[string]string{"TIDAL_API_KEY": "0123456789abcdef"}, want: []string{"*"}},
		{name: "every site without keys", list: "'*'", wantErr: `t.yaml:2: http.cors_origins: "*" needs API keys`},
		{name: "no scheme", list: "shop.test", wantErr: `"shop.test" is not an origin`},
		{name: "a path", list: "'https://shop.test/app'", wantErr: "is not an origin"},
		{name: "a wildcard", list: "'https://*.shop.test'", wantErr: "is not an origin"},
		{name: "sandboxed pages", env: map[string]string{EnvCORSOrigins: "null"}, wantErr: `TIDAL_CORS_ORIGINS: "null" is not an origin`},
	} {
		c, err := Parse("t.yaml", []byte(members+"http: {cors_origins: ["+tc.list+"]}"), Flags{Name: "a"}, func(name string) string { return tc.env[name] })
		switch {
		case tc.wantErr != "":
			if err == nil || !strings.Contains(err.Error(), tc.wantErr) {
				t.Errorf("%s: error %v, want %s", tc.name, err, tc.wantErr)
			}
		case err != nil:
			t.Errorf("%s: %v", tc.name, err)
		case !slices.Equal(c.HTTP.CORSOrigins, tc.want):
			t.Errorf("%s: origins %q, want %q", tc.name, c.HTTP.CORSOrigins, tc.want)
		}
	}
}
