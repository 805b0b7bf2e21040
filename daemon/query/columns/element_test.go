package columns

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/testenv"
)

type object = map[string]any

// shop draws products with variants, changes of them, and filters. It decides those filters on its own objects, so it shares no code
// with what it tests.
type shop struct {
	rng      *rand.Rand
	products map[string]object
	isOdd    bool // some products are beyond the limits of layouts and cells
}

func (s *shop) variant() object {
	v := object{}
	for _, name := range []string{"size", "stock", "id"} {
		switch s.rng.IntN(8) {
		case 0:
		case 1:
			v[name] = []any{s.rng.IntN(4), s.rng.IntN(4)}
		default:
			v[name] = s.rng.IntN(4)
		}
	}
	if s.rng.IntN(3) == 0 {
		v["options"] = []any{object{"size": s.rng.IntN(4)}, object{"size": s.rng.IntN(4), "stock": s.rng.IntN(4)}}[s.rng.IntN(2):]
	}
	return v
}

func (s *shop) product() object {
	variants := make([]any, s.rng.IntN(5))
	p := object{"size": s.rng.IntN(4)}
	odd := -1
	if s.isOdd {
		odd = s.rng.IntN(60)
	}

	switch odd {
	case 0:
		variants = make([]any, 60+s.rng.IntN(220))
	case 1:
		p["a.b"] = 1
	case 2, 3: // so many paths that those of the variants get no cells, or no entries
		many := object{}
		for i := range 600 {
			many[fmt.Sprint("k", i)] = object{"x": longText}
		}
		p["map"] = []any{many, many}[odd-2:]
	}
	for i := range variants {
		variants[i] = s.variant()
	}
	if odd == 4 {
		variants = append(variants, object{"stock": s.rng.Perm(700)}, 7, nil)
	}

	p["variants"] = variants
	if len(variants) == 1 && s.rng.IntN(2) == 0 {
		p["variants"] = variants[0]
	}
	return p
}

// change returns a write that often leaves the set of values at each path as it is.
func (s *shop) change(id string) command.Record {
	variants := objectsIn(s.products[id]["variants"])
	switch draw := s.rng.IntN(8); {
	case draw == 0:
		delete(s.products, id)
		return command.Delete{Collection: "default", ID: id}
	case draw == 1 || len(variants) < 2:
		s.products[id] = s.product()
	case draw == 2:
		variants[0]["stock"] = s.rng.IntN(4)
	case draw == 3:
		slices.Reverse(s.products[id]["variants"].([]any))
	default:
		name := []string{"size", "stock", "options"}[s.rng.IntN(3)]
		a, b := variants[0], variants[len(variants)-1]
		a[name], b[name] = b[name], a[name]
	}

	attrs, _ := json.Marshal(s.products[id]) // It has only numbers and texts.
	return command.Item{Collection: "default", ID: id, Attrs: attrs}
}

func flatten(v any) (all []any) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			all = append(all, flatten(element)...)
		}
	case []int:
		for _, n := range v {
			all = append(all, n)
		}
	default:
		all = []any{v}
	}
	return all
}

func objectsIn(v any) (objects []object) {
	for _, element := range flatten(v) {
		if o, ok := element.(object); ok {
			objects = append(objects, o)
		}
	}
	return objects
}

func valuesAt(o object, path string) (all []any) {
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		return flatten(o[key])
	}
	for _, inner := range objectsIn(o[key]) {
		all = append(all, valuesAt(inner, rest)...)
	}
	return all
}

// drawn is the text of a condition with its meaning.
type drawn struct {
	text  string
	holds func(object) bool
}

func (s *shop) maybeNegated(d drawn) drawn {
	if s.rng.IntN(4) > 0 {
		return d
	}
	return drawn{"-" + d.text, func(o object) bool { return !d.holds(o) }}
}

