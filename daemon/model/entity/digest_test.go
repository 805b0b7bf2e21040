package entity_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Every table of keys.go counts in a sum that has a name, but those that are derived.
func TestSumOf_CoversEveryTable(t *testing.T) {
	t.Parallel()
	for table := byte(1); table <= 0x16; table++ {
		if table > 0x0c && table < 0x10 { // 0d is different on each member, the others do not exist
			continue
		}
		sum, ok := entity.SumOf([]byte{table, 0, 0, 0, 1, 'x'})
		former, _ := entity.FormerRankBounds()
		derived := entity.IsRank([]byte{table, 0}) || entity.IsNumber([]byte{table, 0}) || table == former[0]
		if part, _, _ := entity.ParseIndexKey([]byte{table, 0, 0, 0, 1, 2, 'x', 0, 0, 0, 0, 1}); part != entity.PartNone {
			derived = true
		}
		if ok == derived {
			t.Errorf("table %d: primary %t, derived %t", table, ok, derived)
		}
		if ok && (sum >= entity.Sums || entity.SumName(sum) == "") {
			t.Errorf("table %d counts in sum %d of %d, %q", table, sum, entity.Sums, entity.SumName(sum))
		}
	}
	for _, key := range [][]byte{entity.HubKey(), entity.AppendEventKey(nil, "pg-17")} {
		if sum, ok := entity.SumOf(key); !ok || sum != entity.SumEvents || entity.SumName(sum) == "" {
			t.Errorf("key %x counts in sum %d, %t", key, sum, ok)
		}
	}
	if _, ok := entity.SumOf(entity.AppendEventChangeKey(nil, 1)); ok {
		t.Error("the history of the hub, which members may delete, counts in a sum")
	}
	if _, ok := entity.SumOf(nil); ok {
		t.Error("no key counts in a sum")
	}
}

// Two periods that are live together never share a sum.
func TestSumOfReceipts_TellsNeighboursApart(t *testing.T) {
	t.Parallel()
	for _, period := range []uint32{0, 1, 40_000, 1<<32 - 2} {
		a, _ := entity.SumOf(entity.AppendReceiptKey(nil, period, [16]byte{1}))
		b, _ := entity.SumOf(entity.AppendReceiptKey(nil, period+1, [16]byte{1}))
		if a == b || a != entity.SumOfReceipts(period) {
			t.Errorf("periods %d and %d count in sums %d and %d, the first in %d", period, period+1, a, b, entity.SumOfReceipts(period))
		}
	}
}
