package auth

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// TLSFiles names the files of a member's certificate and of the authorities that it trusts.
type TLSFiles struct {
	Cert, Key string // PEM; required. The key is a secret as any
	// CA signs the members. Empty: the system's authorities do, and members are not asked for
	// certificates.
	CA string
	// ClientCA signs clients of the API, beside CA.
	ClientCA string
	// RequireClientCert refuses clients of the API without a certificate of ClientCA or CA.
	RequireClientCert bool
	// Hosts are the host names and IPs that Cert must be valid for: those under which other members reach
	// this one.
	Hosts []string
}

// TLS is the transport security of a member. Every connection uses the files as they are then.
type TLS struct {
	files TLSFiles
	now   atomic.Pointer[material]
}

// material is what the files hold.
type material struct {
	cert    tls.Certificate
	peers   *x509.CertPool // nil: the system's
	clients *x509.CertPool // nil: clients need no certificate
	outside *x509.CertPool // for servers outside the cluster: peers and the system's; nil: the system's

	sent                           []*x509.Certificate // those of cert
	chain                          []*x509.Certificate // from cert to its authority
	authorities, clientAuthorities []*x509.Certificate
}

// TLS reads the files, and follows them from then on.
func (r *Reloader) TLS(files TLSFiles) (*TLS, error) {
	t := &TLS{files: files}
	paths := []string{files.Cert, files.Key}
	for _, path := range []string{files.CA, files.ClientCA} {
		if path != "" {
			paths = append(paths, path)
		}
	}
	err := r.watch("tls", paths, func() error {
		m, err := files.load()
		if err != nil {
			return err
		}
		t.now.Store(m)
		r.expiry.Set(float64(m.cert.Leaf.NotAfter.Unix()))
		r.chainExpiry.Set(float64(expiry(m.chain).Unix()))
		r.chainStart.Set(float64(max(validFrom(m.chain).Unix(), 0)))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Expiry returns when the certificate in use expires, or one of its issuers if that is earlier.
func (t *TLS) Expiry() time.Time { return expiry(t.now.Load().chain) }

// ValidFrom returns when the certificate that Expiry is about became valid. It is zero if that is an authority which ends no later than the
// member's own certificate. No renewal of the latter helps then, so a short lifetime is no reason for a late warning.
func (t *TLS) ValidFrom() time.Time { return validFrom(t.now.Load().chain) }

func validFrom(chain []*x509.Certificate) time.Time {
	endsFirst := func(issuer *x509.Certificate) bool { return !issuer.NotAfter.After(chain[0].NotAfter) }
	if slices.ContainsFunc(chain[1:], endsFirst) {
		return time.Time{}
	}
	return chain[0].NotBefore
}

func expiry(chain []*x509.Certificate) time.Time { return firstToExpire(chain).NotAfter }

// firstToExpire returns the older one of two certificates that end together. That is an authority which has cut the other one short.
func firstToExpire(chain []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(chain, func(a, b *x509.Certificate) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), a.NotBefore.Compare(b.NotBefore))
	})
}

// LongestChain returns the chain from certs[0], through others of certs, to one of roots that stays valid longest. Nil roots are
// those of the system. If there is no chain, and was none when certs[0] was issued, it returns certs.
func LongestChain(certs []*x509.Certificate, roots *x509.CertPool) []*x509.Certificate {
	o := x509.VerifyOptions{Roots: roots, Intermediates: poolOf(certs[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, o.CurrentTime = range []time.Time{time.Now(), certs[0].NotBefore} {
		if chains, err := certs[0].Verify(o); err == nil {
			return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return expiry(a).Compare(expiry(b)) })
		}
	}
	return certs
}

// Check reads the files and returns an error for each one that cannot be used.
func (f TLSFiles) Check() []*FileError {
	_, err := f.load()
	return fileErrors(err)
}

func fileErrors(err error) []*FileError {
	var all []*FileError
	switch e := err.(type) { //nolint:errorlint // only load has joined them
	case *FileError:
		return []*FileError{e}
	case interface{ Unwrap() []error }:
		for _, err := range e.Unwrap() {
			all = append(all, fileErrors(err)...)
		}
	}
	return all
}

// load reads all files. The error joins one *FileError for each file that cannot be used.
func (f TLSFiles) load() (*material, error) {
	m := &material{}
	errs := []error{f.loadCertificate(m)}
	var err error
	m.authorities, err = ReadCertificates(f.CA)
	errs = append(errs, err)
	m.clientAuthorities, err = ReadCertificates(f.ClientCA)
	if err := errors.Join(append(errs, err)...); err != nil {
		return nil, err
	}
	if f.CA != "" || f.ClientCA != "" {
		m.clients = poolOf(slices.Concat(m.authorities, m.clientAuthorities)) // members are clients of each other
	}
	if f.CA != "" {
		m.peers = poolOf(m.authorities)
		if m.outside, err = x509.SystemCertPool(); err != nil { // a container may have none
			m.outside = x509.NewCertPool()
		}
		for _, c := range m.authorities {
			m.outside.AddCert(c)
		}
	}
	m.chain = LongestChain(m.sent, m.peers)
	return m, f.suitsMembers(m)
}

// suitsMembers reports why other members would refuse the certificate, if there are any.
func (f TLSFiles) suitsMembers(m *material) error {
	if len(f.Hosts) == 0 {
		return nil
	}
	leaf := m.cert.Leaf
	for _, host := range f.Hosts {
		if err := leaf.VerifyHostname(host); err != nil {
			return &FileError{Path: f.Cert, Detail: "other members reach this one as " + host, Err: err}
		}
	}
	intermediates := poolOf(m.sent[1:])
	verify := func(roots *x509.CertPool, file string, use x509.ExtKeyUsage) error {
		_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}})
		if err != nil {
			return &FileError{Path: f.Cert, Detail: "other members would refuse the certificate when verifying it against the CAs in " + cmp.Or(file, "the system trust store"), Err: err}
		}
		return nil
	}
	err := verify(m.peers, f.CA, x509.ExtKeyUsageServerAuth)
	switch { // members are clients, too
	case err != nil:
	case f.CA != "":
		err = verify(m.peers, f.CA, x509.ExtKeyUsageClientAuth)
	case f.RequireClientCert:
		err = verify(m.clients, f.ClientCA, x509.ExtKeyUsageClientAuth)
	}
	return err
}

