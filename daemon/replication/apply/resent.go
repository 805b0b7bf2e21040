package apply

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// A receipt can outlive its signals in two ways. A shard reset discards the shard's older writes, and a merge replaces the totals
// of the items in its input. A request that is sent again therefore has its lost signals applied, and its other records skipped.
// Only signals are applied again, because their order does not matter: a resent item or deletion could overwrite a later write.
//
// Two kinds of markers record what happened to each item. They are stored as receipts without scopes, so they are never copied
// to another cluster, and they expire no earlier than the receipts that they qualify.
//
//   - A merge marker has the entry at which the last merge that replaced the item's totals began. Later signals do not count as
//     lost, because the merge reapplies them itself.
//   - A resend marker has the entry that applied a write's signals to the item again. The write's own receipt keeps its entry,
//     because its other items can still be lost later.

// loss is what has been lost of a signal.
type loss uint8

const (
	lostNothing loss = iota
	lostCount        // The totals lack the signal, but its user's history still has it.
	lostAll
)

// resend is the part of a repeated write that must be applied again.
type resend struct {
	losses  map[int]loss // by position in the write
	markers [][16]byte   // the hashes of the resend markers to store
	// latest is the last entry that applied any part of the write.
	latest ident.EntryID
}

// coveredSignal returns the collection and the item of the current record if it is a signal that r covers. Otherwise, or if
// lost signals cannot be resent yet, the collection is nil.
func (t *txn) coveredSignal(r *entity.Receipt, records command.Records) (*entity.Collection, string) {
	if !t.m.features.Has(ident.CapResend) || records.Kind() != command.RecordSignal {
		return nil, ""
	}

	name, item := records.Subject()
	c := t.m.collections[name]
	if c == nil || !r.Covers(c) {
		return nil, ""
	}
	return c, item
}

// lossSince returns what has been lost of a signal that the entry applied added to item.
func (t *txn) lossSince(applied ident.EntryID, c *entity.Collection, item string) (loss, error) {
	if p := t.m.placement; c.Sharded && p.Discarded(p.Of(shard.SlotOf(c.PlacementName(), item)), applied.Index) {
		return lostAll, nil
	}

	merged, err := t.marker(mergeMarkerHash(c, item))
	if err != nil || applied.Index > merged.Index {
		return lostNothing, err
	}

	// The receipts of a merge's input arrive after its totals. Until then, the totals may include any signal.
	merge, err := t.unfinishedMerge(c)
	if err != nil || merge != nil {
		return lostNothing, err
	}
	return lostCount, nil
}

// lossOfRecord returns what has been lost of the current record, whose own receipt is r.
func (t *txn) lossOfRecord(r *entity.Receipt, records command.Records) (loss, error) {
	c, item := t.coveredSignal(r, records)
	if c == nil || len(r.Refused) > 0 {
		return lostNothing, nil
	}
	return t.lossSince(r.ID, c, item)
}

// planResend finds the signals of a write that were lost, and have not been applied again since.
func (t *txn) planResend(use *keyUse, records command.Records) (resend, error) {
	if use.earlier == nil {
		return resend{}, nil
	}

	plan := resend{losses: map[int]loss{}, latest: use.earlier.ID}
	for n := 0; records.Next(); n++ {
		c, item := t.coveredSignal(use.earlier, records)
		if c == nil {
			continue
		}

		lost, applied, err := t.lossInWrite(use, c, item)
		if err != nil {
			return resend{}, fmt.Errorf("record %d: %w", n, err)
		}

		plan.latest = laterEntry(plan.latest, applied)
		if lost != lostNothing && refusalOf(use.earlier, n) < 0 {
			plan.losses[n] = lost
			plan.markers = append(plan.markers, resendMarkerHash(use.Key, c, item))
		}
	}
	return plan, nil
}

