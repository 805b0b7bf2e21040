package entity_test

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestLostIndexes_Floor(t *testing.T) {
	t.Parallel()
	lost := entity.LostIndexes{}.With(entity.IndexRange{After: 10, Before: 20}).With(entity.IndexRange{After: 20, Before: 30})
	for index, want := range map[uint64]uint64{0: 0, 10: 10, 11: 10, 19: 10, 20: 20, 21: 20, 29: 20, 30: 30} {
		if got := lost.Floor(index); got != want || lost.Contains(index) != (want != index) {
			t.Errorf("Floor(%d) = %d and Contains = %t, want %d", index, got, lost.Contains(index), want)
		}
	}
}

func TestLostIndexes_ARecoveryFromTheMiddleOfARangeSetsItsEnd(t *testing.T) {
	t.Parallel()
	for _, end := range []uint64{50, 150} {
		got := entity.LostIndexes{{After: 10, Before: 100}}.With(entity.IndexRange{After: 40, Before: end})
		if want := (entity.LostIndexes{{After: 10, Before: end}}); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestLostIndexes_StoresOnlyTheNewestRanges(t *testing.T) {
	t.Parallel()
	var lost entity.LostIndexes
	for i := range uint64(entity.MaxLostRanges + 1) {
		lost = lost.With(entity.IndexRange{After: 10 * i, Before: 10*i + 5})
	}
	if len(lost) != entity.MaxLostRanges || lost.Contains(1) || !lost.Contains(10*entity.MaxLostRanges+1) {
		t.Errorf("the ranges are %v", lost)
	}

	record := lost.Encode()
	if got, err := entity.DecodeLostIndexes(record); err != nil || !slices.Equal(got, lost) {
		t.Errorf("decoded %v, %v", got, err)
	}
	if _, err := entity.DecodeLostIndexes(record[:len(record)-1]); err == nil {
		t.Error("a truncated record was decoded")
	}
}
