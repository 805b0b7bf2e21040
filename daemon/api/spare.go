package api

import "slices"

// CanLose returns a cluster's failure tolerance: how many arbitrary members it can lose before writes stop or
// a shard has no replica. log is the number of voters that the Raft log can lose, and copies holds each
// shard's number of ready replicas. For example, seven voters with a replication factor of three can lose two
// members, although their log could lose three.
func CanLose(log int, copies []int) int {
	if len(copies) > 0 {
		log = min(log, slices.Min(copies)-1)
	}
	return max(log, 0)
}

// ReadyCopies returns the number of ready copies of each shard.
func ReadyCopies(shards []Shard) []int {
	copies := make([]int, len(shards))
	for i, s := range shards {
		for _, c := range s.Copies {
			if c.State == CopyReady {
				copies[i]++
			}
		}
	}
	return copies
}

// ReliableCopies returns for each shard the number of ready copies whose members keep up with the writes.
func (s Status) ReliableCopies() []int {
	copies := ReadyCopies(s.Shards)
	for i, shard := range s.Shards {
		for _, c := range shard.Copies {
			late := func(r Region) bool { return r.Name == c.Member && r.Progress != nil && !r.Progress.InTime }
			if c.State == CopyReady && slices.ContainsFunc(s.Regions, late) {
				copies[i]--
			}
		}
	}
	return copies
}

// LimitingCopies returns the fewest reliable copies of any shard. limits reports whether these copies, and not the majority of the
// voters, determine Quorum.Spare.
func (s Status) LimitingCopies() (fewest int, limits bool) {
	copies, log := s.ReliableCopies(), s.Quorum.Up-s.Quorum.Needed
	if len(copies) == 0 {
		return 0, false
	}
	return slices.Min(copies), s.Quorum.Spare < log && s.Quorum.Spare == CanLose(log, copies)
}
