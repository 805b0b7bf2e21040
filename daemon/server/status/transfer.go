package status

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// Transfer says whether a member may lead.
type Transfer struct {
	// Checks must all pass.
	Checks []api.Check
	// Forecast is the cluster afterwards; nil if the member cannot lead, whatever the links are.
	Forecast *api.Forecast
}

// JudgeTransfer decides on the leader, whose status is s, whether target may take its place. The command, its dry run and Why all ask
// here. picture may block; the member is asked meanwhile, because both wait for members that do not respond.
func (c *Cluster) JudgeTransfer(ctx context.Context, s replica.Status, target membership.Member, picture func() forecast.Picture) Transfer {
	ctx, cancel := Half(ctx)
	defer cancel()

	var t Transfer
	var asking sync.WaitGroup
	asking.Go(func() { t.Checks = c.transferChecks(ctx, s, target) })
	now := picture()
	asking.Wait()

	judgeBacklog(t.Checks, now, target.Name, func() bool { return c.staysBehind(ctx, s, target.ID) })
	if !slices.ContainsFunc(t.Checks, func(c api.Check) bool { return !c.OK }) {
		result := forecast.Of(now, forecast.Change{Leader: target.Name})
		t.Forecast = &result.Forecast
		t.Checks = append(t.Checks, result.Checks()...)
	}
	return t
}

// judgeBacklog corrects the lag check in checks if target lacks only a few entries, but is slow to receive
// them. Raft abandons a transfer unless the target catches up within an election timeout. staysBehind blocks
// for that long, so it is only called if the measurements leave any doubt.
func judgeBacklog(checks []api.Check, now forecast.Picture, target string, staysBehind func() bool) {
	i := slices.IndexFunc(checks, func(c api.Check) bool { return c.Code == api.CheckLag && c.OK && *c.Measured > 0 })
	j := slices.IndexFunc(now.Members, func(m forecast.Member) bool { return m.Name == target && m.Voter && m.Runs })
	if i < 0 || j < 0 {
		return
	}

	lag := &checks[i]
	behind := fmt.Sprintf("%s is %.0f entries behind", target, *lag.Measured)
	switch member := now.Members[j]; {
	case !member.Stores, !member.InTime && staysBehind():
		lag.OK = false
		lag.Threshold = new(0.0)
		lag.Detail = behind + ", and cannot store them within an election timeout"
	case !member.InTime:
		lag.Warning = true
		lag.Detail = behind + "; the transfer fails unless it catches up within an election timeout"
	}
}

// staysBehind reports whether target still lacks some of the entries in s after an election timeout. Unlike a
// failed transfer, this wait does not pause writes. It returns false if it cannot tell.
func (c *Cluster) staysBehind(ctx context.Context, s replica.Status, target ident.MemberID) bool {
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()

	for began := time.Now(); ; {
		data := c.self.opts.Member.Status().Data
		stillLeads := data != nil && data.Replica.Term == s.Term && data.Replica.Leader == s.Leader
		if !stillLeads || data.Replica.ProgressOf(target).Match >= s.Last {
			return false
		}
		if time.Since(began) > s.ElectionTimeout {
			return true
		}

		select {
		case <-ctx.Done():
			return false
		case <-poll.C:
		}
	}
}

// lagCheck judges whether target, which has confirmed the leader's log up to match, is close enough to last.
func lagCheck(target string, match, last uint64) api.Check {
	behind := last - min(match, last)
	detail := fmt.Sprintf("%s is %d entries behind", target, behind)

	// Raft resets every match index at an election, so zero says nothing about the member's log.
	if match == 0 {
		detail = target + " has not confirmed any entry to this leader, so its lag is unknown"
	}

	return api.Check{
		Code: api.CheckLag, OK: behind <= api.MaxTransferLag, Measured: new(float64(behind)), Threshold: new(float64(api.MaxTransferLag)), Unit: "entries",
		Detail: fmt.Sprintf("%s; a transfer allows at most %d", detail, api.MaxTransferLag),
	}
}

