package apply

import (
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// rankBatchBytes is about how many bytes of rank keys one batch commits.
const rankBatchBytes = 4 << 20

// moveRanks replaces rank keys written by an older binary by those derived from the rows. Entries do not
// write rank keys themselves, so the position stays the same. After a crash the old rank keys still exist,
// and the next start repeats the replacement.
func (m *Machine) moveRanks(view *state.View) (err error) {
	lower, upper := entity.FormerRankBounds()
	former := view.Iter(lower, upper)
	some := former.First()
	if err := former.Close(); err != nil || !some {
		return err
	}
	it := view.Iter(entity.RowBounds())
	defer closing.Into(&err, it)
	b := m.store.NewBatch()
	defer func() { err = errors.Join(err, b.Close()) }()
	var row entity.Row
	var key, value []byte
	for ok := it.First(); ok; ok = it.Next() {
		c, id, isRow := entity.IsRow(it.Key())
		if !isRow {
			continue
		}
		if err := row.Decode(it.Value()); err != nil {
			return fmt.Errorf("read row of item %q: %w", id, err)
		}
		if !row.Exists {
			continue
		}
		key = entity.AppendRankKey(key[:0], c, row.Rank(), id)
		value = entity.AppendRankValue(value[:0], row.Number)
		if b.Set(key, value); b.Len() < rankBatchBytes {
			continue
		}
		if err := errors.Join(b.Commit(m.pos), b.Close()); err != nil {
			return err
		}
		b = m.store.NewBatch()
	}
	if err := it.Error(); err != nil {
		return err
	}
	b.DeleteRange(lower, upper)
	return b.Commit(m.pos)
}
