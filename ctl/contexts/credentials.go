package contexts

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// credentialFiles tracks the API key, CA and client certificate files. A command that runs for months
// outlives all of these credentials, so the files are reread for each request.
type credentialFiles struct {
	mu sync.Mutex

	// usable holds the last valid key and TLS configuration.
	usable client.Credentials
	// tlsFiles are the contents from which usable.TLS was made.
	tlsFiles [][]byte
	// pipes caches the contents of files that can be read only once, by path.
	pipes map[string][]byte
}

// Credentials reads the files specified by the context or the environment. If one is unusable, it returns a
// *cmderr.ConfigError along with the last usable value. Errors never quote file contents.
func (s *Selection) Credentials() (client.Credentials, error) {
	files := &s.credentials
	files.mu.Lock()
	defer files.mu.Unlock()

	tokenErr := s.loadToken(files)
	tlsErr := s.loadTLS(files)
	if tokenErr != nil {
		return files.usable, tokenErr
	}
	return files.usable, tlsErr
}

// read returns the text of a file, or nil for an empty path.
func (c *credentialFiles) read(path string) ([]byte, error) {
	if content, known := c.pipes[path]; known || path == "" {
		return content, nil
	}

	info, statErr := os.Stat(path)
	content, err := keyfile.Read(path, keyfile.MaxBytes)
	if err != nil {
		return nil, err
	}

	if statErr == nil && !info.Mode().IsRegular() {
		if c.pipes == nil {
			c.pipes = map[string][]byte{}
		}
		c.pipes[path] = content
	}
	return content, nil
}

func (s *Selection) loadToken(files *credentialFiles) error {
	path := s.setting(EnvTokenFile)
	if path == "" {
		files.usable.Token = s.memberKey()
		return nil
	}

	content, err := files.read(path)
	if err != nil {
		return &cmderr.ConfigError{Where: s.Where(EnvTokenFile), Err: err}
	}
	if err := keyfile.CheckEncoding(string(content)); err != nil {
		return &cmderr.ConfigError{Where: s.Where(EnvTokenFile), Err: fmt.Errorf("%s: %w", path, err)}
	}

	token := keyfile.ClientKey(content)
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return &cmderr.ConfigError{Where: s.Where(EnvTokenFile), Err: fmt.Errorf("%s does not contain one printable key; expected the key alone, or one line NAME ROLES KEY", path)}
	}
	files.usable.Token = token
	return nil
}

// memberKey returns the key that a local member reads from the same environment, as inside its container. It
// is not used with a context or with remote endpoints, which may belong to another cluster.
func (s *Selection) memberKey() string {
	endpoints, _ := s.Endpoints()
	if s.Name() != "" || slices.ContainsFunc(endpoints, elsewhere) {
		return ""
	}
	return strings.TrimSpace(s.env(EnvMemberKey))
}

// loadTLS builds a new TLS configuration only if a file has changed, because doing so drops the client's
// connections.
func (s *Selection) loadTLS(files *credentialFiles) error {
	caPath := s.setting(EnvCAFile)
	certPath := s.setting(EnvCertFile)
	keyPath := s.setting(EnvKeyFile)
	switch {
	case caPath == "" && certPath == "" && keyPath == "":
		return nil
	case certPath == "" && keyPath != "":
		return &cmderr.ConfigError{Where: s.Where(EnvCertFile), Err: fmt.Errorf("is required with %s", s.Where(EnvKeyFile))}
	case certPath != "" && keyPath == "":
		return &cmderr.ConfigError{Where: s.Where(EnvKeyFile), Err: fmt.Errorf("is required with %s", s.Where(EnvCertFile))}
	}

	authorities, err := files.read(caPath)
	if err != nil {
		return &cmderr.ConfigError{Where: s.Where(EnvCAFile), Err: err}
	}
	cert, err := files.read(certPath)
	if err != nil {
		return &cmderr.ConfigError{Where: s.Where(EnvCertFile), Err: err}
	}
	key, err := files.read(keyPath)
	if err != nil {
		return &cmderr.ConfigError{Where: s.Where(EnvKeyFile), Err: err}
	}

	contents := [][]byte{authorities, cert, key}
	if slices.EqualFunc(contents, files.tlsFiles, bytes.Equal) {
		return nil
	}

	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caPath != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(authorities) {
			return &cmderr.ConfigError{Where: s.Where(EnvCAFile), Err: fmt.Errorf("%s contains no certificate in PEM format", caPath)}
		}
	}
	if certPath != "" {
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return &cmderr.ConfigError{Where: s.Where(EnvCertFile), Err: err}
		}
		// Present the certificate even if the member does not list its CA, so that the member's error shows
		// the real cause.
		config.Certificates = []tls.Certificate{pair}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}

	files.usable.TLS = config
	files.tlsFiles = contents
	return nil
}
