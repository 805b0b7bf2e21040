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

// base is Pebble after a checkpoint. Nothing is written to Pebble until the next one, so the newest base keeps no garbage.
//
// An earlier base does. Compactions preserve every version that its snapshot can see, so a view that stays open for minutes
// would keep deleted keys in the current tables, and thus in every backup. detach ends that without disturbing the view: it trades
// the snapshot for a reference to the tables of that moment, as Pebble's file-only snapshots do. Compactions then drop the keys,
// and the replaced tables stay on the disk, outside the store, until the last view of the base is closed.
type base struct {
	moment

	// heads.mu guards these.
	users    int       // the views, and the newest head
	retained time.Time // of the first deletion of a user who was erased while the base was detached; zero: none was

	// roomWanted is set once the disk needs the space of the tables that the detached base keeps.
	roomWanted atomic.Bool

	// mu guards the two ways to read the base, of which exactly one is set. detach also holds heads.mu.
	mu       sync.RWMutex
	snapshot *pebble.Snapshot
	tables   *pebble.Iterator // is only cloned, and never moves
}

// detach stops the base from holding back compactions. It does nothing if the base is detached already.
func (b *base) detach() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tables != nil {
		return nil
	}

	// An iterator keeps its tables and its sequence number although the snapshot is closed, and passes both on to its clones.
	tables, err := b.snapshot.NewIter(nil)
	if err != nil {
		return err
	}
	err = b.snapshot.Close()
	b.snapshot = nil
	b.tables = tables
	return err
}

// newIter returns an unpositioned iterator over the keys in [lower, upper). nil means no bound.
func (b *base) newIter(lower, upper []byte) (*pebble.Iterator, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()

	bounds := &pebble.IterOptions{LowerBound: lower, UpperBound: upper}
	if b.tables != nil {
		return b.tables.Clone(pebble.CloneOptions{IterOptions: bounds})
	}
	return b.snapshot.NewIter(bounds)
}

// get returns the value under key, which is valid until the closer is closed. The closer is nil if the key does not exist.
func (b *base) get(key []byte) ([]byte, io.Closer, error) {
	b.mu.RLock()
	defer b.mu.RUnlock()

	if b.tables != nil {
		return getFromClone(b.tables, key)
	}
	return get(b.snapshot, key)
}

// getFromClone is get for the content of an iterator, which it does not move.
func getFromClone(tables *pebble.Iterator, key []byte) ([]byte, io.Closer, error) {
	it, err := tables.Clone(pebble.CloneOptions{})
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

// close releases the snapshot or the tables. REQUIRES: the base has no users.
func (b *base) close() error {
	if b.tables != nil {
		return b.tables.Close()
	}
	return b.snapshot.Close()
}
