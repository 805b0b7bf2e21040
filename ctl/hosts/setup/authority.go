package setup

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const (
	// DefaultLifetime is the default validity period of a member's certificate.
	DefaultLifetime = 365 * 24 * time.Hour
	// AuthorityLifetime is the validity period of a generated CA.
	AuthorityLifetime = 10 * DefaultLifetime
	// backdate lets a host whose clock is behind, or in the wrong time zone, accept a new certificate.
	backdate = 24 * time.Hour
)

// Authority is the certificate authority (CA) that signs the members' certificates.
type Authority struct {
	// Chain starts with the signing certificate. For an intermediate CA, its issuers follow.
	Chain []*x509.Certificate

	key crypto.Signer
	// keyPath is the path of a user-supplied CA key, which is never copied. It is empty for a generated key.
	keyPath string
}

// NewAuthority generates a CA for cluster that is valid for ten years.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	// The subject must be unique, because two CAs are trusted during a rotation and some clients try only the
	// first with a given name.
	template := &x509.Certificate{
		Subject:               pkix.Name{Organization: []string{cluster}, CommonName: "Tidal authority " + rand.Text()[:8]},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(AuthorityLifetime),
		KeyUsage:              x509.KeyUsageCertSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
	}
	cert, err := sign(template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return &Authority{Chain: []*x509.Certificate{cert}, key: key}, nil
}

// LoadAuthority reads a CA from PEM files. The first certificate in certPath must match the key in keyPath.
func LoadAuthority(certPath, keyPath string) (*Authority, error) {
	pair, err := readPair(certPath, keyPath)
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", certPath, err)
	}

	key, signs := pair.PrivateKey.(crypto.Signer)
	if !signs || !chain[0].IsCA {
		return nil, fmt.Errorf("%s is the certificate of %q, which is not a CA", certPath, chain[0].Subject)
	}
	return &Authority{Chain: chain, key: key, keyPath: keyPath}, nil
}

// Trust returns the PEM-encoded trust anchor for members and clients. This is the signing certificate, even
// for an intermediate CA, so that other CAs under the same root cannot issue member certificates.
func (a *Authority) Trust() []byte { return EncodeCertificates(a.Chain[0]) }

// Issue returns a new server and client certificate for m, followed by its chain and private key, all
// PEM-encoded. The certificate is valid for m's host and for names, and never outlives the CA.
func (a *Authority) Issue(m bundle.Member, now time.Time, lifetime time.Duration, names ...string) ([]byte, error) {
	issuer := a.Chain[0]
	if now.After(issuer.NotAfter) {
		return nil, fmt.Errorf("the CA %q expired on %s; replace it with tidalctl rotate authority", issuer.Subject, issuer.NotAfter.UTC().Format(time.RFC3339))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: m.Name},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(min(lifetime, issuer.NotAfter.Sub(now))),
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	for _, name := range union([]string{m.Host()}, names) {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}

	cert, err := sign(template, issuer, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	keyText, err := encodeKey(key)
	return slices.Concat(EncodeCertificates(cert), EncodeCertificates(a.Chain...), keyText), err
}

// readPair reads a certificate chain and its key. Its errors include the file names.
func readPair(certPath, keyPath string) (tls.Certificate, error) {
	pair, err := keyfile.ReadPair(certPath, keyPath)
	if err == nil {
		return pair, nil
	}

	key, _ := keyfile.Read(keyPath, keyfile.MaxBytes) // If this fails, err already says why.
	if strings.Contains(string(key), "ENCRYPTED") {
		return pair, fmt.Errorf("%s is protected by a passphrase; use a decrypted copy", keyPath)
	}
	return pair, fmt.Errorf("%s with the key %s: %w", certPath, keyPath, err)
}

func sign(template, issuer *x509.Certificate, public crypto.PublicKey, key crypto.Signer) (*x509.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, public, key)
	if err != nil {
		return nil, fmt.Errorf("sign a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

// EncodeCertificates returns certificates in PEM format.
func EncodeCertificates(certs ...*x509.Certificate) (text []byte) {
	for _, cert := range certs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return text
}

func encodeKey(key crypto.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
