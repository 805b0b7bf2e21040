package httpd

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Access says which requests are allowed.
type Access struct {
	// PeerKeys are what a member shows that sends a request over HTTP. nil: PeerCert decides.
	PeerKeys *auth.PeerKeys
	// PeerCert reports whether the client of a connection has a certificate of the members' authority, and
	// MemberCert whether that certificate is for the host of a member: the same authority may sign others. nil without
	// PeerKeys: members have no credential. A request on the peer port then counts as forwarded only if Key is nil.
	PeerCert, MemberCert func(*tls.ConnectionState) bool
	// ClientCert reports whether the certificate that a client has shown, if any, is valid now. nil: clients show none.
	ClientCert func(*tls.ConnectionState) bool
	// Key returns the API key with a secret. nil: there are no keys, and every client may use every route.
	Key func(secret string) (auth.Principal, bool)
	// OtherSecrets is auth.KeySet.OtherSecrets for the same keys. nil: every secret is an API key of its own.
	OtherSecrets func(secret string) []string
	// Token is auth.Keys.Verify for the same keys. nil: no scoped token is accepted.
	Token func(token string) (auth.Principal, api.Scope, error)
	// Hosts are the names, in addition to loopback, under which clients may reach this member. nil: any name. It
	// protects members without keys: a page of another site, whose name resolves to this machine, must not reach them
	// through a browser on this machine.
	Hosts func() []string
	// Origins are the sites whose pages may call the API, as config.HTTP has them. Empty: responses have no CORS headers.
	Origins []string
}

// fromPeer reports whether another member has forwarded r: it runs here or nowhere.
func (a Access) fromPeer(r *http.Request) bool {
	c, ok := proxy.CallerOf(r.Context())
	return ok && !c.First && a.isMember(r.TLS)
}

// isMember reports whether the other side of a connection is a member. REQUIRES: it has shown the peer key or, if there
// is none, a certificate of the members' authority. Package peer checks that of each connection when it is made; it
// stays valid when the certificate expires or the authority is replaced.
func (a Access) isMember(s *tls.ConnectionState) bool {
	switch {
	case a.PeerKeys != nil:
		return true
	case a.MemberCert != nil:
		return a.MemberCert(s)
	}
	return a.Key == nil // else a client could pass for a member, which needs no API key
}

// authorize checks that r may use the route, and returns the name of the client's API key, also with an error; "": there is none. Members
// check the keys of clients before they forward a request, so requests from members need no role. A process that is
// about to join needs none either.
func (a Access) authorize(r *request, rt route) (keyName string, err error) {
	if r.marked && a.peersHaveCredential() {
		return claimedKey(r.Request), nil
	}
	if a.Key == nil || rt.role == "" || rt.forCandidates() && a.showsCredential(r.Request) {
		return "", nil
	}
	credentials := r.Header.Get("Authorization")
	scheme, secret, _ := strings.Cut(credentials, " ")
	secret = strings.TrimSpace(secret)
	key, known := a.Key(secret)
	if !known {
		key, known = a.PeerKeys.FindPublisher(secret)
	}
	if !known && a.Token != nil && auth.IsToken(secret) {
		key, err = a.acceptToken(r, secret)
		if err != nil {
			return key.Name, err
		}
		known = true
	}
	code, why := api.CodeUnauthorized, ""
	switch {
	case credentials == "":
		why = "the request has no key (Authorization: Bearer KEY)"
	case !strings.EqualFold(scheme, "Bearer"):
		why = "the Authorization header does not have the form Bearer KEY"
	case !known:
		why = "this member does not recognize the key"
	case !rt.permits(key) && r.scope != nil:
		keyName, code, why = key.Name, api.CodeNotAllowed, fmt.Sprintf("a token has only the roles search and signal, and only if its key %s has them", key.Name)
	case !rt.permits(key):
		keyName, code, why = key.Name, api.CodeNotAllowed, fmt.Sprintf("the key %s does not have it", key)
	default:
		if !key.Has(rt.role) {
			r.narrowRole = rt.narrowRole()
		}
		r.key = key
		return key.Name, nil
	}
	return keyName, api.NewProblem(code, fmt.Sprintf("%s %s needs a key with the role %s; %s", rt.method, rt.path, rt.roles(), why))
}

// claimedKey returns the name of the client's API key, as the member that forwards the request reports it.
func claimedKey(r *http.Request) string {
	c, _ := proxy.CallerOf(r.Context())
	return c.KeyName
}

// peersHaveCredential reports whether a forwarded request was proved to be a member's.
func (a Access) peersHaveCredential() bool {
	return a.PeerKeys != nil || a.MemberCert != nil
}

// showsCredential reports whether the sender of a request that was not forwarded has the credential of the members.
func (a Access) showsCredential(r *http.Request) bool {
	_, ofPeer := proxy.CallerOf(r.Context())
	if a.PeerKeys != nil {
		return ofPeer || a.PeerKeys.Accepts(r.Header.Get(api.HeaderPeerKey))
	}
	return a.PeerCert != nil && a.PeerCert(r.TLS)
}

// crossOrigin recognises requests that a page of another site sends.
var crossOrigin = http.NewCrossOriginProtection()

// checkHost refuses a request that a page of another site may have sent: one for a host that is not this
// member, and one that changes something and says that it comes from elsewhere. A browser adds a client certificate to
// such a request, but no API key.
func (a Access) checkHost(r *http.Request) error {
	if a.Key != nil {
		return nil
	}
	if host := hostOf(r.Host); a.Hosts != nil && !isLoopback(host) && !isPrivateName(host) && !slices.ContainsFunc(a.Hosts(), func(h string) bool { return strings.EqualFold(h, host) }) {
		return api.NewProblem(api.CodeForeignHost, fmt.Sprintf("without an API key, this member only accepts requests for localhost and the cluster's own addresses, not for %s", quoted(r.Host)))
	}
	if err := crossOrigin.Check(r); err != nil && !a.allowsOrigin(r) {
		return api.NewProblem(api.CodeForeignHost, "without an API key, cross-origin requests cannot make changes: "+err.Error())
	}
	return nil
}

// hostOf returns the host of HOST or HOST:PORT, without brackets.
func hostOf(hostport string) string {
	if host, _, err := net.SplitHostPort(hostport); err == nil {
		return host
	}
	return strings.Trim(hostport, "[]")
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback() || strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}

// isPrivateName reports whether host is a name without a dot, as composed containers and the search list
// of a resolver have them. Public DNS has none, so no page of the internet can be served under one.
func isPrivateName(host string) bool {
	letter := func(c rune) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }
	return strings.ContainsFunc(host, letter) && !strings.ContainsAny(host, ".:")
}
