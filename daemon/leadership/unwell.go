package leadership

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replica/progress"
)

const (
	// A leader hands over once it has been stuck, too slow to be in time, or slow for this long. A burst of slow work stays in the measure for up to
	// eight seconds, so a leader that is slow for longer has been so repeatedly.
	stuckFor = 500 * time.Millisecond
	lateFor  = 3 * time.Second
	slowFor  = 8 * time.Second

	// relapseWithin keeps a leader whose times hover around a limit from beginning its wait again and again.
	relapseWithin = 5 * time.Second

	// The pause after a handover doubles with each one that the cluster has had within an hour.
	firstPause   = 30 * time.Second
	mostDoubling = 5
)

// health is what a leader knows of its own progress. The zero value is that of a leader that is well.
type health struct {
	progress api.MemberProgress
	lasted   time.Duration // since its spell began
	// transfersAgoMS are the times since the recent handovers of all voters.
	transfersAgoMS []int64
	// returned is set if the last of these was its own, so that it has not cured anything.
	returned bool
	// tried is set once it has asked a voter to take over.
	tried bool
	// staysWhenSlow is set if the operator has turned off handovers for slowness.
	staysWhenSlow bool
}

// reason returns becauseStuck, becauseSlow, or nothing if the leader has to stay for now.
func (h health) reason() string {
	stuck := h.progress.Condition == api.ConditionStuck && h.lasted >= stuckFor
	persists := h.lasted >= slowFor || h.lasted >= lateFor && !h.progress.InTime
	slow := h.progress.Condition == api.ConditionSlow && persists && !h.staysWhenSlow

	// A network that fails for every leader looks like a fault of each. A disk or a state that hangs is this member's own.
	hangs := stuck && (h.progress.Stage == api.StageSync || h.progress.Stage == api.StageApply)
	switch {
	case paused(h.transfersAgoMS) && !hangs && !h.tried && !h.returned:
		return ""
	case stuck:
		return becauseStuck
	case slow:
		return becauseSlow
	}
	return ""
}

// paused reports whether the last handover is too recent for another one.
func paused(transfersAgoMS []int64) bool {
	for _, ago := range transfersAgoMS {
		if ago < (firstPause << min(len(transfersAgoMS)-1, mostDoubling)).Milliseconds() {
			return true
		}
	}
	return false
}

// betterOff reports whether c would lead better than this leader, which has the given reason. If the cause is common to all,
// such as the load, c suffers from it too, even if it is not slow or stuck yet.
func (h decision) betterOff(c candidate, reason string) bool {
	ownMS := h.health.progress.Of(h.health.progress.Stage).LongestMS()
	switch reason {
	case becauseDiskSlow:
		return c.worstMS*progress.Ratio < float64(h.unsynced.Milliseconds())
	case becauseStuck:
		return c.worstMS*progress.Ratio < ownMS
	case becauseSlow:
		return !c.unwell && !c.recovering && h.replaceable()
	case becauseClock:
		return !c.unwell && !c.recovering
	}
	return true
}

// replaceable reports whether a majority without this leader is well and can take writes.
func (h decision) replaceable() bool {
	fit := 0
	for _, c := range h.voters {
		if c.active && c.room && !c.unwell {
			fit++
		}
	}
	return fit > (len(h.voters)+1)/2
}

// stepsDown reports whether this leader stops leading without a successor: its transfer has not arrived, or would not
// because no target catches up in time, and the others can elect one of them.
func (h decision) stepsDown() bool {
	reason := h.reason()
	unwell := reason == becauseStuck || reason == becauseSlow
	hopeless := h.health.progress.Stage == api.StageReplicate && !h.health.progress.InTime
	return unwell && (h.health.tried || hopeless) && h.target() != 0 && h.replaceable()
}

// overNetwork reports whether this leader hands over because of a stage between it and the others.
func (h decision) overNetwork() bool {
	reason, stage := h.reason(), h.health.progress.Stage
	unwell := reason == becauseStuck || reason == becauseSlow
	return reason == becauseLinks || unwell && (stage == api.StageReplicate || stage == api.StageForward)
}
