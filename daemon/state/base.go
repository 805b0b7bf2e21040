package state

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// base is a Pebble snapshot taken after a checkpoint. Nothing is written to Pebble until the next checkpoint,
// so the newest base pins no garbage.
//
// An older base does. Compactions preserve every version that its snapshot can see, so a view that stays open
// for minutes would keep deleted keys in the live SSTables, and therefore in every backup. detach avoids this
// without disturbing the view: it trades the snapshot for a reference to the current set of SSTables, as
// Pebble's file-only snapshots do. Compactions can then drop the keys, and the obsolete SSTables stay on
// disk, outside the store, until the base's last view is closed.
type base struct {
	moment

	// heads.mu guards these.
	users    int       // reference count: open views, plus the newest head
	retained time.Time // deletion time of the first user erased while detached, or zero

	// roomWanted is set when the disk space pinned by this detached base is needed.
	roomWanted atomic.Bool

	// mu guards source, which detach replaces. detach also holds heads.mu.
	mu     sync.RWMutex
	source source
}

// detach stops the base from holding back compactions. It does nothing if the base is detached already.
func (b *base) detach() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	snapshot, attached := b.source.(snapshotSource)
	if !attached {
		return nil
	}

	// An iterator pins its SSTables and sequence number even after the snapshot is closed, and its clones
	// inherit both.
	tables, err := snapshot.NewIter(nil)
	if err != nil {
		return err
	}
	b.source = tablesSource{tables}
	return snapshot.Close()
}

// detached reports whether detach has succeeded. REQUIRES: mu or heads.mu held.
func (b *base) detached() bool {
	_, detached := b.source.(tablesSource)
	return detached
}

// newIter returns an unpositioned iterator over the base's keys in [lower, upper).
func (b *base) newIter(lower, upper []byte) (diskIter, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.source.newIter(lower, upper)
}

// get looks up key in the base. See source.get for the results.
func (b *base) get(key []byte) ([]byte, io.Closer, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return b.source.get(key)
}

// close releases the snapshot or the tables. REQUIRES: the base has no users.
func (b *base) close() error { return b.source.Close() }

// source reads a base, either through a Pebble snapshot or through a pinned set of SSTables.
type source interface {
	// newIter returns an unpositioned iterator over the keys in [lower, upper). nil means no bound.
	newIter(lower, upper []byte) (diskIter, error)
	// get returns the value under key, which is valid until the closer is closed. The closer is nil if the key does not exist.
	get(key []byte) ([]byte, io.Closer, error)
	io.Closer
}

// snapshotSource reads a base that is not detached.
type snapshotSource struct{ *pebble.Snapshot }

// snapshotOf returns a snapshot of the current contents of db.
func snapshotOf(db *pebble.DB) source { return snapshotSource{db.NewSnapshot()} }

func (s snapshotSource) newIter(lower, upper []byte) (diskIter, error) {
	return s.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
}

func (s snapshotSource) get(key []byte) ([]byte, io.Closer, error) { return get(s.Snapshot, key) }

// tablesSource reads a detached base.
type tablesSource struct {
	tables *pebble.Iterator // only ever cloned, never positioned
}

func (s tablesSource) newIter(lower, upper []byte) (diskIter, error) {
	bounds := &pebble.IterOptions{LowerBound: lower, UpperBound: upper}
	return s.tables.Clone(pebble.CloneOptions{IterOptions: bounds})
}

func (s tablesSource) get(key []byte) ([]byte, io.Closer, error) {
	it, err := s.tables.Clone(pebble.CloneOptions{})
	if err != nil {
		return nil, nil, fmt.Errorf("get key %x: %w", key, err)
	}

	// The prefix of a key is the whole key, so this finds no other key, and it consults the Bloom filters.
	if it.SeekPrefixGE(key) {
		var value []byte
		value, err = it.ValueAndErr()
		if err == nil {
			return value, it, nil
		}
	}
	if err := errors.Join(err, it.Close()); err != nil {
		return nil, nil, fmt.Errorf("get key %x: %w", key, err)
	}
	return nil, nil, nil
}

func (s tablesSource) Close() error { return s.tables.Close() }
