package state

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// erasedEntryKey holds the result of ErasedEntry: u64, little-endian. It is local, as erasingKey is.
var erasedEntryKey = []byte{table, 'l'}

// deletionKey is the local key for the last index at which a user was deleted in a Unix second. Later seconds come first.
func deletionKey(second int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{table, 'u'}, ^uint64(second))
}

// EraseLog notes that the log must lose its entries up to index, see ErasedEntry.
func (b *Batch) EraseLog(index uint64) {
	b.add(layer.Set, erasedEntryKey, binary.LittleEndian.AppendUint64(nil, index))
}

// ErasedEntry returns the last index that was passed to Batch.EraseLog; 0: none was.
func (s *Store) ErasedEntry() (uint64, error) {
	value, _, err := s.Get(erasedEntryKey)
	if len(value) != 8 {
		return 0, err
	}
	return binary.LittleEndian.Uint64(value), nil
}

// NoteDeletion is EraseLog that also stores the stamp of the entry, for LastDeletion.
func (b *Batch) NoteDeletion(index uint64, stamp ident.Stamp) {
	b.EraseLog(index)
	b.add(layer.Set, deletionKey(stamp.Millis()/1000), binary.LittleEndian.AppendUint64(nil, index))
}

// LastDeletion returns the last deletion that Batch.NoteDeletion has stored in a whole second before a time. Index 0: there is none.
func (s *Store) LastDeletion(before time.Time) (index uint64, at time.Time, err error) {
	view := s.NewView()
	it := view.Iter(deletionKey(max(before.Unix()-1, 1)), deletionKey(0))
	if it.First() && len(it.Value()) == 8 {
		index = binary.LittleEndian.Uint64(it.Value())
		at = time.Unix(int64(^binary.BigEndian.Uint64(it.Key()[2:])), 0)
	}
	return index, at, errors.Join(it.Close(), view.Close())
}
