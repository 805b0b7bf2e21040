package postings

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// mergeTerms is the least number of terms that are merged together, in a millisecond or two.
	mergeTerms = 256
	// mergeCalls is the number of calls of Merge after which a backlog of any size is merged.
	mergeCalls = 128
	// mergeBytes is how many bytes of new runs may be written until a backlog of any size is merged. The runs are in memory, and without
	// this bound items with many rare words would leave mergeCalls large ones behind each merge.
	mergeBytes = 4 << 20
)

// Backlog is how urgent it is to merge the runs of a collection. Merging takes about as long for many runs as for a few, because
// most of their terms are the same. But every search reads all runs.
type Backlog int

// The backlogs, ascending.
const (
	BacklogNone     Backlog = iota
	BacklogSmall            // searches hardly notice it
	BacklogDue              // to be merged if there is no other work
	BacklogFull             // to be merged beside other work
	BacklogOverfull         // to be merged even if writes wait for it
)

func backlogOf(runs, bytes int) Backlog {
	switch {
	case runs >= 192 || bytes >= 6<<20:
		return BacklogOverfull
	case runs >= 64 || bytes >= 2<<20:
		return BacklogFull
	case runs >= 16 || bytes >= 64<<10:
		return BacklogDue
	case runs > 0:
		return BacklogSmall
	}
	return BacklogNone
}

// Writer changes the postings of one collection. It is owned by one goroutine.
type Writer struct {
	collection entity.CollectionID
	runs       text.Runs // with ascending numbers, from merging.First on
	merging    entity.Merging
	appended   int // the bytes of the runs since the last call of Merge
}

// NewWriter returns a Writer for a collection without postings.
func NewWriter(c entity.CollectionID) *Writer {
	return &Writer{collection: c, merging: entity.Merging{First: 1}}
}

// LoadWriter returns a Writer for the postings of a collection in view.
func LoadWriter(view *state.View, c entity.CollectionID) (*Writer, error) {
	stored, err := readRuns(view, c)
	if err != nil {
		return nil, err
	}
	runs, err := stored.open(entity.Merging{})
	return &Writer{collection: c, runs: runs, merging: stored.merging}, err
}

// Backlog returns the backlog of the collection.
func (w *Writer) Backlog() Backlog {
	bytes := 0
	for i := range w.runs {
		bytes += w.runs[i].Size()
	}
	return backlogOf(len(w.runs), bytes)
}

// Append writes a run with the changes in d, which is empty then.
func (w *Writer) Append(b *state.Batch, d *text.Deltas) error {
	record := d.Append(nil)
	run, err := text.OpenRun(record, nil)
	if err != nil {
		return err
	}
	b.Set(entity.AppendRunKey(nil, w.collection, w.merging.First+uint64(len(w.runs))), record)
	w.runs = append(w.runs, run)
	w.appended += len(record)
	return nil
}

// Merge merges the next terms of runs, unless the backlog is below least. After the last term it deletes them. store is in the state before b,
// and Merge is called only once for a batch.
func (w *Writer) Merge(store *state.Store, b *state.Batch, least Backlog) (err error) {
	appended := w.appended
	w.appended = 0
	if w.Backlog() < max(least, BacklogSmall) {
		return nil
	}
	if w.merging.Last == 0 {
		w.merging.Last = w.merging.First + uint64(len(w.runs)) - 1
	}
	merged := int(w.merging.Last + 1 - w.merging.First)
	left := termsToMerge(w.runs[:merged].Entries(), appended)
	m := merger{store: store, batch: b, collection: w.collection}
	defer func() { err = errors.Join(err, m.close()) }()
	for changes, err := range w.runs[:merged].From(w.merging.From) {
		if err != nil {
			return err
		}
		if left == 0 {
			w.merging.From = bytes.Clone(changes.Term)
			b.Set(entity.AppendRunKey(nil, w.collection, 0), w.merging.Append(nil))
			return nil
		}
		left--
		if err := m.change(changes); err != nil {
			return fmt.Errorf("merge term %x: %w", changes.Term, err)
		}
	}
	for number := w.merging.First; number <= w.merging.Last; number++ {
		b.Delete(entity.AppendRunKey(nil, w.collection, number))
	}
	w.runs, w.merging = slices.Clone(w.runs[merged:]), entity.Merging{First: w.merging.Last + 1}
	b.Set(entity.AppendRunKey(nil, w.collection, 0), w.merging.Append(nil))
	return nil
}

// termsToMerge returns how many terms a call of Merge takes from runs with so many entries, after a batch has appended so many bytes. The
// runs have at most as many terms as entries.
func termsToMerge(entries, appended int) int {
	keepingUp := int(int64(entries) * int64(appended) / mergeBytes)
	return mergeTerms + max(entries/mergeCalls, keepingUp)
}

// blockPostings is how many postings a block gets when it is written first. It may grow to twice as many.
const blockPostings = 512

// addedPostings is how many postings are on average added to the record of a term before it is put in order.
const addedPostings = 64

// merger changes the records and the blocks of terms.
//
// New postings are appended to the record of their term without reading it: most terms are in one or two of the items, and a read
// costs more than everything else. For one of addedPostings items, or if a posting changes, the record is read and written again, in
// order and with its older postings in blocks.
type merger struct {
	store      *state.Store
	batch      *state.Batch
	collection entity.CollectionID

	view    *state.View // of the store before the batch; nil: nothing has been read yet
	records *state.Iter // Terms are merged in order, so one iterator reads their records faster than a lookup for each.

	// Scratch.
	key, value, newest []byte
	old, block, merged []text.Posting
	changes, late      []text.Change
}