// loadCertificate reads the certificate and its key.
func (f TLSFiles) loadCertificate(m *material) error {
	cert, err := keyfile.Read(f.Cert, keyfile.MaxBytes)
	if err != nil {
		err = &FileError{Path: f.Cert, Detail: "read", Err: cause(err)}
	}
	key, keyErr := readSecret(f.Key, maxSecretBytes)
	if err := errors.Join(err, keyErr); err != nil {
		return err
	}
	if m.cert, err = tls.X509KeyPair(cert, keyfile.Text(key)); err != nil {
		return &FileError{Path: f.Cert, Detail: "with the key in " + f.Key, Err: err}
	}
	leaf := m.cert.Leaf
	m.sent = parseCertificates(cert)
	switch now := time.Now(); {
	case now.After(leaf.NotAfter):
		const renewal = "; if it is from a bundle, run tidalctl rotate certificates where init was run"
		return &FileError{Path: f.Cert, Detail: "the certificate expired on " + leaf.NotAfter.UTC().Format(time.RFC3339) + renewal}
	case now.Before(leaf.NotBefore):
		return &FileError{Path: f.Cert, Detail: "the certificate is not valid before " + leaf.NotBefore.UTC().Format(time.RFC3339)}
	}
	return nil
}

// ReadCertificates returns the certificates of a PEM file, at least one, or none for an empty path. The error is a *FileError.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	if path == "" {
		return nil, nil
	}
	b, err := keyfile.Read(path, keyfile.MaxBytes)
	if err != nil {
		return nil, &FileError{Path: path, Detail: "read", Err: cause(err)}
	}
	certs := parseCertificates(b)
	if len(certs) == 0 {
		return nil, &FileError{Path: path, Detail: "contains no PEM certificate"}
	}
	return certs, nil
}

// parseCertificates skips the blocks of text that are no valid certificates, which sign nothing.
func parseCertificates(text []byte) (certs []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			certs = append(certs, c)
		}
	}
	return certs
}

func poolOf(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}

// ForClients is how the HTTP surface is served.
func (t *TLS) ForClients() *tls.Config {
	return serve(func() *tls.Config {
		m := t.now.Load()
		c := m.base()
		c.NextProtos = []string{"http/1.1"}
		if c.ClientCAs = m.clients; m.clients != nil {
			c.ClientAuth = tls.VerifyClientCertIfGiven
		}
		if t.files.RequireClientCert {
			c.ClientAuth = tls.RequireAndVerifyClientCert
		}
		return c
	})
}

// ForPeers is how peers are served: with an authority of their own, each shows its certificate.
func (t *TLS) ForPeers() *tls.Config {
	return serve(func() *tls.Config {
		m := t.now.Load()
		c := m.base()
		c.NextProtos = []string{"h2"}
		if c.ClientCAs = m.peers; m.peers != nil {
			c.ClientAuth = tls.RequireAndVerifyClientCert
		}
		return c
	})
}

// Dial is how another member is called now. The server's name is that of its address; the caller fills
// it in.
func (t *TLS) Dial() *tls.Config {
	m := t.now.Load()
	c := m.base()
	c.RootCAs = m.peers
	return c
}

func (m *material) base() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{m.cert}}
}

// serve returns a configuration that calls now at every handshake.
func serve(now func() *tls.Config) *tls.Config {
	c := now()
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return now(), nil }
	return c
}

// Mutual reports whether members show each other certificates.
func (t *TLS) Mutual() bool { return t.files.CA != "" }

// IsPeer reports whether the other side of a connection has shown a certificate of the members' authority.
func (t *TLS) IsPeer(s *tls.ConnectionState) bool {
	m := t.now.Load()
	return s != nil && m.peers != nil && len(s.PeerCertificates) > 0 && verifies(s, m.peers)
}

// StillValid reports whether a new connection of a client would be accepted with the certificate that it has shown, if
// any: it may have expired since, or its authority may no longer be trusted.
func (t *TLS) StillValid(s *tls.ConnectionState) bool {
	m := t.now.Load()
	return s == nil || m.clients == nil || len(s.PeerCertificates) == 0 || verifies(s, m.clients)
}

// verifies reports whether roots have signed the certificate that the other side of a connection has shown.
func verifies(s *tls.ConnectionState, roots *x509.CertPool) bool {
	intermediates := poolOf(s.PeerCertificates[1:])
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}

// NamesOneOf reports whether the certificate that the other side of a connection has shown, if any, is for one of hosts.
func NamesOneOf(s *tls.ConnectionState, hosts []string) bool {
	return s != nil && len(s.PeerCertificates) > 0 &&
		slices.ContainsFunc(hosts, func(host string) bool { return s.PeerCertificates[0].VerifyHostname(host) == nil })
}
