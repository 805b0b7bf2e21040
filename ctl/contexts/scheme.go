package contexts

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// isAddress reports whether endpoint is a bare HOST:PORT, the form in which the status shows members'
// addresses.
func isAddress(endpoint string) bool {
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil || host == "" || strings.ContainsAny(host, "/@") {
		return false
	}
	_, err = strconv.ParseUint(port, 10, 16)
	return err == nil
}

// WithSchemes turns bare addresses in endpoints into URLs, using the scheme of the cluster that the command
// would otherwise connect to. The client rejects any that remain, so a guess can never send a key in plain
// text.
func (s *Selection) WithSchemes(endpoints []string) []string {
	if !slices.ContainsFunc(endpoints, isAddress) {
		return endpoints
	}

	usual := strings.Split(s.setting(EnvEndpoints), ",")
	if usual[0] == "" {
		if c, _ := s.contextNamed(s.env(EnvContext)); c != nil {
			usual = c.Endpoints
		}
	}

	urls := slices.Clone(endpoints)
	for i, address := range urls {
		if scheme := schemeFor(address, usual); isAddress(address) && scheme != "" {
			urls[i] = scheme + "://" + address
		}
	}
	return urls
}

// schemeFor returns the scheme of the URL in urls that matches address, or else the scheme that they all
// share, or else an empty string.
func schemeFor(address string, urls []string) string {
	var schemes []string
	for _, url := range urls {
		scheme, host := splitURL(url)
		if host == address {
			return scheme
		}
		schemes = append(schemes, scheme)
	}

	if len(slices.Compact(schemes)) == 1 {
		return schemes[0]
	}
	return ""
}

// splitURL returns the scheme and the address of an endpoint. Both are empty if it has no scheme.
func splitURL(url string) (scheme, address string) {
	scheme, rest, found := strings.Cut(strings.TrimSpace(url), "://")
	if !found {
		return "", ""
	}
	return scheme, strings.TrimSuffix(rest, "/")
}

// contextOfAddresses returns the default context if every --endpoint is the address of one of its endpoints,
// and otherwise nil. This is safe because those endpoints receive the context's keys anyway.
func (s *Selection) contextOfAddresses() *Context {
	if !slices.ContainsFunc(s.flags.Endpoints, isAddress) {
		return nil
	}

	c, _ := s.contextNamed(s.env(EnvContext)) // Without one, the client refuses the address.
	if c == nil {
		return nil
	}

	var known []string
	for _, url := range c.Endpoints {
		_, address := splitURL(url)
		known = append(known, address)
	}
	if slices.ContainsFunc(s.flags.Endpoints, func(address string) bool { return !slices.Contains(known, address) }) {
		return nil
	}
	return c
}
