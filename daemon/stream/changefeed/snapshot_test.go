package changefeed_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// copied is the data of a consumer. It ignores an event at or below the as_of of the row that the event changes.
type copied struct {
	items  map[string]string
	views  map[string]uint64
	itemAt map[string]uint64 // as_of of the rows
	viewAt map[string]uint64
}

func (d *copied) take(t *rapid.T, c api.Change) {
	p, err := change.ParsePosition(c.ID)
	if err != nil {
		t.Fatalf("%v", err)
	}
	switch {
	case c.Kind == api.KindSnapshot && c.Phase == "begin":
		*d = copied{map[string]string{}, map[string]uint64{}, map[string]uint64{}, map[string]uint64{}}
	case c.Kind == api.KindItem && c.AsOf > 0:
		d.items[c.Item], d.itemAt[c.Item] = string(c.Attrs), c.AsOf
	case c.Kind == api.KindTotals:
		d.views[c.Item], d.viewAt[c.Item] = c.Totals["view"].Count, c.AsOf
	case c.Kind == api.KindItem && p.Index > d.itemAt[c.Item]:
		d.items[c.Item] = string(c.Attrs)
	case c.Kind == api.KindSignal && p.Index > d.viewAt[c.Item]:
		d.views[c.Item]++
	case c.Kind == api.KindDelete:
		if p.Index > d.itemAt[c.Item] {
			delete(d.items, c.Item)
		}
		if p.Index > d.viewAt[c.Item] {
			delete(d.views, c.Item)
		}
	}
}

// A snapshot and the changes after it give the state, whatever is written between its pages, and wherever it is cut off.
func TestSnapshot_ThenTheLog(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := newReplica(t)
		defer r.store.Close()
		write := func(most int) {
			for range rapid.IntRange(0, most).Draw(rt, "entries") {
				r.write(rapid.SliceOfN(rapid.Custom(drawWrite), 1, 3).Draw(rt, "writes")...)
			}
		}
		write(8)
		var d copied
		for after, settled := api.AfterSnapshot, false; ; {
			reader, err := r.source().Open(t.Context(), changefeed.Query{After: after, Limit: rapid.IntRange(1, 4).Draw(rt, "limit")})
			if err != nil {
				rt.Fatalf("open after %s: %v", after, err)
			}
			lines, err := reader.Next(t.Context())
			if err != nil {
				rt.Fatalf("read after %s: %v", after, err)
			}
			for _, c := range lines {
				d.take(rt, c.Change)
				after = c.ID
			}
			if len(lines) == 1 && settled {
				break
			}
			if p, _ := change.ParsePosition(after); p.Row == "" {
				settled = true // the rest is the log, to which nothing is added any longer
			} else {
				write(2)
			}
		}
		view := r.View()
		defer view.Close()
		for _, id := range []string{"a", "b", "c"} {
			have, ok, err := querytest.Item(view, "default", id, now)
			if err != nil {
				rt.Fatalf("item %s: %v", id, err)
			}
			if want, exists := d.items[id]; ok != exists || string(have.Attrs) != want {
				rt.Fatalf("item %s is %s, copied %s", id, have.Attrs, want)
			}
			if ok && len(have.Signals) > 0 && have.Signals[0].Count != d.views[id] {
				rt.Fatalf("item %s has %d views, copied %d", id, have.Signals[0].Count, d.views[id])
			}
		}
	})
}
