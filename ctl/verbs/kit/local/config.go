package local

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// MaxFault is the maximum duration of a partition or other timed fault in a Cluster.
const MaxFault = 24 * time.Hour

// settings returns the configuration that all members share.
func settings(spec Spec, voters []*clusterMember) []byte {
	text := []byte("members:\n")
	add := func(format string, args ...any) { text = fmt.Appendf(text, format+"\n", args...) }
	for _, m := range voters {
		add("  - {name: %s, grpc_addr: %q, http_addr: %q}", m.Name, m.GRPC, m.httpAddr)
	}

	add("drills: {enabled: true, max_duration: %s}", MaxFault)
	add("membership: {replace_grace: 3s}") // An emptied member would otherwise wait for longer than a drill lasts.
	if !spec.DefaultTimeouts {
		add("election: {tick: 20ms, heartbeat_ticks: 1, election_ticks: 15}")
	}
	if spec.ShortLog {
		add("replication: {log_keep: 64KiB, log_segment: 64KiB}")
	}

	add("auth:\n  peer_key_file: %s", bundle.PeerKeys)
	if spec.Secure {
		add("  key_file: %s", bundle.APIKeys)
		add("tls: {cert_file: %s, key_file: %[1]s, ca_file: %s}", bundle.Certificate, bundle.Authorities)
	}
	return text
}

// configure writes the settings and credentials. c.members must contain only the initial voters.
func (c *Cluster) configure(spec Spec) error {
	files := map[string][]byte{bundle.Settings: settings(spec, c.members), bundle.PeerKeys: setup.NewPeerKey()}
	if spec.Secure {
		if err := addCredentials(files, c.members[0].httpAddr); err != nil {
			return err
		}
		trusted := x509.NewCertPool()
		trusted.AppendCertsFromPEM(files[bundle.Authorities])
		c.probes.TLSClientConfig = &tls.Config{RootCAs: trusted}
	}

	for name, content := range files {
		if err := c.root.WriteFile(name, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// addCredentials adds a CA, an API key and a certificate to files. The certificate is for addr's host, which
// all members share.
func addCredentials(files map[string][]byte, addr string) error {
	now := time.Now()
	authority, err := setup.NewAuthority("drill", now)
	if err != nil {
		return err
	}
	certificate, err := authority.Issue(bundle.Member{Name: "drill", HTTPAddr: addr}, now, setup.DefaultLifetime)
	if err != nil {
		return err
	}

	key := setup.NewAPIKey()
	files[bundle.Authorities] = authority.Trust()
	files[bundle.Certificate] = certificate
	files[bundle.APIKeys] = []byte(setup.OperatorKeyName + " operate,read,write " + key + "\n")
	files[bundle.OperatorKey] = []byte(key + "\n")
	return nil
}

// Credentials returns the paths to the CA certificate and to an API key with full access. Both are empty
// unless Spec.Secure was set.
func (c *Cluster) Credentials() (caFile, tokenFile string) {
	if !c.secure {
		return "", ""
	}
	return c.file(bundle.Authorities), c.file(bundle.OperatorKey)
}

// file returns the absolute path of name in the cluster's temporary directory.
func (c *Cluster) file(name string) string { return filepath.Join(c.root.Name(), name) }
