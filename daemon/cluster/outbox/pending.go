package outbox

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

// index finds the records of stored operations. Its lists are only appended to and otherwise immutable, so readers
// use them without a copy.
type index struct {
	signals map[string]map[string][]signal // by collection, then item
	hides   map[string]map[string][]hide   // by collection, then user
}

func newIndex() index {
	return index{signals: map[string]map[string][]signal{}, hides: map[string]map[string][]hide{}}
}

// mark identifies the operation of a record.
type mark struct {
	ID
	key    *command.Key  // the idempotency key that decides whether the record counts; nil: it counts
	others []command.Key // that key with other secrets
}

type signal struct {
	mark
	query.Observation
}

type hide struct {
	mark
	item string
	entity.HardNeg
}

// records calls onSignal or onHide for every record of an operation.
func records(origin ident.Incarnation, o op, onSignal func(mark, command.Signal), onHide func(mark, command.HardNeg, entity.HardNeg)) {
	r := command.MakeRecords(o.Write)
	m := mark{ID: ID{Origin: origin, Seq: o.seq}}
	if key, ok := r.WriteKey(); ok {
		m.key = &key
		m.others = r.OtherWriteKeys()
	}
	for seq := entity.OperationSeq(o.seq) + 1; r.Next(); seq++ {
		own := m
		if key, ok := r.Key(); ok && own.key == nil {
			own.key = &key
			own.others = r.OtherKeys()
		}
		if r.Kind() == command.RecordSignal {
			onSignal(own, r.Signal())
		} else {
			h := r.HardNeg()
			onHide(own, h, entity.HardNeg{Hidden: h.Hide, Stamp: o.Stamp, Origin: origin, Seq: seq})
		}
	}
}

func (x *index) add(origin ident.Incarnation, o op) {
	records(origin, o, func(m mark, s command.Signal) {
		at := s.At
		if at == 0 {
			at = o.Stamp.Millis()
		}
		put(x.signals, s.Collection, s.Item, signal{m, query.Observation{Type: s.Type, Milli: s.Milli, At: at}})
	}, func(m mark, h command.HardNeg, neg entity.HardNeg) {
		put(x.hides, h.Collection, h.User, hide{m, h.Item, neg})
	})
}

func put[T any](table map[string]map[string][]T, collection, key string, v T) {
	in, ok := table[collection]
	if !ok {
		in = map[string][]T{}
		table[strings.Clone(collection)] = in
	}
	list, ok := in[key]
	if !ok {
		key = strings.Clone(key) // a substring would keep the whole operation in memory
	}
	in[key] = append(list, v)
}

// drop removes the records of ops, which are the first ones of a chain.
func (x *index) drop(origin ident.Incarnation, ops []op) {
	if len(ops) == 0 {
		return
	}
	type place struct{ collection, key string }
	signals, hides := map[place]bool{}, map[place]bool{}
	for _, o := range ops {
		records(origin, o, func(_ mark, s command.Signal) { signals[place{s.Collection, s.Item}] = true },
			func(_ mark, h command.HardNeg, _ entity.HardNeg) { hides[place{h.Collection, h.User}] = true })
	}
	last := ops[len(ops)-1].seq
	gone := func(m mark) bool { return m.Origin == origin && m.Seq <= last }
	for p := range signals {
		without(x.signals, p.collection, p.key, func(s signal) bool { return gone(s.mark) })
	}
	for p := range hides {
		without(x.hides, p.collection, p.key, func(h hide) bool { return gone(h.mark) })
	}
}

func without[T any](table map[string]map[string][]T, collection, key string, gone func(T) bool) {
	in := table[collection]
	if in[key] = slices.DeleteFunc(slices.Clone(in[key]), gone); len(in[key]) == 0 {
		delete(in, key)
	}
	if len(in) == 0 {
		delete(table, collection)
	}
}

// Pending holds records of stored operations, for a read. Get it before the view of the state that it is combined
// with: an operation that is delivered in between is then in both, and Beyond leaves it out.
type Pending struct {
	collection, user string

	signals map[string][]signal // by item
	hides   []hide
}

