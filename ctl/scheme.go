package ctl

import (
	"net"
	"slices"
	"strconv"
	"strings"
)

// isAddress reports whether an endpoint is HOST:PORT, as the status shows the address of a member.
func isAddress(endpoint string) bool {
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil || host == "" || strings.ContainsAny(host, "/@") {
		return false
	}
	_, err = strconv.ParseUint(port, 10, 16)
	return err == nil
}

// withSchemes turns the addresses among endpoints into URLs, if the cluster that the command would use without them says which scheme.
// The client refuses those that are left, so a key is never sent in plain text because of a guess.
func (f *Factory) withSchemes(endpoints []string) []string {
	if !slices.ContainsFunc(endpoints, isAddress) {
		return endpoints
	}

	usual := strings.Split(f.setting(EnvEndpoints), ",")
	if usual[0] == "" {
		if c, _ := f.contextNamed(f.Env(envContext)); c != nil {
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

// schemeFor returns the scheme of the URL that has an address, or else the one that all URLs have; empty: there is none.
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

// contextOfAddresses returns the default context if every --endpoint is the address of one of its own endpoints, which get its keys
// anyway; otherwise nil.
func (f *Factory) contextOfAddresses() *clusterContext {
	if !slices.ContainsFunc(f.flags.endpoints, isAddress) {
		return nil
	}

	c, _ := f.contextNamed(f.Env(envContext)) // Without one, the client refuses the address.
	if c == nil {
		return nil
	}

	var known []string
	for _, url := range c.Endpoints {
		_, address := splitURL(url)
		known = append(known, address)
	}
	if slices.ContainsFunc(f.flags.endpoints, func(address string) bool { return !slices.Contains(known, address) }) {
		return nil
	}
	return c
}
