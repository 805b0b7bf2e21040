package vector

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/cpu"
	"pgregory.net/rapid"
)

// Members with different processors must agree, so the kernel of this one is compared with Estimate, on any bytes.
func TestAbove_HasTheEstimatesOfThePortableCode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		dimension := rapid.OneOf(rapid.IntRange(1, 600), rapid.SampledFrom([]int{64, 128, 256, 384, 511, 512, 1536, 4096})).Draw(t, "dimension")
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		v := make([]float32, dimension)
		for i := range v {
			v[i] = float32(random.NormFloat64())
		}
		q, _ := NewQuery(encoded(v))
		size := CodeBytes(dimension)
		var block []byte
		for _, place := range random.Perm(BlockItems)[:rapid.IntRange(0, BlockItems).Draw(t, "codes")] {
			code := make([]byte, size)
			for i := range code {
				code[i] = byte(random.Uint32())
			}
			block = Put(block, place, code)
		}
		least := rapid.SampledFrom([]int64{math.MinInt64, 0}).Draw(t, "least")
		var got, want [][2]int64
		for place, code := range Codes(block, size) {
			if estimate := q.Estimate(code); estimate > least {
				want = append(want, [2]int64{int64(place), estimate})
			}
		}
		for place, estimate := range q.Above(block, &least) {
			got = append(got, [2]int64{int64(place), estimate})
		}
		if !slices.Equal(got, want) {
			t.Fatalf("places and estimates are %v, want %v", got, want)
		}
	})
}

func TestEstimates_DoNotOverflowAtTheHighestLevels(t *testing.T) {
	for _, dimension := range []int{64, 511, 4096, 16384, 32768, 65536} {
		for _, level := range []int64{0, 1<<queryPlanes - 1} {
			q := newQuery(slices.Repeat([]int64{level}, padded(dimension)), planes(dimension))
			codes := bytes.Repeat([]byte{0xff}, 3*CodeBytes(dimension))
			got := make([]int64, 3)
			q.Estimates(got, codes)
			if want := slices.Repeat([]int64{q.Estimate(codes)}, 3); !slices.Equal(got, want) {
				t.Errorf("dimension %d, level %d: the estimates are %v, want %v", dimension, level, got, want)
			}
		}
	}
}

// Without this test, a kernel that leaves all codes to the portable code would pass the others.
func TestEstimates_UseTheKernelOfTheProcessor(t *testing.T) {
	if runtime.GOARCH != "arm64" && !cpu.X86.HasAVX2 {
		t.Skip("this processor has no kernel")
	}
	for _, dimension := range []int{65, 256, 384, 512, 4096} {
		codes := make([]byte, BlockItems*CodeBytes(dimension))
		if n := codeQuery(dimension).accelerated(make([]int64, BlockItems), codes); n < BlockItems-1 {
			t.Errorf("dimension %d: the kernel estimates %d of %d codes", dimension, n, BlockItems)
		}
	}
}

func TestAngles_AreTheCosinesBitForBit(t *testing.T) {
	all := append(clustered(30, 100), encoded(make([]float32, 100)))
	for i, a := range all {
		angles := NewAngles(a)
		for j, b := range all {
			if got, want := angles.Cosine(b), Cosine(a, b); math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("the cosine of vectors %d and %d is %v, want %v", i, j, got, want)
			}
		}
	}
}

func fullBlock(dimension int) (q *Query, block []byte) {
	vectors := clustered(BlockItems, dimension)
	for place, v := range vectors {
		code, _ := Encode(nil, v)
		block = Put(block, place, code)
	}
	q, _ = NewQuery(vectors[0])
	return q, block
}

func TestAbove_SeesARaisedBoundAndAllocatesNothing(t *testing.T) {
	q, block := fullBlock(384)
	calls := 0
	allocations := testing.AllocsPerRun(1, func() {
		least := int64(math.MinInt64)
		calls = 0
		for _, estimate := range q.Above(block, &least) {
			least = estimate // of the query itself, which is first
			calls++
		}
	})
	if calls != 1 || allocations != 0 {
		t.Errorf("%d calls and %v allocations, want 1 and 0", calls, allocations)
	}
}

func BenchmarkBlock(b *testing.B) {
	for _, dimension := range []int{128, 384, 1536} {
		q, block := fullBlock(dimension)
		b.Run(fmt.Sprint("kernel/", dimension), func(b *testing.B) {
			least := int64(math.MaxInt64)
			for b.Loop() {
				for range q.Above(block, &least) {
				}
			}
		})
		b.Run(fmt.Sprint("portable/", dimension), func(b *testing.B) {
			for b.Loop() {
				for _, code := range Codes(block, CodeBytes(dimension)) {
					q.Estimate(code)
				}
			}
		})
	}
}
