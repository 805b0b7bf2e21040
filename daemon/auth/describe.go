package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// CertificateFingerprint returns the SHA-256 of a certificate, in hex.
func CertificateFingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// CertificateNames returns the host names and the IP addresses for which a certificate is valid.
func CertificateNames(c *x509.Certificate) (names []string) {
	for _, name := range c.DNSNames {
		names = append(names, strings.ToLower(name))
	}
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}

// PeerKeyFingerprint identifies a key that ReadPeerKeys has returned.
func PeerKeyFingerprint(key string) string { return APIKeyFingerprint(key, "") }

// APIKeyFingerprint identifies the secret of an API key on the members that send peerKey. It is an HMAC, because a plain
// hash would let a reader test guesses of a weak secret. Without a peer key, only a secret that is long enough to sign
// public tokens has a fingerprint; for others the result is empty.
func APIKeyFingerprint(peerKey, secret string) string {
	if peerKey == "" && len(secret) < api.MinSigningKeyBytes {
		return ""
	}
	mac := hmac.New(sha256.New, []byte(peerKey))
	mac.Write([]byte("tidal fingerprint 1 " + secret)) // never fails
	return hex.EncodeToString(mac.Sum(nil)[:8])
}

// Describe returns the keys without their secrets, as reported by a member that uses peerKey.
func (k *Keys) Describe(peerKey string) (all []api.APIKey) {
	for _, key := range k.all {
		all = append(all, api.APIKey{
			Name:        key.Name + key.suffix,
			Roles:       key.Grants(),
			Fingerprint: APIKeyFingerprint(peerKey, string(key.secret)),
			IdleMS:      key.used.idleMS(),
		})
	}
	return all
}

// Describe returns the credentials that are in use. Each argument may be nil.
func Describe(t *TLS, peerKeys *PeerKeys, apiKeys *KeySet) (s api.Setup) {
	if t != nil {
		m := t.now.Load()
		s.Chain = DescribeCertificates(m.chain)
		s.Names = CertificateNames(m.cert.Leaf)
		s.Authorities = DescribeCertificates(m.authorities)
		s.ClientAuthorities = DescribeCertificates(m.clientAuthorities)
	}

	var shown string
	if peerKeys != nil {
		keys := *peerKeys.now.Load()
		shown = keys[0]
		for _, key := range keys {
			s.PeerKeys = append(s.PeerKeys, PeerKeyFingerprint(key))
		}
	}
	if apiKeys != nil {
		keys := apiKeys.now.Load()
		s.APIKeys = keys.Describe(shown)
		s.FormerSecrets = keys.describeFormer()
	}
	return s
}

// DescribeCertificates returns certificates as a member reports them.
func DescribeCertificates(certificates []*x509.Certificate) (all []api.Certificate) {
	for _, c := range certificates {
		all = append(all, api.Certificate{Fingerprint: CertificateFingerprint(c), Subject: c.Subject.String(), ValidFrom: c.NotBefore, ExpiresAt: c.NotAfter})
	}
	return all
}