// transferChecks measures what a transfer needs of target itself.
func (c *Cluster) transferChecks(ctx context.Context, s replica.Status, target membership.Member) []api.Check {
	p, isVoter := progressOf(s, target.ID)
	voter := api.Check{Code: api.CheckVoter, OK: isVoter, Detail: target.Name + " is a voter"}
	switch {
	case target.Role == membership.RoleNonVoter:
		voter.OK, voter.Detail = false, target.Name+" is a non-voter, which never leads; to make it a voter: tidalctl members promote "+target.Name
	case !isVoter:
		voter.Detail = target.Name + " is a learner; to make it a voter: tidalctl members promote"
	}
	reachable := api.Check{Code: api.CheckReachable, OK: p.Active, Detail: target.Name + " responds to " + c.self.name}
	sound := api.Check{Code: api.CheckSound, Detail: "unknown, because " + target.Name + " does not respond"}
	disk := api.Check{Code: api.CheckDisk, OK: true, Detail: target.Name + "'s disk is not known to be full"}
	if !p.Active {
		reachable.Detail = fmt.Sprintf("%s has not responded to %s for an election timeout", target.Name, c.self.name)
	}
	ctx, cancel := c.toDecide(ctx, target.GRPCAddr)
	defer cancel()
	local, err := c.Ask(ctx, target.GRPCAddr)
	switch {
	case err != nil:
		// A leader that the others cannot forward to would take no write of theirs.
		reachable.OK, reachable.Detail = false, fmt.Sprintf("%s does not respond: %v", target.Name, err)
	default:
		sound.OK, sound.Detail = true, "no replica of "+target.Name+" is quarantined"
		if d := local.Disk; d != nil && d.Full {
			disk.OK, disk.Detail = false, target.Name+"'s disk is almost full, so as the leader it would accept no writes"
		}
		for _, g := range local.Groups {
			if g.Group == "0" && g.Reseed != nil && g.Reseed.Reason == api.ReseedOperator {
				sound.OK, sound.Detail = false, target.Name+" is waiting for a reseed, so it would immediately transfer leadership back"
			}
			if g.Quarantine != nil {
				sound.OK, sound.Detail = false, fmt.Sprintf("group %s on %s is quarantined (%s)", g.Group, target.Name, g.Quarantine.Cause)
			}
		}
	}
	clock := api.Check{Code: api.CheckClock, OK: true, Detail: target.Name + "'s clock is not known to be wrong"}
	for _, x := range c.self.opts.Member.Status().Clocks {
		if x.ID == target.ID && x.Wrong {
			clock.OK, clock.Detail = false, fmt.Sprintf("%s's clock is off by about %s: it would transfer its leadership", target.Name, x.Skew.Abs().Round(time.Millisecond))
		}
	}
	lag := lagCheck(target.Name, p.Match, s.Last)
	idle := api.Check{Code: api.CheckIdle, OK: s.Transferee == 0, Detail: "no leadership transfer is in progress"}
	if s.Transferee != 0 {
		idle.Detail = fmt.Sprintf("a leadership transfer to member %s is in progress", s.Transferee)
	}
	checks := []api.Check{voter, reachable, sound, clock, disk, lag, idle}
	// The other stages depend on the present leader too, and a transfer may be their cure.
	if p := local.Progress; p != nil && p.Condition == api.ConditionStuck && (p.Stage == api.StageSync || p.Stage == api.StageApply) {
		checks = append(checks, api.Check{Code: api.CheckProgress, Detail: target.Name + " is " + progressText(*p)})
	} else if p != nil && p.Draining {
		checks = append(checks, api.Check{Code: api.CheckProgress, Detail: target.Name + " is stopping"})
	}
	return checks
}

func progressOf(s replica.Status, id ident.MemberID) (p consensus.Progress, voter bool) {
	p = s.ProgressOf(id)
	return p, p.ID != 0 && !p.Learner
}
