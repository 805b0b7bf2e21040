package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// keyUse is one use of an idempotency key.
type keyUse struct {
	command.Key
	others  []command.Key        // the same key under the client's other secrets
	named   []*entity.Collection // the existing collections that the request writes to
	isFence bool                 // only set if there are others

	// recall sets the remaining fields. It replaces Key with one of others if the request was first sent with
	// that secret.
	stored   *receipt        // nil if the key has no receipt
	earlier  *entity.Receipt // the receipt from an earlier attempt of the same request, or nil
	repeated bool            // whether all named collections have already applied the request
	denied   *command.Refusal
}

// keyedWrite applies a write to the collections that have not applied it yet, and reapplies its
// signals that have been lost. If there is nothing to apply, it returns the original outcome.
func (w *writer) keyedWrite(key command.Key, records command.Records) (command.Outcome, error) {
	use := keyUse{Key: key, others: records.OtherWriteKeys()}
	use.isFence = len(use.others) > 0 && w.isFence(records)
	w.nameAll(&use, records)

	if err := w.recall(&use); err != nil {
		return command.Outcome{}, fmt.Errorf("its key: %w", err)
	}

	again, err := w.planResend(&use, records)
	switch {
	case err != nil:
		return command.Outcome{}, err
	case use.denied != nil:
		w.count(records.Changes(), false)
		return command.Outcome{Denied: use.denied}, nil
	case use.repeated && len(again.losses) == 0:
		w.count(records.Changes(), false)
		return command.Outcome{Refused: use.earlier.Refused, Created: use.earlier.Created, First: again.latest}, nil
	}

	w.replaying = use.earlier
	w.losses = again.losses
	out, err := w.write(records)
	w.replaying = nil
	w.losses = nil
	if err != nil {
		return command.Outcome{}, err
	}
	if use.repeated {
		return out, w.markResent(again)
	}

	if out.Created { // The write may have created one of its collections.
		w.nameAll(&use, records)
	}
	w.remember(&use, out.Created, out.Refused)
	if use.isFence {
		return out, w.useUpKeys(append(use.others, key), out.Refused)
	}
	return out, w.linkOtherKeys(&use)
}

// nextRecord applies record n of a write, unless its own idempotency key or the write's shows that it is a
// duplicate.
func (w *writer) nextRecord(n int, records *command.Records) (done, error) {
	w.lost = w.losses[n]
	defer func() { w.lost = lostNothing }()

	if w.replaying != nil && w.lost == lostNothing {
		if c := w.collectionOf(*records); c == nil || w.replaying.Covers(c) {
			return w.repeat(records, w.replaying, refusalOf(w.replaying, n)), nil
		}
	}

	switch key, keyed := records.Key(); {
	case !keyed:
		return w.record(records)
	case key == command.CopiedKey(key.Hash):
		return w.copiedRecord(key.Hash, records)
	case key == command.FillingKey(key.Hash) && w.m.features.Has(ident.CapResend):
		return w.fillingRecord(key.Hash, records)
	case w.m.countsOnce(key.Body) && records.Kind() == command.RecordSignal:
		return w.onceRecord(key, records)
	default:
		return w.keyedRecord(key, records)
	}
}

// copiedRecord applies a record that another cluster received with an idempotency key, unless a client has
// also sent the same request to this cluster. Copied receipts are ignored, because they arrive before the
// records that they belong to.
func (w *writer) copiedRecord(hash [16]byte, records *command.Records) (done, error) {
	stored, err := w.find(hash)
	if err != nil {
		return done{}, fmt.Errorf("its key: %w", err)
	}
	if c := w.collectionOf(*records); stored != nil && c != nil {
		if scope, ok := stored.ScopeOf(c.ID); ok && !scope.Carried {
			if w.m.countsOnce(stored.Body) {
				return w.recordUncounted(records)
			}
			w.count(1, false)
			return done{}, nil
		}
	}
	return w.record(records)
}

// fillingRecord applies a signal that a transfer forwards while it is still sending totals. The signal is only a
// duplicate if a merge has kept totals that include it.
func (w *writer) fillingRecord(hash [16]byte, records *command.Records) (done, error) {
	kept, err := w.keptByMerge(hash, *records)
	if err != nil {
		return done{}, fmt.Errorf("its key: %w", err)
	}
	if kept {
		return w.copiedRecord(hash, records)
	}
	return w.record(records)
}

