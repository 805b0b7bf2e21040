package postings

import (
	"math"
	"slices"

	"github.com/tidaldb/tidal/daemon/text"
)

const (
	// listedPerStep is how many terms may be read into a listing for each one that walks have visited in the store. So a
	// dictionary that changes between all searches is never listed, and listing costs at most a few times what the walks have.
	listedPerStep = 8
	// listedBytes is what a term takes in a listing besides its text.
	listedBytes = 4 + 2 + 4
	// checkedSteps is how many terms a walk in memory visits before it looks whether its view has ended.
	checkedSteps = 1024
)

// listing has the terms that begin with a prefix, in order, or says why it does not have them yet.
type listing struct {
	complete bool
	walked   int // terms that were visited in the store
	tried    int // there are more terms than these, or they are too large to be kept

	texts  []byte
	ends   []uint32 // of each term in texts
	shared []uint16 // how many bytes each term has in common with the one before it
	// leaves has, for each term, the next one that has less in common with its predecessor. A walk skips a branch by them.
	leaves []uint32
}

// Walk is Reader.Walk. The terms of a prefix that is walked often are kept in memory.
func (r *Cached) Walk(prefix []byte, do func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)) error {
	if r.whole != nil {
		return r.whole.Walk(prefix, do)
	}
	l, _ := r.Recall(kindListing, prefix).(listing)
	if most := l.walked * listedPerStep; !l.complete && most/2 > l.tried {
		if err := l.read(r, prefix, most); err != nil {
			return err
		}
		r.Keep(kindListing, prefix, l, l.size())
	}
	if l.complete {
		return l.walk(r, do)
	}
	plain, err := r.reader()
	if err != nil {
		return err
	}
	err = plain.Walk(prefix, func(term []byte, head func() (text.Head, error)) (int, bool, error) {
		l.walked++
		return do(term, head)
	})
	l.walked++ // an empty range costs a step too
	r.Keep(kindListing, prefix, l, 0)
	return err
}

func (l *listing) size() int { return cap(l.texts) + cap(l.ends)*listedBytes }

// read completes l, unless there are more than most terms or they would not be kept.
func (l *listing) read(r *Cached, prefix []byte, most int) error {
	all := listing{complete: true}
	var last []byte
	err := r.Terms(prefix, func(term []byte, _ func() (text.Head, error)) (bool, error) {
		shared := 0
		for shared < min(len(term), len(last), math.MaxUint16) && term[shared] == last[shared] {
			shared++
		}
		all.texts = append(all.texts, term...)
		all.ends, all.shared = append(all.ends, uint32(len(all.texts))), append(all.shared, uint16(shared))
		last = all.texts[len(all.texts)-len(term):]
		if all.size() > r.largest() {
			l.tried, all.complete = math.MaxInt, false
		} else if len(all.ends) > most {
			l.tried, all.complete = most, false
		}
		return all.complete, nil
	})
	if err == nil && all.complete {
		all.link()
		*l = all
	}
	return err
}

// link fills l.leaves.
func (l *listing) link() {
	l.leaves = make([]uint32, len(l.shared))
	for i, shared := range slices.Backward(l.shared) {
		next := uint32(i + 1)
		for int(next) < len(l.shared) && l.shared[next] >= shared {
			next = l.leaves[next]
		}
		l.leaves[i] = next
	}
}

func (l *listing) walk(r *Cached, do func(term []byte, head func() (text.Head, error)) (skip int, more bool, err error)) error {
	var term []byte
	head := func() (text.Head, error) { return r.Head(term) }
	for i, steps := 0, 0; i < len(l.ends); steps++ {
		if steps%checkedSteps == 0 {
			if err := r.view.Err(); err != nil {
				return err
			}
		}
		start := uint32(0)
		if i > 0 {
			start = l.ends[i-1]
		}
		term = l.texts[start:l.ends[i]]
		skip, more, err := do(term, head)
		if err != nil || !more {
			return err
		}
		i++
		for skip > 0 && i < len(l.shared) && int(l.shared[i]) >= skip {
			i = int(l.leaves[i])
		}
	}
	return nil
}
