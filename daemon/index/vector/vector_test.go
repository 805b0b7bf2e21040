package vector

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/testenv"
)

func encoded(v []float32) []byte {
	var b []byte
	for _, x := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return b
}

// clustered returns vectors around 200 centres, as those of similar items are.
func clustered(n, dimension int) [][]byte {
	r := rand.New(rand.NewPCG(7, 8))
	centres := make([][]float32, 200)
	for i := range centres {
		for range dimension {
			centres[i] = append(centres[i], float32(r.NormFloat64()))
		}
	}
	all := make([][]byte, n)
	for i := range all {
		v := slices.Clone(centres[r.IntN(len(centres))])
		for j := range v {
			v[j] += 0.7 * float32(r.NormFloat64())
		}
		all[i] = encoded(v)
	}
	return all
}

// best returns the numbers with the highest scores.
func best[S cmp.Ordered](n, most int, score func(i int) S) []int {
	scores := make([]S, n)
	order := make([]int, n)
	for i := range order {
		order[i], scores[i] = i, score(i)
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b)) })
	return order[:min(most, n)]
}

// The best 200 by estimate include nearly all of the best ten.
func TestEstimate_FindsTheBest(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ dimension, vectors int }{{32, 10_000}, {128, 10_000}, {768, 3000}} {
		t.Run(fmt.Sprint(tc.dimension), func(t *testing.T) {
			if tc.dimension > 32 {
				testenv.Slow(t)
			}
			t.Parallel()
			const queries = 20
			all := clustered(tc.vectors+queries, tc.dimension)
			codes := make([][]byte, tc.vectors)
			for i := range codes {
				codes[i], _ = Encode(nil, all[i])
				if len(codes[i]) != CodeBytes(tc.dimension) {
					t.Fatalf("a code has %d bytes, want %d", len(codes[i]), CodeBytes(tc.dimension))
				}
			}
			found := 0
			for _, v := range all[tc.vectors:] {
				q, _ := NewQuery(v)
				candidates := best(tc.vectors, 200, func(i int) int64 { return q.Estimate(codes[i]) })
				for _, i := range best(tc.vectors, 10, func(i int) float64 { return Cosine(v, all[i]) }) {
					if slices.Contains(candidates, i) {
						found++
					}
				}
			}
			recall := float64(found) / (10 * queries)
			t.Logf("recall@10 is %.3f", recall)
			if recall < 0.94 {
				t.Errorf("recall@10 is %.3f, want at least 0.94", recall)
			}
		})
	}
}

// Codes are stored, so they must never change.
func TestEncode_IsFrozen(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		v    []float32
		want string
	}{
		{[]float32{1, 2, 3}, "60c48cfa00c64105ff7967f56fbf90fa22812c01"},
		{[]float32{1e30, -1e-30, 5e29}, "193b7bf0741a3022f7d485f58bef45da48a93001"},
	} {
		code, ok := Encode(nil, encoded(tc.v))
		if got := hex.EncodeToString(code); !ok || got != tc.want {
			t.Errorf("code of %v: %s, want %s", tc.v, got, tc.want)
		}
	}
	if _, ok := Encode(nil, encoded([]float32{0, 0})); ok {
		t.Error("a vector of zeros has a code")
	}
}

func TestEncode_TakesEveryFloat(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		v := encoded(rapid.SliceOfN(rapid.Float32(), 1, 70).Draw(t, "v"))
		code, ok := Encode(nil, v)
		if !ok {
			return
		}
		if c := Cosine(v, v); math.Abs(c-1) > 1e-12 {
			t.Fatalf("cosine with itself is %g", c)
		}
		q, ok := NewQuery(v)
		if !ok || q.Estimate(code) <= 0 {
			t.Fatalf("estimate of its own code is not positive")
		}
	})
}

func TestBlock_MatchesAMap(t *testing.T) {
	t.Parallel()
	const size = 3
	rapid.Check(t, func(t *rapid.T) {
		var b []byte
		want := map[int][]byte{}
		for range rapid.IntRange(0, 60).Draw(t, "changes") {
			place := rapid.SampledFrom([]int{0, 1, 7, 63, 64, 65, 100, 127}).Draw(t, "place")
			if rapid.Bool().Draw(t, "remove") {
				b = Put(b, place, nil)
				delete(want, place)
			} else {
				code := rapid.SliceOfN(rapid.Byte(), size, size).Draw(t, "code")
				b = Put(b, place, code)
				want[place] = code
			}
			if err := CheckBlock(b, size); err != nil || (len(b) == 0) != (len(want) == 0) {
				t.Fatalf("block %x: %v", b, err)
			}
			n := 0
			for place, code := range Codes(b, size) {
				if n++; !bytes.Equal(code, want[place]) || !bytes.Equal(Code(b, place, size), code) {
					t.Fatalf("place %d has %x, want %x", place, code, want[place])
				}
			}
			if n != len(want) {
				t.Fatalf("%d codes, want %d", n, len(want))
			}
		}
	})
}

func BenchmarkEstimate(b *testing.B) {
	all := clustered(1000, 128)
	var block []byte
	for i, v := range all[:BlockItems] {
		code, _ := Encode(nil, v)
		block = Put(block, i, code)
	}
	q, _ := NewQuery(all[999])
	var sum int64
	for b.Loop() {
		for _, code := range Codes(block, CodeBytes(128)) {
			sum += q.Estimate(code)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/BlockItems, "ns/vector")
}

func BenchmarkEncode(b *testing.B) {
	v := clustered(1, 128)[0]
	for b.Loop() {
		Encode(nil, v)
	}
}
