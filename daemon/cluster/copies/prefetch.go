package copies

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// Prefetch durably stores a copy of shard n from source, unless this member already has one. After an error, the next call
// resumes the transfer.
//
// REQUIRES: the replica has never been open. Only one goroutine may call Prefetch.
func (m *Manager) Prefetch(ctx context.Context, n int, source snapshot.Source) error {
	o := &m.opts
	if err := durable.MkdirAll(o.FS, o.Dir, 0o700); err != nil {
		return err
	}
	fetched, err := o.exists(o.dir(n))
	if err != nil {
		return err
	}

	if !fetched {
		if m.prefetching[n] == nil {
			m.prefetching[n] = o.newFetcher(n)
		}
		a, err := m.prefetching[n].Fetch(ctx, source, snapshot.Request{Group: ident.GroupID(n), Always: true})
		if err != nil {
			return err
		}
		if a == nil {
			return errors.New("invalid response: it says that no snapshot is needed")
		}

		delete(m.prefetching, n)
		if err := o.FS.Rename(o.dir(n)+receiving, o.dir(n)); err != nil {
			return err
		}
	}
	return durable.SyncDir(o.FS, o.Dir)
}

// EndPrefetch closes and deletes the transfers that Prefetch has not completed.
func (m *Manager) EndPrefetch() {
	for n, fetcher := range m.prefetching {
		_ = fetcher.Discard() // Loading the copies removes whatever is left.
		delete(m.prefetching, n)
	}
}
