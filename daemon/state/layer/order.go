package layer

import (
	"bytes"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

const (
	// runRatio is the minimum size ratio between consecutive sorted runs.
	runRatio  = 8
	lastTable = 0xff
)

// order holds one table's keys, each as a reference to one of its records. Readers sort them lazily.
type order struct {
	mu       sync.Mutex // is never held for long, because the writer needs it
	unsorted []ref

	voided atomic.Bool // a key has become void

	sorting sync.Mutex
	runs    [][]ref // sorted and free of duplicates; the runs and the list are immutable
}

// orderOf returns table's order, creating it if necessary. Only the writing goroutine may call it.
func (l *Layer) orderOf(table byte) *order {
	if l.orders[table].Load() == nil {
		l.orders[table].Store(new(order))
	}
	return l.orders[table].Load()
}

func (o *order) add(at ref) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unsorted = append(o.unsorted, at)
}

// sorted returns runs with all keys so far. It may leave out those that were void before oldest, and still are. Signals leave many
// such keys at the top of a ranking.
func (o *order) sorted(l *Layer, oldest ref) [][]ref {
	o.sorting.Lock()
	defer o.sorting.Unlock()
	o.mu.Lock()
	run := o.unsorted
	o.unsorted = nil
	o.mu.Unlock()
	if len(run) == 0 {
		return o.runs
	}
	gone := func(at ref) bool {
		if !o.voided.Load() {
			return false
		}
		key := l.write(at).Key
		_, newest := l.find(l.hash(key), key)
		return newest < oldest && l.write(newest).Op == void
	}
	run = slices.DeleteFunc(run, gone)
	slices.SortFunc(run, l.compare)
	run = slices.CompactFunc(run, func(a, b ref) bool { return l.compare(a, b) == 0 })
	runs := slices.Clone(o.runs)
	for last := len(runs) - 1; last >= 0 && len(runs[last]) <= runRatio*len(run); last-- {
		run, runs = l.merge(slices.DeleteFunc(slices.Clone(runs[last]), gone), run), runs[:last]
	}
	if len(run) > 0 {
		o.runs = append(runs, run)
	}
	return o.runs
}

// merge returns the union of two runs.
func (l *Layer) merge(a, b []ref) []ref {
	all := make([]ref, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		switch order := l.compare(a[0], b[0]); {
		case order < 0:
			all, a = append(all, a[0]), a[1:]
		case order > 0:
			all, b = append(all, b[0]), b[1:]
		default:
			a = a[1:]
		}
	}
	return append(append(all, a...), b...)
}

// Direction is the direction in which a Cursor moves. Its value is the sign of comparing each key with the
// previous one.
type Direction int

// The directions.
const (
	Forward  Direction = 1
	Backward Direction = -1
)

// Cursor iterates over the keys that a Stack may affect. It is owned by one goroutine.
type Cursor struct {
	stack, oldest Stack
	lower, upper  []byte

	direction Direction
	table     int
	rests     []rest // the remainder of each run in the current table
	key       []byte
}

// rest is the part of a run that a cursor has not passed.
type rest struct {
	l    *Layer
	keys []ref
	next []byte // nil if the run is exhausted
}

func (r *rest) look(d Direction) {
	switch {
	case len(r.keys) == 0:
		r.next = nil
	case d == Forward:
		r.next = r.l.write(r.keys[0]).Key
	default:
		r.next = r.l.write(r.keys[len(r.keys)-1]).Key
	}
}

// Cursor returns a cursor over the keys in [lower, upper), where nil means unbounded. For some of the layers,
// oldest holds the oldest version that any current or future reader can see.
func (s Stack) Cursor(lower, upper []byte, oldest Stack) Cursor {
	return Cursor{stack: s, oldest: oldest, lower: lower, upper: upper}
}

// Key returns the current key, or nil if the cursor is exhausted. The caller must not modify it.
func (c *Cursor) Key() []byte { return c.key }

// Seek moves forward to the first key at or after key, or backward to the last one before it. With nil, it begins at the bound.
func (c *Cursor) Seek(key []byte, d Direction) {
	if d == Forward && bytes.Compare(key, c.lower) < 0 {
		key = c.lower
	} else if d == Backward && c.upper != nil && (key == nil || bytes.Compare(key, c.upper) > 0) {
		key = c.upper
	}
	c.direction, c.table = d, tableOf(key, 0)
	if d == Backward {
		c.table = tableOf(key, lastTable)
	}
	c.enter(key)
	c.settle()
}

// Step moves to the next key in the direction of the last Seek. REQUIRES: the cursor is at a key.
func (c *Cursor) Step() {
	for i := range c.rests {
		r := &c.rests[i]
		if !bytes.Equal(r.next, c.key) {
			continue
		}
		if c.direction == Forward {
			r.keys = r.keys[1:]
		} else {
			r.keys = r.keys[:len(r.keys)-1]
		}
		r.look(c.direction)
	}
	c.settle()
}

// enter positions the cursor's runs for the current table at from, or at the start if from is nil.
func (c *Cursor) enter(from []byte) {
	c.rests = c.rests[:0]
	if c.upper != nil && bytes.Compare([]byte{byte(c.table)}, c.upper) >= 0 {
		return
	}
	for _, v := range c.stack {
		o := v.l.orders[c.table].Load()
		if o == nil {
			continue
		}
		var oldest ref
		if i := slices.IndexFunc(c.oldest, v.SameLayer); i >= 0 {
			oldest = c.oldest[i].end
		}
		for _, run := range o.sorted(v.l, oldest) {
			if from != nil {
				at := sort.Search(len(run), func(i int) bool { return bytes.Compare(v.l.write(run[i]).Key, from) >= 0 })
				if c.direction == Forward {
					run = run[at:]
				} else {
					run = run[:at]
				}
			}
			c.rests = append(c.rests, rest{l: v.l, keys: run})
			c.rests[len(c.rests)-1].look(c.direction)
		}
	}
}

// settle makes the first of the runs' next keys current, moving on to further tables if this one is
// exhausted.
func (c *Cursor) settle() {
	for c.key = nil; ; c.enter(nil) {
		for i := range c.rests {
			if next := c.rests[i].next; next != nil && (c.key == nil || bytes.Compare(c.key, next) == int(c.direction)) {
				c.key = next
			}
		}
		if c.key != nil {
			break
		}
		c.table += int(c.direction)
		if c.table < tableOf(c.lower, 0) || c.table > tableOf(c.upper, lastTable) {
			return
		}
	}
	if !Within(c.key, c.lower, c.upper) {
		c.key = nil
	}
}

// tableOf returns key's table. For an empty key, it returns the fallback value otherwise.
func tableOf(key []byte, otherwise int) int {
	if len(key) == 0 {
		return otherwise
	}
	return int(key[0])
}

// Within reports whether key is in [lower, upper), where nil means unbounded.
func Within(key, lower, upper []byte) bool {
	return bytes.Compare(key, lower) >= 0 && (upper == nil || bytes.Compare(key, upper) < 0)
}
