package upkeep

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/apply/applytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// limitsOfOldState measures a state that has used all its item numbers.
func limitsOfOldState(t *testing.T) (all []api.Limit) {
	t.Helper()
	o, genesis := state.Options{FS: vfs.NewMem(), Dir: "/state"}, applytest.Genesis()
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	err := state.Create(o, pos, func(b *state.Batch) error {
		c := entity.DefaultCollection().ID
		b.Set(entity.IndexKey(c), (&entity.Index{Next: 0}).Append(nil))
		b.Set(entity.AliasCountKey(c), binary.LittleEndian.AppendUint32(nil, 7))
		return apply.Bootstrap(b, genesis.Roster())
	})
	if err == nil {
		err = state.Inspect(o.FS, o.Dir, func(view *state.View) (err error) {
			all, err = Limits(view)
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestLimits_AreMeasuredInTheState(t *testing.T) {
	t.Parallel()
	want := []api.Limit{
		{Name: "collections", Used: 1, Limit: 1024},
		{Name: "hub_clusters", Limit: 250_000},
		{Name: "item_numbers", Collection: "default", Used: math.MaxUint32, Limit: math.MaxUint32},
		{Name: "item_aliases", Collection: "default", Used: 7, Limit: 1 << 31},
	}
	if got := limitsOfOldState(t); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
