package data

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/query"
)

// hit is an item that a shard has returned.
type hit struct {
	query.Hit
	tie tie
}

// tie orders hits with equal text scores by phrase proximity and then by age. The creation order within one
// log entry is not comparable across shards, so ids break those ties. An import or copy creates items in id
// order, regardless of entry boundaries.
type tie struct {
	words   uint8
	created uint64
	id      string
	place   int // position in the shard's list
}

func (t tie) compare(other tie) int {
	return cmp.Or(
		cmp.Compare(other.words, t.words),
		cmp.Compare(t.created, other.created),
		cmp.Compare(t.id, other.id),
		cmp.Compare(t.place, other.place),
	)
}

// appendHit appends the next item of a shard to its list. A shard breaks ties by number, which follows age only roughly. The merge
// must keep the order of each shard, or it would depend on where a page ends, so no item precedes an equal one before it.
func appendHit(list []hit, h query.Hit) []hit {
	t := tie{words: h.Order, created: h.Created, id: h.ID}
	if len(list) > 0 {
		last := list[len(list)-1]
		tied := last.Score == h.Score && last.Factors.Compare(h.Factors) == 0 && leads(last.Hit) == leads(h)
		if tied && t.compare(last.tie) < 0 {
			t = last.tie
		}
	}

	t.place = len(list)
	return append(list, hit{Hit: h, tie: t})
}

// leads reports whether a hit is one of the best matches.
func leads(h query.Hit) bool { return h.Full || h.Leads }

// The following functions are the orders in which the hits of several shards are merged.

func byText(a, b hit) int {
	if leads(a.Hit) != leads(b.Hit) {
		if leads(a.Hit) {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(b.Score, a.Score), a.Factors.Compare(b.Factors), a.tie.compare(b.tie))
}

func byVector(a, b hit) int {
	return cmp.Or(cmp.Compare(b.Score, a.Score), a.Factors.Compare(b.Factors), cmp.Compare(a.ID, b.ID))
}

func byRating(a, b hit) int {
	return cmp.Or(cmp.Compare(b.Score, a.Score), a.Factors.Compare(b.Factors), b.Mass.Compare(a.Mass), cmp.Compare(a.ID, b.ID))
}

func bySignals(a, b hit) int { return query.Precedence(a.Ranked, b.Ranked) }
