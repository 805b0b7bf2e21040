package column

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/filter/value"
)

// keys are few and have dots, so that different members often have the same path.
var keys = []string{"a", "b", "", "a.b", "a.", "b.a", "a.b.a", "q\""}

func anyObject(rng *rand.Rand, depth int) map[string]any {
	object := map[string]any{}
	for range rng.IntN(5) {
		object[keys[rng.IntN(len(keys))]] = anyValue(rng, depth+1)
	}
	return object
}

func anyValue(rng *rand.Rand, depth int) any {
	switch draw := rng.IntN(7); {
	case draw < 2 && depth < 4:
		return anyObject(rng, depth)
	case draw < 4 && depth < 4:
		return []any{anyValue(rng, depth+1), anyValue(rng, depth+1)}
	}
	return []any{nil, true, rng.IntN(4), fmt.Sprint(rng.IntN(4))}[rng.IntN(4)]
}

// pathsOf returns all paths of up to so many keys.
func pathsOf(length int) []string {
	paths := slices.Clone(keys)
	if length > 1 {
		for _, rest := range pathsOf(length - 1) {
			for _, key := range keys {
				paths = append(paths, key+"."+rest)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func attrsOf(t *rapid.T, object map[string]any) []byte {
	attrs, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	return attrs
}

// distinctAt returns the values that a filter finds at a path, ascending.
func distinctAt(attrs []byte, path string) (values []string) {
	for raw := range filter.Values(attrs, path) {
		values = append(values, string(raw))
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func TestSplit_FindsWhatAFilterFindsAtEachPath(t *testing.T) {
	t.Parallel()
	all := pathsOf(4)
	var p paths
	var maker cellMaker
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		for range 5 {
			attrs := attrsOf(t, anyObject(rng, 0))
			p.split(nil, attrs)
			nodes := p.inOrderOfAdmission()
			got := map[ID][]string{}
			for _, at := range nodes {
				cell, _ := maker.cellAt(&p, at)
				for _, raw := range cell {
					got[p.column(at)] = append(got[p.column(at)], string(raw))
				}
				slices.Sort(got[p.column(at)])
			}

			signatures := blockWith(t, Signatures(0), appendSignature(nil, 7, &p, nodes))
			want := map[ID][]string{}
			for _, path := range all {
				values := distinctAt(attrs, path)
				if len(values) == 0 {
					continue
				}
				want[Of(path)] = values
				if SourceOf(path).Candidates(signatures, &Bits{1}) == (Bits{}) {
					t.Fatalf("the signature of %s lacks the path %q", attrs, path)
				}
			}
			if !maps.EqualFunc(got, want, slices.Equal) {
				t.Fatalf("%s has the cells %q, want %q", attrs, slices.Collect(maps.Values(got)), slices.Collect(maps.Values(want)))
			}
		}
	})
}

// blockWith returns a block whose first item has one value.
func blockWith(t interface{ Fatal(...any) }, column ID, value []byte) *Block {
	var e encoder
	e.add(column, 0, [][]byte{value})
	segment, _ := e.finish(nil)
	b := &Block{}
	if err := b.extend(segment); err != nil {
		t.Fatal(err)
	}
	return b
}

// The changed columns become part of the replicated state, so members of all releases must find the same ones.
func TestCompare_FindsThePathsWhoseSetsOfValuesDiffer(t *testing.T) {
	t.Parallel()
	all := pathsOf(4)
	var b builder
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		was := anyObject(rng, 0)
		is := maps.Clone(was)
		maps.Copy(is, anyObject(rng, 0))
		paths := append(slices.Clone(all), "list", entity.SKUAttribute)
		for _, object := range []map[string]any{was, is} {
			object["list"] = append(rng.Perm(5+rng.IntN(2)), 1, rng.IntN(5))
			object[entity.SKUAttribute] = rng.IntN(2)
		}
		for i := range rng.IntN(3) * rng.IntN(2*maxTags) {
			is[fmt.Sprint("k", i)] = i
			paths = append(paths, fmt.Sprint("k", i))
		}
		before, after := &entity.Item{Attrs: attrsOf(t, was)}, &entity.Item{Attrs: attrsOf(t, is)}

		var want []ID
		for _, path := range paths {
			if !slices.Equal(distinctAt(before.Attrs, path), distinctAt(after.Attrs, path)) {
				want = append(want, Of(path))
			}
		}
		slices.SortFunc(want, ID.compare)

		b.compare(before, after)
		got, sku := b.changedColumns(), Of(entity.SKUAttribute)
		earlier := NoChanges().With(Of("a"))
		if !bytes.Equal(earlier.With(got...), earlier.With(want...)) || slices.Contains(got, sku) != slices.Contains(want, sku) {
			t.Fatalf("from %s to %s, the columns %x change, want %x", before.Attrs, after.Attrs, got, want)
		}
	})
}

func TestCut_KeepsTheOrderOfValuesUnlessItMakesThemEqual(t *testing.T) {
	t.Parallel()
	pieces := []string{"a", "b", "1", "0", "\n", "\x01", "\"", "\\", "é", "e", "Z"}
	beginnings := []string{strings.Repeat("a", 250), strings.Repeat("1", 250), strings.Repeat("\n", 124), "2020-01-01T00:00:00." + strings.Repeat("0", 230)}
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		var whole, stored [][]byte
		for range 40 {
			text := beginnings[rng.IntN(len(beginnings))]
			for range rng.IntN(16) {
				text += pieces[rng.IntN(1+rng.IntN(len(pieces)))]
			}
			raw := entity.AppendString(nil, text)
			short, ok := cut(raw)
			if !ok {
				short = raw // as in a derived block
			}
			if !json.Valid(bytes.ToValidUTF8(short, nil)) || value.Abbreviate(short) != value.Abbreviate(raw) {
				t.Fatalf("%s is cut to %s", raw, short)
			}
			whole = append(whole, raw)
			stored = append(stored, short)
		}

		for i := range whole {
			for j := range whole {
				undecided := MayBeCut(stored[i]) && bytes.Equal(stored[i], stored[j])
				if !undecided && value.Compare(stored[i], stored[j]) != value.Compare(whole[i], whole[j]) {
					t.Fatalf("%s and %s compare differently when they are cut", whole[i], whole[j])
				}
			}
		}
	})
}

