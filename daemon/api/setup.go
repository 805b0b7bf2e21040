package api

import (
	"slices"
	"time"
)

// Setup is the settings and the credentials of one member. It contains no secret.
type Setup struct {
	// Settings are the values in effect, defaults included, by their keys in the topology file.
	Settings map[string]string `json:"settings,omitempty"`
	// Chain is the member's certificate, followed by its issuers up to a trusted authority; absent: it does not use TLS.
	Chain             []Certificate `json:"chain,omitempty"`
	Authorities       []Certificate `json:"authorities,omitempty"`        // in tls.ca_file
	ClientAuthorities []Certificate `json:"client_authorities,omitempty"` // in tls.client_ca_file
	// Names are the host names and the IP addresses for which the member's certificate is valid.
	Names []string `json:"names,omitempty"`
	// PeerKeys are the fingerprints of the peer keys. The member sends the first key, and accepts all.
	PeerKeys []string `json:"peer_keys,omitempty"`
	APIKeys  []APIKey `json:"api_keys,omitempty"`
	// FormerSecrets are those in the key file. nil: the member has no API keys, or runs a release that knows no former secrets.
	FormerSecrets []FormerSecret `json:"former_secrets,omitzero"`
}

// FormerSecret describes a line of the key file that keeps a replaced secret of an API key.
type FormerSecret struct {
	Fingerprint string    `json:"fingerprint"` // of the line
	Until       time.Time `json:"until"`
	// Key is the name of the API key. Absent: the line had expired when the member read it, or belongs to no key of the member.
	Key string `json:"key,omitempty"`
}

// HasFormerSecret reports whether the member has the line with this fingerprint, and whether it reports such lines at all.
func (s Setup) HasFormerSecret(fingerprint string) (has, known bool) {
	has = slices.ContainsFunc(s.FormerSecrets, func(f FormerSecret) bool { return f.Fingerprint == fingerprint })
	return has, s.FormerSecrets != nil
}

// Certificate describes an X.509 certificate.
type Certificate struct {
	Fingerprint string    `json:"fingerprint"` // its SHA-256, in hex
	Subject     string    `json:"subject"`
	ExpiresAt   time.Time `json:"expires_at"`
	ValidFrom   time.Time `json:"valid_from,omitzero"` // absent: an earlier release does not report it
}

// APIKey describes an API key without its secret.
type APIKey struct {
	Name  string   `json:"name"`
	Roles []string `json:"roles"`
	// Fingerprint can be compared among members that send the same peer key: see auth.APIKeyFingerprint. It may be absent.
	Fingerprint string `json:"fingerprint,omitempty"`
	// IdleMS is the time since this secret, or a token that it has signed, was last used on the member, and may be a second too long.
	// Absent: it was not used since the member started, or an earlier release does not report it.
	IdleMS *int64 `json:"idle_ms,omitempty"`
}

// ManifestFile is the file beside the topology file in which tidalctl describes the bundle that it has installed. A member only reports its
// field "edition", by which tidalctl recognizes an outdated copy of the operator's files.
const ManifestFile = "member.json"

// SetupReport is the body of GET /cluster/config: the setup that one member runs with.
type SetupReport struct {
	Setup
	Restart *RestartCheck `json:"restart,omitempty"` // only with the parameter check
}

// RestartCheck is what a member would find if it restarted now, with the same flags and environment.
type RestartCheck struct {
	Problems []string `json:"problems,omitempty"` // that would keep it from starting
	Setup    *Setup   `json:"setup,omitempty"`    // in its files; absent if there are problems
	// Connections has an entry for each other member: why a new connection to it has failed, or "".
	Connections map[string]string `json:"connections"`
	// Edition is that of the ManifestFile beside the topology file; absent: no bundle with an edition is installed.
	Edition string `json:"edition,omitempty"`
}
