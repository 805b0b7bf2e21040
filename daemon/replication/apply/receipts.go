package apply

import (
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// receiptID identifies the pair of a receipt.
type receiptID struct {
	period uint32
	hash   [16]byte
}

// receipt is a receipt with its place in the store.
type receipt struct {
	period uint32
	entity.Receipt
	was     state.Sum // of the pair in the store; zero: there is none
	deleted bool      // by the batch
}

// Keys counts the stored receipts of idempotency keys: those that a write with the stamp now would keep, and those that it would delete.
func Keys(view *state.View, now ident.Stamp) (live, expired uint64, err error) {
	record, ok, err := view.Get(entity.ReceiptsKey())
	if !ok || err != nil {
		return 0, 0, err
	}
	counts, err := entity.DecodeReceipts(record)
	stored := counts.Now + counts.Earlier
	if period := entity.PeriodOf(now); period > counts.Period {
		counts.Advance(period)
	}
	live = counts.Now + counts.Earlier
	return live, stored - live, err
}

// turn advances to the period of an entry. Stamps never decrease along a log; a lower period would change
// nothing.
func (t *txn) turn(period uint32) {
	if period <= t.m.receipts.Period {
		return
	}
	t.counted = true
	t.digest.turn(t.m.receipts.Period, period)
	t.m.receipts.Advance(period)
	t.dropBefore = period - 1 // cannot underflow: period is above another one
	maps.DeleteFunc(t.m.receiptFilters, func(of uint32, _ *hashFilter) bool { return of < t.dropBefore })
}

// receiptFilter returns the filter for the receipts of a period that has not expired.
func (m *Machine) receiptFilter(period uint32) *hashFilter {
	f := m.receiptFilters[period]
	if f == nil {
		f = newHashFilter(entity.ReceiptBounds(period, period+1))
		m.receiptFilters[period] = f
	}
	return f
}

// find returns the newest receipt of the idempotency key with this hash, or nil. The caller must not change it.
func (t *txn) find(hash [16]byte) (*receipt, error) {
	now := t.m.receipts
	r, err := t.findIn(receiptID{now.Period, hash}, now.Now)
	if r != nil || err != nil {
		return r, err
	}
	return t.findIn(receiptID{now.Period - 1, hash}, now.Earlier)
}

// findIn is find for one period, which has count receipts.
func (t *txn) findIn(id receiptID, count uint64) (*receipt, error) {
	if count == 0 {
		return nil, nil
	}
	if r, ok := t.receipts.get(id); ok {
		if r.deleted {
			return nil, nil
		}
		return r, nil
	}

	record, ok, err := t.m.receiptFilter(id.period).get(t.m.store, id.hash, count)
	if !ok || err != nil {
		return nil, err
	}
	return t.decodeReceipt(id, record)
}

// decodeReceipt returns the receipt that the store has as record.
func (t *txn) decodeReceipt(id receiptID, record []byte) (r *receipt, err error) {
	t.key = entity.AppendReceiptKey(t.key[:0], id.period, id.hash)
	r = &receipt{period: id.period, was: t.pair(t.key, record)}
	r.Receipt, err = entity.DecodeReceipt(record)
	if err != nil {
		return nil, err
	}
	return r, r.Details().Restore(t.key, t.m.store.Get)
}

// putReceipt stores r in the current period or in the one before. found is the result of find for its hash. If a write and a record
// in it have the same key, the receipt of the write remains.
func (t *txn) putReceipt(id receiptID, r entity.Receipt, found *receipt) {
	if pending, ok := t.receipts.get(id); ok {
		found = pending
	}

	next := &receipt{period: id.period, Receipt: r}
	replaces := found != nil && found.period == id.period
	if replaces {
		next.was = found.was
	}
	if !replaces || found.deleted {
		*t.countOf(id.period)++
	}

	t.counted = true
	t.receipts.set(id, next)
}

// deleteReceipt deletes found, which is the present receipt under id.
func (t *txn) deleteReceipt(id receiptID, found *receipt) {
	*t.countOf(id.period)--
	t.counted = true
	t.receipts.set(id, &receipt{period: id.period, was: found.was, deleted: true})
}

// countOf returns the counter of the receipts of the current period or of the one before.
func (t *txn) countOf(period uint32) *uint64 {
	if period == t.m.receipts.Period {
		return &t.m.receipts.Now
	}
	return &t.m.receipts.Earlier
}

// commitReceipts writes the new receipts and deletes those of past periods as a range.
func (t *txn) commitReceipts() error {
	if !t.counted {
		return nil
	}
	if t.dropBefore > 0 {
		t.batch.DeleteRange(entity.ReceiptBounds(0, t.dropBefore))
		t.batch.DeleteRange(entity.NoteBounds(entity.ReceiptBounds(0, t.dropBefore)))
	}
	for _, p := range t.receipts.pairs {
		if p.key.period < t.dropBefore {
			continue
		}
		t.key = entity.AppendReceiptKey(t.key[:0], p.key.period, p.key.hash)
		if p.value.was != (state.Sum{}) {
			t.batch.Delete(entity.NoteKey(t.key))
		}
		if p.value.deleted {
			t.delete(t.key, p.value.was)
			continue
		}
		p.value.Refused = slices.Clone(p.value.Refused) // the outcome keeps its details
		t.moveToNote(t.key, p.value.Details())
		t.value = p.value.Append(t.value[:0])
		t.put(t.key, t.value, p.value.was)
		t.m.receiptFilter(p.key.period).add(p.key.hash)
	}
	return t.putOver(entity.ReceiptsKey(), t.m.receipts.Encode())
}
