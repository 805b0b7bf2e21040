package ctl

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
)

// explainUnreachable fills in f for a request that no member responded to, and returns the reasons. Its hints
// are derived from the endpoints that were tried, so they apply to the same cluster.
func explainUnreachable(f *Fault, e *client.UnreachableError) (why []string) {
	f.Exit, f.Code, f.Retryable = exitcode.Unreachable, "no_endpoint", client.Retryable(e)
	f.Details = map[string]any{"endpoints": e.Tried}

	endpoint, remark := otherEndpoint(e)
	askAnother := "tidalctl --endpoint " + endpoint + " status"
	why, f.Try = []string{"no endpoint responded:"}, []string{askAnother + remark}
	if e.Declined() {
		why[0] = "no endpoint served the request:"
	}
	if e.At(contexts.DefaultEndpoints()) { // The user specified no endpoint.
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
			Elsewhere("tidalctl rotate certificates --install", "you ran init"),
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

// otherEndpoint returns the endpoint for a hint, and a comment for its command. It keeps the scheme and the port that were tried,
// unless a response has shown them to be wrong.
func otherEndpoint(e *client.UnreachableError) (endpoint, remark string) {
	switch corrected := e.Corrected(); {
	case strings.HasSuffix(corrected, "://HOST:PORT"):
		return corrected, "  # with a member's client address"
	case corrected != "":
		return words.Quote(corrected), ""
	case len(e.Tried) > 0:
		return words.OtherEndpoint(e.Tried[0].Endpoint), ""
	}
	return "URL", ""
}

// commandsAfter returns a function like Commands for err's hints. If err reveals a mistake in this command's
// endpoints, the hints use the corrected endpoint.
func (f *Factory) commandsAfter(err error) func(string) string {
	endpoints, _ := f.Selection().Endpoints()

	lost, _ := errors.AsType[*client.LostError](err)
	if remain, ok := errors.AsType[*FaultsRemainError](err); ok {
		lost = remain.Lost
	}

	corrected := ""
	if lost != nil && slices.Contains(endpoints, lost.Endpoint) {
		corrected = lost.Corrected()
	} else if silent, ok := errors.AsType[*client.UnreachableError](err); ok && silent.At(endpoints) {
		corrected = silent.Corrected()
	}

	if corrected == "" || f.detached {
		return f.Commands
	}
	return func(text string) string {
		return f.connect(text, cmp.Or(f.Selection().Name(), f.flags.cluster.Context), []string{corrected})
	}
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
