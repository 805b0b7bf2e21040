package replica

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/state"
)

// stampClock gives the stamps of the entries that this replica proposes as the leader. They never fall along a log.
type stampClock struct{ ident.Clock }

// recover moves the clock to the newest stamp, that of state or of an entry that is not in state yet.
func (c *stampClock) recover(log Log, pos state.Position) error {
	c.Advance(pos.Stamp)
	for i := log.LastIndex(); i > pos.Applied.Index; i-- {
		ents, err := log.Entries(i, i+1, 0)
		if err != nil {
			return fmt.Errorf("read entry %d for its stamp: %w", i, err)
		}
		if stamp, ok := command.StampOf(ents[0].GetData()); ok {
			c.Advance(stamp)
			return nil
		}
	}
	return nil
}

// follow keeps the clock above every stamp in the log, so that the stamps of a new leader follow
// those of the old one before it has applied them.
func (c *stampClock) follow(frames []*consensus.Append) {
	for _, f := range frames {
		for _, e := range f.Entries {
			if stamp, ok := command.StampOf(e.GetData()); ok {
				c.Advance(stamp)
			}
		}
	}
}
