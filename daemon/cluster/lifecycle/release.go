package lifecycle

import (
	"context"

	"github.com/tidaldb/tidal/daemon/datadir"
)

// Release ends the quarantine of a replica whose data is continued although it may lack acknowledged entries: only an
// operator can decide that. It closes the replica, calls change with the current generation of its data, and opens the
// replica again in any case. change returns the generation with which the replica continues; the old data is kept for the
// operator.
func (m *Maintainer) Release(ctx context.Context, change func(datadir.Generation) (datadir.Generation, error)) error {
	return m.offline(ctx, func() error {
		if _, err := m.closeReplica(nil); err != nil {
			return err
		}
		defer m.Open(nil)
		gen, _, err := m.files.Current()
		if err == nil {
			gen, err = change(gen)
		}
		if err != nil {
			return err
		}
		m.mu.Lock()
		m.mu.booted = nil // peers would judge this member by the data that it had before
		m.mu.Unlock()
		return m.settle(gen)
	})
}
