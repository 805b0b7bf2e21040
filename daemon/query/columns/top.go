package columns

import (
	"bytes"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

const (
	// MaxPopular is the number of items that count as popular in a search.
	MaxPopular = 2000
	// TopItems is the maximum length of Scores.Top. It includes slack for deleted items, so that the ranking
	// rarely has to be reread.
	TopItems = MaxPopular + MaxPopular/4
	// placeBytes is the approximate size of a Place.
	placeBytes = 112
)

// Place is an entry in the popularity ranking.
type Place struct {
	Rank   entity.Mass
	Number uint32 // 0 if the item has no number

	idAt int32 // offset of the id in key
	key  []byte
}

// ID returns the id of the item. The caller must not change it.
func (p *Place) ID() []byte { return p.key[p.idAt:] }

// placeOf decodes a rank key and its value. It retains key.
func placeOf(key, value []byte) (Place, error) {
	rank, id, err := entity.ParseRankKey(key)
	if err != nil {
		return Place{}, err
	}
	number, err := entity.ParseRankValue(value)
	return Place{Rank: rank, Number: number, idAt: int32(len(key) - len(id)), key: key}, err
}

// top is the summary of the first rank keys of a collection.
type top struct {
	places []*Place // at most TopItems
	upper  []byte   // places contains every key below upper
	all    bool     // no key follows
}

func (t *top) end() []byte { return t.upper }
func (t *top) bytes() int  { return placeBytes * len(t.places) }

// trim cuts t down to TopItems.
func (t *top) trim() {
	if len(t.places) > TopItems {
		t.upper = t.places[TopItems].key
		t.places = t.places[:TopItems]
		t.all = false
	}
}

func (t *top) with(edits []edit) (*top, bool, error) {
	next := *t
	next.places = append(make([]*Place, 0, len(t.places)+len(edits)), t.places...)
	for _, e := range edits {
		if bytes.Compare(e.Key, t.upper) >= 0 {
			continue
		}
		at, found := slices.BinarySearchFunc(next.places, e.Key, func(p *Place, key []byte) int { return bytes.Compare(p.key, key) })
		if found {
			next.places = slices.Delete(next.places, at, at+1)
		}
		if e.Op == state.OpDelete {
			continue
		}

		p, err := placeOf(e.Key, e.Value)
		if err != nil {
			return nil, false, err
		}
		next.places = slices.Insert(next.places, at, &p)
	}
	next.trim()
	return &next, next.all || len(next.places) >= MaxPopular, nil
}

// Top returns the highest-ranked items, with ties broken by ascending id. It returns at least MaxPopular
// items if there are that many. The caller must not modify them.
func (sc *Scores) Top() []*Place {
	if sc.top != nil {
		return sc.top.places
	}

	lower, upper := entity.RankBounds(sc.columns.schema.ID)
	sc.top = follow(sc.columns, keyRange{lower, upper, 2 * TopItems}, "", func() (*top, error) {
		t := &top{upper: upper, all: true}
		err := sc.eachPlace(lower, func(p *Place) bool {
			kept := *p
			kept.key = bytes.Clone(p.key)
			t.places = append(t.places, &kept)
			return len(t.places) <= TopItems
		})
		t.trim()
		return t, err
	})
	if sc.top == nil {
		sc.top = &top{all: true}
	}
	return sc.top.places
}

// Ranking iterates over all items in the order of Top. A Place is valid until the next one. It stops if a read fails.
func (sc *Scores) Ranking(yield func(*Place) bool) {
	for _, p := range sc.Top() {
		if sc.columns.err != nil || !yield(p) {
			return
		}
	}
	if !sc.top.all {
		sc.columns.fail(sc.eachPlace(sc.top.upper, yield))
	}
}

// eachPlace calls do for each rank key, starting at from, until do returns false.
func (sc *Scores) eachPlace(from []byte, do func(*Place) bool) (err error) {
	_, upper := entity.RankBounds(sc.columns.schema.ID)
	it := sc.columns.view.Iter(from, upper)
	defer closing.Into(&err, it)
	var p Place
	for ok := it.First(); ok; ok = it.Next() {
		p, err = placeOf(it.Key(), it.Value())
		if err != nil || !do(&p) {
			return err
		}
	}
	return nil
}
