package wal

import (
	"slices"
	"testing"
)

func TestPositions_AgreeWithASliceAfterEveryTruncation(t *testing.T) {
	t.Parallel()
	const count = 2*markEvery + 2
	for keep := range uint64(count + 1) {
		var packed positions
		var plain []position
		var end uint32
		grow := func() {
			for i := range uint32(count) {
				p := position{off: end + i%3*100, len: recordHeaderBytes + i*i*i}
				end = p.off + p.len
				packed.add(p)
				plain = append(plain, p)
			}
		}
		grow()
		packed.truncate(keep)
		plain = plain[:keep]
		grow()

		for from := range uint64(len(plain)) {
			if got := packed.read(packed.seek(from), packed.count-from); !slices.Equal(got, plain[from:]) {
				t.Fatalf("after keeping %d, the positions from %d on are %v, want %v", keep, from, got, plain[from:])
			}
		}
	}
}

func TestPositions_OfSingleSignalsTakeThreeBytes(t *testing.T) {
	t.Parallel()
	const frame, count = 176, 64 << 20 / 176
	var ps positions
	for i := range uint32(count) {
		ps.add(position{off: i*frame + frameHeaderBytes, len: frame - frameHeaderBytes})
	}
	if bytes := cap(ps.packed) + 8*cap(ps.marks); bytes > 3*count {
		t.Errorf("%d positions take %d bytes", count, bytes)
	}
}
