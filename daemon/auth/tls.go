package auth

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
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
	cert     tls.Certificate
	peers    *x509.CertPool // nil: the system's
	clients  *x509.CertPool // nil: clients need no certificate
	outside  *x509.CertPool // for servers outside the cluster: peers and the system's; nil: the system's
	notAfter time.Time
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
		r.expiry.Set(float64(m.notAfter.Unix()))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Expiry returns when the certificate in use expires.
func (t *TLS) Expiry() time.Time { return t.now.Load().notAfter }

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
	if f.CA != "" {
		m.peers = x509.NewCertPool()
		errs = append(errs, addTo(m.peers, f.CA))
		m.clients = m.peers.Clone() // members are clients of each other
	}
	if f.ClientCA != "" {
		if m.clients == nil {
			m.clients = x509.NewCertPool()
		}
		errs = append(errs, addTo(m.clients, f.ClientCA))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if f.CA != "" {
		var err error
		if m.outside, err = x509.SystemCertPool(); err != nil { // a container may have none
			m.outside = x509.NewCertPool()
		}
		if err := addTo(m.outside, f.CA); err != nil {
			return nil, err
		}
	}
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
	intermediates := x509.NewCertPool()
	for _, der := range m.cert.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil { // one that cannot be parsed signs nothing
			intermediates.AddCert(c)
		}
	}
	verify := func(roots *x509.CertPool, file string, use x509.ExtKeyUsage) error {
		_, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}})
		if err != nil {
			return &FileError{Path: f.Cert, Detail: "other members would refuse the certificate by the authorities in " + cmp.Or(file, "the system"), Err: err}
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
	m.notAfter = leaf.NotAfter
	switch now := time.Now(); {
	case now.After(leaf.NotAfter):
		return &FileError{Path: f.Cert, Detail: "the certificate expired on " + leaf.NotAfter.UTC().Format(time.RFC3339)}
	case now.Before(leaf.NotBefore):
		return &FileError{Path: f.Cert, Detail: "the certificate is not valid before " + leaf.NotBefore.UTC().Format(time.RFC3339)}
	}
	return nil
}

func addTo(pool *x509.CertPool, path string) error {
	b, err := keyfile.Read(path, keyfile.MaxBytes)
	if err != nil {
		return &FileError{Path: path, Detail: "read", Err: cause(err)}
	}
	if !pool.AppendCertsFromPEM(b) {
		return &FileError{Path: path, Detail: "holds no certificate in PEM"}
	}
	return nil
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
	intermediates := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}

// NamesOneOf reports whether the certificate that the other side of a connection has shown, if any, is for one of hosts.
func NamesOneOf(s *tls.ConnectionState, hosts []string) bool {
	return s != nil && len(s.PeerCertificates) > 0 &&
		slices.ContainsFunc(hosts, func(host string) bool { return s.PeerCertificates[0].VerifyHostname(host) == nil })
}
