package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// outboxMoment is how long writes may wait for a leader before it is worth a word: with one in reach
// they are gone by then.
const outboxMoment = 2 * time.Second

// Applied returns the applied index of a member. The API reports 0 as the worst case for a member that does not
// respond; that is shown as unknown.
func Applied(r api.Region) string {
	if !r.HasPosition() {
		return words.Unknown
	}
	return words.Count(r.AppliedEvents)
}

// Lag marks the worst case of a member that does not report what it has applied as what it is, an upper
// bound. A leader is not behind itself: what it has not applied yet is not committed, or was a moment ago.
func Lag(r api.Region) string {
	if r.IsLeader && r.HasPosition() {
		return "0"
	}
	if !r.HasPosition() && r.LagEvents != nil {
		return "<=" + words.Count(*r.LagEvents)
	}
	return words.CountOf(r.LagEvents)
}

// LastContact returns how long ago a member had contact with the leader; "-" for the leader itself.
func LastContact(r api.Region) string {
	if r.Reachable && r.IsLeader {
		return "-"
	}
	return words.AgeOf(r.AgeMS)
}

// Seen returns how long before at any other member had contact with a member that does not respond; empty if there
// was none, or if the member responds.
func Seen(r api.Region, at time.Time) string {
	if r.Reachable || r.LastSeen == nil {
		return ""
	}
	return "last seen " + words.Age(max(at.Sub(*r.LastSeen), 0)) + " ago"
}

// Note says why a member is as it is, in its own words; empty when there is nothing to say.
func Note(r api.Region) string {
	switch {
	case r.Quarantine != nil:
		return r.Quarantine.Cause + ": " + r.Quarantine.Detail
	case onlyCatchesUp(r):
		return catchUpNote(r)
	case r.PromotionPending != nil:
		return "promotion_pending: " + r.PromotionPending.Detail
	case r.Error != nil:
		return cmp.Or(r.Error.Detail, r.Error.Code)
	case !r.Reachable:
		return "no response"
	case r.HasFullDisk():
		return "its disk is full: " + Disk(*r.Disk)
	case r.Reseed != nil:
		return reseedNote(r)
	case len(r.Faults) > 0:
		return Faults(r.Faults)
	case doctor.Crashes(r):
		return fmt.Sprintf("crashed %d times", r.Progress.Restarts)
	case r.IsFlapping():
		return fmt.Sprintf("failed %d times within minutes", r.Progress.Relapses)
	case r.Progress != nil && r.Progress.Full:
		return "refuses new clients"
	case Unwell(r) != "":
		return impediment(&r)
	case r.Outbox != nil && r.Outbox.Error != nil:
		return *r.Outbox.Error
	case r.Outbox != nil && r.Outbox.Waiting() > 0:
		return words.Count(uint64(r.Outbox.Waiting())) + " writes awaiting a leader, the oldest for " + words.AgeOf(r.Outbox.OldestAgeMS)
	}
	return ""
}

// Unwell returns the condition of a member that is slow or stuck; otherwise it is empty. A member that is not ready is
// expected to replicate late, because it is catching up.
func Unwell(r api.Region) string { return doctor.Unwell(r) }

// Waiting says that a member holds writes, and has for more than a moment; empty: it does not.
func Waiting(r api.Region) string {
	if o := r.Outbox; o != nil && o.Waiting() > 0 && o.OldestAgeMS != nil && *o.OldestAgeMS >= outboxMoment.Milliseconds() {
		return words.Compact(uint64(o.Waiting())) + " writes awaiting a leader"
	}
	return ""
}

// Faults says which faults a member keeps up and for how much longer: "fault f-1 against us-east, 12s left".
func Faults(faults []api.Fault) string {
	var ids, peers []string
	left := int64(0)
	for _, f := range faults {
		if !slices.Contains(ids, f.ID) {
			ids = append(ids, f.ID)
		}
		if !slices.Contains(peers, f.Peer) {
			peers = append(peers, f.Peer)
		}
		left = max(left, f.LeftMS)
	}
	return "fault " + strings.Join(ids, ", ") + " against " + strings.Join(peers, ", ") + ", " + words.Age(time.Duration(left)*time.Millisecond) + " left"
}

// reseedNote says why a member is installed again, and how far that is.
func reseedNote(r api.Region) string {
	note := "reseed: " + r.Reseed.Reason
	if c := r.CatchUp; c != nil && c.Total > 0 {
		note += ", " + CatchUpText(c)
	} else if i := r.Install; i != nil && i.Total > 0 {
		note += fmt.Sprintf(", %s of %s", words.Bytes(i.Bytes), words.Bytes(i.Total))
		if i.Rate > 0 {
			note += ", " + words.Bytes(i.Rate) + "/s"
		}
		if i.ETAMS != nil {
			note += ", " + words.AgeOf(i.ETAMS) + " left"
		}
	} else if r.Reseed.Phase != "" {
		note += ", " + strings.ReplaceAll(r.Reseed.Phase, "_", " ")
	}
	switch {
	case r.Reseed.Refused != nil:
		note += "; waiting: " + *r.Reseed.Refused
	case r.Reseed.Failure != nil:
		note += "; " + *r.Reseed.Failure
	}
	return note
}
