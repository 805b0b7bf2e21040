package config

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// EnvCORSOrigins is the environment variable that overrides http.cors_origins with a comma-separated list.
const EnvCORSOrigins = "TIDAL_CORS_ORIGINS"

// AnyOrigin is the wildcard that allows every origin.
const AnyOrigin = "*"

// HTTP configures the client API.
type HTTP struct {
	// CORSOrigins lists the origins that may call the API, as browsers write them in the Origin header, or
	// AnyOrigin. If it is empty, none may.
	CORSOrigins []string
	// IdleTimeout is how long a connection may wait for its next request: 1 s to 24 h.
	IdleTimeout time.Duration
	// Drain is the maximum time that a stopping member spends draining client connections: 0 to 10 minutes.
	Drain time.Duration
	// Rates holds this member's rate limits by API key name, in requests per second: 1 to 1,000,000.
	Rates map[string]int
}

// http returns the API settings. hasKeys reports whether API keys are required.
func (doc *document) http(getenv func(string) string, hasKeys bool, ps *problems) HTTP {
	origins := doc.HTTP.CORSOrigins.value
	where := Problem{File: ps.file, Line: doc.HTTP.CORSOrigins.line, Key: "http.cors_origins"}
	if list := getenv(EnvCORSOrigins); list != "" {
		origins, where = strings.Fields(strings.ReplaceAll(list, ",", " ")), Problem{Key: EnvCORSOrigins}
	}
	h := HTTP{IdleTimeout: doc.HTTP.IdleTimeout.within(ps, "http.idle_timeout", 2*time.Minute, time.Second, 24*time.Hour)}
	h.Drain = doc.HTTP.Drain.within(ps, "http.drain", 0, 0, 10*time.Minute)
	for _, name := range slices.Sorted(maps.Keys(doc.Auth.Rates.value)) {
		if h.Rates == nil {
			h.Rates = map[string]int{}
		}
		rate := doc.Auth.Rates.value[name]
		rate.line = cmp.Or(rate.line, doc.Auth.Rates.line) // A name without a value has no line of its own.
		h.Rates[name] = rate.within(ps, "auth.rates."+name, 0, 1, 1_000_000)
	}
	for _, text := range origins {
		origin, ok := canonicalOrigin(text)
		switch {
		case !ok:
			where.Detail = `"` + text + `" is not an origin; expected a scheme and a host without a path or a wildcard, like https://shop.example.com, or "*" for every site`
		case origin == AnyOrigin && !hasKeys:
			where.Detail = `"*" needs API keys (auth.key_file or TIDAL_API_KEY): without them, any website could read and change all data`
		default:
			h.CORSOrigins = append(h.CORSOrigins, origin)
			continue
		}
		ps.all = append(ps.all, where)
	}
	return h
}

// canonicalOrigin returns an origin as a browser sends it: in lower case, without a default port and without a final slash.
func canonicalOrigin(text string) (string, bool) {
	if text == AnyOrigin {
		return text, true
	}
	text = strings.TrimSuffix(strings.ToLower(text), "/")
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || text != u.Scheme+"://"+u.Host || strings.ContainsFunc(text, func(c rune) bool { return c == '*' || c == ',' || c > '~' }) {
		return "", false
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}
	return strings.TrimSuffix(text, defaultPort[u.Scheme]), true
}
