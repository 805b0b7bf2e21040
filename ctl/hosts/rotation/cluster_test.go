package rotation

import (
	"context"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

const gatewaySecret = "0123456789abcdef0123456789abcdef"

// host is a member without a network: it has installed bundles, and reads them as tidald does.
type host struct {
	name, dir string
	down      bool

	reloader *auth.Reloader
	tls      *auth.TLS
	peerKeys *auth.PeerKeys
	apiKeys  *auth.KeySet
}

// fakeCluster implements Cluster. After each installation it checks that no request could fail.
type fakeCluster struct {
	t     *testing.T
	path  string  // of the operator's directory
	hosts []*host // the roster
	// removed have left the roster, and still respond at an endpoint.
	removed []*host

	publishers  int
	unreachable bool
	earlier     bool // the members run a release that reports no edition
	installs    int

	// These are the credentials of an application.
	clientTrust []byte
	clientKey   string
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCluster(t *testing.T) *fakeCluster {
	o := setup.Options{Path: filepath.Join(t.TempDir(), "prod"), Name: "prod"}
	for _, name := range []string{"a", "b", "c"} {
		o.Members = append(o.Members, must(bundle.ParseMember(name+".example")))
	}
	dir := must(must(setup.Plan(o, time.Now())).Create())

	keys := "\ufeff# our keys\r\ngateway read,write " + gatewaySecret + "\r\n" + string(must(dir.Read(bundle.APIKeys)))
	check(t, dir.Write(bundle.APIKeys, []byte(keys)))
	check(t, dir.WriteBundles())

	c := &fakeCluster{t: t, path: dir.Path, clientTrust: must(dir.Read(bundle.Authorities)), clientKey: gatewaySecret}
	for _, m := range dir.Members {
		c.join(m.Name, must(os.ReadFile(dir.BundlePath(m.Name))))
	}
	return c
}

func (c *fakeCluster) dir() *setup.Tx { return must(setup.Begin(c.path)) }

func (c *fakeCluster) join(name string, archive []byte) {
	h := &host{name: name, dir: c.t.TempDir(), reloader: auth.NewReloader(nil, prometheus.NewRegistry())}
	h.unpack(c.t, archive)

	certificate := h.file(bundle.Certificate)
	h.tls = must(h.reloader.TLS(auth.TLSFiles{Cert: certificate, Key: certificate, CA: h.file(bundle.Authorities), Hosts: []string{name + ".example"}}))
	h.peerKeys = must(h.reloader.PeerKeys(h.file(bundle.PeerKeys)))
	h.apiKeys = must(h.reloader.Keys(h.file(bundle.APIKeys), ""))
	c.hosts = append(c.hosts, h)
}

func (h *host) file(name string) string { return filepath.Join(h.dir, name) }

func (h *host) unpack(t *testing.T, archive []byte) {
	b := must(bundle.Read(strings.NewReader(string(archive))))
	check(t, must(bundle.Plan(h.dir, b, false)).Apply(bundle.NoGroup))
}

func (h *host) setup() api.Setup { return auth.Describe(h.tls, h.peerKeys, h.apiKeys) }

func (c *fakeCluster) Status(context.Context) (s api.Status, _ client.Source, _ error) {
	if c.unreachable {
		return s, client.Source{}, &client.UnreachableError{}
	}
	for _, h := range c.hosts {
		s.Regions = append(s.Regions, api.Region{Name: h.name})
	}
	s.ClusterID = "7f3a9c12"
	return s, client.Source{}, nil
}

func (c *fakeCluster) Setups(context.Context) (all []client.MemberSetup, err error) {
	for _, h := range slices.Concat(c.hosts, c.removed) {
		s := client.MemberSetup{Member: h.name, Err: errors.New("connection refused")}
		if !h.down {
			s.Setup = h.setup()
			s.Err = nil
		}
		all = append(all, s)
	}
	return all, nil
}

func (c *fakeCluster) Members(context.Context) (api.Members, client.Source, error) {
	return api.Members{}, client.Source{}, nil
}

func (c *fakeCluster) Places(context.Context) ([]client.Place, error) { return nil, nil }

func (c *fakeCluster) CheckRestartAt(ctx context.Context, _ []client.Place) []client.MemberSetup {
	all := must(c.Setups(ctx))
	for i, h := range slices.Concat(c.hosts, c.removed) {
		if !h.down && !c.earlier {
			all[i].Restart = &api.RestartCheck{Edition: must(bundle.Installed(h.dir)).Edition}
		}
	}
	return all
}

func (c *fakeCluster) FleetStatus(context.Context, client.FleetQuery) (api.FleetStatus, client.Source, error) {
	return api.FleetStatus{Rows: make([]api.ClusterEvent, c.publishers)}, client.Source{}, nil
}

func (c *fakeCluster) install(_ context.Context, lag Lag) error {
	i := slices.IndexFunc(c.hosts, func(h *host) bool { return h.name == lag.Member })
	if i < 0 {
		c.t.Fatalf("%s gets a bundle, and is no member", lag.Member)
	}
	h := c.hosts[i]
	if h.down {
		return errors.New("no route to host")
	}

	c.installs++
	h.unpack(c.t, must(os.ReadFile(lag.Bundle)))
	h.reloader.Check()
	if refused := h.reloader.Refused(); len(refused) > 0 {
		c.t.Fatalf("%s refuses its bundle: %v", h.name, refused)
	}
	if !c.unreachable {
		c.checkRequests()
	}
	return nil
}

// checkRequests fails the test if a member would refuse another member, the application or tidalctl, or one of them a member.
func (c *fakeCluster) checkRequests() {
	c.t.Helper()
	trusts := [][]byte{c.clientTrust, must(c.dir().Read(bundle.Authorities))}
	keys := map[string]string{c.clientKey: "gateway", c.operatorKey(c.path): "operator"}
	for _, h := range c.hosts {
		trusts = append(trusts, must(os.ReadFile(h.file(bundle.Authorities))))
		keys[c.operatorKey(h.dir)] = "operator"
	}

	for _, h := range c.hosts {
		for i, trust := range trusts {
			roots := x509.NewCertPool()
			roots.AppendCertsFromPEM(trust)
			if _, err := h.tls.Dial().Certificates[0].Leaf.Verify(x509.VerifyOptions{Roots: roots}); err != nil {
				c.t.Fatalf("party %d refuses the certificate of %s: %v", i, h.name, err)
			}
		}
		for key, name := range keys {
			if p, _ := h.apiKeys.Find(key); p.Name != name {
				c.t.Fatalf("%s takes a secret of %s for %q", h.name, name, p.Name)
			}
		}
		for _, other := range c.hosts {
			if !h.peerKeys.Accepts(other.peerKeys.Shown()) {
				c.t.Fatalf("%s refuses the peer key of %s", h.name, other.name)
			}
		}
	}
}

func (c *fakeCluster) operatorKey(dir string) string {
	return strings.TrimSpace(string(must(os.ReadFile(filepath.Join(dir, bundle.OperatorKey)))))
}

// prepareClients does what a rotation asks for when it waits.
func (c *fakeCluster) prepareClients(q Request) {
	c.clientTrust = must(c.dir().Read(bundle.Authorities))
	if q.Key == "gateway" {
		c.clientKey = strings.TrimSpace(string(must(c.dir().Read(rotationplan.KeyFile(q.Key)))))
	}
}

// run is one command. Members take their bundles at once, so it does not wait.
func (c *fakeCluster) run(q Request, o Options) (Outcome, Lags, error) {
	r, err := Open(c.dir(), q, time.Now())
	if err == nil {
		err = r.CheckStart(c.t.Context(), c)
	}
	if err == nil && o.Abandon {
		err = r.CheckAbandon()
	} else if err == nil {
		err = r.CheckContinue()
	}
	if err != nil {
		return "", nil, err
	}

	o.Cluster = c
	o.Timeout = -1
	return r.Run(c.t.Context(), o)
}

// rotate repeats the command until the rotation is finished.
func (c *fakeCluster) rotate(q Request, install func(context.Context, Lag) error) {
	c.t.Helper()
	o := Options{Install: install}
	for range 20 {
		outcome, lags, err := c.run(q, o)
		switch {
		case errors.Is(err, errInterrupted):
		case err != nil:
			c.t.Fatal(err)
		case outcome == Finished:
			if c.dir().CreateUntil.After(time.Now()) {
				c.t.Error("the bundles can still create a cluster")
			}
			c.checkRequests()
			return
		case outcome == AwaitingClients:
			c.prepareClients(q)
			o.ClientsReady = true
		}
		for _, lag := range lags {
			check(c.t, c.install(c.t.Context(), lag))
		}
	}
	c.t.Fatal("the rotation does not end")
}

var errInterrupted = errors.New("interrupted")
