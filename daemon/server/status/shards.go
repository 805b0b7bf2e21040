package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/model/shard"
)

// shardsOf describes the shards as one member knows them: of its own copies the state, of others that they should be there.
func shardsOf(p shard.Placement, own []copies.Own, m member.Status) []api.Shard {
	var all []api.Shard
	for i, s := range p.Shards {
		first, last := p.Slots(i + 1)
		x := api.Shard{Shard: i + 1, Slots: [2]int{int(first), int(last)}, Copies: []api.ShardCopy{}, InLog: inLog(s, m)}
		for _, id := range s.Members {
			c := api.ShardCopy{Member: NameOf(m.Roster, id), State: api.CopyUnreachable}
			if at := slices.IndexFunc(own, func(o copies.Own) bool { return id == m.ID && o.Shard == i+1 }); at >= 0 {
				c = copyOf(c.Member, own[at])
			}
			x.Copies = append(x.Copies, c)
		}
		all = append(all, x)
	}
	return all
}

// inLog reports whether the log of a member has all writes of a shard.
func inLog(s shard.Shard, m member.Status) bool {
	if m.Data == nil || m.Data.Closed || m.Data.Quarantine != nil {
		return false
	}
	return m.Data.FirstReplayable <= s.Begin().Index+1
}

func copyOf(name string, o copies.Own) api.ShardCopy {
	c := api.ShardCopy{
		Member: name, State: api.CopyMissing, AppliedIndex: o.Applied, DurableIndex: o.Durable,
		DiskBytes: o.DiskBytes, Differs: o.Differs, Bytes: o.Received, Total: o.Total,
	}
	switch {
	case o.Ready:
		c.State = api.CopyReady
	case o.Total > 0:
		c.State = api.CopyFetching
	case o.Err != nil:
		c.State, c.Error = api.CopyFailed, o.Err.Error()
	}
	return c
}

// shards merges what the members report of their copies. The newest placement counts.
func (v *view) shards() []api.Shard {
	var newest *api.LocalStatus
	for i := range v.rows {
		if a := v.rows[i].Local; a != nil && a.Placed > 0 && (newest == nil || a.Placed > newest.Placed) {
			newest = a
		}
	}
	if newest == nil {
		return nil
	}
	all := slices.Clone(newest.Shards)
	for i := range all {
		all[i].Copies = slices.Clone(all[i].Copies)
		all[i].InLog = v.inLog(all[i].Shard)
		for j := range all[i].Copies {
			c := &all[i].Copies[j]
			if own, ok := v.copy(all[i].Shard, c.Member); ok {
				*c = own
			} else {
				*c = api.ShardCopy{Member: c.Member, State: api.CopyUnreachable}
			}
			if v.last != nil && c.AppliedIndex > 0 {
				c.LagEvents = new(*v.last - min(*v.last, c.AppliedIndex))
			}
		}
	}
	return all
}

// inLog reports whether a shard can be rebuilt automatically. Only the log of the leader counts, because the leader gives a shard
// without copies to another member only if its own log has the shard.
func (v *view) inLog(number int) bool {
	leader := v.leads()
	return leader != nil && slices.ContainsFunc(leader.Shards, func(s api.Shard) bool { return s.Shard == number && s.InLog })
}

// copy returns what a member reports of its copy of a shard; false if it does not respond, or is cut off from the leader.
func (v *view) copy(number int, name string) (api.ShardCopy, bool) {
	i := slices.IndexFunc(v.rows, func(r Report) bool { return r.Member.Name == name && r.Local != nil })
	if i < 0 || v.leader != "" && v.rows[i].cutOff() {
		return api.ShardCopy{}, false
	}
	for _, s := range v.rows[i].Local.Shards {
		for _, c := range s.Copies {
			if s.Shard == number && c.Member == name {
				return c, true
			}
		}
	}
	return api.ShardCopy{Member: name, State: api.CopyMissing}, true // it does not know the placement yet
}

