// Package credential parses the credentials in a bundle's files, and compares them with the ones that a
// member reports. It does no I/O.
package credential

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Credential kinds, as shown by "tidalctl keys list".
const (
	APIKey      = "api_key"
	PeerKey     = "peer_key"
	Authority   = "authority"
	Certificate = "certificate" // a member's certificate
)

// Set holds the CAs, peer keys and API keys that a member accepts. Comparisons skip any kind that is empty in
// the set.
type Set struct {
	authorities []api.Certificate
	peerKeys    []string // the first one is sent
	apiKeys     []keyLine
}

// Parse builds a Set from the contents of the three credential files. It skips anything that it cannot parse
// and does not validate the rest, so a member may still reject the files.
func Parse(authorities, peerKeys, apiKeys []byte) Set {
	certificates, _ := ParseCertificates(keyfile.Text(authorities)) // The file may be absent.
	return Set{authorities: auth.DescribeCertificates(certificates), peerKeys: PeerKeys(peerKeys), apiKeys: KeyFileOf(apiKeys).lines()}
}

// PeerKeys splits the contents of a peer key file into hex-encoded keys, like auth.ReadPeerKeys.
func PeerKeys(content []byte) (keys []string) {
	for key := range slices.Chunk(content, auth.PeerKeyBytes) {
		keys = append(keys, hex.EncodeToString(key))
	}
	return keys
}

// Grant is a unit of access that can be granted or revoked: a credential, or one of an API key's roles.
type Grant struct {
	ID   string // a hash, from which the secret cannot be recovered
	What string // as in "the API key shop"
	Kind string // Authority, PeerKey or APIKey
	Name string // for an API key or a role, the key's name

	key      string // for a role, the ID of its API key
	unscoped string // for a role, the ID of the same role on all collections
}

// Describe returns a comma-separated description of grants.
func Describe(grants []Grant) string {
	var all []string
	for _, g := range grants {
		all = append(all, g.What)
	}
	return strings.Join(all, ", ")
}

// Beyond returns the grants that are in s but not in other. Each API key precedes its roles.
func (s Set) Beyond(other Set) []Grant {
	has := map[string]bool{}
	for _, g := range other.grants() {
		has[g.ID] = true
	}
	return slices.DeleteFunc(s.grants(), func(g Grant) bool { return has[g.ID] })
}

// CredentialsBeyond is like Beyond, but omits an API key's roles if the key itself is in the result.
func (s Set) CredentialsBeyond(other Set) []Grant {
	all := s.Beyond(other)
	return slices.DeleteFunc(slices.Clone(all), func(g Grant) bool {
		return g.key != "" && slices.ContainsFunc(all, func(key Grant) bool { return key.ID == g.key })
	})
}

// AccessBeyond is like CredentialsBeyond, but omits a role on one collection if other grants that role on all
// collections. Narrowing a key therefore adds nothing to the result.
func (s Set) AccessBeyond(other Set) []Grant {
	return other.Uncovered(s.CredentialsBeyond(other))
}

// Uncovered returns grants without the roles that s grants on all collections.
func (s Set) Uncovered(grants []Grant) []Grant {
	held := IDs(s.grants())
	return slices.DeleteFunc(slices.Clone(grants), func(g Grant) bool { return slices.Contains(held, g.unscoped) })
}

// IDs returns the IDs of grants.
func IDs(grants []Grant) (ids []string) {
	for _, g := range grants {
		ids = append(ids, g.ID)
	}
	return ids
}

// Among returns the grants whose IDs are in ids.
func Among(grants []Grant, ids []string) []Grant {
	return slices.DeleteFunc(slices.Clone(grants), func(g Grant) bool { return !slices.Contains(ids, g.ID) })
}

func grantID(parts ...string) string {
	digest := sha256.Sum256([]byte("tidal grant 1 " + strings.Join(parts, " ")))
	return hex.EncodeToString(digest[:8])
}

func (s Set) grants() (all []Grant) {
	for _, c := range s.authorities {
		all = append(all, Grant{ID: grantID(Authority, c.Fingerprint), What: describeAuthority(c), Kind: Authority})
	}
	for _, key := range s.peerKeys {
		all = append(all, Grant{ID: grantID(PeerKey, key), What: describePeerKey(auth.PeerKeyFingerprint(key)), Kind: PeerKey})
	}
	for _, key := range s.apiKeys {
		id := grantID(APIKey, key.secret)
		all = append(all, Grant{ID: id, What: describeAPIKey(key.name), Kind: APIKey, Name: key.name})
		for role := range strings.SplitSeq(key.roles, ",") {
			unscoped, _, _ := strings.Cut(role, ":")
			all = append(all, Grant{
				ID: grantID(APIKey, key.secret, role), What: describeRole(role, key.name), Kind: APIKey, Name: key.name,
				key: id, unscoped: grantID(APIKey, key.secret, unscoped),
			})
		}
	}
	return all
}

func describeAuthority(c api.Certificate) string { return "the CA " + c.Subject }

func describePeerKey(fingerprint string) string {
	return "the peer key " + fingerprint[:min(len(fingerprint), 8)]
}

func describeAPIKey(name string) string { return "the API key " + name }

func describeRole(role, name string) string {
	return "the role " + role + " of " + describeAPIKey(name)
}

// ParseCertificates returns the certificates in the PEM data text, skipping private keys. It fails if there
// are no certificates.
func ParseCertificates(text []byte) ([]*x509.Certificate, error) {
	var der []byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			der = append(der, block.Bytes...)
		}
	}
	if der == nil {
		return nil, errors.New("there is no certificate in PEM format")
	}
	return x509.ParseCertificates(der)
}
