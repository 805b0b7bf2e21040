package ctl

import (
	"net/url"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/tui/words"
)

// explainUnreachable fills f for requests that no member has responded to, and returns the reasons. Its hints follow from the endpoints
// that were tried, so they fit that cluster.
func explainUnreachable(f *Fault, e *client.UnreachableError) (why []string) {
	f.Exit, f.Code, f.Retryable = ExitUnreachable, "no_endpoint", client.Retryable(e)
	f.Details = map[string]any{"endpoints": e.Tried}

	askAnother := "tidalctl --endpoint URL status"
	if len(e.Tried) > 0 {
		askAnother = "tidalctl --endpoint " + words.OtherEndpoint(e.Tried[0].Endpoint) + " status"
	}
	why, f.Try = []string{"no endpoint responded:"}, []string{askAnother}
	if e.At(defaultEndpoints()) { // None was named.
		f.Try = append(f.Try, "tidald dev  # starts a cluster on this machine, to try it out")
	}
	if e.Member != "" {
		why[0] = "tidalctl cannot reach " + e.Member + ", directly or through another member:"
		f.Details = map[string]any{"endpoints": e.Tried, "member": e.Member}
		f.Try = []string{"tidalctl status", askAnother + "  # with an address at which " + e.Member + " responds"}
	}

	switch proxied := proxiedHosts(e.Tried); {
	case e.Expired():
		f.Try = []string{
			"tidalctl rotate certificates --exec 'ssh {host} sudo tidalctl bundle install - < {bundle}'  # where you ran init",
			"tidalctl explain certificate_expires",
		}
	case len(proxied) > 0:
		f.Try = []string{"NO_PROXY=" + words.Quote(strings.Join(proxied, ",")) + " tidalctl status  # without the proxy"}
	}

	for _, a := range e.Tried {
		why = append(why, a.String())
	}
	return why
}

// proxiedHosts returns the hosts of the attempts that have failed on their way through a proxy.
func proxiedHosts(tried []client.Attempt) (hosts []string) {
	for _, a := range tried {
		u, err := url.Parse(a.Endpoint)
		if err == nil && a.Proxy() != "" && !slices.Contains(hosts, u.Hostname()) {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