// keyedRecord applies a record, or returns its original result if its collection has already applied it.
func (w *writer) keyedRecord(key command.Key, records *command.Records) (done, error) {
	use := keyUse{Key: key, others: records.OtherKeys()}
	use.name(w.collectionOf(*records))

	switch err := w.recall(&use); {
	case err != nil:
		return done{}, fmt.Errorf("its key: %w", err)
	case use.denied != nil:
		w.count(records.CurrentChanges(), false)
		return done{refused: use.denied}, nil
	}

	if use.repeated {
		lost, err := w.lossOfRecord(use.earlier, *records)
		if err != nil {
			return done{}, fmt.Errorf("its key: %w", err)
		}
		if lost == lostNothing {
			return w.repeat(records, use.earlier, 0), nil
		}
		w.lost = lost
	}

	ofWrite := w.replaying
	w.replaying = cmp.Or(use.earlier, ofWrite)
	d, err := w.record(records)
	w.replaying = ofWrite
	if err != nil {
		return done{}, err
	}

	var refused []entity.Refusal
	if d.refused != nil {
		refused = append(refused, *d.refused)
	}
	w.remember(&use, d.created, refused)
	return d, w.linkOtherKeys(&use)
}

// repeat skips the current record as a duplicate, and returns the result stored in earlier. The result
// includes earlier.Refused[refusal] if that index is valid.
func (w *writer) repeat(records *command.Records, earlier *entity.Receipt, refusal int) done {
	w.count(records.CurrentChanges(), false)
	d := done{created: earlier.Created, first: earlier.ID}
	if refusal >= 0 && refusal < len(earlier.Refused) {
		d.refused = &earlier.Refused[refusal]
	}
	return d
}

// collectionOf returns the collection that the current record writes to, or nil.
func (t *txn) collectionOf(records command.Records) *entity.Collection {
	name, _ := records.Subject()
	return t.m.collections[name]
}

// nameAll adds the collections of the remaining records to use.
func (t *txn) nameAll(use *keyUse, records command.Records) {
	for records.Next() {
		use.name(t.collectionOf(records))
	}
}

// name adds c, which may be nil, to the collections of the request.
func (u *keyUse) name(c *entity.Collection) {
	if c != nil && !slices.Contains(u.named, c) {
		u.named = append(u.named, c)
	}
}

// recall looks up an earlier use of the key. It denies a key that was used for another request.
func (w *writer) recall(use *keyUse) error {
	if err := w.findUse(use); err != nil {
		return err
	}

	switch r := use.stored; {
	case r == nil:
		use.denied = w.checkKeyLimit()
	case r.Matches(use.Body, use.named):
		use.earlier = &r.Receipt
		use.repeated = !slices.ContainsFunc(use.named, func(c *entity.Collection) bool { return !r.Covers(c) })
	case !w.m.orphaned(&r.Receipt):
		use.denied = refuse(command.CodeKeyMismatch, "the idempotency key was first used in entry %d, for something else", r.ID.Index).refused
	}
	return nil
}

// orphaned reports whether all collections of a receipt were deleted, which frees its key.
func (m *Machine) orphaned(r *entity.Receipt) bool {
	for _, c := range m.collections {
		if r.Covers(c) {
			return false
		}
	}
	return len(r.Scopes) > 0
}

// remember stores the result of a request that was applied.
func (w *writer) remember(use *keyUse, created bool, refused []entity.Refusal) {
	r := entity.Receipt{Body: use.Body}
	if w.m.features.Has(ident.CapApplied) {
		r.FirstUsed = max(w.stamp.Millis(), 1)
		if use.earlier != nil {
			r = *use.earlier
		}
		for _, c := range use.named {
			r.Cover(entity.Scope{Collection: c.ID}, use.Body)
		}
	}

	r.ID = w.id
	r.Created = created
	r.Refused = refused
	w.putReceipt(receiptID{w.m.receipts.Period, use.Hash}, r, use.stored)
}

// adoptKey stores a receipt that was copied along with c.
func (w *writer) adoptKey(c *entity.Collection, key command.UsedKey) (done, error) {
	id := receiptID{min(key.Period, w.m.receipts.Period), key.Hash}
	if id.period+1 < w.m.receipts.Period {
		return done{void: true}, nil // It has expired.
	}
	stored, err := w.find(key.Hash)
	if err != nil {
		return done{}, err
	}

	if stored == nil && w.m.mayBeOfDeletedUser(&key.Receipt) {
		return done{void: true}, nil
	}

	r := key.Receipt
	r.ID = w.id
	r.Scopes = nil
	for _, detail := range r.Details() {
		*detail = "the record was refused when the idempotency key was first used"
	}
	if stored != nil {
		id.period = max(id.period, stored.period)
		if stored.Body == r.Body || !w.m.orphaned(&stored.Receipt) {
			r = stored.Receipt
		}
	}

	// The copied totals include the request's signals, so a merge or a reset that lost the original ones no longer matters.
	merge, err := w.unfinishedMerge(c)
	if err != nil {
		return done{}, err
	}
	mayBeReset := c.Sharded && w.m.features.Has(ident.CapResend)
	if merge != nil || mayBeReset {
		r.ID = w.id
	}

	r.Cover(entity.Scope{Collection: c.ID, Carried: true}, key.Receipt.Body)
	w.putReceipt(id, r, stored)
	return done{}, nil
}
