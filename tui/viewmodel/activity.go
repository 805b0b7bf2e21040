package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// activity describes what r is doing, or its worst problem. An 80-column screen has room for about 25
// characters.
func (b *builder) activity(r *api.Region, t *track) string {
	if p := r.PromotionPending; p != nil && p.Reason == api.PendingLinks && t.now != doctor.LearnerDown {
		if trouble := b.linkTrouble(r.Name); trouble != "" {
			return "no vote: " + trouble
		}
	}

	switch t.now {
	case doctor.Behind, doctor.NotReady:
		return cmp.Or(catchUpRow(r.CatchUp), conditionWords[t.now].row)
	case doctor.Quarantined:
		return "quarantined: " + plainCode(r.Quarantine.Cause)
	case doctor.Down, doctor.LearnerDown:
		return b.absence(r, t)
	case doctor.CutOff, doctor.Drilled:
		if len(r.Faults) > 0 {
			return "drill fault, " + b.left(verdict.Longest(r.Faults)) + " left"
		}
		return cmp.Or(b.linkTrouble(r.Name), "no contact with leader")
	case doctor.Unlinked, doctor.SlowLink, doctor.NoNewLinks:
		return cmp.Or(b.linkTrouble(r.Name), conditionWords[t.now].row)
	case doctor.Unsteady:
		return cmp.Or(b.linkTrouble(r.Name), "keeps stalling")
	case doctor.Slow, doctor.Stuck:
		return impediment(r)
	case doctor.Crashing:
		return fmt.Sprintf("crashed %d times", r.Progress.Restarts)
	case doctor.Reseeding:
		return reseed(r)
	case doctor.Joining, doctor.NotPromoted:
		return promotion(r)
	case doctor.WrongClock:
		return clock(r.ClockSkewMS)
	case doctor.Removed:
		return removal(b.good.Status, r.ID)
	}

	if s := b.good.Status.Settling; t.now == doctor.Well && s != nil && slices.Contains(s.Missing, r.Name) {
		return "awaiting new voter set"
	}
	return conditionWords[t.now].row
}

// remarks returns activity, preceded by what an operator must know before touching r: its queued writes, and its drain.
func (b *builder) remarks(r *api.Region, activity string) string {
	var parts []string
	if queued := doctor.Queued(*r); queued > 0 && activity != "" {
		parts = append(parts, words.Compact(uint64(queued))+" queued")
	} else if waiting := Waiting(*r); waiting != "" && activity == "" {
		parts = append(parts, waiting)
	}

	for _, d := range b.good.Status.Drains {
		if d.MemberID == r.ID {
			parts = append(parts, drainRow(d))
		}
	}

	if activity != "" {
		parts = append(parts, activity)
	}
	return strings.Join(parts, "; ")
}

// drainRow says who has drained a member. Only a command that restarts the member itself names a holder.
func drainRow(d api.Drain) string {
	if d.Holder != "" {
		return "restart by " + d.Who()
	}
	return "drained by " + d.Who()
}

// absence describes why r is unreachable, and for how long.
func (b *builder) absence(r *api.Region, t *track) string {
	var code string
	if r.Error != nil {
		code = r.Error.Code
	}

	text := "no response"
	switch code {
	case api.RowUnauthenticated:
		return "rejects the peer key"
	case string(reach.TLS):
		return "TLS handshake fails"
	case string(reach.Unresolved):
		return "host name not found"
	case string(reach.Refused):
		text = "not running"
	}

	if !t.seen.IsZero() {
		text += " for " + words.WholeSeconds(max(0, b.Now.Sub(t.seen)).Truncate(time.Second))
	}
	return text
}

// promotion says when a new member gets its vote, or why it does not.
func promotion(r *api.Region) string {
	p := r.PromotionPending
	needsHelp := p != nil && p.Reason != api.PendingNoContact && !doctor.PromotionProgresses(p.Reason)
	own := catchUpRow(r.CatchUp)
	switch {
	case own != "" && !needsHelp:
		return own
	case r.Install != nil && r.Install.Total > 0:
		return "snapshot " + installed(r.Install)
	case p == nil:
		return "new, catching up"
	case p.ETAMS != nil && doctor.PromotionProgresses(p.Reason):
		return "promotion in " + words.AgeOf(p.ETAMS)
	}

	text, known := map[string]string{
		api.PendingInstalling:     "votes after its snapshot",
		api.PendingBehind:         "votes once caught up",
		api.PendingUnverified:     "votes after a data check",
		api.PendingChangeInFlight: "votes after other changes",
		api.PendingNoContact:      "no vote: out of contact",
		api.PendingTLS:            "no vote: TLS fails",
		api.PendingFallingBehind:  "no vote: falling behind",
		api.PendingCapability:     "no vote: needs an upgrade",
		api.PendingConnecting:     "votes once connected",
		api.PendingQuorum:         "no vote: voters are down",
	}[p.Reason]
	if !known {
		return "no vote: " + plainCode(p.Reason)
	}
	return text
}

// plainCode replaces the underscores in code with spaces.
func plainCode(code string) string { return strings.ReplaceAll(code, "_", " ") }

func reseed(r *api.Region) string {
	if r.Reseed != nil && r.Reseed.Refused != nil {
		return "reseed is waiting"
	}
	if r.Install == nil || r.Install.Total == 0 {
		return "reseed pending"
	}
	if own := catchUpRow(r.CatchUp); own != "" {
		return own
	}
	return "reseed " + installed(r.Install)
}

// installed formats a snapshot transfer's progress. i.Total must not be zero.
func installed(i *api.Install) string {
	text := fmt.Sprintf("%d%%", 100*min(i.Bytes, i.Total)/i.Total)
	if i.ETAMS != nil && i.Bytes < i.Total {
		text += ", " + words.AgeOf(i.ETAMS) + " left"
	}
	return text
}

func clock(skewMS *int64) string {
	switch {
	case skewMS == nil:
		return "clock is wrong"
	case *skewMS < 0:
		return "clock " + words.Age(time.Duration(-*skewMS)*time.Millisecond) + " behind"
	}
	return "clock " + words.AgeOf(skewMS) + " ahead"
}

// removal describes a removed member, noting if it has not been notified yet.
func removal(s *api.Status, id string) string {
	for _, t := range s.Tombstones {
		if t.ID == id && !t.Notified && !t.Expired {
			return "removed, not notified"
		}
	}
	return "removed"
}

// left formats f's remaining time, as reported by the member that enforces it, minus the sample's age.
func (b *builder) left(f api.Fault) string {
	left := time.Duration(f.LeftMS)*time.Millisecond - b.age
	return words.WholeSeconds(left.Truncate(time.Second))
}
