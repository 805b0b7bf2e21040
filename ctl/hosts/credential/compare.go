package credential

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// Values for Change.Action.
const (
	Add     = "add"
	Remove  = "remove"
	Send    = "send"    // switch to sending a different peer key
	Replace = "replace" // a certificate, or the settings
)

// Change is one difference that installing a bundle would make to a member.
type Change struct {
	Action string `json:"action"`
	Kind   string `json:"kind"`
	Key    string `json:"key,omitempty"` // the name of an API key
	What   string `json:"what"`          // as in "the API key shop"

	// Grant is the ID of the grant being added.
	Grant string `json:"-"`

	// Members lists the affected members.
	Members []string `json:"members"`
	// IdleMS is the time since the API key was last used, if the change reduces its access. It is absent if
	// no member has recorded a use.
	IdleMS *int64 `json:"idle_ms,omitempty"`
}

// Compare returns the changes that switching to s would make for a member whose current setup is has. Their
// Members field is not set.
func (s Set) Compare(has api.Setup) []Change {
	return slices.Concat(s.compareAuthorities(has), s.comparePeerKeys(has), s.compareAPIKeys(has))
}

func (s Set) compareAuthorities(has api.Setup) (changes []Change) {
	if len(s.authorities) == 0 || len(has.Chain) == 0 {
		return nil
	}

	only := func(action string, these, others []api.Certificate) {
		for _, c := range these {
			if !slices.ContainsFunc(others, func(other api.Certificate) bool { return other.Fingerprint == c.Fingerprint }) {
				changes = append(changes, Change{Action: action, Kind: Authority, What: describeAuthority(c), Grant: grantID(Authority, c.Fingerprint)})
			}
		}
	}
	only(Add, s.authorities, has.Authorities)
	only(Remove, has.Authorities, s.authorities)
	return changes
}

func (s Set) comparePeerKeys(has api.Setup) (changes []Change) {
	if len(s.peerKeys) == 0 || len(has.PeerKeys) == 0 {
		return nil
	}

	var want []string
	for _, key := range s.peerKeys {
		fingerprint := auth.PeerKeyFingerprint(key)
		want = append(want, fingerprint)
		if !slices.Contains(has.PeerKeys, fingerprint) {
			changes = append(changes, Change{Action: Add, Kind: PeerKey, What: describePeerKey(fingerprint), Grant: grantID(PeerKey, key)})
		}
	}
	for _, fingerprint := range has.PeerKeys {
		if !slices.Contains(want, fingerprint) {
			changes = append(changes, Change{Action: Remove, Kind: PeerKey, What: describePeerKey(fingerprint)})
		}
	}

	if len(changes) == 0 && want[0] != has.PeerKeys[0] {
		changes = append(changes, Change{Action: Send, Kind: PeerKey, What: describePeerKey(want[0])})
	}
	return changes
}

// Fingerprint returns the fingerprint that a member with the given setup would report for an API key's
// secret. Fingerprints depend on the peer key that the member sends, so the result is empty if that key is
// unknown.
func (s Set) Fingerprint(secret string, of api.Setup) string {
	if len(of.PeerKeys) == 0 {
		return auth.APIKeyFingerprint("", secret)
	}

	sent := slices.IndexFunc(s.peerKeys, func(key string) bool { return auth.PeerKeyFingerprint(key) == of.PeerKeys[0] })
	if sent < 0 {
		return ""
	}
	return auth.APIKeyFingerprint(s.peerKeys[sent], secret)
}

// compareAPIKeys compares the API keys by fingerprint, or by name if the fingerprint is unknown. It ignores
// rotation suffixes, which make no difference to clients.
func (s Set) compareAPIKeys(has api.Setup) (changes []Change) {
	if len(s.apiKeys) == 0 {
		return nil
	}
	nameOf := func(key api.APIKey) string {
		name, _ := auth.CutKeySuffix(key.Name)
		return name
	}

	// A key from the environment is not in any file.
	unmatched := slices.DeleteFunc(slices.Clone(has.APIKeys), func(key api.APIKey) bool { return key.Name == auth.EnvKey })
	for _, line := range s.apiKeys {
		fingerprint := s.Fingerprint(line.secret, has)
		i := slices.IndexFunc(unmatched, func(key api.APIKey) bool {
			unknown := fingerprint == "" || key.Fingerprint == ""
			return nameOf(key) == line.name && (unknown || key.Fingerprint == fingerprint)
		})
		if i >= 0 {
			changes = append(changes, compareRoles(line, unmatched[i])...)
			unmatched = slices.Delete(unmatched, i, i+1)
			continue
		}

		what := describeAPIKey(line.name)
		if slices.ContainsFunc(has.APIKeys, func(key api.APIKey) bool { return nameOf(key) == line.name }) {
			what = "another secret of " + what
		}
		changes = append(changes, Change{Action: Add, Kind: APIKey, Key: line.name, What: what, Grant: grantID(APIKey, line.secret)})
	}

	for _, key := range unmatched {
		name := nameOf(key)
		what := describeAPIKey(name)
		if slices.ContainsFunc(s.apiKeys, func(line keyLine) bool { return line.name == name }) {
			what = "a secret of " + what
		}
		changes = append(changes, Change{Action: Remove, Kind: APIKey, Key: name, What: what, IdleMS: key.IdleMS})
	}
	return changes
}

func compareRoles(want keyLine, has api.APIKey) (changes []Change) {
	roles := strings.Split(want.roles, ",")
	for _, role := range roles {
		if !slices.Contains(has.Roles, role) {
			changes = append(changes, Change{
				Action: Add, Kind: APIKey, Key: want.name, What: describeRole(role, want.name), Grant: grantID(APIKey, want.secret, role),
			})
		}
	}
	for _, role := range has.Roles {
		if !slices.Contains(roles, role) {
			changes = append(changes, Change{Action: Remove, Kind: APIKey, Key: want.name, What: describeRole(role, want.name), IdleMS: has.IdleMS})
		}
	}
	return changes
}
