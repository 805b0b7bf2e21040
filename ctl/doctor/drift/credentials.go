package drift

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// The kinds of credentials.
const (
	APIKey          = "api_key"
	PeerKey         = "peer_key"
	Authority       = "authority"
	ClientAuthority = "client_authority"
	Certificate     = "certificate" // a member's certificate, or an issuer in its chain
)

// kinds defines the display order.
var kinds = []string{APIKey, PeerKey, Authority, ClientAuthority, Certificate}

// Credential is a key or a certificate, and the members that use it.
type Credential struct {
	Kind        string    `json:"kind"`
	Name        string    `json:"name,omitempty"`        // API key name or certificate subject
	Roles       []string  `json:"roles,omitempty"`       // API key roles, sorted; ROLE:COLLECTION for a limited key
	Fingerprint string    `json:"fingerprint,omitempty"` // omitted if this API key's secrets cannot be compared
	ExpiresAt   time.Time `json:"expires_at,omitzero"`
	Members     []string  `json:"members"`
	// Lacking lists the members that do not have the credential. It is empty for a Certificate, because each
	// member may have its own.
	Lacking []string `json:"lacking,omitempty"`
	SentBy  []string `json:"sent_by,omitempty"` // members that send this peer key
	// IdleMS is the time since the API key's secret was last used. It is omitted if no member has recorded a
	// use.
	IdleMS *int64 `json:"idle_ms,omitempty"`
}

// Credentials returns the members' credentials, sorted by kind and name. API keys with the same name are
// listed separately if their roles, collections or secrets differ.
func Credentials(members []Member) []Credential {
	withSecrets := sendOnePeerKey(members)
	all := []Credential{}
	for _, m := range members {
		for _, c := range credentialsOf(m, withSecrets) {
			i := slices.IndexFunc(all, c.same)
			if i < 0 {
				i = len(all)
				all = append(all, c)
			}
			if !slices.Contains(all[i].Members, m.Name) {
				all[i].Members = append(all[i].Members, m.Name)
			}
			if c.IdleMS != nil && (all[i].IdleMS == nil || *c.IdleMS < *all[i].IdleMS) {
				all[i].IdleMS = c.IdleMS
			}
		}
	}

	for i := range all {
		c := &all[i]
		for _, m := range members {
			if c.Kind != Certificate && !slices.Contains(c.Members, m.Name) {
				c.Lacking = append(c.Lacking, m.Name)
			}
			if c.Kind == PeerKey && sentPeerKey(m.Setup) == c.Fingerprint {
				c.SentBy = append(c.SentBy, m.Name)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Credential) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), strings.Compare(a.Name, b.Name))
	})
	return all
}

func (c Credential) same(other Credential) bool {
	return c.Kind == other.Kind && c.Name == other.Name && c.Fingerprint == other.Fingerprint && slices.Equal(c.Roles, other.Roles)
}

// credentialsOf leaves out the fingerprints of API keys unless withSecrets is set.
func credentialsOf(m Member, withSecrets bool) (all []Credential) {
	for _, key := range m.APIKeys {
		c := Credential{Kind: APIKey, Name: key.Name, Roles: slices.Sorted(slices.Values(key.Roles)), IdleMS: key.IdleMS}
		if withSecrets {
			c.Fingerprint = key.Fingerprint
		}
		all = append(all, c)
	}
	for _, fingerprint := range m.PeerKeys {
		all = append(all, Credential{Kind: PeerKey, Fingerprint: fingerprint})
	}

	add := func(kind string, certificates []api.Certificate) {
		for _, c := range certificates {
			all = append(all, Credential{Kind: kind, Name: c.Subject, Fingerprint: c.Fingerprint, ExpiresAt: c.ExpiresAt.UTC()})
		}
	}
	add(Authority, m.Authorities)
	add(ClientAuthority, m.ClientAuthorities)
	add(Certificate, slices.DeleteFunc(slices.Clone(m.Chain), func(c api.Certificate) bool { return slices.Contains(m.Authorities, c) }))
	return all
}

// Uncompared explains why some API key secrets could not be compared across members, so that a key that
// Credentials lists once may have several. It returns "" if all were compared.
func Uncompared(members []Member) string {
	unidentified := func(c Credential) bool { return c.Kind == APIKey && c.Fingerprint == "" && len(c.Members) > 1 }
	switch {
	case !slices.ContainsFunc(Credentials(members), unidentified):
		return ""
	case sendOnePeerKey(members):
		return "without a peer key, API key secrets shorter than 32 bytes are not compared"
	}
	return "API key secrets are not compared while members send different peer keys"
}

// sendOnePeerKey reports whether all members send the same peer key. API key fingerprints depend on it, so
// only then are they comparable.
func sendOnePeerKey(members []Member) bool {
	return !slices.ContainsFunc(members, func(m Member) bool { return sentPeerKey(m.Setup) != sentPeerKey(members[0].Setup) })
}

func sentPeerKey(s api.Setup) string {
	if len(s.PeerKeys) == 0 {
		return ""
	}
	return s.PeerKeys[0]
}

// Refusal explains why members with setups a and b cannot connect to each other. It returns "" if their
// credentials appear compatible.
func Refusal(a, b api.Setup) string {
	switch {
	case (len(a.Chain) == 0) != (len(b.Chain) == 0):
		return "only one of them uses TLS"
	case !acceptsPeerKey(a, b) || !acceptsPeerKey(b, a):
		return "one does not accept the peer key that the other sends"
	case !trusts(a, b) || !trusts(b, a):
		return "one does not trust the other's CA"
	}
	return ""
}

func acceptsPeerKey(receiver, sender api.Setup) bool {
	return len(receiver.PeerKeys) == 0 || slices.Contains(receiver.PeerKeys, sentPeerKey(sender))
}

// trusts reports whether verifier trusts other's certificate chain. It compares subjects, because a CA that
// was renewed with the same key has a different fingerprint. The system trust store is unknown, so it is
// assumed to trust the chain.
func trusts(verifier, other api.Setup) bool {
	return len(verifier.Authorities) == 0 || slices.ContainsFunc(verifier.Authorities, func(authority api.Certificate) bool {
		return slices.ContainsFunc(other.Chain, func(c api.Certificate) bool { return c.Subject == authority.Subject })
	})
}

// Needed returns the certificates that m's connections depend on: its own chain, its copies of the members'
// CAs, and its client CAs. If several CAs share a subject, only the one that expires last is included.
func Needed(m Member, members []Member) []api.Certificate {
	needed := slices.Clone(m.Chain)
	for _, other := range members {
		if len(other.Chain) > 0 {
			needed = append(needed, longest(m.Authorities, other.Chain[len(other.Chain)-1].Subject)...)
		}
	}
	for _, c := range m.ClientAuthorities {
		needed = append(needed, longest(m.ClientAuthorities, c.Subject)...)
	}
	return needed
}

// longest returns the last-expiring certificate that has the given subject, if any.
func longest(certificates []api.Certificate, subject string) (found []api.Certificate) {
	for _, c := range certificates {
		if c.Subject == subject && (found == nil || c.ExpiresAt.After(found[0].ExpiresAt)) {
			found = []api.Certificate{c}
		}
	}
	return found
}

// Short abbreviates a fingerprint for display.
func Short(fingerprint string) string { return fingerprint[:min(len(fingerprint), 8)] }
