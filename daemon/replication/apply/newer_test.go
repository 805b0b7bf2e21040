package apply

import (
	"errors"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A reseed cannot help a member that is too old, so it must not take the records of a newer version for damage.
func TestNew_AsksForAnUpgradeBeforeItReadsNewerRecords(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()

	b := g.store.NewBatch()
	b.Set(entity.FeaturesKey(), entity.EncodeFeatures(1<<62))
	b.Set(entity.RosterKey(), []byte("a roster of the future"))
	next := g.store.Position()
	next.Applied.Index++
	if err := errors.Join(b.Commit(next), b.Close()); err != nil {
		t.Fatal(err)
	}

	_, err := New(g.store)
	if _, needsUpgrade := errors.AsType[*command.UnknownKindError](err); !needsUpgrade {
		t.Errorf("got %v, want an upgrade to be required", err)
	}
}
