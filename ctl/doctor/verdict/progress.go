package verdict

import (
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// suspects maps each write stage to the resources that can slow it down.
var suspects = map[string]string{
	api.StageForward:   "network and peer key",
	api.StageSync:      "disk",
	api.StageReplicate: "network and CPU",
	api.StageApply:     "disk and CPU",
}

// local reports whether a member is slow or stuck at a stage that depends on no other member.
func local(s *situation, r api.Region) bool {
	return doctor.Impeded(&s.Status, r) && (r.Progress.Stage == api.StageSync || r.Progress.Stage == api.StageApply)
}

// stuckWithData reports whether r has its data, but can neither report it for a recovery plan nor apply one. A full disk has
// its own advice.
func stuckWithData(s *situation, r api.Region) bool {
	return doctor.IsStuckLocally(r.Progress) && !lost(s, r) && !full(s, r)
}

// remote reports whether a member is slow or stuck at a stage between members, and no other advice explains that.
func remote(s *situation, r api.Region) bool {
	if !doctor.Impeded(&s.Status, r) || s.Leader == nil || silent(s, s.row(*s.Leader)) {
		return false
	}
	return !disconnected(s, r) && !recovers(s, r)
}

// recovers reports whether r is lagging only because it is catching up after being down.
func recovers(s *situation, r api.Region) bool {
	if empty(s, r) || r.Reseed != nil || r.Install != nil || r.CatchUp.Gains() {
		return true
	}

	gains := r.Vitals != nil && s.Vitals != nil && r.Vitals.Writes > s.Vitals.Writes
	if r.CatchUp != nil && r.CatchUp.Phase == api.CatchUpLog {
		gains = false // The measured progress says otherwise, and a single batch can dominate one second's vitals.
	}
	if because(api.ReasonNotReady)(s, r) {
		return gains || doctor.Uptime(r) < restartTime
	}
	// A ready member has already caught up once, so a recent restart does not explain its lag.
	return because(api.ReasonBehind)(s, r) && (gains || doctor.Uptime(r) < doctor.ConnectTime)
}

// tooSlowToReport reports whether the status of a member has timed out although its messages reach the observer. Such a member
// is not restarting, and its last contact never ages.
func tooSlowToReport(s *situation, r api.Region) bool {
	linked := slices.ContainsFunc(s.row(s.Observer).Links, func(l api.Link) bool { return l.Peer == r.Name && l.Up })
	return linked && silent(s, r) && failsWith(string(reach.Timeout))(s, r)
}

// leads reports whether a member is the leader.
func leads(_ *situation, r api.Region) bool { return r.IsLeader }

// slowMember finds one slow or stuck member. If there are several, it picks the one most likely to be
// delaying the others, preferring a member with a local bottleneck and then the leader.
func slowMember(s *situation) *found {
	for _, all := range [][]property{{local, leads}, {local}, {remote, blamedAlone, leads}, {remote, blamedAlone}} {
		names := s.members(all...)
		if len(names) == 0 {
			continue
		}

		r := s.row(names[0])
		f := &found{members: names[:1], value: doctor.Impediment(*r.Progress)}
		next := doctor.Successor(&s.Status)
		parts, known := suspects[r.Progress.Stage]
		switch {
		case next == "" && len(s.Blamed) == 0 && !r.IsLeader && !local(s, r): // No other follower shows which end of the link is at fault.
			f.members = []string{r.Name, *s.Leader}
			f.value += ". Check it and " + *s.Leader
		case known:
			f.value += ". Check its " + parts
		}

		if r.IsLeader && next != "" {
			f.kind = Run
			f.lead = "First:"
			f.command = "tidalctl promote " + words.Quote(next)
		}
		return f
	}

	if names := s.members(tooSlowToReport); len(names) > 0 {
		return &found{members: names[:1], value: "too slow to report. Check its network, disk and CPU"}
	}
	if names := s.members(losesGround); len(names) > 0 {
		return &found{members: names[:1], value: "falling further behind. Check its network, disk and CPU"}
	}
	return nil
}

// losesGround reports whether r's catch-up will never finish at its current rate, although r has had time to
// warm up. Learners have their own advice.
func losesGround(s *situation, r api.Region) bool {
	fallsBehind := r.CatchUp != nil && r.CatchUp.Condition == api.CatchUpFallingBehind
	return fallsBehind && r.Role != api.RoleLearner && doctor.Uptime(r) >= restartTime && !disconnected(s, r)
}

// crashLoop finds a member that restarts often. The value is the number of its restarts.
func crashLoop(s *situation) *found {
	restarts := func(_ *situation, r api.Region) bool { return doctor.Crashes(r) }
	if len(s.members(restarts)) == 0 {
		return nil
	}

	r := s.first(restarts)
	return &found{members: []string{r.Name}, value: strconv.Itoa(r.Progress.Restarts)}
}

// leaderIsStuck reports whether the leader completes no write, not even one that a client sends to it directly.
func leaderIsStuck(leader api.Region) bool {
	p := leader.Progress
	return p != nil && p.Condition == api.ConditionStuck && p.Stage != api.StageForward
}
