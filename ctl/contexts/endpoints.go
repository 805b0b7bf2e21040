package contexts

import (
	"net"
	"net/url"
	"slices"
	"strings"
)

// DefaultEndpoints returns the endpoints of the cluster that "tidald dev" starts.
func DefaultEndpoints() []string {
	return []string{"http://127.0.0.1:9501", "http://127.0.0.1:9502", "http://127.0.0.1:9503"}
}

// Endpoints returns the endpoints from --endpoint, or else from the context or the environment, or else the
// defaults. fromEnv is true if they come from the context or the environment.
func (s *Selection) Endpoints() (list []string, fromEnv bool) {
	if len(s.flags.Endpoints) > 0 {
		return s.WithSchemes(s.flags.Endpoints), false
	}

	for e := range strings.SplitSeq(s.setting(EnvEndpoints), ",") {
		e = strings.TrimSpace(e)
		if e != "" {
			list = append(list, e)
		}
	}
	if len(list) > 0 {
		return list, true
	}
	return DefaultEndpoints(), false
}

// LocalEndpoint returns the endpoint of the member on this machine. That is the first --endpoint, or else the first
// local endpoint of the context or the environment, or else the endpoint in the installed bundle, or else tidald's
// default address. fromEnv is as for Endpoints.
func (s *Selection) LocalEndpoint() (endpoint string, fromEnv bool) {
	endpoints, fromEnv := s.Endpoints()
	if fromEnv {
		local := slices.DeleteFunc(slices.Clone(endpoints), elsewhere)
		endpoints = slices.Concat(local, hostEndpoints(s.env), DefaultEndpoints())
	}
	return endpoints[0], fromEnv
}

// LoopbackLike returns a loopback endpoint with the same scheme and port as remote. It returns an empty string if
// the local member's address is configured explicitly, or if remote is on this machine.
func (s *Selection) LoopbackLike(remote string) string {
	endpoints, fromEnv := s.Endpoints()
	setHere := fromEnv && slices.ContainsFunc(endpoints, func(e string) bool { return !elsewhere(e) })
	configured := len(s.flags.Endpoints) > 0 || setHere || len(hostEndpoints(s.env)) > 0
	if configured || !elsewhere(remote) {
		return ""
	}

	u, err := url.Parse(remote)
	if err != nil || u.Port() == "" {
		return ""
	}
	return u.Scheme + "://127.0.0.1:" + u.Port()
}

// elsewhere reports whether endpoint may be on another machine. It is false for a malformed endpoint, which the
// client rejects.
func elsewhere(endpoint string) bool {
	u, err := url.Parse(endpoint)
	if err != nil || u.Hostname() == "" || u.Hostname() == "localhost" {
		return false
	}
	return !net.ParseIP(u.Hostname()).IsLoopback()
}
