package verdict

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// overdue replaces a Wait that has exceeded its time limit.
var overdue = Remedy{
	Code: "overdue", Kind: Outside, Symptom: "The expected wait is over, and the members are making no progress.", Example: "TIME",
	Action: "{member} has made no progress for {value}. Fix the cause or restart it", Lead: "Why:", Command: "tidalctl why {member}",
}

// stalled returns an occurrence for overdue if the members that wait depends on have made no progress within
// its time limit, and nil otherwise. If wait lists no members, progress on any member counts.
func (s *situation) stalled(wait Advice) *found {
	bound := time.Duration(wait.WithinMS) * time.Millisecond
	for _, name := range wait.Members {
		if idle := s.unchanged(s.row(name)); idle > bound {
			return &found{members: []string{name}, value: words.Age(idle)}
		}
	}
	if len(wait.Members) > 0 {
		return nil
	}

	var times []time.Duration
	for _, r := range s.Regions {
		if r.Reachable {
			times = append(times, s.unchanged(r))
		}
	}
	if len(times) == 0 || slices.Min(times) <= bound {
		return nil
	}
	return &found{members: []string{s.suspect()}, value: words.Age(slices.Min(times))}
}

// unchanged returns for how long a member has shown no progress.
func (s *situation) unchanged(r api.Region) time.Duration {
	// A catch-up has the better measure: it counts a few large entries as progress, and does not count a
	// snapshot that keeps starting over.
	if r.IsCatchingUp() || doctor.GetsNowhere(r.CatchUp) {
		return time.Duration(r.CatchUp.IdleMS) * time.Millisecond
	}

	// Applying the log changes nothing that UnchangedMS watches. A member that has stopped applying it is stuck or quarantined.
	applies := r.Progress != nil && r.Progress.Condition != api.ConditionStuck && r.Quarantine == nil
	if applies && r.Reseed == nil && because(api.ReasonBehind)(s, r) && !s.hasLaggingShard(r) {
		return 0
	}

	idle := time.Duration(r.UnchangedMS) * time.Millisecond
	if r.Reseed != nil { // A member stays ready when it begins to wait for a snapshot.
		idle = min(idle, s.At.Sub(r.Reseed.Since))
	}
	return idle
}

// hasLaggingShard reports whether one of r's shard replicas is far behind r's own applied index.
func (s *situation) hasLaggingShard(r api.Region) bool {
	lags := func(c api.ShardCopy) bool {
		return c.Member == r.Name && c.State == api.CopyReady && c.AppliedIndex+api.BehindEntries < r.AppliedEvents
	}
	return slices.ContainsFunc(s.Shards, func(shard api.Shard) bool { return slices.ContainsFunc(shard.Copies, lags) })
}

// suspect returns the member to look at first if the whole cluster makes no progress.
func (s *situation) suspect() string {
	for _, reason := range s.Health.Reasons {
		if s.row(reason.Member).Reachable {
			return reason.Member
		}
	}
	for _, shard := range s.Shards {
		for _, c := range shard.Copies {
			if c.State != api.CopyReady && s.row(c.Member).Reachable {
				return c.Member
			}
		}
	}
	return s.Observer
}
