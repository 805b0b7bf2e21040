package viewmodel

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// catchUpRow summarizes c's phase, progress and remaining time in about 25 characters. It returns "" if c is
// nil or the member has caught up.
func catchUpRow(c *api.CatchUp) string {
	if c == nil {
		return ""
	}

	noun := "snapshot"
	if c.Cause == api.CatchUpReseed {
		noun = "reseed"
	}
	if c.Phase == api.CatchUpLog {
		noun = "log"
	}

	switch {
	case c.Condition == api.CatchUpFollowing:
		return ""
	case c.Condition == api.CatchUpFallingBehind:
		return "falling further behind"
	case c.Phase == api.CatchUpRequest:
		return "waiting for a snapshot"
	case c.Condition == api.CatchUpStalled && c.Phase == api.CatchUpInstall:
		return "snapshot install stalled"
	case c.Condition == api.CatchUpStalled:
		return fmt.Sprintf("%s stalled at %d%%", noun, percent(c))
	case c.Phase == api.CatchUpInstall:
		return "installing a snapshot"
	case c.ETAMS == nil:
		return fmt.Sprintf("%s %d%%", noun, percent(c))
	}
	return fmt.Sprintf("%s %d%%, %s left", noun, percent(c), estimate(*c.ETAMS))
}

// CatchUpText describes the progress, rate and estimated remaining time of c's current phase.
func CatchUpText(c *api.CatchUp) string {
	var text string
	switch c.Phase {
	case api.CatchUpSnapshot:
		text = fmt.Sprintf("%d%% of %s", percent(c), words.Bytes(int64(c.Total)))
		if c.Rate > 0 {
			text += ", " + words.Bytes(int64(c.Rate)) + "/s"
		}
	case api.CatchUpInstall:
		text = "verifying and installing " + words.Bytes(int64(c.Total))
	case api.CatchUpLog:
		text = words.Count(c.Left()) + " entries behind"
		if c.Left() == 1 {
			text = "1 entry behind"
		}
		if c.Rate >= 1 {
			text += ", applying " + words.Count(uint64(c.Rate)) + "/s"
		}
	default:
		return "requested"
	}

	switch {
	case c.Condition == api.CatchUpStalled:
		return text + "; no progress for " + words.WholeSeconds(time.Duration(c.IdleMS)*time.Millisecond)
	case c.Condition == api.CatchUpFallingBehind:
		return text + ", no faster than new writes arrive"
	case c.ETAMS != nil:
		return text + ", about " + estimate(*c.ETAMS) + " left"
	}
	return text
}

// catchUpNote returns r's CatchUpText, prefixed with the phase, or "" if r is not catching up.
func catchUpNote(r api.Region) string {
	c := r.CatchUp
	switch {
	case catchUpRow(c) == "":
		return ""
	case c.Phase == api.CatchUpLog:
		return "log: " + CatchUpText(c)
	}
	return "snapshot: " + CatchUpText(c)
}

// onlyCatchesUp reports whether r is catching up normally and has no more important problem.
func onlyCatchesUp(r api.Region) bool {
	p := r.PromotionPending
	awaitsItself := p == nil || p.Reason == api.PendingNoContact || p.Reason == api.PendingInstalling || p.Reason == api.PendingBehind
	troubled := r.Reseed != nil || len(r.Faults) > 0 || r.HasFullDisk() || doctor.Crashes(r)
	return r.CatchUp.Advances() && awaitsItself && !troubled
}

// percent returns how much of its phase a catch-up has done. It is 100 only at the end.
func percent(c *api.CatchUp) uint64 { return 100 * min(c.Done, c.Total) / max(c.Total, 1) }

// estimate formats a remaining time, rounding it to avoid false precision.
func estimate(ms int64) string {
	d := max(time.Duration(ms)*time.Millisecond, time.Second)
	if d >= 90*time.Second && d < 59*time.Minute {
		return fmt.Sprintf("%dm", d.Round(time.Minute)/time.Minute)
	}
	return words.WholeSeconds(d)
}
