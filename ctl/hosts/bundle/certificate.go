package bundle

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Verify checks that members who trust authorities would accept the PEM chain and key in text as m's
// certificate.
func (m Member) Verify(text, authorities []byte, now time.Time) error {
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		return err
	}

	options := x509.VerifyOptions{DNSName: m.Host(), CurrentTime: now, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	options.Intermediates.AppendCertsFromPEM(text)
	if !options.Roots.AppendCertsFromPEM(keyfile.Text(authorities)) {
		return errors.New("the CA file contains no certificate in PEM format")
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		options.KeyUsages = []x509.ExtKeyUsage{use}
		if _, err := pair.Leaf.Verify(options); err != nil {
			return fmt.Errorf("it must be valid for %s, as a server and as a client: %w", m.Host(), err)
		}
	}
	return nil
}

// IsNamedIn reports whether the first certificate in text is for m's host.
func (m Member) IsNamedIn(text []byte) bool {
	leaf := leafIn(text)
	return leaf != nil && leaf.VerifyHostname(m.Host()) == nil
}

// NamesIn returns the host names and IP addresses (SANs) in the first certificate in text, or nil if there is
// none.
func NamesIn(text []byte) []string {
	leaf := leafIn(text)
	if leaf == nil {
		return nil
	}
	return auth.CertificateNames(leaf)
}

// leafIn returns the first certificate in text, or nil if there is none.
func leafIn(text []byte) *x509.Certificate {
	chain, err := credential.ParseCertificates(keyfile.Text(text))
	if err != nil {
		return nil
	}
	return chain[0]
}

// namesBeyond returns the names that are in text's leaf certificate but not in other's.
func namesBeyond(text, other []byte) []string {
	has := NamesIn(other)
	return slices.DeleteFunc(NamesIn(text), func(name string) bool { return slices.Contains(has, name) })
}

// keepsCertificate reports whether the host should keep its existing certificate instead of installing the
// bundle's. current holds the host's files.
func (in *Installation) keepsCertificate(current map[string][]byte, overwrite bool) (bool, error) {
	b := in.Bundle
	own := current[Certificate]
	pair := slices.Concat(keyfile.Text(own), []byte("\n"), keyfile.Text(current[PrivateKey]))
	valid := func(text []byte) bool { return b.Member.Verify(text, b.Files[Authorities], time.Now()) == nil }

	if !b.Spare {
		in.KeepsRenewal = !overwrite && b.undoesRenewal(own) && valid(pair)
		return in.KeepsRenewal, nil
	}

	switch {
	case valid(pair):
		return true, nil
	case valid(b.Files[Certificate]):
		return false, nil
	case b.Member.IsNamedIn(own): // It is no longer valid, but this bundle may be a step towards renewing it.
		return true, nil
	case b.Member.Plain:
		return true, nil
	}
	return false, &ConflictError{CodeNoCertificate, fmt.Sprintf("neither %s nor the bundle has a valid certificate for %s", in.Dir, b.Member.Host())}
}

// undoesRenewal reports whether own is a renewal of b's certificate, meaning that it has the same issuer,
// covers the same names, and expires later.
func (b *Bundle) undoesRenewal(own []byte) bool {
	has, offered := leafIn(own), leafIn(b.Files[Certificate])
	if has == nil || offered == nil {
		return false
	}

	servesAsWell := bytes.Equal(has.RawIssuer, offered.RawIssuer) && len(namesBeyond(b.Files[Certificate], own)) == 0
	described := auth.DescribeCertificates([]*x509.Certificate{has, offered})
	return servesAsWell && credential.UndoesRenewal(described[0], described[1], b.ReplacedCertificates)
}

// weighCertificate records what the member would lose by switching to the bundle's certificate.
func (in *Installation) weighCertificate(h host) {
	has, offered := leafIn(h.files[Certificate]), leafIn(in.Bundle.Files[Certificate])
	if has == nil || offered == nil {
		return
	}
	in.OwnExpiry = has.NotAfter
	in.OfferedExpiry = offered.NotAfter

	if !slices.Contains(in.Changed, Certificate) {
		return
	}
	in.Shortens = offered.NotAfter.Before(has.NotAfter)
	if sameMember := h.byHand || !in.Fresh && h.Member == in.Bundle.Member; sameMember {
		in.LostNames = namesBeyond(h.files[Certificate], in.Bundle.Files[Certificate])
	}
}
