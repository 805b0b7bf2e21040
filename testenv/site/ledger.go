package site

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"sync"

	"github.com/tidaldb/tidal/daemon/api"
)

// A ledger holds every collection's items and their signal counts. The clients record their acknowledged
// writes in one ledger, and others are built from change feeds. Its size does not depend on the number of
// signals. It is safe for concurrent use.
type ledger struct {
	mu   sync.Mutex
	rows map[rowKey]*row
}

type rowKey struct{ collection, item string }

type row struct {
	attrs   product
	signals map[string]uint64 // by type
	// doubtfulClicks is the number of clicks that may or may not have been counted, because they were retried
	// or repeated an earlier click.
	doubtfulClicks uint64
}

// permits reports whether got is a possible result of the writes recorded in r.
func (r *row) permits(got *row) bool {
	want := maps.Clone(r.signals)
	if clicks := got.signals[click]; clicks > want[click] && clicks <= want[click]+r.doubtfulClicks {
		want[click] = clicks
	}
	return got.attrs == r.attrs && maps.Equal(got.signals, want)
}

func newLedger() *ledger { return &ledger{rows: map[rowKey]*row{}} }

func (l *ledger) update(collection, item string, change func(*row)) {
	l.mu.Lock()
	defer l.mu.Unlock()

	key := rowKey{collection, item}
	if l.rows[key] == nil {
		l.rows[key] = &row{signals: map[string]uint64{}}
	}
	change(l.rows[key])
}

func (l *ledger) put(collection, item string, attrs product) {
	l.update(collection, item, func(r *row) { r.attrs = attrs })
}

func (l *ledger) count(collection, item, signal string) {
	l.update(collection, item, func(r *row) { r.signals[signal]++ })
}

func (l *ledger) doubtClick(collection, item string) {
	l.update(collection, item, func(r *row) { r.doubtfulClicks++ })
}

func (l *ledger) delete(collection, item string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.rows, rowKey{collection, item})
}

// withdraw deletes an item, and keeps its signals.
func (l *ledger) withdraw(collection, item string) { l.put(collection, item, product{}) }

func (l *ledger) deleteCollection(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.rows, func(key rowKey, _ *row) bool { return key.collection == name })
}

// apply updates the ledger with a change or snapshot row from a change feed.
func (l *ledger) apply(c api.Change) error {
	switch c.Kind {
	case api.KindItem:
		var attrs product
		if err := json.Unmarshal(c.Attrs, &attrs); err != nil {
			return fmt.Errorf("the attributes in change %s: %w", c.ID, err)
		}
		l.put(c.Collection, c.Item, attrs)
	case api.KindSignal:
		l.count(c.Collection, c.Item, c.Signal)
	case api.KindTotals:
		for signal, total := range c.Totals {
			l.update(c.Collection, c.Item, func(r *row) { r.signals[signal] = total.Count })
		}
	case api.KindDelete:
		if c.KeepActivity {
			l.withdraw(c.Collection, c.Item)
		} else {
			l.delete(c.Collection, c.Item)
		}
	case api.KindDeleteCollection:
		l.deleteCollection(c.Collection)
	}
	return nil
}

// scan returns the ids of the matching items in collection.
func (l *ledger) scan(collection string, matches func(product) bool) map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	ids := map[string]bool{}
	for key, r := range l.rows {
		if key.collection == collection && r.attrs != (product{}) && matches(r.attrs) {
			ids[key.item] = true
		}
	}
	return ids
}

// compare checks other against l, and returns an error that describes the first difference found.
func (l *ledger) compare(other *ledger) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()

	for key, want := range l.rows {
		got := cmp.Or(other.rows[key], &row{}) // A snapshot has no row for a withdrawn item without signals.
		if !want.permits(got) {
			return fmt.Errorf("item %s in %s is %v, want %v", key.item, key.collection, got, want)
		}
	}
	for key, got := range other.rows {
		if l.rows[key] == nil && !new(row).permits(got) {
			return fmt.Errorf("item %s in %s is %v, and should not exist", key.item, key.collection, got)
		}
	}
	return nil
}