// lossInWrite returns what has been lost of a repeated write's signals for item, and the last entry that applied them.
func (t *txn) lossInWrite(use *keyUse, c *entity.Collection, item string) (lost loss, applied ident.EntryID, err error) {
	applied = use.earlier.ID
	lost, err = t.lossSince(applied, c, item)
	if err != nil || lost == lostNothing {
		return lostNothing, applied, err
	}

	for _, key := range append([]command.Key{use.Key}, use.others...) {
		resent, err := t.marker(resendMarkerHash(key, c, item))
		if err != nil {
			return lostNothing, applied, err
		}
		applied = laterEntry(applied, resent)
	}

	lost, err = t.lossSince(applied, c, item)
	return lost, applied, err
}

// markResent stores the resend markers of plan.
func (w *writer) markResent(plan resend) error {
	for _, hash := range plan.markers {
		if err := w.putMarker(hash, entity.Receipt{ID: w.id}); err != nil {
			return err
		}
	}
	return nil
}

// markMerged stores a merge marker for item if a merge into c is under way.
func (w *writer) markMerged(c *entity.Collection, item string) error {
	merge, err := w.unfinishedMerge(c)
	if err != nil || merge == nil {
		return err
	}
	return w.putMarker(mergeMarkerHash(c, item), entity.Receipt{ID: ident.EntryID{Index: merge.Index}})
}

// keptByMerge reports whether the key with this hash was used before an unfinished merge, and that merge has not replaced
// the totals of the current record's item. The transfer itself accounts for the keys that are used later.
func (t *txn) keptByMerge(hash [16]byte, records command.Records) (bool, error) {
	stored, err := t.find(hash)
	if err != nil || stored == nil {
		return false, err
	}
	c, item := t.coveredSignal(&stored.Receipt, records)
	if c == nil {
		return false, nil
	}

	// The receipt's entry cannot be compared, because the input's receipt has just updated it.
	merge, err := t.unfinishedMerge(c)
	if err != nil || merge == nil || stored.FirstUsed > merge.At {
		return false, err
	}

	replaced, err := t.marker(mergeMarkerHash(c, item))
	return replaced.Index != merge.Index, err
}

// unfinishedMerge returns the source that announced a merge into c. It returns nil if no merge is under way, or if lost
// signals cannot be resent yet.
func (t *txn) unfinishedMerge(c *entity.Collection) (*entity.Source, error) {
	if !t.m.features.Has(ident.CapResend) {
		return nil, nil
	}

	source, _, err := t.source(string(entity.SourceKey(c.ID, entity.MergeSource)))
	if err != nil || source.Mark == "" {
		return nil, err
	}
	return &source, nil
}

// marker returns the entry in the marker with this hash, or zero if there is none.
func (t *txn) marker(hash [16]byte) (ident.EntryID, error) {
	r, err := t.find(hash)
	if err != nil || r == nil {
		return ident.EntryID{}, err
	}
	return r.ID, nil
}

// putMarker stores marker, a receipt without scopes, in the current period.
func (w *writer) putMarker(hash [16]byte, marker entity.Receipt) error {
	stored, err := w.find(hash)
	if err != nil {
		return fmt.Errorf("read a marker: %w", err)
	}

	marker.FirstUsed = max(w.stamp.Millis(), 1)
	w.putReceipt(receiptID{w.m.receipts.Period, hash}, marker, stored)
	return nil
}

// The principals in the hashes of markers contain a space. API keys do not, so no client's key has such a hash.

func mergeMarkerHash(c *entity.Collection, item string) [16]byte {
	return command.HashKey(fmt.Sprintf("merged %d", c.ID), item)
}

func resendMarkerHash(key command.Key, c *entity.Collection, item string) [16]byte {
	return command.HashKey(fmt.Sprintf("resent %d %x", c.ID, key.Hash), item)
}

// refusalOf returns the index in r.Refused of the refusal of record n, or -1 if that record was accepted.
func refusalOf(r *entity.Receipt, n int) int {
	return slices.IndexFunc(r.Refused, func(refusal entity.Refusal) bool { return refusal.Record == n })
}

func laterEntry(a, b ident.EntryID) ident.EntryID {
	if b.Index > a.Index {
		return b
	}
	return a
}
