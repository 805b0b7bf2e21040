package backup

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// storeSettingsWithin limits the attempt to read a store's settings from this machine.
const storeSettingsWithin = 5 * time.Second

// storeSettings is what an existing store records about itself. The cluster may not know it, for example after a restore
// from another store.
type storeSettings struct {
	recipients []string
	policies   api.BackupPolicies
}

// readStoreSettings returns the settings that this machine can read. Only the agents need access to a store, and they check
// its recipients and retention themselves, so errors are ignored.
func readStoreSettings(ctx context.Context, place string) (settings storeSettings) {
	ctx, cancel := context.WithTimeout(ctx, storeSettingsWithin)
	defer cancel()

	store, err := stores.Open(place)
	if err != nil {
		return settings
	}

	if recipients, err := stores.RecipientsOf(ctx, store); err == nil {
		settings.recipients = recipients.Names()
	}
	if stored, err := backup.ReadPolicies(ctx, store); err == nil {
		settings.policies = stored.BackupPolicies
	}
	return settings
}

// withLatestRetention returns p with the store's retention if the cluster has lost the change that set it, and reports
// whether it has.
func (s storeSettings) withLatestRetention(p api.BackupPolicy) (_ api.BackupPolicy, wasLost bool) {
	if backupagent.CheckRetention(p, s.policies) == nil {
		return p, false
	}

	latest, _ := s.policies.Find(p.Store)
	p.Keep = latest.Keep
	p.KeepWithinMS = latest.KeepWithinMS
	return p, true
}
