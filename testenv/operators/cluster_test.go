//go:build soak

package operators

import (
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// host is a machine whose member is in the roster.
type host struct {
	name, dir string
	down      bool

	// These are what the member has read from its files.
	setup    api.Setup
	keys     *auth.KeySet
	peerKeys *auth.PeerKeys
	edition  string
	// accepts has a name for each credential that the member accepts, by its secret or its fingerprint.
	accepts map[string]string

	// dropped has the credentials that the member has stopped accepting.
	dropped map[string]bool
}

func (h *host) file(name string) string { return filepath.Join(h.dir, name) }

// load reads the files as tidald does. The certificate is not verified, because a history may let it expire.
func (h *host) load() error {
	reloader := auth.NewReloader(nil, prometheus.NewRegistry())
	peerKeys, err := reloader.PeerKeys(h.file(bundle.PeerKeys))
	if err != nil {
		return err
	}
	h.keys, err = reloader.Keys(h.file(bundle.APIKeys), "")
	if err != nil {
		return err
	}
	chain, err := auth.ReadCertificates(h.file(bundle.Certificate))
	if err != nil {
		return err
	}
	authorities, err := auth.ReadCertificates(h.file(bundle.Authorities))
	if err != nil {
		return err
	}

	manifest, err := bundle.Installed(h.dir)
	if err != nil {
		return err
	}

	h.peerKeys = peerKeys
	h.edition = manifest.Edition
	h.setup = auth.Describe(nil, peerKeys, h.keys)
	h.setup.Chain = auth.DescribeCertificates(chain)
	h.setup.Authorities = auth.DescribeCertificates(authorities)

	h.accepts = map[string]string{}
	for _, c := range h.setup.Authorities {
		h.accepts[c.Fingerprint] = "authority"
	}
	for _, fingerprint := range h.setup.PeerKeys {
		h.accepts[fingerprint] = "peer-key"
	}
	text, err := os.ReadFile(h.file(bundle.APIKeys))
	for _, line := range keyfile.Lines(text) {
		fields := strings.Fields(line)
		name, _ := auth.CutKeySuffix(fields[0])
		h.accepts[fields[2]] = "api-key " + name
	}
	return err
}

// use is a request of a client.
func (h *host) use(secret string) {
	h.keys.Find(secret)
	h.setup.APIKeys = auth.Describe(nil, h.peerKeys, h.keys).APIKeys
}

// cluster is the roster, and the network between the operators and its members.
type cluster map[string]*host

func (c cluster) names() []string { return slices.Sorted(maps.Keys(c)) }

// accepting returns the number of members that accept a credential.
func (c cluster) accepting(credential string) (count int) {
	for _, h := range c {
		if h.accepts[credential] != "" {
			count++
		}
	}
	return count
}

func (c cluster) status() api.Status {
	s := scenes.Status(c.names(), 0)
	for i := range s.Regions {
		r := &s.Regions[i]
		r.HTTPAddr = r.Name + ".example:9500"
		r.GRPCAddr = r.Name + ".example:9600"
	}
	return s
}

// RoundTrip implements http.RoundTripper.
func (c cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	h := c[strings.TrimSuffix(r.URL.Hostname(), ".example")]
	if h == nil || h.down {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}

	status := c.status()
	w := httptest.NewRecorder()
	w.Header().Set(api.HeaderMember, h.name)
	w.Header().Set(api.HeaderCluster, status.ClusterID)

	refuse := func(code api.Code, status int) any {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		return api.NewProblem(code, "the member refuses the request")
	}

	var answer any = struct{}{}
	path := strings.TrimPrefix(r.URL.Path, api.PathRelay+h.name)
	_, known := h.keys.Find(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	switch {
	case strings.HasPrefix(path, api.PathRelay):
		answer = refuse(api.CodeNoRoute, http.StatusNotFound)
	case !known && path != "/healthz":
		answer = refuse(api.CodeUnauthorized, http.StatusUnauthorized)
	case path == "/cluster/status":
		answer = status
	case path == "/cluster/members":
		members := api.Members{ClusterID: status.ClusterID}
		for _, m := range status.Regions {
			members.Members = append(members.Members, api.Member{Name: m.Name, Role: m.Role, HTTPAddr: m.HTTPAddr, GRPCAddr: m.GRPCAddr})
		}
		answer = members
	case path == "/cluster/config":
		report := api.SetupReport{Setup: h.setup}
		if r.URL.Query().Has("check") {
			report.Restart = &api.RestartCheck{Setup: &h.setup, Edition: h.edition}
		}
		answer = report
	}

	err := json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}
