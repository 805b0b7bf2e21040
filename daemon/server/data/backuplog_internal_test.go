package data

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Restore targets name a history by its abbreviation.
func TestHistoryName_HasItsOwnAbbreviationAfterEachRecovery(t *testing.T) {
	t.Parallel()
	cluster := ident.ClusterID{0x43, 0x0d, 0xef, 0xb7}
	for history, want := range map[ident.History]string{
		{}:                                     "430defb7",
		{Epoch: 1, Nonce: 0x57b83f85_00000001}: "57b83f85",
		{Epoch: 2, Nonce: 0x00c0ffee_00000001}: "00c0ffee",
	} {
		if got := api.ShortHistory(history.Name(cluster)); got != want {
			t.Errorf("history %s is abbreviated to %q, want %q", history, got, want)
		}
	}
}
