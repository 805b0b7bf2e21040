package leadership

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/replication/progress"
)

const (
	// These are how long a leader must be stuck, too slow for writes, or merely slow before it transfers
	// leadership. One burst of slow work affects the measurements for up to eight seconds, so being slow for
	// longer implies repeated bursts.
	stuckFor = 500 * time.Millisecond
	lateFor  = 3 * time.Second
	slowFor  = 8 * time.Second

	// relapseWithin stops the wait from restarting each time that a leader's latency dips below the
	// threshold.
	relapseWithin = 5 * time.Second

	// The backoff after a leadership transfer doubles with each transfer in the cluster during the last hour.
	firstPause   = 30 * time.Second
	mostDoubling = 5
)

// health is a leader's view of its own health. The zero value describes a healthy leader.
type health struct {
	progress api.MemberProgress
	lasted   time.Duration // how long it has been unhealthy
	// transfersAgoMS holds the time since each recent transfer by any voter.
	transfersAgoMS []int64
	// returned is set if the last transfer was this leader's own, which means that it did not help.
	returned bool
	// tried is set once this leader has attempted a transfer.
	tried bool
	// staysWhenSlow is set if the operator has disabled leadership transfers for slowness.
	staysWhenSlow bool
}

// reason returns becauseStuck or becauseSlow if leadership should be transferred now, and "" otherwise.
func (h health) reason() string {
	stuck := h.progress.Condition == api.ConditionStuck && h.lasted >= stuckFor
	persists := h.lasted >= slowFor || h.lasted >= lateFor && !h.progress.InTime
	slow := h.progress.Condition == api.ConditionSlow && persists && !h.staysWhenSlow

	// A cluster-wide network problem looks like the fault of every leader in turn. A hung disk or state is
	// certainly local.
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

// paused reports whether the backoff after the last leadership transfer is still running.
func paused(transfersAgoMS []int64) bool {
	for _, ago := range transfersAgoMS {
		if ago < (firstPause << min(len(transfersAgoMS)-1, mostDoubling)).Milliseconds() {
			return true
		}
	}
	return false
}

// betterOff reports whether c would be a better leader, given the reason for the transfer. A cluster-wide
// cause such as overload affects c too, even if c is not classified as slow or stuck yet.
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

// replaceable reports whether the other voters include a healthy majority that can accept writes.
func (h decision) replaceable() bool {
	fit := 0
	for _, c := range h.voters {
		if c.active && c.room && !c.unwell {
			fit++
		}
	}
	return fit > (len(h.voters)+1)/2
}

// stepsDown reports whether this leader should step down without a successor. It does so if the others can
// elect a leader, and a transfer either has failed or would fail because no target can catch up in time.
func (h decision) stepsDown() bool {
	reason := h.reason()
	unwell := reason == becauseStuck || reason == becauseSlow
	hopeless := h.health.progress.Stage == api.StageReplicate && !h.health.progress.InTime
	return unwell && (h.health.tried || hopeless) && h.target() != 0 && h.replaceable()
}

// overNetwork reports whether the reason for the transfer is a network stage.
func (h decision) overNetwork() bool {
	reason, stage := h.reason(), h.health.progress.Stage
	unwell := reason == becauseStuck || reason == becauseSlow
	return reason == becauseLinks || unwell && (stage == api.StageReplicate || stage == api.StageForward)
}
