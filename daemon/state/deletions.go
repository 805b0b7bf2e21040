package state

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

// erasedEntryKey stores the value returned by ErasedEntry, as a little-endian u64. Like erasingKey, it is
// local to the replica.
var erasedEntryKey = []byte{table, 'l'}

// deletionKey returns the local key that stores the index of the last user deletion in the given Unix second.
// Later seconds sort first.
func deletionKey(second int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{table, 'u'}, ^uint64(second))
}

// EraseLog records that the log entries up to index must be erased. See ErasedEntry.
func (b *Batch) EraseLog(index uint64) {
	b.add(layer.Set, erasedEntryKey, binary.LittleEndian.AppendUint64(nil, index))
}

// ErasedEntry returns the last index passed to Batch.EraseLog, or 0 if there is none.
func (s *Store) ErasedEntry() (uint64, error) {
	value, _, err := s.Get(erasedEntryKey)
	if len(value) != 8 {
		return 0, err
	}
	return binary.LittleEndian.Uint64(value), nil
}

// NoteDeletion is like EraseLog, but also stores the entry's stamp for LastDeletion.
func (b *Batch) NoteDeletion(index uint64, stamp ident.Stamp) {
	b.EraseLog(index)
	b.add(layer.Set, deletionKey(stamp.Millis()/1000), binary.LittleEndian.AppendUint64(nil, index))
}

// LastDeletion returns the last deletion recorded by Batch.NoteDeletion in a second that ended by the time
// before. index is 0 if there is none.
func (s *Store) LastDeletion(before time.Time) (index uint64, at time.Time, err error) {
	view := s.NewView()
	it := view.Iter(deletionKey(max(before.Unix()-1, 1)), deletionKey(0))
	if it.First() && len(it.Value()) == 8 {
		index = binary.LittleEndian.Uint64(it.Value())
		at = time.Unix(int64(^binary.BigEndian.Uint64(it.Key()[2:])), 0)
	}
	return index, at, errors.Join(it.Close(), view.Close())
}
