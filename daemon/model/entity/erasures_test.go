package entity_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func drawErasures(draw *rand.Rand) []entity.Erasure {
	all := make([]entity.Erasure, draw.IntN(12))
	for i := range all {
		all[i] = entity.Erasure{Salt: entity.Salt{byte(draw.IntN(2))}, User: entity.User{byte(draw.IntN(2))}}
		all[i].Collection = []string{"", "books", "films"}[draw.IntN(3)]
		all[i].Stamp = ident.Stamp(1 + draw.IntN(4))
		all[i].Private = all[i].Collection == "" && draw.IntN(2) == 0
	}
	return all
}

// Members compare their sets by digest, so the union must not depend on the order in which they learn of deletions.
func TestMergeErasures_IsCanonicalAndLosesNothing(t *testing.T) {
	t.Parallel()
	draw := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		a := drawErasures(draw)
		b := drawErasures(draw)
		merged := entity.MergeErasures(a, b)
		if other := entity.MergeErasures(entity.MergeErasures(b), entity.MergeErasures(a), b); !slices.Equal(merged, other) {
			t.Fatalf("%v and %v merge to %v or %v", a, b, merged, other)
		}

		for _, e := range slices.Concat(a, b) {
			if merged.Of(e.Salt, e.User).In(&entity.Collection{Name: e.Collection}) < e.Stamp {
				t.Fatalf("%v lacks %v", merged, e)
			}
		}

		known := entity.MergeErasures(a)
		if rest := merged.Without(known); !slices.Equal(entity.MergeErasures(known, rest), merged) || len(known.Without(merged)) > 0 {
			t.Fatalf("%v without %v is %v", merged, known, rest)
		}
	}
}

func FuzzDecodeErasures(f *testing.F) {
	draw := rand.New(rand.NewPCG(3, 4))
	for range 5 {
		f.Add(entity.MergeErasures(drawErasures(draw)).Encode())
	}

	f.Fuzz(func(t *testing.T, encoded []byte) {
		set, err := entity.DecodeErasures(encoded)
		if err != nil {
			return
		}
		if again, err := entity.DecodeErasures(set.Encode()); err != nil || !slices.Equal(again, set) {
			t.Errorf("%v comes back as %v, %v", set, again, err)
		}
	})
}
