package bundle

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Verify returns an error unless members that trust the authorities would accept the chain and the key in text from m.
func (m Member) Verify(text, authorities []byte, now time.Time) error {
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return err
	}

	options := x509.VerifyOptions{DNSName: m.Host(), CurrentTime: now, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Intermediates.AppendCertsFromPEM(text)
	if !options.Roots.AppendCertsFromPEM(keyfile.Text(authorities)) {
		return errors.New("the file of the authority has no certificate in PEM format")
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options.KeyUsages = []x509.ExtKeyUsage{use}
		if _, err := pair.Leaf.Verify(options); err != nil {
			return fmt.Errorf("it must be valid for %s, as a server and as a client: %w", m.Host(), err)
		}
	}
	return nil
}

// IsNamedIn reports whether the first certificate in text is for the host of m.
func (m Member) IsNamedIn(text []byte) bool {
	chain, err := credential.ParseCertificates(keyfile.Text(text))
	return err == nil && chain[0].VerifyHostname(m.Host()) == nil
}

// NamesIn returns the host names and the IP addresses of the first certificate in text, if there is one.
func NamesIn(text []byte) []string {
	chain, err := credential.ParseCertificates(keyfile.Text(text))
	if err != nil {
		return nil
	}
	return auth.CertificateNames(chain[0])
}

// keepsCertificate decides for a bundle with a Spare certificate whether the host keeps its own, which is in current.
func (in *Installation) keepsCertificate(current map[string][]byte) (bool, error) {
	b := in.Bundle
	own := current[Certificate]
	pair := slices.Concat(keyfile.Text(own), []byte("\n"), keyfile.Text(current[PrivateKey]))
	valid := func(text []byte) bool { return b.Member.Verify(text, b.Files[Authorities], time.Now()) == nil }

	switch {
	case valid(pair):
		return true, nil
	case valid(b.Files[Certificate]):
		return false, nil
	case b.Member.IsNamedIn(own): // It has expired, and the bundle may be a step of its renewal.
		return true, nil
	case b.Member.Plain:
		return true, nil
	}
	return false, &ConflictError{CodeNoCertificate, fmt.Sprintf("neither %s nor the bundle has a valid certificate for %s", in.Dir, b.Member.Host())}
}

// lostNames returns the names of the certificate in use that the one of the bundle lacks.
func (in *Installation) lostNames(current []byte) []string {
	next := NamesIn(in.Bundle.Files[Certificate])
	return slices.DeleteFunc(NamesIn(current), func(name string) bool { return slices.Contains(next, name) })
}

// undoesRenewal reports whether the certificate of the bundle was issued before the one in use, and also expires before it.
func (in *Installation) undoesRenewal(current []byte) bool {
	own, ownErr := credential.ParseCertificates(keyfile.Text(current))
	next, nextErr := credential.ParseCertificates(keyfile.Text(in.Bundle.Files[Certificate]))
	if ownErr != nil || nextErr != nil {
		return false
	}
	return next[0].NotBefore.Before(own[0].NotBefore) && next[0].NotAfter.Before(own[0].NotAfter)
}
