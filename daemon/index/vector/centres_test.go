package vector

import (
	"bytes"
	"encoding/hex"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
)

// sampleCodes returns codes of vectors whose numbers are the same on every machine.
func sampleCodes(dimension, n int) (codes []byte) {
	random, v := uint64(dimension), make([]float32, dimension)
	for range n {
		for i := range v {
			random = splitMix(random)
			v[i] = float32(int8(random))
		}
		codes, _ = Encode(codes, vectortest.Bytes(v))
	}
	return codes
}

func TestSetCode_GivesTheQueryOfItsLevels(t *testing.T) {
	t.Parallel()
	for _, dimension := range []int{3, 100, 256, 384, 768} {
		code, n := sampleCodes(dimension, 1), padded(dimension)
		levels := make([]int64, n)
		for i := range levels {
			low, high := code[i/8]>>(i%8)&1, code[((planes(dimension)-1)*n+i)/8]>>(i%8)&1
			levels[i] = int64(5*low + 10*high)
		}
		got, want := codeQuery(dimension), newQuery(levels, planes(dimension))
		got.setCode(code)
		if !slices.Equal(got.planes, want.planes) || !bytes.Equal(got.weights, want.weights) || got.offset != want.offset {
			t.Errorf("dimension %d: %+v, want %+v", dimension, got, want)
		}
	}
}

// Stored centres must put each code in the same list in every binary and on every processor.
func TestCentres_MatchTheirFixture(t *testing.T) {
	t.Parallel()
	const wantLists = 0x9da8c49e
	const fixture = "0108000200f40100001d020000020005000100020005000700090095aea2a1d5aeef572a3cc30ec351aac300cff300444160054ea2d012" +
		"ff3cc7ffe3ff05cb00790d012477a78fa800f45b4969585069965fa43cc71e01b5863a4104aa52b4d6d75c5ebe695dad77a4ee004d9d36" +
		"7417b2b81ab2c2ada13c4da77c7a5a240195aea2a1d5aeef572a3cc30ec351aac380b9f900444160054ea2d012ff3cc7ffe3ff05cb6851" +
		"190141c0c5b16e08577d317d1b50898675a299c203012017cb00e32497714d69740f68925d8e3f1f19016da1ae6465b11e5cc86b58da39" +
		"16eaa5400f0c0199c6fd11b2a06d379697184e9c6956ac2ab3fb00452060f5debc10b8f6d75e5a266b59a58a1f10012599be84c6e1ed5c" +
		"12c625213c08b73a272e060185b93baf36a5a810fac2acf01d5fa27c51660a01"
	codes := sampleCodes(8, 500)
	b, err := hex.DecodeString(fixture)
	if err != nil {
		t.Fatal(err)
	}
	c, err := DecodeCentres(b)
	if err != nil || !bytes.Equal(c.Append(nil), b) {
		t.Fatalf("%+v, %v", c, err)
	}
	var lists []byte
	a := c.NewAssigner()
	for code := range slices.Chunk(codes, CodeBytes(8)) {
		lists = append(lists, byte(a.List(code)))
	}
	if got := crc32.ChecksumIEEE(lists); got != wantLists {
		t.Errorf("the lists have the checksum %#x, want %#x", got, wantLists)
	}
	for n := range b {
		if _, err := DecodeCentres(b[:n]); err == nil {
			t.Errorf("the first %d bytes are accepted", n)
		}
	}
}

func TestTrain_WithEqualCodes(t *testing.T) {
	t.Parallel()
	code := sampleCodes(40, 1)
	c, err := Train(t.Context(), slices.Repeat(code, 500), 40, 10)
	if err == nil {
		c, err = DecodeCentres(c.Append(nil))
	}
	if err != nil {
		t.Fatal(err)
	}
	if fit := c.FitOf(code); c.Lists() != 10 || fit < FitOne*9/10 {
		t.Errorf("%d lists with a fit of %d", c.Lists(), fit)
	}
}

func TestCeiling_IsRarelyExceededAndNotFarAbove(t *testing.T) {
	t.Parallel()
	for dimension, room := range map[int]float64{64: 0.23, 384: 0.08, 768: 0.11} {
		space, above, gaps := vectortest.NewSpace(dimension), 0, 0.0
		const n = 100
		var vectors, codes [n][]byte
		for i := range n {
			vectors[i] = vectortest.Bytes(space.Vector(i))
			codes[i], _ = Encode(nil, vectors[i])
		}
		for _, v := range vectors {
			q, _ := NewQuery(v)
			angles := NewAngles(v)
			for i, other := range vectors {
				gap := q.Ceiling(q.Estimate(codes[i]), dimension) - angles.Cosine(other)
				gaps += gap
				if gap < 0 {
					above++
				}
			}
		}
		if above > 10 || gaps/(n*n) > room {
			t.Errorf("dimension %d: %d of %d cosines are above their ceilings, which are %.3f higher on average", dimension, above, n*n, gaps/(n*n))
		}
	}
}

// The list of a code depends on the order of equally near groups, so that order never changes.
func TestFirstHighest_RepeatsHighest(t *testing.T) {
	t.Parallel()
	estimates := []int64{3, -1, 7, 3, 7, 0, 3, 9, -1, 7}
	left := slices.Clone(estimates)
	var want []int
	for n := 1; n <= len(estimates); n++ {
		at := highest(left)
		left[at] = -2
		want = append(want, at)
		if got := firstHighest(nil, estimates, n); !slices.Equal(got, want) {
			t.Errorf("the %d highest are at %v, want %v", n, got, want)
		}
	}
}
