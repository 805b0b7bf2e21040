package backup

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestAwaitsSecret_ConcernsOnlyTheEnabledStore(t *testing.T) {
	t.Parallel()
	agents := []api.BackupOffer{
		{Stores: []api.StoreOffer{{Store: "/backups", Failure: "use a bucket"}}},
		{Stores: []api.StoreOffer{{Store: "s3://backups/orders", Failure: "no Secret", AwaitsSecret: true}}},
	}
	for store, want := range map[string]bool{"s3://backups/orders": true, "/backups": false} {
		if got := awaitsSecret(agents, api.BackupPolicy{Store: store}); got != want {
			t.Errorf("enabling %s waits for a Secret: %t, want %t", store, got, want)
		}
	}
}
