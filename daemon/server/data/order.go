package data

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/query"
)

// hit is a result from one shard.
type hit struct {
	query.Hit
	tie tie
}

// tie orders hits with equal text scores by age. The creation order within one
// log entry is not comparable across shards, so ids break those ties. An import creates items in id
// order, regardless of entry boundaries.
type tie struct {
	created int64
	id      string
	place   int // position in the shard's list
}

func (t tie) compare(other tie) int {
	return cmp.Or(
		cmp.Compare(t.created, other.created),
		cmp.Compare(t.id, other.id),
		cmp.Compare(t.place, other.place),
	)
}

// appendHit appends h to a shard's result list. Shards break ties by item number, which only roughly follows
// age. The merge must preserve each shard's order, or results would depend on page boundaries, so h's
// tie-breaker is clamped to sort after a tied predecessor.
func appendHit(list []hit, h query.Hit) []hit {
	t := tie{created: h.Created, id: h.ID}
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

// The comparison functions below merge hits from several shards.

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
