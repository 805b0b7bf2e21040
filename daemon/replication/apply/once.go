package apply

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// A token's signal is counted once in the totals for as long as the receipt for its command.OnceKey is kept.
// The user's history cannot replace that receipt, for three reasons. It stores one meaning per item rather
// than one per signal type, and some collections do not store it at all. For sharded collections it is also
// outside the replicated state, which determines what change feeds and shard replicas receive.

// countsOnce reports whether a key or receipt with the given body belongs to a token's signal.
func (m *Machine) countsOnce(body [16]byte) bool {
	return command.IsOnceBody(body) && m.features.Has(ident.CapOnce)
}

// onceRecord applies the current record, which is a signal with a command.OnceKey.
func (w *writer) onceRecord(key command.Key, records *command.Records) (done, error) {
	c := w.collectionOf(*records)
	if c == nil {
		return w.record(records) // It is refused.
	}

	// A signal that arrives after its user was deleted must not leave a receipt that identifies the user. All
	// such signals share one anonymous sender, so duplicates that were waiting in an outbox are still not
	// counted.
	peek := *records
	s := peek.Signal()
	late, err := w.predatesDeletion(c, s.User, s.At)
	if err != nil {
		return done{}, err
	}
	if late {
		key = command.OnceKey(command.SenderPrefix{}, s)
	}

	stored, err := w.find(key.Hash)
	if err != nil {
		return done{}, fmt.Errorf("its key: %w", err)
	}
	if stored != nil && stored.Covers(c) {
		lost, err := w.lossOfRecord(&stored.Receipt, *records)
		if err != nil {
			return done{}, fmt.Errorf("its key: %w", err)
		}
		if lost == lostNothing {
			return w.recordUncounted(records)
		}
	}

	d, err := w.record(records)
	if err != nil || d.refused != nil {
		return d, err
	}
	w.remember(&keyUse{Key: key, named: []*entity.Collection{c}, stored: stored}, false, nil)
	return d, nil
}

// recordUncounted applies the current record, a signal that is already included in the totals, to its user's
// history only.
func (w *writer) recordUncounted(records *command.Records) (done, error) {
	w.uncounted = true
	d, err := w.record(records)
	w.uncounted = false
	return d, err
}

// mayBeOfDeletedUser reports whether the copied receipt r may predate its user's deletion. A tombstone's hash
// cannot be derived from a receipt, so any later deletion of any user counts. The cost of dropping a receipt
// is that its signal can be counted once more.
func (m *Machine) mayBeOfDeletedUser(r *entity.Receipt) bool {
	return m.countsOnce(r.Body) && r.FirstUsed <= m.deletedUsers.latest.Millis()
}

// forgetCounted removes the collection c from the receipts of the signals that a user sent up to the Unix time until, in
// milliseconds. It deletes each receipt that no other collection needs.
func (w *writer) forgetCounted(c *entity.Collection, user string, until int64) error {
	if !w.m.features.Has(ident.CapOnce) {
		return nil
	}

	// The files may still have expired receipts of the user.
	if period := w.m.receipts.Period; period > 1 {
		w.erase(entity.ReceiptBounds(0, period-1))
	}

	sender := command.UserPrefix(user)
	for _, period := range w.m.receipts.Periods() {
		all, err := w.receiptsOf(sender, period)
		if err != nil {
			return fmt.Errorf("read the receipts of a user's signals: %w", err)
		}
		if len(all) > 0 {
			w.erase(senderBounds(sender, period))
		}

		for _, p := range all {
			if p.value.FirstUsed > until {
				continue
			}

			rest := p.value.Receipt
			rest.Scopes = slices.DeleteFunc(slices.Clone(rest.Scopes), func(s entity.Scope) bool { return s.Collection == c.ID })

			switch {
			case len(rest.Scopes) == 0, w.m.orphaned(&rest):
				w.deleteReceipt(p.key, p.value)
			case len(rest.Scopes) < len(p.value.Scopes):
				w.putReceipt(p.key, rest, p.value)
			}
		}
	}
	return nil
}

// receiptsOf returns sender's receipts in period, including uncommitted changes.
func (t *txn) receiptsOf(sender command.SenderPrefix, period uint32) (all []pair[receiptID, *receipt], err error) {
	for _, p := range t.receipts.pairs {
		ofSender := p.key.period == period && command.SenderPrefixOf(p.key.hash) == sender
		if ofSender && !p.value.deleted {
			all = append(all, p)
		}
	}

	view := t.m.store.NewView()
	defer closing.Into(&err, view)

	lower, upper := senderBounds(sender, period)
	err = view.Scan(lower, upper, func(key, record []byte) error {
		_, hash, _ := entity.ParseReceiptKey(key)
		id := receiptID{period, hash}
		if t.receipts.has(id) {
			return nil
		}

		r, err := t.decodeReceipt(id, record)
		all = append(all, pair[receiptID, *receipt]{id, r})
		return err
	})
	return all, err
}

// senderBounds returns the half-open range of the keys of a sender's receipts in a period.
func senderBounds(sender command.SenderPrefix, period uint32) (lower, upper []byte) {
	lowest, highest := sender.Bounds()
	lower = entity.AppendReceiptKey(nil, period, lowest)
	upper = entity.AppendReceiptKey(nil, period, highest)
	return lower, append(upper, 0)
}
