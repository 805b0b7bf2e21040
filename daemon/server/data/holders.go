package data

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// rank orders a shard's holders by how likely they are to respond quickly with current data. Lower ranks are
// tried first.
type rank int

const (
	rankPreferred rank = iota // the holder has served an earlier round of the same read
	rankWell
	rankCold // the holder is healthy, but is still warming its replica
	rankSlow
	rankStuck // also if the holder has not reported a healthy replica
	rankLate  // the holder's last report is old, so it may not respond at all
)

// candidate is a member that holds a shard according to the placement.
type candidate struct {
	membership.Member
	rank rank
}

// doubtful reports whether c should be tried only as a last resort, when the shard would otherwise be
// missing.
func (c candidate) doubtful() bool { return c.rank >= rankStuck }

// rankOf ranks a holder by its progress and by its report on the replica, which may be nil.
func rankOf(report *copies.Holder, progress api.MemberProgress) rank {
	switch {
	case report == nil:
		return rankStuck
	case report.Late:
		return rankLate
	case progress.Stage == api.StageForward: // The member still receives and applies the log.
		return rankWell
	case progress.Condition == api.ConditionStuck:
		return rankStuck
	case progress.Condition == api.ConditionSlow:
		return rankSlow
	}
	return rankWell
}

// holders returns the members that hold a shard in the order to try them: by rank, with this member first
// within its rank. preferred is 0 if there is no preference.
func (s *Shards) holders(p shard.Placement, number int, preferred ident.MemberID) []candidate {
	roster := s.data.opts.Member.Roster()
	reports := s.Copies.Holders(p, number)

	var all []candidate
	for _, id := range p.Members(number) {
		m, ok := roster.Member(id)
		if !ok {
			continue
		}

		var report *copies.Holder
		if i := slices.IndexFunc(reports, func(h copies.Holder) bool { return h.Member == id }); i >= 0 {
			report = &reports[i]
		}
		var progress api.MemberProgress
		if s.Progress != nil {
			progress = s.Progress(id)
		}

		c := candidate{m, rankOf(report, progress)}
		if c.rank == rankWell && report.Cold {
			c.rank = rankCold
		}
		if id == preferred {
			c.rank = rankPreferred
		}
		if m.Name == s.data.name {
			all = slices.Insert(all, 0, c)
		} else {
			all = append(all, c)
		}
	}

	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) })
	return all
}
