package api

import "slices"

// CanLose returns how many members a cluster can lose, whichever they are, before writes stop or a shard has no copy. log is
// how many voters the log can lose, and copies has the number of ready copies of each shard. So seven voters with three copies
// can lose two members, although their log can lose three.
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

// LimitingCopies returns the fewest ready copies of any shard. limits reports whether these copies, and not the majority of the
// voters, determine Quorum.Spare.
func (s Status) LimitingCopies() (fewest int, limits bool) {
	copies, log := ReadyCopies(s.Shards), s.Quorum.Up-s.Quorum.Needed
	if len(copies) == 0 {
		return 0, false
	}
	return slices.Min(copies), s.Quorum.Spare < log && s.Quorum.Spare == CanLose(log, copies)
}
