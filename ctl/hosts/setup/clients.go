package setup

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Limits that common TLS clients enforce.
const (
	minRSABits = 2048
	// appleLifetime is the longest validity period that macOS and iOS accept for a server certificate,
	// regardless of its issuer.
	appleLifetime = 825 * 24 * time.Hour
)

// KnowIssuers registers the PEM certificates in text as possible issuers of the directory's CAs.
func (tx *Tx) KnowIssuers(text []byte) { tx.issuers = append(tx.issuers, certificatesIn(text)...) }

// clientTrust returns the content of ClientTrust.
func (tx *Tx) clientTrust() []byte { return EncodeCertificates(tx.clientAuthorities()...) }

// clientAuthorities returns the members' CAs, followed by their known issuers. Members can trust an
// intermediate CA directly, but by default OpenSSL accepts only a chain that ends in a root.
func (tx *Tx) clientAuthorities() []*x509.Certificate {
	known := slices.Clone(tx.issuers)
	for _, name := range []string{ClientTrust, AuthorityCert} {
		text, _ := tx.Read(name) // Either may be absent.
		known = append(known, certificatesIn(text)...)
	}
	for _, m := range tx.Members {
		known = append(known, certificatesIn(tx.Written(CertificateFile(m.Name)))...)
	}

	all := certificatesIn(tx.Written(bundle.Authorities))
	for i := 0; i < len(all); i++ {
		if issuer := issuerOf(all[i], known); issuer != nil && issuerOf(all[i], all) == nil {
			all = append(all, issuer)
		}
	}
	return all
}

// certificatesIn returns the certificates in text, or none if it cannot be parsed.
func certificatesIn(text []byte) []*x509.Certificate {
	certificates, _ := credential.ParseCertificates(keyfile.Text(text))
	return certificates
}

// issuerOf returns the certificate in some that signed c, or nil if there is none. A root is its own issuer.
func issuerOf(c *x509.Certificate, some []*x509.Certificate) *x509.Certificate {
	for _, issuer := range some {
		// A root's signature is never checked, and may use an algorithm that Go no longer verifies.
		if bytes.Equal(issuer.RawSubject, c.RawIssuer) && (issuer.Equal(c) || c.CheckSignatureFrom(issuer) == nil) {
			return issuer
		}
	}
	return nil
}

// HasIntermediate reports whether clients need more certificates than the CAs that the members trust.
func (tx *Tx) HasIntermediate() bool {
	return len(tx.clientAuthorities()) > len(certificatesIn(tx.Written(bundle.Authorities)))
}

// ClientWarnings returns a warning for each reason why common clients would reject certificates that members
// and tidalctl accept.
func (tx *Tx) ClientWarnings() (warnings []string) {
	if tx.Plain() {
		return nil
	}

	authorities := tx.clientAuthorities()
	warn := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !slices.Contains(warnings, text) {
			warnings = append(warnings, text)
		}
	}
	for _, c := range authorities {
		if issuerOf(c, authorities) == nil {
			warn("%q is an intermediate CA, so applications that use Node, nginx or Python also need its root, %q; append that to %s",
				c.Subject, c.Issuer, tx.File(ClientTrust))
		}
	}

	for _, m := range tx.Members {
		chain := certificatesIn(tx.Written(CertificateFile(m.Name)))
		if len(chain) == 0 || tx.IsSpare(m.Name) {
			continue
		}

		for _, flaw := range flawsOf(chain[0]) {
			warn("a member's certificate %s", flaw)
		}
		authorities = append(authorities, chain[1:]...)
	}
	for _, c := range authorities {
		for _, flaw := range flawsOf(c) {
			warn("the CA %q %s", c.Subject, flaw)
		}
	}
	return warnings
}

// flawsOf returns the reasons why common clients would reject c, as phrases such as "has no keyUsage". Python
// rejects violations of RFC 5280, because it sets OpenSSL's X509_V_FLAG_X509_STRICT.
func flawsOf(c *x509.Certificate) (flaws []string) {
	add := func(has bool, flaw, client string) {
		if has {
			flaws = append(flaws, flaw+", which "+client)
		}
	}
	const python = "Python refuses from version 3.13 on"

	basicConstraints := asn1.ObjectIdentifier{2, 5, 29, 19}
	critical := slices.ContainsFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(basicConstraints) && e.Critical })
	isRoot := bytes.Equal(c.RawSubject, c.RawIssuer)
	add(c.IsCA && c.KeyUsage == 0, "has no keyUsage", python)
	add(c.IsCA && !critical, "has basicConstraints that are not critical", python)
	add(c.IsCA && len(c.SubjectKeyId) == 0, "has no subjectKeyIdentifier", python)
	add(!isRoot && len(c.AuthorityKeyId) == 0, "has no authorityKeyIdentifier", python)

	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		add(key.N.BitLen() < minRSABits, fmt.Sprintf("has an RSA key of %d bits", key.N.BitLen()), "most clients refuse")
	case *ecdsa.PublicKey:
		add(key.Curve == elliptic.P521(), "has a P-521 key", "Chrome refuses")
	case ed25519.PublicKey:
		add(true, "has an Ed25519 key", "browsers refuse")
	}

	hasUnderscore := slices.ContainsFunc(c.DNSNames, func(name string) bool { return strings.Contains(name, "_") })
	add(!c.IsCA && hasUnderscore, "has a host name with an underscore", "Java refuses")
	add(!c.IsCA && c.NotAfter.Sub(c.NotBefore) > appleLifetime, "is valid for more than 825 days", "macOS and iOS refuse")
	return flaws
}
