package upkeep

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/apply"
	"github.com/tidaldb/tidal/daemon/apply/applytest"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/state"
)

// limitsOfOldState measures a state whose last keys are of period 10, at the beginning of a period.
func limitsOfOldState(t *testing.T, features ident.Capabilities, period int64) (all []api.Limit) {
	t.Helper()
	o, genesis := state.Options{FS: vfs.NewMem(), Dir: "/state"}, applytest.Genesis()
	pos := state.Position{Applied: ident.EntryID{Term: 1, Index: 1}, Conf: genesis.ConfState()}
	err := state.Create(o, pos, func(b *state.Batch) error {
		c := entity.DefaultCollection().ID
		b.Set(entity.FeaturesKey(), binary.LittleEndian.AppendUint64(nil, uint64(features)))
		b.Set(entity.ReceiptsKey(), entity.Receipts{Period: 10, Now: 500_000, Earlier: 400_000}.Encode())
		b.Set(entity.IndexKey(c), (&entity.Index{Next: 0}).Append(nil))
		b.Set(entity.AliasCountKey(c), binary.LittleEndian.AppendUint32(nil, 7))
		b.Set(entity.SourceKey(c, "a"), (&entity.Source{}).Encode())
		return apply.Bootstrap(b, genesis.Roster())
	})
	if err == nil {
		err = state.Inspect(o.FS, o.Dir, func(view *state.View) (err error) {
			all, err = Limits(view, time.UnixMilli(period*entity.KeyPeriod.Milliseconds()))
			return err
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestLimits_IncludeKeysAndSourcesUntilTheUpgradeEnds(t *testing.T) {
	t.Parallel()
	lasting := []api.Limit{
		{Name: "collections", Used: 1, Limit: 1024},
		{Name: "hub_clusters", Limit: 250_000},
		{Name: "item_numbers", Collection: "default", Used: math.MaxUint32, Limit: math.MaxUint32},
		{Name: "item_aliases", Collection: "default", Used: 7, Limit: 1 << 31},
	}
	if got := limitsOfOldState(t, ident.Supported, 10); !slices.Equal(got, lasting) {
		t.Errorf("after the upgrade: %+v, want %+v", got, lasting)
	}

	for period, keys := range map[int64]uint64{9: 900_000, 10: 900_000, 11: 500_000, 12: 0} {
		want := slices.Concat(lasting, []api.Limit{
			{Name: "idempotency_keys", Used: keys, Limit: 1_000_000},
			{Name: "sources", Collection: "default", Used: 1, Limit: 10_000},
		})
		if got := limitsOfOldState(t, ident.Supported&^ident.CapApplied, period); !slices.Equal(got, want) {
			t.Errorf("in period %d: %+v, want %+v", period, got, want)
		}
	}
}
