package panel

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/recommend"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/memory"
)

const (
	// maxChanges bounds watch.log. Reading a sample anew costs less than looking up half as many users.
	maxChanges = 2048
	// watchBytes is what a watch counts without its sample: a full log.
	watchBytes = maxChanges*32 + 1024
)

// cache holds the samples of one store. A commit only notes whom it changes. The next reader reads these users from its view, and
// makes a sample that shares all others with the former one. That works for an earlier view, too.
type cache struct {
	aliases byte // their table

	// account guards the rest, and the watches. Commits need it, so it is never held while the store is read.
	account  *memory.Account
	revision uint64 // of the last commit
	watches  map[entity.CollectionID]*watch
}

// watch has the newest sample of a collection, and the changes that may concern it.
type watch struct {
	// making is held while a sample is made, so that readers share the work. It guards the next three fields.
	making   sync.Mutex
	sample   *sample // nil: none yet
	revision uint64
	rent     int // members that readers had to read one by one since the last index was made

	// log has, in order, all changes after the revision since: of the users up to the position reach, and of aliases. In a large
	// collection, nearly all signals are from other users.
	log          []change
	since, reach uint64

	entry memory.Entry
}

// change is a write of the interactions of a user or, with isBlock, of a block of aliases.
type change struct {
	revision uint64
	user     entity.User
	block    uint32
	isBlock  bool
}

// changes are what may differ between two revisions.
type changes struct {
	users  []entity.User
	blocks map[uint32]bool
}

func newCache(account *memory.Account, revision uint64) *cache {
	return &cache{account: account, aliases: entity.AliasCountKey(0)[0], revision: revision, watches: map[entity.CollectionID]*watch{}}
}

// Committing implements state.Derived.
func (c *cache) Committing(revision uint64, writes iter.Seq[state.Write]) {
	c.account.Lock()
	defer c.account.Unlock()
	c.revision = revision
	if len(c.watches) == 0 {
		return
	}
	const blockKeyBytes = 1 + 4 + 4
	for write := range writes {
		key := write.Key
		if write.Op == state.OpDeleteRange {
			c.dropWithin(write)
		} else if collection, _, ok := entity.ParseInteractionsKey(key); ok {
			if w, user := c.watches[collection], entity.InteractionsUser(key); w != nil && position(user) <= w.reach {
				w.note(change{revision: revision, user: user})
			}
		} else if key[0] == c.aliases && len(key) == blockKeyBytes {
			w, block := c.watches[entity.CollectionID(binary.BigEndian.Uint32(key[1:]))], binary.BigEndian.Uint32(key[1+4:])
			if w != nil && block < entity.FirstAlias {
				w.note(change{revision: revision, block: block, isBlock: true})
			}
		}
	}
}

func (w *watch) note(x change) {
	if len(w.log) == maxChanges {
		w.since = max(w.since, w.log[maxChanges/2-1].revision)
		w.log = slices.Delete(w.log, 0, maxChanges/2)
	}
	w.log = append(w.log, x)
}

// dropWithin drops the watches of the collections that may have interactions or aliases in a deleted range.
func (c *cache) dropWithin(write state.Write) {
	for id, w := range c.watches {
		if write.DeletesWithin(entity.InteractionsBounds(id, 0, math.MaxUint32)) ||
			write.DeletesWithin(entity.AliasBlockKey(id, 0), entity.AliasBlockKey(id, entity.FirstAlias)) {
			w.entry.Drop()
		}
	}
}

// load returns the sample of the view.
func (p *Panel) load() (*sample, error) {
	c, err := state.CacheOf(p.view, memory.Samples, newCache)
	if err != nil {
		return nil, err
	}
	revision := p.view.Revision()
	w := c.use(p.c, revision)
	if w == nil {
		return p.build()
	}
	w.making.Lock()
	defer w.making.Unlock()
	var s *sample
	if changed, ok := c.between(p.c, w, revision); ok && slices.Equal(w.sample.generations, p.generations) {
		s, err = p.refresh(w.sample, changed)
	} else {
		s, err = p.build()
	}
	if err != nil || revision < w.revision {
		return s, err
	}
	// The index is made once its lack has cost as much as that. A sample that changes faster than it is read thus gets none.
	w.rent += s.cohort.Unindexed()
	if w.rent > recommend.IndexCost*len(s.users) {
		s = new(*s)
		s.cohort, w.rent = s.cohort.Indexed(), 0
	}
	w.revision = revision
	if s != w.sample {
		w.sample = s
		c.keep(p.c, w)
	}
	return s, nil
}

// use returns the watch of a collection, and begins one if there is none; nil: a sample of this revision cannot be kept.
func (c *cache) use(id entity.CollectionID, revision uint64) *watch {
	c.account.Lock()
	defer c.account.Unlock()
	w := c.watches[id]
	if w == nil {
		w = &watch{since: c.revision, reach: math.MaxUint64, entry: c.account.NewEntry(func() { delete(c.watches, id) })}
		c.watches[id] = w
		w.entry.Resize(watchBytes)
	}
	w.entry.Touch()
	if c.watches[id] != w || revision < w.since {
		return nil
	}
	return w
}

// between returns what separates the sample of w from a revision, which may be earlier; false: it is not known, or too much.
// REQUIRES: w.making held.
func (c *cache) between(id entity.CollectionID, w *watch, revision uint64) (changed changes, ok bool) {
	c.account.Lock()
	defer c.account.Unlock()
	from, to := min(w.revision, revision), max(w.revision, revision)
	if w.sample == nil || c.watches[id] != w || from < w.since || w.sample.reach() > w.reach {
		return changed, false
	}
	after := func(revision uint64) int {
		return sort.Search(len(w.log), func(i int) bool { return w.log[i].revision > revision })
	}
	log := w.log[after(from):after(to)]
	if len(log) > maxChanges/2 {
		return changed, false
	}
	for _, x := range log {
		if !x.isBlock {
			changed.users = append(changed.users, x.user)
			continue
		}
		if changed.blocks == nil {
			changed.blocks = map[uint32]bool{}
		}
		changed.blocks[x.block] = true
	}
	return changed, true
}

// keep adapts a watch to its new sample. REQUIRES: w.making held.
func (c *cache) keep(id entity.CollectionID, w *watch) {
	size, reach := w.sample.bytes(), w.sample.reach()
	c.account.Lock()
	defer c.account.Unlock()
	if c.watches[id] != w {
		return
	}
	// The sample moves on when users are deleted, so the watch reaches a little further.
	ahead := reach + min(reach/8, math.MaxUint64-reach)
	if reach > w.reach { // changes of its last users were not noted
		w.since, w.reach = c.revision, ahead
	}
	w.reach = min(w.reach, ahead)
	w.entry.Resize(watchBytes + size)
}
