package backup_test

import (
	"testing"
	"testing/synctest"

	"filippo.io/age"

	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
	"github.com/tidaldb/tidal/testenv"
)

// The property of TestStore_CommandsDoNotHarmEachOther holds in an encrypted store, where no command has the identity, and
// several may begin the store at once.
func TestEncryptedStore_CommandsDoNotHarmEachOther(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	recipients, err := crypt.ParseRecipients([]string{identity.Recipient().String()})
	if err != nil {
		t.Fatal(err)
	}
	open := func(s backup.Store) backup.Store { return crypt.New(s, crypt.Keys{Recipients: recipients}) }
	checked := 0
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) { checked += backup.Interleave(t, seed, "encrypted/", open) })
	}
	if checked < 100 {
		t.Errorf("only %d backups were checked", checked)
	}
}
