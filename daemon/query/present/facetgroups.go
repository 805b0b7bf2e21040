package present

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
)

// This file lets facets count groups instead of items. Within one store, that is exact. The variants of a product may be in
// several shards, so a shard also returns the hashes of each value's groups, and the coordinator counts their union. If
// there are too many, the shard returns a sample of them, and the union is estimated (Gibbons's distinct sampling).

// GroupCounter counts the groups that have each value of a facet.
type GroupCounter struct {
	grouping *columns.Grouping
	// mostHashes is about how many hashes a shard returns for one facet. It is 0 if the store is the whole collection.
	mostHashes int

	// countedFor holds, for each group, the serial number of the last value that counted it. That saves a set for each value.
	countedFor []uint32
	serial     uint32

	// IsSampled reports that some facet has only a sample of its hashes.
	IsSampled bool
}

// NewGroupCounter returns a counter for the groups among items. A shard passes the number of hashes that it may return for each
// facet, and a replicated collection passes 0.
func NewGroupCounter(c *corpus.Corpus, d Distinct, items text.Set, mostHashes int) *GroupCounter {
	grouping := c.Columns.Attribute(string(d)).Grouping(items)
	return &GroupCounter{grouping: grouping, mostHashes: mostHashes, countedFor: make([]uint32, len(grouping.Hashes))}
}

// count replaces the number of items of each value with the number of their groups. In a shard, it also returns each value's
// groups.
func (g *GroupCounter) count(values []columns.ValueCount) []*ValueGroups {
	hashes := 0
	for i := range values {
		g.deduplicate(&values[i])
		hashes += len(values[i].Groups)
	}
	if g.mostHashes == 0 {
		return nil
	}

	level := samplingLevel(hashes, g.mostHashes)
	g.IsSampled = g.IsSampled || level > 0

	all := make([]*ValueGroups, len(values))
	for i, v := range values {
		all[i] = &ValueGroups{Own: int(v.Items) - len(v.Groups), Least: len(v.Groups), Level: level}
		for _, group := range v.Groups {
			if hash := g.grouping.Hashes[group]; isSampled(hash, level) {
				all[i].Hashes = binary.LittleEndian.AppendUint64(all[i].Hashes, hash)
			}
		}
	}
	return all
}

// deduplicate sets v.Items to the number of v's groups. It leaves each group in v.Groups once, except for the items that are
// groups of their own.
func (g *GroupCounter) deduplicate(v *columns.ValueCount) {
	g.serial++
	own, shared := 0, v.Groups[:0]
	for _, group := range v.Groups {
		switch {
		case group == columns.NoGroup:
			own++
		case g.countedFor[group] != g.serial:
			g.countedFor[group] = g.serial
			shared = append(shared, group)
		}
	}

	v.Groups = shared
	v.Items = uint32(own + len(shared))
}

// samplingLevel returns how often the number of hashes must be halved to be at most limit.
func samplingLevel(hashes, limit int) int { return bits.Len(uint(max(hashes-1, 0) / limit)) }

// isSampled reports whether hash is in the sample at level. Each level's sample contains those of the higher levels.
func isSampled(hash uint64, level int) bool { return bits.LeadingZeros64(hash) >= level }

// ValueGroups describes the groups that have a facet value in one or more shards. Members exchange it as JSON, so its field
// names must not change.
type ValueGroups struct {
	// Own is the number of items that are groups of their own. The remaining fields describe the other groups.
	Own int `json:"Own,omitempty"`
	// Least is the highest number of groups in one shard.
	Least int `json:"Least,omitempty"`
	// Hashes holds the little-endian 64-bit hashes of at least those groups that are in the sample at Level.
	Hashes []byte `json:"Hashes,omitempty"`
	Level  int    `json:"Level,omitempty"`
}

// plus returns the groups of two shards together. It may reuse g.
func (g *ValueGroups) plus(other *ValueGroups) *ValueGroups {
	if g == nil || other == nil {
		return nil
	}

	g.Own += other.Own
	g.Least = max(g.Least, other.Least)
	g.Hashes = append(g.Hashes, other.Hashes...)
	g.Level = max(g.Level, other.Level)
	return g
}

// union returns the number of distinct groups, given the sum of the shards' counts.
func (g *ValueGroups) union(sum int) int {
	sample := make([]uint64, 0, len(g.Hashes)/hashBytes)
	for rest := g.Hashes; len(rest) >= hashBytes; rest = rest[hashBytes:] {
		if hash := binary.LittleEndian.Uint64(rest); isSampled(hash, g.Level) {
			sample = append(sample, hash)
		}
	}
	slices.Sort(sample)
	estimate := len(slices.Compact(sample)) << g.Level

	// A sample can miss a rare value's groups altogether, so the exact counts of the shards bound the estimate.
	return min(g.Own+max(estimate, g.Least), sum)
}