func (m *merger) close() error {
	if m.view == nil {
		return nil
	}
	return errors.Join(m.records.Close(), m.view.Close())
}

// record returns the record under m.key, which is valid until the next call.
func (m *merger) record() ([]byte, bool, error) {
	if m.view == nil {
		m.view = m.store.NewView()
		m.records = m.view.Iter(recordBounds(m.collection, nil))
	}
	return m.records.Get(m.key)
}

// appends reports whether changes can be appended to the record under key.
func appends(key []byte, c text.Changes) bool {
	turn := crc32.ChecksumIEEE(key)
	return len(c.Removed) == 0 && !slices.ContainsFunc(c.Added, func(x text.Posting) bool {
		h := (x.Number ^ turn) * 0x85ebca6b // mixed: items with a term may have numbers at regular distances
		return (h^h>>13)*0xc2b2ae35>>16%addedPostings == 0
	})
}

// change applies the changes of one term.
func (m *merger) change(c text.Changes) error {
	m.key = entity.AppendPostingKey(m.key[:0], m.collection, c.Term)
	if appends(m.key, c) {
		m.value = text.AppendAdded(m.value[:0], c.Added)
		m.batch.Append(m.key, m.value)
		return nil
	}
	m.changes = c.ByItem(m.changes[:0])
	changes := m.changes
	record, ok, err := m.record()
	if err != nil {
		return err
	}
	var head text.Head
	if ok {
		if head, err = text.DecodeHead(record); err != nil {
			return err
		}
	}
	if m.old, err = text.DecodePostings(m.old[:0], head.Newest); err != nil {
		return err
	}
	items := int64(head.Items) - int64(len(m.old)) // in blocks
	text.SortPostings(m.old)
	old := m.old
	m.late = m.late[:0]
	for len(old) > 0 && old[0].Number <= head.Upto { // items that were indexed after newer ones
		m.late, old = append(m.late, text.Change{Posting: old[0]}), old[1:]
	}
	older := 0
	for older < len(changes) && changes[older].Number <= head.Upto {
		older++
	}
	if m.late = text.Override(m.late, changes[:older]); len(m.late) > 0 {
		added, err := m.blocks(c.Term, head.Upto, m.late)
		if err != nil {
			return err
		}
		items += added
	}
	newest := text.Merge(m.merged[:0], old, changes[older:])
	m.merged = newest
	items += int64(len(newest))
	for len(newest) > blockPostings {
		head.Upto = newest[blockPostings-1].Number
		m.value = text.AppendPostings(m.value[:0], newest[:blockPostings])
		m.batch.Set(entity.AppendOlderKey(nil, m.collection, c.Term, head.Upto), m.value)
		newest = newest[blockPostings:]
	}
	if head.Items = uint32(items); items == 0 {
		m.batch.Delete(m.key)
		if head.Upto > 0 { // blocks that are empty
			m.batch.DeleteRange(entity.AppendOlderKey(nil, m.collection, c.Term, 0), append(entity.AppendOlderKey(nil, m.collection, c.Term, head.Upto), 0))
		}
		return nil
	}
	m.newest = text.AppendPostings(m.newest[:0], newest)
	head.Newest = m.newest
	m.value = head.Append(m.value[:0])
	m.batch.Set(m.key, m.value)
	return nil
}

// blocks applies changes to the blocks of older postings of a term, and returns by how many postings they grew. upto is the end of the last
// block.
func (m *merger) blocks(term []byte, upto uint32, changes []text.Change) (added int64, err error) {
	c := m.collection
	lower, upper := entity.AppendOlderKey(nil, c, term, 0), append(entity.AppendOlderKey(nil, c, term, upto), 0)
	it := m.view.Iter(lower, upper)
	defer closing.Into(&err, it)
	for len(changes) > 0 {
		if !it.SeekGE(entity.AppendOlderKey(nil, c, term, changes[0].Number)) {
			return 0, errors.Join(fmt.Errorf("no block for number %d, although they reach to %d", changes[0].Number, upto), it.Error())
		}
		last := entity.NumberIn(it.Key())
		n := 1
		for n < len(changes) && changes[n].Number <= last {
			n++
		}
		if m.block, err = text.DecodePostings(m.block[:0], it.Value()); err != nil {
			return 0, err
		}
		m.merged = text.Merge(m.merged[:0], m.block, changes[:n])
		added += int64(len(m.merged) - len(m.block))
		m.setBlock(term, last, m.merged, last == upto)
		changes = changes[n:]
	}
	return added, nil
}

// setBlock writes the block that ends at last, in several parts if it has become too long. An empty block is deleted, except
// the last one.
func (m *merger) setBlock(term []byte, last uint32, block []text.Posting, final bool) {
	for len(block) > 2*blockPostings {
		part := block[:blockPostings]
		m.value = text.AppendPostings(m.value[:0], part)
		m.batch.Set(entity.AppendOlderKey(nil, m.collection, term, part[len(part)-1].Number), m.value)
		block = block[blockPostings:]
	}
	key := entity.AppendOlderKey(nil, m.collection, term, last)
	if len(block) == 0 && !final {
		m.batch.Delete(key)
		return
	}
	m.value = text.AppendPostings(m.value[:0], block)
	m.batch.Set(key, m.value)
}
