package postings

import (
	"bytes"
	"math"
	"slices"
)

// listedPerBlock is the number of terms in a listing block, which a cursor can skip in one step.
const listedPerBlock = 32

// listing is a sorted, front-coded term list: each term stores only the suffix that differs from the previous
// term. That takes about 9 bytes per term and forms a trie in preorder, so a walk can skip a branch without
// examining its terms. It is immutable once finished.
type listing struct {
	shared   []uint8 // length of each term's common prefix with the previous term
	lengths  []uint8 // length of each suffix
	suffixes []byte
	blocks   []listedBlock

	last []byte // the term that was added last
}

// listedBlock describes listedPerBlock terms.
type listedBlock struct {
	end         uint32 // end offset of their suffixes
	leastShared uint8
}

// add appends term, which must sort after all previous terms. It returns false if term is too long, which
// never happens for a word.
func (l *listing) add(term []byte) bool {
	if len(term) > math.MaxUint8 {
		return false
	}
	if len(l.shared)%listedPerBlock == 0 {
		l.blocks = append(l.blocks, listedBlock{leastShared: math.MaxUint8})
	}

	shared := commonLength(term, l.last)
	l.shared = append(l.shared, uint8(shared))
	l.lengths = append(l.lengths, uint8(len(term)-shared))
	l.suffixes = append(l.suffixes, term[shared:]...)
	l.last = append(l.last[:shared], term[shared:]...)

	block := &l.blocks[len(l.blocks)-1]
	block.end = uint32(len(l.suffixes))
	block.leastShared = min(block.leastShared, uint8(shared))
	return true
}

// finished returns a copy of l without spare capacity.
func (l *listing) finished() *listing {
	return &listing{shared: slices.Clone(l.shared), lengths: slices.Clone(l.lengths), suffixes: slices.Clone(l.suffixes), blocks: slices.Clone(l.blocks)}
}

func (l *listing) terms() int { return len(l.shared) }

func (l *listing) bytes() int { return 2*len(l.shared) + len(l.suffixes) + 8*len(l.blocks) }

// listingCursor is a position in a listing.
type listingCursor struct {
	listing *listing
	term    []byte // valid until the cursor moves
	ended   bool

	following, offset int // index of the next term, and offset of its suffix
}

// seek returns a cursor at the first term >= prefix. It descends the trie, skipping earlier branches.
func (l *listing) seek(prefix []byte) *listingCursor {
	const usualTermBytes = 32
	c := &listingCursor{listing: l, term: make([]byte, 0, usualTermBytes)}
	for c.next(); !c.ended && bytes.Compare(c.term, prefix) < 0; {
		if common := commonLength(c.term, prefix); common < len(c.term) {
			c.skip(common + 1)
		} else {
			c.next()
		}
	}
	return c
}

// has reports whether term is listed.
func (l *listing) has(term []byte) bool {
	c := l.seek(term)
	return !c.ended && bytes.Equal(c.term, term)
}

func (c *listingCursor) next() {
	l := c.listing
	if c.following >= l.terms() {
		c.ended = true
		return
	}

	end := c.offset + int(l.lengths[c.following])
	c.term = append(c.term[:l.shared[c.following]], l.suffixes[c.offset:end]...)
	c.following++
	c.offset = end
}

// skip advances to the next term that does not share the current term's first n bytes. The skipped terms need
// no decoding, because the target's shared prefix is shorter than n and so is already in c.term.
func (c *listingCursor) skip(n int) {
	l, at, offset := c.listing, c.following, c.offset
	for at < len(l.shared) && int(l.shared[at]) >= n {
		first := at / listedPerBlock
		block := first
		for block < len(l.blocks) && int(l.blocks[block].leastShared) >= n {
			block++
		}
		if block > first {
			at = min(block*listedPerBlock, len(l.shared))
			offset = int(l.blocks[block-1].end)
		}

		shared := l.shared[:min((block+1)*listedPerBlock, len(l.shared))]
		lengths := l.lengths[:len(shared)]
		for ; at < len(shared) && int(shared[at]) >= n; at++ {
			offset += int(lengths[at])
		}
	}

	c.following, c.offset = at, offset
	c.next()
}
