package apply

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// interactions is the part of the replicated state that says how the interactions of users are stored.
type interactions struct {
	salt        entity.Salt // zero: there were no interactions yet
	generations map[entity.CollectionID]*generations
}

// generations are the Generations of a collection.
type generations struct {
	entity.Generations
	sum state.Sum // of the pair in the store; zero: there is none

	// changed reports that the pair must be written, advanced that older generations must be deleted.
	changed, advanced bool
}

func (m *Machine) loadInteractions(view *state.View) (err error) {
	if m.interactions.salt, _, err = Salt(view); err != nil {
		return err
	}
	m.interactions.generations = map[entity.CollectionID]*generations{}
	var summer state.Summer
	lower, upper := entity.GenerationsBounds()
	return view.Scan(lower, upper, func(key, value []byte) error {
		stored, err := entity.DecodeGenerations(value)
		m.interactions.generations[entity.CollectionOf(key)] = &generations{Generations: stored, sum: summer.Pair(key, value)}
		return err
	})
}

// retention returns that of a collection that is created now.
func (m *Machine) retention(halfLife time.Duration) time.Duration {
	if !m.features.Has(ident.CapLasting) {
		return 0
	}
	return entity.DefaultRetention(halfLife)
}

// userKey identifies the record of a user's interactions in one generation.
type userKey struct {
	collection entity.CollectionID
	generation uint32
	user       entity.User
}

// userItems is the record of a user's interactions, which is not written to the store yet.
type userItems struct {
	// read reports that was is known. Otherwise now has only arrivals, which are appended to whatever the store has.
	read bool
	was  []byte // the record in the store; nil: there is none
	now  []byte // the record to be written; nil: none
}

// mergeOneIn is how many arrivals the record of a user gets, on average, until they are merged into it. Fewer would rewrite the 20 kB
// of an active user more often, and more would leave more work to each reader. It is part of the format: members must agree on it.
const mergeOneIn = 64

// mergesAt reports whether the record of a user is merged after record seq of the entry at index. Counting the arrivals would take
// the read that they are there to save, so the decision is pseudo-random. It does not depend on how entries are batched.
func mergesAt(user entity.User, index, seq uint64) bool {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	x := (binary.LittleEndian.Uint64(user[:]) ^ index) * odd
	x = (x ^ x>>32 ^ seq) * odd
	x = (x ^ x>>32) * odd
	return x>>32%mergeOneIn == 0
}

// timed reports whether the interactions of the current entry are stored with times, meanings and aliases, and its signals
// count as recent ones.
func (w *writer) timed(c *entity.Collection) bool {
	if c.Sharded {
		return c.TimedFrom != 0 && w.id.Index >= c.TimedFrom
	}
	return w.m.features.Has(ident.CapFinding)
}

// counted reports whether the interactions of the current entry count repeats.
func (w *writer) counted(c *entity.Collection) bool {
	if c.Sharded {
		return c.CountedFrom != 0 && w.id.Index >= c.CountedFrom
	}
	return w.m.features.Has(ident.CapRepeats)
}

// beginTimes makes timed and counted true in the copies of a sharded collection from the current entry on, if the log allows it.
func (w *writer) beginTimes(c *entity.Collection) {
	if c.TimedFrom == 0 && w.m.features.Has(ident.CapFinding) {
		c.TimedFrom = w.id.Index
		w.changed(c)
	}
	if c.CountedFrom == 0 && w.m.features.Has(ident.CapRepeats) {
		c.CountedFrom = w.id.Index
		w.changed(c)
	}
}

// identify returns what stands for the item of r in the records of interactions; 0: nothing does.
func (w *writer) identify(c *entity.Collection, r *cachedRow) (item uint32, err error) {
	if w.timed(c) {
		err = w.alias(r)
	}
	return cmp.Or(r.row.Alias, r.row.Number), err
}

// interact records that a user has sent a signal of type typ for the item of r.
func (w *writer) interact(c *entity.Collection, typ int, s command.Signal, r *cachedRow) error {
	item, err := w.identify(c, r)
	if err != nil || item == 0 {
		return err
	}
	x := entity.Interaction{Item: item, At: w.observedAt(s), Meaning: c.Meaning(typ)}
	return w.remind(c, userKey{c.ID, w.generation(c), w.salt().User(s.User)}, x)
}

// remind adds an interaction to the record of a user.
func (w *writer) remind(c *entity.Collection, key userKey, x entity.Interaction) error {
	if w.timed(c) {
		return w.arrive(c, key, x)
	}
	u, err := w.itemsOf(key)
	if err != nil {
		return err
	}
	most := entity.FormerInteractions
	if c.Sharded || w.m.features.Has(ident.CapInteractions) { // a copy does not store the features of the log
		most = entity.MaxInteractions
	}
	if next, changed := entity.Interact(u.now, x.Item, most); changed {
		w.setItems(key, userItems{read: true, was: u.was, now: next})
	}
	return nil
}

