package drift

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// FormerSecret is a line of the key file with a replaced secret, and the members that have that line.
type FormerSecret struct {
	api.FormerSecret
	Members []string `json:"members"`
	// Lacking are the other members, on which a write that is repeated with the new secret can count twice.
	Lacking []string `json:"lacking,omitempty"`
}

// FormerSecrets returns the former secrets that still have an effect at the time now. It leaves out the members of releases that know none.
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
