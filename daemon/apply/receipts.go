package apply

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// receipt is a receipt that is not written to the store yet.
type receipt struct {
	period uint32
	entity.Receipt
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
}

// recall returns the receipt of key if the key was used before with the same body. It refuses the key if it
// was used with another body, or if it is new and the maximum number of keys is stored. An operation of an outbox is not
// refused for that: its client has the acknowledgement.
func (w *writer) recall(key command.Key) (before *entity.Receipt, denied *command.Refusal, err error) {
	r, err := w.find(key.Hash)
	switch {
	case err != nil:
		return nil, nil, err
	case r != nil && r.Body != key.Body:
		return nil, refuse(command.CodeKeyMismatch, "the idempotency key was first used in entry %d, for something else", r.ID.Index).refused, nil
	case r != nil:
		return r, nil, nil
	}
	if n := w.m.receipts.Now + w.m.receipts.Earlier; n >= uint64(w.m.MaxKeys) && w.origin.IsZero() {
		return nil, refuse(command.CodeTooManyKeys, "%d idempotency keys are kept, which is the limit; they go after %s to twice that", n, entity.KeyPeriod).refused, nil
	}
	return nil, nil, nil
}

// find returns the receipt stored under the hash of an idempotency key, or nil.
func (t *txn) find(hash [16]byte) (*entity.Receipt, error) {
	now := t.m.receipts
	if r, ok := t.receipts.get(hash); ok && r.period+1 >= now.Period {
		return &r.Receipt, nil
	}
	periods := []uint32{now.Period, now.Period - 1}
	counts := []uint64{now.Now, now.Earlier}
	for i, period := range periods {
		if counts[i] == 0 {
			continue
		}
		t.key = entity.AppendReceiptKey(t.key[:0], period, hash)
		record, ok, err := t.m.store.Get(t.key)
		if err != nil {
			return nil, err
		}
		if ok {
			r, err := entity.DecodeReceipt(record)
			if err == nil {
				err = r.Details().Restore(t.key, t.m.store.Get)
			}
			return &r, err
		}
	}
	return nil, nil
}

// remember stores the result of the request that key came with. If a write and a record in it have the same
// key, the receipt of the write remains.
func (t *txn) remember(key command.Key, r entity.Receipt) {
	r.Body = key.Body
	now := &t.m.receipts
	if have, ok := t.receipts.get(key.Hash); !ok || have.period != now.Period {
		now.Now++
		t.counted = true
	}
	t.receipts.set(key.Hash, &receipt{period: now.Period, Receipt: r})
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
		if p.value.period < t.dropBefore {
			continue
		}
		t.key = entity.AppendReceiptKey(t.key[:0], p.value.period, p.key)
		p.value.Refused = slices.Clone(p.value.Refused) // the outcome keeps its details
		t.moveToNote(t.key, p.value.Details())
		t.value = p.value.Append(t.value[:0])
		t.put(t.key, t.value, state.Sum{}) // no pair is replaced: find did not find the key
	}
	return t.putOver(entity.ReceiptsKey(), t.m.receipts.Encode())
}