func (s *shop) simple(paths ...string) drawn {
	path, n, operator := paths[s.rng.IntN(len(paths))], 1+s.rng.IntN(2), []string{":", ">"}[s.rng.IntN(2)]
	return s.maybeNegated(drawn{fmt.Sprint(path, operator, n), func(o object) bool {
		return slices.ContainsFunc(valuesAt(o, path), func(v any) bool {
			number, ok := v.(int)
			return ok && (operator == ":" && number == n || operator == ">" && number > n)
		})
	}})
}

func (s *shop) onElement() drawn {
	path, paths := "variants", []string{"size", "stock", "id", "options.size"}
	if s.rng.IntN(4) == 0 {
		path, paths = "variants.options", paths[:2]
	}
	a, b := s.simple(paths...), s.simple(paths...)
	return s.maybeNegated(drawn{fmt.Sprintf("%s{%s, %s}", path, a.text, b.text), func(o object) bool {
		return slices.ContainsFunc(objectsIn(valuesAt(o, path)), func(e object) bool { return a.holds(e) && b.holds(e) })
	}})
}

func (s *shop) group() drawn {
	if s.rng.IntN(3) > 0 {
		return s.onElement()
	}
	a, b := s.onElement(), s.simple("size", "variants.stock")
	return drawn{a.text + " OR " + b.text, func(o object) bool { return a.holds(o) || b.holds(o) }}
}

func (s *shop) check(t *testing.T, c *Columns, d drawn) {
	t.Helper()
	f, err := filter.Parse(d.text)
	check(t, err)
	kept, test := c.Exists(), c.Test(f[0])
	c.Keep(f[0], kept)

	for n := range c.Exists().All() {
		product := s.products[c.ID(n)]
		if want := d.holds(product); kept.Has(n) != want || test(n) != want {
			t.Fatalf("%s is kept: %t, and holds: %t, for %.900v", d.text, kept.Has(n), test(n), fmt.Sprint(product["variants"]))
		}
	}
	check(t, c.Err())
}

func TestGroups_SelectWhatAPlainScanDoes(t *testing.T) {
	t.Parallel()
	for seed, size := range []struct{ items, steps int }{{8, 150}, {60, 60}, {60, 60}, {1500, 8}} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if size.items > 1000 {
				testenv.Slow(t)
			}
			t.Parallel()
			s := shop{rng: rand.New(rand.NewPCG(uint64(seed), 0)), products: map[string]object{}, isOdd: seed > 1}
			g := newGroup(t, 0)
			g.number()

			// The same groups are asked again, so that cached results must follow the changes.
			groups := make([]drawn, 25)
			for i := range groups {
				groups[i] = s.group()
			}
			for step := range size.steps {
				var records []command.Record
				for range []int{size.items, 1, 1, 1 + size.items/8}[step%4] {
					records = append(records, s.change(fmt.Sprint("i", s.rng.IntN(size.items))))
				}
				g.write(records...)

				c := g.columns(g.view())
				for _, d := range groups {
					s.check(t, c, d)
				}
			}
			check(t, apply.Scrub(g.view(), nil))
		})
	}
}

// The cost of a group rests on this: it reads columns, like its conditions.
func TestElement_OfAnOrdinaryProductIsDecidedWithoutTheItem(t *testing.T) {
	t.Parallel()
	s := shop{rng: rand.New(rand.NewPCG(1, 0)), products: map[string]object{}}
	g := newGroup(t, 0)
	g.number()
	for range 4 {
		var records []command.Record
		for i := range 300 {
			records = append(records, s.change(fmt.Sprint("i", i)))
		}
		g.write(records...)
	}

	c := g.columns(g.view())
	for range 50 {
		text := s.onElement().text
		f, err := filter.Parse(text)
		check(t, err)
		_, undecided := c.elementOf(f[0]).selectByLayouts(0)
		if existing := undecided.And(BitsOf(c.Exists(), 0)); existing != (column.Bits{}) {
			t.Errorf("%s needs %d items", text, existing.Len())
		}
	}
}
