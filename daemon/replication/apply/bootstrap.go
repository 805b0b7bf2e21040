package apply

import (
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/state"
)

// Bootstrap writes the state of index 1, for state.Create: the roster r, which must be valid, and the default
// collection. Every member that the same genesis record bootstraps gets the same state. New computes its
// digest when the store is first opened.
func Bootstrap(b *state.Batch, r membership.Roster) error {
	b.Set(entity.RosterKey(), r.Encode())
	c := entity.DefaultCollection()
	b.Set(entity.CollectionKey(c.Name), c.Encode())
	return nil
}
