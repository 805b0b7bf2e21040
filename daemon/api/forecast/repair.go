package forecast

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Repair describes the effect of one repair. The zero value repairs nothing.
type Repair struct {
	// Members lists the members that become healthy.
	Members []string
	// Links selects the bad links that work again. It may be nil.
	Links func(api.BadLink) bool
	// NeedsLeader is set if the members get their data from a leader, so that nothing improves while writes are stopped.
	NeedsLeader bool
}

// Gain is how much a repair improves the cluster.
type Gain struct {
	// Text describes the improvement, as in "writes resume". It is empty if there is none.
	Text string

	resumesWrites bool
	shards, spare int
}

// ResumesWrites reports whether the repair ends an outage.
func (g Gain) ResumesWrites() bool { return g.resumesWrites }

// Compare orders gains, greatest first.
func (g Gain) Compare(other Gain) int {
	if g.resumesWrites != other.resumesWrites {
		if g.resumesWrites {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(other.shards, g.shards), cmp.Compare(other.spare, g.spare))
}

// Repaired returns the cluster after r, and what it has gained.
func (p Picture) Repaired(r Repair) (Picture, Gain) {
	before := p.settle(p.Leader, false).outlook()
	if r.NeedsLeader && len(before.Writers) == 0 {
		return p, Gain{}
	}

	repaired := p.withHealthy(r.Members)
	if r.Links != nil {
		repaired.Links = p.Links.Where(func(l api.BadLink) bool { return !r.Links(l) })
	}

	// A member that gets new data can only fetch the shards that still have a replica.
	repaired.Shards = slices.Clone(p.Shards)
	for i, shard := range repaired.Shards {
		for _, name := range shard.Assigned {
			returns := slices.Contains(r.Members, name) && (!r.NeedsLeader || len(shard.Holders) > 0)
			if returns && !slices.Contains(shard.Holders, name) {
				repaired.Shards[i].Holders = append(slices.Clip(repaired.Shards[i].Holders), name)
			}
		}
	}
	return repaired, gainOf(before, repaired.settle(p.Leader, false).outlook())
}

// withHealthy returns p with the named members healthy. Their links stay as they are.
func (p Picture) withHealthy(members []string) Picture {
	p.Members = slices.Clone(p.Members)
	for i, m := range p.Members {
		if slices.Contains(members, m.Name) {
			healthy := Sound(m.Name, m.Voter)
			healthy.ID = m.ID
			healthy.Learner = m.Learner
			p.Members[i] = healthy
		}
	}
	return p
}

func gainOf(before, after api.Outlook) Gain {
	if len(after.Writers) == 0 {
		return Gain{}
	}

	readable := slices.DeleteFunc(slices.Clone(before.LostShards), func(number int) bool { return slices.Contains(after.LostShards, number) })
	g := Gain{resumesWrites: len(before.Writers) == 0, shards: len(readable), spare: max(after.Quorum.Spare-before.Quorum.Spare, 0)}
	switch {
	case g.resumesWrites:
		g.Text = "writes resume"
	case g.shards > 0:
		g.Text = shardNames(readable) + " can be read"
	case g.spare > 0:
		g.Text = fmt.Sprint("can lose ", after.Quorum.Spare)
	}
	return g
}
