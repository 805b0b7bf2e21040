package apply

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// A member that analyses items ahead reaches the state of one that does not, although items and settings change after it has read them.
func TestLookahead_ChangesNoState(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const items = lookaheadItems + 5000
		ahead := newGroupIn(t, state.Options{FS: vfs.NewMem(), Dir: "/state"})
		defer ahead.close()
		plain := newGroupIn(t, state.Options{FS: vfs.NewMem(), Dir: "/state", Foreground: true}) // It runs no tasks.
		defer plain.close()
		write := func(records ...command.Record) {
			ahead.write(records...)
			plain.write(records...)
			synctest.Wait()
		}
		for _, g := range []*group{ahead, plain} {
			g.activate(t, ident.CapSearch|ident.CapBulk)
		}

		r := rand.New(rand.NewPCG(1, 2))
		item := func(n int) command.Record {
			return doc(fmt.Sprintf("%x", n*7919%items), fmt.Sprintf(`{"text":"Running w%d"}`, r.IntN(50)))
		}
		load := func() {
			var records []command.Record
			for n := range items {
				records = append(records, item(n))
			}
			write(records...)
		}

		load()
		taken := 0
		for step := 0; ahead.unindexed() > 0; step++ {
			next := numbered{entity.DefaultCollection().ID, ahead.m.indexes[entity.DefaultCollection().ID].lowest}
			if _, found := ahead.m.lookahead.find(next); found {
				taken++
			}
			write(command.Index{Most: entryItems})

			switch {
			case step == 5:
				schema := entity.DefaultCollection().Schema
				schema.Search = &entity.Search{Language: "none"}
				write(command.Collection{Name: command.DefaultCollection, Schema: schema})
			case step < 5: // So many that they stay pending.
				var records []command.Record
				for range entryItems {
					records = append(records, item(r.IntN(items)))
				}
				write(append(records, item(0), command.Delete{ID: fmt.Sprintf("%x", r.IntN(items))})...)
			}
			if got, want := ahead.store.Position().Digest, plain.store.Position().Digest; !got.Equal(want) {
				t.Fatalf("the digests differ after step %d", step)
			}
			if step == 12 && termsOfAll(t, ahead) != termsOfAll(t, plain) {
				t.Fatal("the terms differ before the walk has replaced them")
			}
		}

		if taken == 0 || len(ahead.m.lookahead.lots) > 0 {
			t.Errorf("%d steps have begun with an item of a lot, and %d lots are left; want some and none", taken, len(ahead.m.lookahead.lots))
		}
		if termsOfAll(t, ahead) != termsOfAll(t, plain) {
			t.Error("the terms differ in the end")
		}
	})
}

func termsOfAll(t *testing.T, g *group) string {
	view := g.store.NewView()
	defer func() { _ = view.Close() }() // The scan has reported its errors.
	var all []byte
	lower, upper := entity.TermsBounds()
	err := view.Scan(lower, upper, func(key, value []byte) error {
		all = append(append(all, key...), value...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(all)
}
