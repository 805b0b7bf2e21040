package viewmodel

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// Next says what to do about a status.
func Next(st api.Status) Advice {
	return Build(State{}.Add(Sample{At: st.At, Status: &st}), Choices{}, Setting{Now: st.At, Interval: time.Second}).Next
}

// advice says what to do next, with a command that can be pasted; it is zero while nothing has to be done.
func (b *builder) advice() Advice {
	if b.failing > 0 && (b.out.Old || !b.Known()) {
		return Advice{"Your network may be the reason. Ask a member that is not in the list:", "tidalctl --endpoint http://HOST:9501 status"}
	}
	if !b.Known() || b.successor() != "" {
		return Advice{}
	}
	st := b.good.Status
	if f := b.faults(); len(f) > 0 {
		f := longest(f)
		return Advice{"This fault belongs to a drill and ends automatically in " + b.left(f) + ". To end it now:", "tidalctl heal " + words.Quote(f.ID)}
	}
	for _, r := range nonVotersLast(st) {
		name := words.Quote(r.Member)
		switch r.Code {
		case "no_leader", "no_quorum":
			if st.ClusterID == "" && len(st.Regions) == 1 && st.Regions[0].Role != api.RoleVoter {
				return Advice{st.Regions[0].Name + " waits for the address of a cluster to join:", "tidalctl join --seed http://HOST:9501"}
			}
			if st.ClusterID == "" {
				return Advice{"The first start needs all members that the configuration declares. To wait for them:", "tidalctl wait --for=leader --timeout 2m"}
			}
			if a, ok := b.withoutElection(); ok {
				return a
			}
			text := "The voters elect a leader automatically. To wait for it:"
			if down := b.silent(api.RoleVoter); len(down) > 0 {
				text = "Start tidald on " + list(down, 3) + ". To wait for a leader:"
			}
			return Advice{text, "tidalctl wait --for=leader --timeout 2m"}
		case "shard_unavailable":
			return missingShardAdvice(st)
		case "shard_differs":
			return Advice{"Choose the copy to replace:", "tidalctl explain shard_differs"}
		case "shard_short":
			return Advice{"Other members get the missing copies automatically. How far they are:", "tidalctl shards"}
		case "member_quarantined":
			return b.quarantineAdvice(r.Member)
		case "member_unreachable":
			if r.Detail == refusesKey {
				return keyAdvice(st.Observer, r.Member)
			}
			if d, known := absence(st, r.Member); known && d < restartTime {
				return Advice{r.Member + " went away moments ago, and may be restarting. To wait for it:", "tidalctl wait --for=healthy --timeout 2m"}
			}
			start := "Start"
			if r.Detail == "timeout" { // it may run, and hang
				start = "Restart"
			}
			if isNonVoter(st, r.Member) {
				return Advice{start + " tidald on " + r.Member + ", or remove the non-voter if it is gone for good:", "tidalctl members remove " + name}
			}
			return Advice{start + " tidald on " + r.Member + ", or replace the member if its disk is lost:", "tidalctl members replace " + name}
		case "member_partitioned":
			return Advice{r.Member + " responds, but has no contact with the leader. Look at its peer address:", "tidalctl members show " + name}
		case "divergence_unresolved":
			return Advice{"Voters have different states, and no majority has the same. To compare them:", "tidalctl verify"}
		case "disk_full":
			if kept := b.kept(r.Member); kept > 0 {
				return Advice{"The full disk of " + r.Member + " has " + words.Bytes(kept) + " of old data from a quarantine. To remove it:", "tidalctl quarantine clear " + name}
			}
			return Advice{"Make room on the disk of " + r.Member + ". How much there is:", "tidalctl members show " + name}
		case "outbox_failed":
			return Advice{r.Member + " accepts no writes with ack=local. What to do:", "tidalctl explain outbox_failed"}
		case "leaders_disagree":
			return Advice{"The side without a majority commits nothing. Who is on which side:", "tidalctl status -o wide"}
		case "clock_skew":
			return Advice{"The clock of " + r.Member + " is wrong. What depends on it:", "tidalctl explain clock_skew"}
		case "member_not_ready", "member_behind":
			return Advice{r.Member + " may only need time. To wait for it:", "tidalctl wait --for=healthy --timeout 5m"}
		}
	}
	for i := range b.out.Members {
		if p := b.out.Members[i]; p.Severity == Warn && p.Role == api.RoleLearner {
			return Advice{p.Name + " cannot become a voter at the moment. To see the reason:", "tidalctl why " + words.Quote(p.Name)}
		}
	}
	return Advice{}
}

// restartTime is how long a member may be gone before the advice is to do something about it.
const restartTime = time.Minute

// absence returns for how long a member has not responded. If no other member has had contact with it since they
// started, their longest uptime is a lower bound.
func absence(st *api.Status, member string) (d time.Duration, known bool) {
	for i := range st.Regions {
		switch r := &st.Regions[i]; {
		case r.Name == member && r.LastSeen != nil:
			return st.At.Sub(*r.LastSeen), true
		case r.UptimeMS != nil:
			d, known = max(d, time.Duration(*r.UptimeMS)*time.Millisecond), true
		}
	}
	return d, known
}

// missingShardAdvice says what to do about shards without a ready copy. A reset can lose writes, so it is advised only for a
// shard whose members were all removed, and only when no missing shard has a member left that could be started.
func missingShardAdvice(st *api.Status) Advice {
	start := Advice{"Start tidald on the members that hold the missing shards:", "tidalctl shards"}
	onMember := func(c api.ShardCopy) bool {
		return slices.ContainsFunc(st.Regions, func(r api.Region) bool { return r.Name == c.Member })
	}
	mayReturn := func(c api.ShardCopy) bool { return c.State == api.CopyUnreachable && onMember(c) }
	var orphans, emptied []int
	for i, ready := range api.ReadyCopies(st.Shards) {
		switch s := st.Shards[i]; {
		case ready > 0:
		case slices.ContainsFunc(s.Copies, mayReturn):
			return start
		case !slices.ContainsFunc(s.Copies, onMember):
			orphans = append(orphans, s.Shard)
		default:
			emptied = append(emptied, s.Shard)
		}
	}
	if len(orphans) == 0 && len(emptied) > 0 {
		return Advice{fmt.Sprintf("Unless the logs rebuild shard %d, tidald restore-shard makes it from a backup. To see its copies:", emptied[0]), "tidalctl shards"}
	}
	if len(orphans) == 0 {
		return start
	}
	return Advice{
		fmt.Sprintf("All members that held shard %d were removed. tidald restore-shard makes it from a backup. To see what a reset would keep instead:", orphans[0]),
		fmt.Sprintf("tidalctl shards reset %d --dry-run", orphans[0]),
	}
}

// kept returns the size of the old data that a member has kept.
func (b *builder) kept(member string) (bytes int64) {
	for i := range b.good.Status.Regions {
		if r := &b.good.Status.Regions[i]; r.Name == member {
			for _, k := range r.Kept {
				bytes += k.Bytes
			}
		}
	}
	return bytes
}

// faults returns the faults that members keep up for drills.
func (b *builder) faults() []api.Fault {
	var all []api.Fault
	for i := range b.good.Status.Regions {
		all = append(all, b.good.Status.Regions[i].Faults...)
	}
	return all
}

// silent names the members of a role that do not answer.
func (b *builder) silent(role string) []string {
	var names []string
	for i := range b.good.Status.Regions {
		if r := &b.good.Status.Regions[i]; !r.Reachable && r.Role == role {
			names = append(names, r.Name)
		}
	}
	return names
}