// arrive is remind for records with times.
func (w *writer) arrive(c *entity.Collection, key userKey, x entity.Interaction) (err error) {
	merges := mergesAt(key.user, w.id.Index, w.seq)
	var u userItems
	if !merges {
		u, _ = w.users.get(key)
	} else if u, err = w.itemsOf(key); err != nil {
		return err
	}
	// After deleteInteractions a generation is in use before its time.
	began := c.GenerationBegin(min(key.generation, c.Generation(w.stamp.Millis())))
	if w.counted(c) {
		u.now = entity.AppendCountedArrival(u.now, x, began)
	} else {
		u.now = entity.AppendArrival(u.now, x, began)
	}
	if merges {
		if u.now, err = entity.MergeArrivals(u.now); err != nil {
			return err
		}
	}
	w.setItems(key, u)
	return nil
}

// salt returns the salt of the cluster, which it makes from the random incarnations of the members at the first use.
func (t *txn) salt() entity.Salt {
	if t.m.interactions.salt == (entity.Salt{}) {
		var random []byte
		for _, i := range sorted(t.m.outboxes.members) {
			random = append(random, i[:]...)
		}
		t.m.interactions.salt = entity.MakeSalt(random)
		t.salted = true
	}
	return t.m.interactions.salt
}

// generation returns the current generation of a collection's interactions.
func (t *txn) generation(c *entity.Collection) uint32 {
	now := c.Generation(t.pos.Stamp.Millis())
	g, ok := t.m.interactions.generations[c.ID]
	if !ok {
		g = &generations{Generations: entity.Generations{Current: now}}
		t.m.interactions.generations[c.ID] = g
	}
	if now > g.Current {
		t.advance(c.ID, g, now)
	}
	return g.Current
}

func (t *txn) advance(c entity.CollectionID, g *generations, current uint32) {
	for _, sum := range g.Advance(current) {
		t.digest.drop(entity.SumInteractions, sum)
	}
	t.changedGenerations(c, g)
	g.advanced = true
}

// deleteInteractions deletes all interactions of a collection: it skips two generations.
func (t *txn) deleteInteractions(c entity.CollectionID) {
	if g, ok := t.m.interactions.generations[c]; ok {
		t.advance(c, g, g.Current+2)
	}
}

func (t *txn) changedGenerations(c entity.CollectionID, g *generations) {
	if !g.changed {
		g.changed = true
		t.generations = append(t.generations, c)
	}
}

// itemsOf returns the whole record of a user's interactions in one generation.
func (t *txn) itemsOf(key userKey) (userItems, error) {
	u, _ := t.users.get(key)
	if u.read {
		return u, nil
	}
	t.key = entity.AppendInteractionsKey(t.key[:0], key.collection, key.generation, key.user)
	record, _, err := t.m.store.Get(t.key)
	if err != nil {
		return userItems{}, fmt.Errorf("read the interactions of a user: %w", err)
	}
	// Appending to now leaves the bytes of was as they are.
	return userItems{read: true, was: record, now: append(record, u.now...)}, nil
}

func (t *txn) setItems(key userKey, u userItems) {
	t.users.set(key, u)
	t.changedGenerations(key.collection, t.m.interactions.generations[key.collection])
}

// commitInteractions writes the changed interactions, and deletes generations as a whole.
func (t *txn) commitInteractions() error {
	if t.salted {
		if err := t.putOver(entity.SaltKey(), t.m.interactions.salt[:]); err != nil {
			return err
		}
	}
	for _, c := range t.generations {
		if g := t.m.interactions.generations[c]; g.advanced {
			t.batch.DeleteRange(entity.InteractionsBounds(c, 0, g.Current-1)) // Current is above another one
		}
	}
	for i := range t.users.pairs {
		p := &t.users.pairs[i]
		g := t.m.interactions.generations[p.key.collection]
		sum := &g.Now
		if p.key.generation != g.Current {
			if sum = &g.Earlier; p.key.generation+1 != g.Current {
				continue // deleted as a whole
			}
		}
		t.key = entity.AppendInteractionsKey(t.key[:0], p.key.collection, p.key.generation, p.key.user)
		var was, is state.Sum
		if p.value.was != nil {
			was = t.pair(t.key, p.value.was)
		}
		switch {
		case !p.value.read:
			t.batch.Append(t.key, p.value.now)
			is = t.pair(t.key, p.value.now)
			t.digest.replace(t.key, state.Sum{}, is)
		case p.value.now != nil:
			is = t.put(t.key, p.value.now, was)
		default:
			t.delete(t.key, was)
		}
		*sum = state.Sum(*sum).Minus(was).Plus(is)
	}
	for _, c := range t.generations {
		g := t.m.interactions.generations[c]
		t.value = g.Append(t.value[:0])
		g.sum = t.put(entity.GenerationsKey(c), t.value, g.sum)
		g.changed, g.advanced = false, false
	}
	return nil
}

// Salt returns the salt with which the ids of users are hashed; false if the state has no interactions.
func Salt(view *state.View) (salt entity.Salt, ok bool, err error) {
	record, ok, err := view.Get(entity.SaltKey())
	if err != nil || !ok {
		return salt, false, err
	}
	salt, err = entity.DecodeSalt(record)
	return salt, true, err
}