// OfItem returns the pending records of an item.
func (b *Box) OfItem(collection, item string) Pending {
	if b == nil || b.pending.Load() == 0 {
		return Pending{}
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	p := Pending{collection: collection, signals: map[string][]signal{}}
	if list := b.mu.index.signals[collection][item]; len(list) > 0 {
		p.signals[item] = list
	}
	return p
}

// OfFeed returns the pending records of a collection and the items that user hides in it; an empty user hides
// none.
func (b *Box) OfFeed(collection, user string) Pending {
	if b == nil || b.pending.Load() == 0 {
		return Pending{}
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	in := b.mu.index.signals[collection]
	p := Pending{collection: collection, user: user, signals: make(map[string][]signal, len(in))}
	maps.Copy(p.signals, in)
	if user != "" {
		p.hides = b.mu.index.hides[collection][user]
	}
	return p
}

// Beyond returns the part of p that the state does not contain yet, each operation and each idempotency key once. It leaves out
// the items that a user had hidden before being deleted.
func (p Pending) Beyond(g entity.Getter) (query.Pending, error) {
	if len(p.signals) == 0 && len(p.hides) == 0 {
		return query.Pending{}, nil
	}
	s := sieve{g: g, delivered: map[ident.Incarnation]uint64{}, keys: map[[16]byte]keyed{}}
	if record, ok := s.get(entity.CollectionKey(p.collection)); ok {
		s.collection, s.err = entity.DecodeCollection(p.collection, record)
	}
	var deleted ident.Stamp
	if len(p.hides) > 0 && s.err == nil {
		deleted, s.err = entity.DeletedAt(g, &s.collection, p.user)
	}

	var out query.Pending
	for item, list := range p.signals {
		var kept []query.Observation
		for _, x := range list {
			if s.counts(x.mark) {
				kept = append(kept, x.Observation)
			}
		}
		if len(kept) > 0 {
			if out.Signals == nil {
				out.Signals = make(map[string][]query.Observation, len(p.signals))
			}
			out.Signals[item] = kept
		}
	}
	for _, x := range p.hides {
		if x.Stamp <= deleted || !s.counts(x.mark) {
			continue
		}
		if out.Hides == nil {
			out.Hides = map[string]entity.HardNeg{}
		}
		neg := x.HardNeg
		if before, ok := out.Hides[x.item]; ok {
			neg = before.Merge(neg)
		}
		out.Hides[x.item] = neg
	}
	return out, s.err
}

// sieve separates records that a state already contains from those that it does not.
type sieve struct {
	g          entity.Getter
	collection entity.Collection
	delivered  map[ident.Incarnation]uint64 // cache of lookups
	keys       map[[16]byte]keyed           // keys seen so far, with the first operation that had each
	err        error                        // the first one
}

// counts reports whether a record must be added to the state.
func (s *sieve) counts(m mark) bool {
	done, ok := s.delivered[m.Origin]
	if !ok {
		done = s.deliveredOf(m.Origin)
		s.delivered[m.Origin] = done
	}
	if s.err != nil || m.Seq <= done {
		return false
	}
	if m.key == nil {
		return true
	}
	if first, ok := s.keys[m.key.Hash]; ok {
		return first.id == m.ID
	}
	if s.receipt(m.key.Hash) != nil || slices.ContainsFunc(m.others, s.hasRequest) {
		return false
	}
	s.keys[m.key.Hash] = keyed{id: m.ID, body: m.key.Body}
	return true
}

func (s *sieve) deliveredOf(origin ident.Incarnation) uint64 {
	record, ok := s.get(entity.AppendDeliveredKey(nil, origin))
	if !ok {
		return 0
	}
	d, err := entity.DecodeDelivered(record)
	s.note(err)
	return d.Seq
}

// receipt returns the receipt of an idempotency key if the collection has applied its request, and otherwise nil.
func (s *sieve) receipt(hash [16]byte) *entity.Receipt {
	receipt, _, err := entity.FindReceipt(s.g, hash)
	s.note(err)
	if receipt == nil || !receipt.Covers(&s.collection) {
		return nil
	}
	return receipt
}

// hasRequest reports whether the very request with this key was applied or has been counted.
func (s *sieve) hasRequest(key command.Key) bool {
	if first, ok := s.keys[key.Hash]; ok {
		return first.body == key.Body
	}
	receipt := s.receipt(key.Hash)
	return receipt != nil && receipt.Body == key.Body
}

func (s *sieve) get(key []byte) ([]byte, bool) {
	v, ok, err := s.g.Get(key)
	s.note(err)
	return v, ok && err == nil
}

func (s *sieve) note(err error) {
	if s.err == nil {
		s.err = err
	}
}
