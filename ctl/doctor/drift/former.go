package drift

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// FormerSecret is a key file entry for a previous secret, and the members that have that entry.
type FormerSecret struct {
	api.FormerSecret
	Members []string `json:"members"`
	// Lacking lists the other members. On them, a write that is retried with the new secret may be applied
	// twice.
	Lacking []string `json:"lacking,omitempty"`
}

// FormerSecrets returns the previous secrets that have not expired by now. It ignores members whose release
// does not support them.
func FormerSecrets(members []Member, now time.Time) (all []FormerSecret) {
	for _, m := range members {
		for _, secret := range m.FormerSecrets {
			isListed := slices.ContainsFunc(all, func(listed FormerSecret) bool { return listed.Fingerprint == secret.Fingerprint })
			if !isListed && now.Before(secret.Until) {
				all = append(all, FormerSecret{FormerSecret: secret})
			}
		}
	}

	for i := range all {
		secret := &all[i]
		for _, m := range members {
			switch has, known := m.HasFormerSecret(secret.Fingerprint); {
			case has:
				secret.Members = append(secret.Members, m.Name)
			case known:
				secret.Lacking = append(secret.Lacking, m.Name)
			}
		}
	}
	return all
}
