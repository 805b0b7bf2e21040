package api

import (
	"slices"
	"time"
)

// Setup describes one member's settings and credentials. It contains no secrets.
type Setup struct {
	// Settings are the values in effect, defaults included, by their keys in the topology file.
	Settings map[string]string `json:"settings,omitempty"`
	// Chain is the member's certificate, followed by its issuers up to a trusted CA. It is empty without TLS.
	Chain             []Certificate `json:"chain,omitempty"`
	Authorities       []Certificate `json:"authorities,omitempty"`        // in tls.ca_file
	ClientAuthorities []Certificate `json:"client_authorities,omitempty"` // in tls.client_ca_file
	// Names are the host names and the IP addresses for which the member's certificate is valid.
	Names []string `json:"names,omitempty"`
	// PeerKeys are the fingerprints of the peer keys. The member sends the first key, and accepts all.
	PeerKeys []string `json:"peer_keys,omitempty"`
	APIKeys  []APIKey `json:"api_keys,omitempty"`
	// FormerSecrets lists the previous secrets in the key file. It is nil if the member has no API keys, or
	// if its release does not support previous secrets.
	FormerSecrets []FormerSecret `json:"former_secrets,omitzero"`
}

// FormerSecret describes a key file entry that retains an API key's previous secret.
type FormerSecret struct {
	Fingerprint string    `json:"fingerprint"` // identifies the entry
	Until       time.Time `json:"until"`
	// Key is the API key's name. It is empty if the entry had expired when the member read it, or matches
	// none of the member's keys.
	Key string `json:"key,omitempty"`
}

// HasFormerSecret reports whether the member has the entry with the given fingerprint. known is false if the
// member does not report previous secrets at all.
func (s Setup) HasFormerSecret(fingerprint string) (has, known bool) {
	has = slices.ContainsFunc(s.FormerSecrets, func(f FormerSecret) bool { return f.Fingerprint == fingerprint })
	return has, s.FormerSecrets != nil
}

// Certificate describes an X.509 certificate.
type Certificate struct {
	Fingerprint string    `json:"fingerprint"` // its SHA-256, in hex
	Subject     string    `json:"subject"`
	ExpiresAt   time.Time `json:"expires_at"`
	ValidFrom   time.Time `json:"valid_from,omitzero"`
}

// APIKey describes an API key without its secret.
type APIKey struct {
	Name  string   `json:"name"`
	Roles []string `json:"roles"`
	// Fingerprint can be compared among members that send the same peer key: see auth.APIKeyFingerprint. It may be absent.
	Fingerprint string `json:"fingerprint,omitempty"`
	// IdleMS is the time since this secret, or a token signed with it, was last used on the member. It may be
	// overstated by a second. It is nil if the secret has not been used since the member started, or if the
	// member's release does not report it.
	IdleMS *int64 `json:"idle_ms,omitempty"`
}

// ManifestFile is the file next to the topology file in which tidalctl describes the installed bundle. A
// member only reports its "edition" field, which tidalctl uses to detect an outdated copy of the cluster
// directory.
const ManifestFile = "member.json"

// SetupReport is the body of GET /cluster/config, and describes one member's running configuration.
type SetupReport struct {
	Setup
	Restart *RestartCheck `json:"restart,omitempty"` // only with the check parameter
}

// RestartCheck is what a member would find if it restarted now, with the same flags and environment.
type RestartCheck struct {
	Problems []string `json:"problems,omitempty"` // errors that would prevent it from starting
	Setup    *Setup   `json:"setup,omitempty"`    // the configuration on disk; nil if there are problems
	// Connections maps each peer's name to the reason why a new connection to it failed, or to "" if it
	// succeeded.
	Connections map[string]string `json:"connections"`
	// Edition is the installed bundle's edition from ManifestFile, or empty if there is none.
	Edition string `json:"edition,omitempty"`
}
