package column

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

func TestDecodeStatus_TrustsNoColumnsOfRelease040(t *testing.T) {
	t.Parallel()
	digest := state.Digest{Version: entity.DigestVersion, Sums: make([]state.Sum, max(entity.SumItems, entity.SumIndexes)+1)}
	digest.Sums[entity.SumItems] = state.DecodeSum([]byte("the digest of some stored items."))

	converted := new(Status).append(nil, sumOf(digest))
	withProgress := func(blocks uint32) []byte {
		record := binary.LittleEndian.AppendUint32(slices.Clone(converted), 1)
		return binary.LittleEndian.AppendUint32(record, blocks)
	}

	for name, tc := range map[string]struct {
		record []byte
		want   [2]uint32 // the stored blocks of collections 1 and 2
	}{
		"converted":                {converted, [2]uint32{AllBlocks, AllBlocks}},
		"partly rebuilt":           {withProgress(3), [2]uint32{3, AllBlocks}},
		"missing":                  {nil, [2]uint32{0, 0}},
		"written by 0.4.0":         {sumOf(digest).Append([]byte{statusVersion}), [2]uint32{0, 0}},
		"partly replaced by 0.8.0": {withProgress(3 | 1<<31), [2]uint32{0, 0}},
	} {
		status, err := DecodeStatus(tc.record, digest)
		if got := [2]uint32{status.Stored(1), status.Stored(2)}; err != nil || got != tc.want {
			t.Errorf("%s: the stored blocks are %v, want %v; error %v", name, got, tc.want, err)
		}
	}
}