// copiesWanted returns how many copies each shard should have, by the setting of the leader or else of any member.
func (v *view) copiesWanted(voters int) int {
	setting := 0
	for _, r := range v.rows {
		if r.Local == nil {
			continue
		}
		if setting = r.Local.ShardCopies; r.Member.ID == v.leader {
			break
		}
	}
	holders := voters
	for _, r := range v.rows {
		if r.Member.HoldShards {
			holders++
		}
	}
	return shard.Wanted(setting, holders)
}

// judgeShards says which shards have no copy, and which fewer than want; empty: none.
func judgeShards(all []api.Shard, want int) (lost, short string) {
	var without, few []string
	for i, ready := range api.ReadyCopies(all) {
		s := all[i]
		names := make([]string, 0, len(s.Copies))
		for _, c := range s.Copies {
			names = append(names, c.Member)
		}
		switch {
		case len(names) == 0:
			without = append(without, fmt.Sprintf("%d (no member has a copy)", s.Shard))
		case ready == 0:
			without = append(without, fmt.Sprintf("%d (%s)", s.Shard, strings.Join(names, ", ")))
		case ready < want:
			few = append(few, fmt.Sprintf("%d (%d of %d)", s.Shard, ready, want))
		}
	}
	if len(without) > 0 {
		lost = "no copy of these shards responds: " + strings.Join(without, ", ")
	}
	if len(few) > 0 {
		short = "these shards have fewer copies than they should: " + strings.Join(few, ", ")
	}
	return lost, short
}

// differing names the shards whose copies differ; empty: none does.
func differing(all []api.Shard) string {
	var numbers []string
	for _, s := range all {
		if slices.ContainsFunc(s.Copies, func(c api.ShardCopy) bool { return c.Differs }) {
			numbers = append(numbers, fmt.Sprint(s.Shard))
		}
	}
	return strings.Join(numbers, ", ")
}

// whyCopies says which copies of a member are not in order; nil: it holds none.
func whyCopies(local api.LocalStatus) []api.Question {
	q := api.Question{Question: api.WhyShards, OK: true, Detail: "its copies are ready"}
	for _, s := range local.Shards {
		for _, c := range s.Copies {
			if c.State == api.CopyUnreachable { // that of another member
				continue
			}
			check := api.Check{Code: "copy", OK: c.State == api.CopyReady && !c.Differs, Detail: fmt.Sprintf("shard %d: %s", s.Shard, cmp.Or(c.Error, c.State))}
			if c.Differs && c.Error == "" {
				check.Detail += ", and differs from another copy"
			}
			if q.Checks = append(q.Checks, check); !check.OK {
				q.OK, q.Detail = false, "some of its copies are unhealthy"
			}
		}
	}
	if len(q.Checks) == 0 {
		return nil
	}
	return []api.Question{q}
}

// countShards counts the shards without a copy and with too few, by the reports that the leader has received.
func (s *Self) countShards() (unavailable, short int) {
	r, err := s.opts.Replica()
	if err != nil {
		return 0, 0
	}
	now := r.Status()
	if now.State != raft.StateLeader {
		return 0, 0
	}
	for _, ready := range s.reportedCopies(func(ident.MemberID) bool { return false }) {
		switch {
		case ready == 0:
			unavailable++
		case ready < shard.Wanted(s.opts.ShardCopies, s.opts.Member.Roster().ShardHolders(now.Conf)):
			short++
		}
	}
	return unavailable, short
}

// reportedCopies returns for each shard the number of healthy copies that members have recently reported to this one, without
// those of the members that are left out.
func (s *Self) reportedCopies(leftOut func(ident.MemberID) bool) []int {
	if s.opts.Copies == nil {
		return nil
	}
	p := s.opts.Copies.Placement()
	ready := make([]int, len(p.Shards))
	for i := range ready {
		ready[i] = len(slices.DeleteFunc(s.opts.Copies.Holders(p, i+1), func(h copies.Holder) bool { return h.Late || leftOut(h.Member) }))
	}
	return ready
}
