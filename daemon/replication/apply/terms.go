package apply

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// documents finds the terms of items.
type documents struct {
	analyzers map[analyzerKey]*text.Analyzer

	// Scratch.
	document text.Document
	deltas   text.Deltas
	was, is  []text.Term
}

type analyzerKey struct {
	language string
	version  text.Version
}

func newDocuments() documents { return documents{analyzers: map[analyzerKey]*text.Analyzer{}} }

// of returns the encoded terms of an item with these attributes.
func (d *documents) of(c *entity.Collection, attrs []byte) []byte {
	key := analyzerKey{c.Searched().Language, c.Analysis}
	a := d.analyzers[key]
	if a == nil {
		a = c.Analyzer()
		d.analyzers[key] = a
	}
	c.AddTexts(&d.document, a, attrs)
	for name, value := range entity.Members(attrs) {
		d.addValues(name, value, c.Analysis >= text.Version2)
	}
	return d.document.Encode()
}

// addValues adds the value of an attribute, or its elements. nested: also those of arrays within it, as a filter sees them.
func (d *documents) addValues(name, value []byte, nested bool) {
	for v := range entity.Elements(value) {
		if nested && len(v) > 0 && v[0] == '[' {
			d.addValues(name, v, nested)
			continue
		}
		s, _, ok := entity.Value(v)
		if ok && len(s) <= entity.MaxValueBytes && len(name) <= entity.MaxIDBytes { // a name is in the term of each value
			d.document.AddValue(name, s)
		}
	}
}

// numbered identifies an item by its number.
type numbered struct {
	collection entity.CollectionID
	number     uint32
}

func (n numbered) compare(o numbered) int {
	return cmp.Or(cmp.Compare(n.collection, o.collection), cmp.Compare(n.number, o.number))
}

// indexed holds the encoded terms of an item, in the store and after the batch; empty: it is not in the index.
type indexed struct{ was, is []byte }

// setTerms replaces the terms of an item by those of attrs; nil removes the item from the index. created says that the item
// has never been in the index.
func (t *txn) setTerms(c *entity.Collection, number uint32, attrs []byte, created bool) error {
	return t.setEncodedTerms(c, number, t.termsOf(c, attrs), created)
}

// termsOf returns the encoded terms of an item; nil for nil attributes.
func (t *txn) termsOf(c *entity.Collection, attrs []byte) []byte {
	if attrs == nil {
		return nil
	}
	return t.m.documents.of(c, attrs)
}

// setEncodedTerms is setTerms for a caller that has the terms.
func (t *txn) setEncodedTerms(c *entity.Collection, number uint32, terms []byte, created bool) error {
	item := numbered{c.ID, number}
	e, ok := t.terms.get(item)
	if !ok && !created {
		t.key = entity.AppendTermsKey(t.key[:0], c.ID, number)
		record, _, err := t.m.store.Get(t.key)
		if err != nil {
			return fmt.Errorf("read the terms of item number %d: %w", number, err)
		}
		e.was, e.is = record, record
	}
	x := t.index(c.ID)
	t.shrunk += len(e.is)
	if len(e.is) > 0 {
		x.Items--
		x.Length -= text.LengthOf(e.is)
	}
	e.is = terms
	if len(e.is) > 0 {
		x.Items++
		x.Length += text.LengthOf(e.is)
	}
	t.shrunk -= len(e.is)
	t.terms.set(item, e)
	return nil
}

// commitTerms writes the terms of items that changed, and how that changes postings.
func (t *txn) commitTerms() error {
	all := t.terms.pairs
	slices.SortFunc(all, func(x, y pair[numbered, indexed]) int { return x.key.compare(y.key) })
	deltas := &t.m.documents.deltas
	for i, e := range all {
		if !bytes.Equal(e.value.was, e.value.is) {
			if err := t.m.documents.addChanges(e.key.number, e.value); err != nil {
				return fmt.Errorf("terms of item number %d: %w", e.key.number, err)
			}
			t.key = entity.AppendTermsKey(t.key[:0], e.key.collection, e.key.number)
			if len(e.value.is) > 0 {
				t.batch.Set(t.key, e.value.is)
			} else {
				t.batch.Delete(t.key)
			}
		}
		if last := i+1 == len(all) || all[i+1].key.collection != e.key.collection; last && deltas.Len() > 0 {
			if err := t.m.indexes[e.key.collection].postings.Append(t.batch, deltas); err != nil {
				return err
			}
		}
	}
	return t.mergePostings()
}

// addChanges adds the posting changes of one item to d.deltas.
func (d *documents) addChanges(number uint32, terms indexed) (err error) {
	if d.was, err = text.DecodeTerms(d.was[:0], terms.was); err != nil {
		return err
	}
	if d.is, err = text.DecodeTerms(d.is[:0], terms.is); err != nil {
		return err
	}
	difference(&d.deltas, number, d.was, d.is)

	// The terms alias their records, which the scratch slices must not keep alive.
	clear(d.was)
	clear(d.is)
	return nil
}

// mergePostings merges newest postings with older ones: after an index record, if the backlog is full or nothing else is left to do; after other
// entries only if index records do not keep up.
func (t *txn) mergePostings() error {
	collections, least := t.indexes, postings.BacklogOverfull
	if t.merges {
		collections, least = slices.Sorted(maps.Keys(t.m.indexes)), postings.BacklogFull
	}
	for _, c := range collections {
		x, least := t.m.indexes[c], least
		if t.merges && x.Unindexed() == 0 {
			least = postings.BacklogSmall
		}
		if err := x.postings.Merge(t.m.store, t.batch, least); err != nil {
			return fmt.Errorf("postings of collection %d: %w", c, err)
		}
	}
	return nil
}

// difference adds to d how the postings of an item change when its terms change from was to is. Both are sorted.
func difference(d *text.Deltas, number uint32, was, is []text.Term) {
	for len(was)+len(is) > 0 {
		order := 0
		switch {
		case len(was) == 0:
			order = 1
		case len(is) == 0:
			order = -1
		default:
			order = bytes.Compare(was[0].Text, is[0].Text)
		}
		same := order == 0 && was[0].Weight == is[0].Weight
		if order <= 0 {
			if !same {
				d.Remove(was[0].Text, text.Posting{Number: number, Weight: was[0].Weight})
			}
			was = was[1:]
		}
		if order >= 0 {
			if !same {
				d.Add(is[0].Text, text.Posting{Number: number, Weight: is[0].Weight})
			}
			is = is[1:]
		}
	}
}
