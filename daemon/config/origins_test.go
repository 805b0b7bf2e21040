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

func TestParse_Rates(t *testing.T) {
	t.Parallel()
	parse := func(rates string) (*Config, error) {
		const members = "members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\n"
		return Parse("t.yaml", []byte(members+"auth: {rates: "+rates+"}"), Flags{Name: "a"}, func(string) string { return "" })
	}
	if c, err := parse("{storefront: 100}"); err != nil || c.HTTP.Rates["storefront"] != 100 {
		t.Errorf("a rate of 100: %+v, %v", c, err)
	}
	for _, bad := range []string{"{a: 0}", "{a: -1}", "{a: 0.5}", "{a: 1000001}", "{a: many}", "{a: }", "100"} {
		if _, err := parse(bad); err == nil || !strings.Contains(err.Error(), "t.yaml:2") {
			t.Errorf("%s: error %v, want one with the line", bad, err)
		}
	}
	if _, err := parse("{a: 0.5}"); err == nil || !strings.Contains(err.Error(), "is 0.5; expected 1 to") {
		t.Errorf("error %v, want the value as it is written", err)
	}
}

func TestParse_WarnsOfAFractionThatIsCut(t *testing.T) {
	t.Parallel()
	const members = "members: [{name: a, grpc_addr: '127.0.0.1:1', http_addr: '127.0.0.1:2'}]\n"
	for settings, want := range map[string]string{
		"auth: {rates: {shop: 1.5}}":       "t.yaml:2: auth.rates.shop: is 1.5, which counts as 1; expected a whole number",
		"shards: {count: 2.5}":             "t.yaml:2: shards.count: is 2.5, which counts as 2; expected a whole number",
		"feeds: {scan_workers: 0.5}":       "t.yaml:2: feeds.scan_workers: is 0.5, which counts as 0; expected a whole number",
		"auth: {rates: {a: 1e3, b: 20.0}}": "",
	} {
		c, err := Parse("t.yaml", []byte(members+settings), Flags{Name: "a"}, func(string) string { return "" })
		if err != nil {
			t.Errorf("%s: %v", settings, err)
		} else if got := strings.Join(c.Warnings, "\n"); got != want {
			t.Errorf("%s: warnings %q, want %q", settings, got, want)
		}
	}
}