// Signatures are stored, so these bytes must never change.
func TestSignature_Format(t *testing.T) {
	t.Parallel()
	var p paths
	p.split(nil, []byte(`{"price":1,"ratings":{"ann":5}}`))
	if got, want := fmt.Sprintf("%x", appendSignature(nil, 7, &p, p.inOrderOfAdmission())), "07000000000000005011200818020808"; got != want {
		t.Errorf("the signature is %s, want %s", got, want)
	}
}

func TestSignature_RarelyHasAnotherPath(t *testing.T) {
	t.Parallel()
	attrs := []byte(`{"ratings":{"u":1`)
	for user := range 2000 {
		attrs = fmt.Appendf(attrs, `,"u%d":1`, user)
	}
	var p paths
	p.split(nil, append(attrs, "}}"...))
	signatures := blockWith(t, Signatures(0), appendSignature(nil, 7, &p, p.inOrderOfAdmission()))

	const others = 50_000
	found := 0
	for user := range others {
		if SourceOf(fmt.Sprint("ratings.u", 2000+user)).Candidates(signatures, &Bits{1}) != (Bits{}) {
			found++
		}
	}
	if found > others/1000 {
		t.Errorf("the signature may have %d of %d other paths", found, others)
	}
}

// Attributes that are not in canonical form give any cells, but no panic.
func FuzzSplit(f *testing.F) {
	f.Add([]byte(`{"a":{"b":[1,{"c":"\\\""},[],null]},"a.b":2,"e":{}}`), []byte(`{"a":[{"b":true}]}`))
	f.Add([]byte(`{"a`), []byte(`{"a":"`+strings.Repeat(`\u`, 200)+`"}`))
	f.Fuzz(func(t *testing.T, was, is []byte) {
		var b builder
		to := newChangedPlace(place{})
		to.directory = &directory{}
		b.create(to, 1, "i", &entity.Item{Attrs: was})
		b.compare(&entity.Item{Attrs: was}, &entity.Item{Attrs: is})
		b.update(to, 1)
		if b.compare(&entity.Item{Attrs: is}, &entity.Item{Attrs: is}); len(b.changed) > 0 {
			t.Fatalf("%q differs from itself", is)
		}
	})
}

// Changes is part of the replicated state, so these bytes must never change.
func TestChanges_Format(t *testing.T) {
	t.Parallel()
	changes := NoChanges().With(Of("price"), Words, Of("price"))
	if got, want := fmt.Sprintf("%x", changes), "015c36e19600000003"; got != want {
		t.Errorf("the changes are %s, want %s", got, want)
	}
	if !changes.Has(Words) || changes.Has(Of("title")) || changes.Has(IDs) {
		t.Errorf("%x has the wrong columns", changes)
	}

	many := NoChanges()
	for i := range 2 * maxTags {
		changes = changes.With(Of(fmt.Sprint(i)))
		many = many.With(Of(fmt.Sprint(i)))
	}
	if !many.Has(Of("title")) || many.Has(Words) || many.Has(IDs) {
		t.Errorf("too many attributes give %x, which must stand for all attributes and nothing else", many)
	}
	for _, reworded := range []Changes{changes, many.With(Words)} {
		if got, want := fmt.Sprintf("%x", reworded), "010000000400000003"; got != want {
			t.Errorf("too many attributes and the words give %s, want %s", got, want)
		}
	}
}

func valuesIn(b *Block) (all [][]string) {
	for offset := range uint32(BlockItems) {
		var values []string
		for _, code := range b.Codes(offset) {
			values = append(values, string(b.Value(code)))
		}
		all = append(all, values)
	}
	return all
}

// A record is refused, or gives a block that can be read and rewritten.
func FuzzBlock(f *testing.F) {
	var e encoder
	e.add(Of("a"), 3, [][]byte{[]byte("1"), []byte(`"a"`)})
	e.add(Of("a"), BlockItems-1, reference)
	record, bounds := e.finish(nil)
	e.add(Of("a"), 3, nil)
	record, _ = e.finish(record)
	f.Add(record)
	f.Add(appendEntry(nil, 5, bounds))

	f.Fuzz(func(t *testing.T, record []byte) {
		var g Group
		_ = g.Widen(record) // It must not panic.

		var b, again Block
		if b.extend(record) != nil {
			return
		}
		var e encoder
		e.addBlock(&b, &Bits{})
		segment, _ := e.finish(nil)
		if err := again.extend(segment); err != nil || !slices.EqualFunc(valuesIn(&b), valuesIn(&again), slices.Equal) {
			t.Fatalf("the rewritten block differs; error %v", err)
		}
	})
}
