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

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const (
	// DefaultLifetime is how long the certificate of a member is valid.
	DefaultLifetime   = 365 * 24 * time.Hour
	authorityLifetime = 10 * DefaultLifetime
	// backdate lets a host whose clock is behind, or in the wrong time zone, accept a new certificate.
	backdate = 24 * time.Hour
)

// Authority signs the certificates of members.
type Authority struct {
	// Chain begins with the certificate that signs. Those above it follow, if it is an intermediate authority.
	Chain []*x509.Certificate

	key crypto.Signer
	// keyPath names the key of an authority of the user's own, which is never copied. It is empty for a generated key.
	keyPath string
}

// NewAuthority generates an authority for a cluster, which is valid for ten years.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	// The subject is unique because some clients try only the first authority of a name, and a rotation trusts two.
	template := &x509.Certificate{
		Subject:               pkix.Name{Organization: []string{cluster}, CommonName: "Tidal authority " + rand.Text()[:8]},
		NotBefore:             now.Add(-backdate),
		NotAfter:              now.Add(authorityLifetime),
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

// LoadAuthority reads an authority from files in PEM format. The first certificate must be that of the key.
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

// Trust returns the certificate that members and clients must trust, in PEM format. It is the signing certificate even if that
// is an intermediate one, so that the other authorities below the same root cannot sign members.
func (a *Authority) Trust() []byte { return EncodeCertificates(a.Chain[0]) }

// Issue returns a new certificate for m as a server and as a client, followed by its chain and its private key, in PEM format.
// The certificate is valid for the host of m and for the further names, and does not outlast the authority.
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

// readPair reads a chain and its key, and names the files in its errors.
func readPair(certPath, keyPath string) (tls.Certificate, error) {
	pair, err := keyfile.ReadPair(certPath, keyPath)
	if err == nil {
		return pair, nil
	}

	key, _ := keyfile.Read(keyPath, keyfile.MaxBytes) // ReadPair has reported the error.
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
