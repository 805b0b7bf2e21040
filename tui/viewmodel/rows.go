package viewmodel

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

func (b *builder) members() {
	st := b.good.Status
	conditionOf, matches := judge(st), Matcher(b.Filter)
	b.history = history{b.past, b.vitals, b.tried.At, b.out.Span}
	b.out.Known = len(st.Regions)
	_, b.out.NonVoters = NonVoters(st)
	b.out.Members = make([]Member, 0, len(st.Regions))
	for _, i := range b.ordered(b.Order) {
		m := b.member(i, conditionOf(&st.Regions[i]))
		if !matches(strings.ToLower(m.Name + " " + m.Role + " " + m.Link + " " + m.Now)) {
			if b.out.Hidden == "" && m.Severity == Crit {
				b.out.Hidden = m.Name
			}
			continue
		}
		if m.Name == b.Cursor {
			b.out.Cursor = len(b.out.Members)
		}
		b.out.Members = append(b.out.Members, m)
	}
	if b.out.Cursor < 0 && len(b.out.Members) > 0 {
		b.out.Cursor = 0
	}
}

func (b *builder) member(row int, c condition) Member {
	r, t := &b.good.Status.Regions[row], &b.tracks[row]
	m := Member{
		Name: words.Or(r.Name), Role: Role(*r), Leads: r.IsLeader,
		Severity: rowSeverity(r, c), Now: b.now(r, t, c), Progress: progress(r, t), Usage: b.usage(r), history: b.history, row: row,
	}
	if r.UptimeMS != nil && r.Version != nil {
		m.Uptime, m.Version = uptime(*r.UptimeMS), *r.Version
	}
	for _, s := range b.good.Status.Shards {
		if slices.ContainsFunc(s.Copies, func(c api.ShardCopy) bool { return c.Member == r.Name }) {
			m.Copies++
		}
	}
	m.Mark, m.Link = link(r, t, c)
	m.Behind, m.Delay = b.lag(r, t)
	if b.out.Old {
		m.Mark, m.Link, m.Behind = MarkUnknown, "", asOld(m.Behind)
	}
	if !r.IsLeader && slices.ContainsFunc(b.good.Status.Views, func(v api.View) bool { return v.Leader != nil && *v.Leader == r.Name }) {
		m.Role = "leader?" // some still follow it
	}
	return m
}

// uptime prints how long a process has run. It leaves out the seconds, which would change every row in every frame.
func uptime(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	if d < time.Minute {
		return "<1m"
	}
	return strings.TrimSuffix(words.Age(d.Truncate(time.Minute)), "0s")
}

// asOld marks a number as one that was so when it was last known.
func asOld(number string) string {
	if number == "-" || number == words.Unknown || number[0] == '~' {
		return number
	}
	return "~" + number
}

// link is how the leader reaches a member, as a shape and a word.
func link(r *api.Region, t *track, c condition) (Mark, string) {
	switch {
	case c == gone:
		return MarkNone, "-"
	case !r.Reachable:
		return MarkDown, "down"
	case c == cutOff:
		return MarkCut, "cut"
	case c == slow:
		return MarkSlow, words.AgeOf(r.TookMS)
	case t.rtt != nil && *t.rtt > 0 && !r.IsLeader:
		return MarkUp, words.AgeOf(t.rtt)
	}
	return MarkUp, "ok"
}

// lag is how far a member is behind the leader, in entries and in time. If the member does not respond, it comes from
// its last report, or from what the leader knows about its log, and is marked as old.
func (b *builder) lag(r *api.Region, t *track) (behind, delay string) {
	last := b.good.Status.RelayLogLen
	switch {
	case r.Role == api.RoleRemoved, r.ReseedRequired && r.Install != nil:
		return "-", "-"
	case r.IsLeader && r.Reachable:
		return "0", "0ms"
	case r.Reachable && r.AppliedIndex != nil && r.LagEvents != nil:
		d, exact := b.ends.delay(*r.AppliedIndex)
		delay = words.Age(d)
		switch {
		case d == 0 && exact:
			delay = "0ms"
		case d == 0:
			delay = words.Unknown
		case !exact:
			delay = ">" + delay
		}
		return words.Count(*r.LagEvents), delay
	}
	behind, delay = words.Unknown, words.Unknown
	if t.applied != nil && last != nil {
		behind = "~" + words.Count(*last-min(*last, *t.applied))
	}
	if !t.seen.IsZero() {
		delay = words.Age(max(0, b.Now.Sub(t.seen)))
	}
	return behind, delay
}

// progress returns the progress of a reseed or a promotion, 0 to 1; negative if there is none.
func progress(r *api.Region, t *track) float64 {
	switch i, p := r.Install, r.PromotionPending; {
	case !r.Reachable:
	case i != nil && i.Total > 0:
		return min(1, float64(i.Bytes)/float64(i.Total))
	case p != nil && p.Lag != nil && t.mostLack > 0:
		return 1 - float64(*p.Lag)/float64(t.mostLack)
	case r.ReseedRequired || p != nil:
		return 0
	}
	return -1
}

// now says what a member is doing, or what is most wrong with it, in a few words.
func (b *builder) now(r *api.Region, t *track, c condition) string {
	switch c {
	case quarantined:
		return "quarantined: " + plainCode(r.Quarantine.Cause)
	case down, downLearner:
		why := "no response"
		if r.Error != nil {
			why = plainCode(r.Error.Code)
		}
		if !t.seen.IsZero() {
			why += ", seen " + t.seen.UTC().Format("15:04:05Z")
		}
		return why
	case cutOff, faulty:
		if len(r.Faults) > 0 {
			return "drill fault, " + b.left(verdict.Longest(r.Faults)) + " left"
		}
		return "no contact with leader"
	case slowStage, stuckStage:
		return impediment(r)
	case crashLoop:
		return fmt.Sprintf("crashed %d times", r.Progress.Restarts)
	case diverged:
		return "its state differs"
	case fullDisk:
		return "disk full"
	case reseeding:
		return reseed(r)
	case promoting, stuck:
		if p := r.PromotionPending; p.ETAMS != nil {
			return "promotion in " + words.AgeOf(p.ETAMS)
		}
		return "promotion: " + plainCode(r.PromotionPending.Reason)
	case notReady:
		return "not ready yet"
	case behind:
		if r.TookMS != nil && *r.TookMS > slowAnswer.Milliseconds() {
			return "behind, slow link"
		}
		return "behind"
	case skewed:
		return clock(r.ClockSkewMS)
	case slow:
		return "slow link"
	case waiting:
		return Waiting(*r)
	case gone:
		return removal(b.good.Status, r.ID)
	}
	if s := b.good.Status.Settling; s != nil && slices.Contains(s.Missing, r.Name) {
		return "learns the new voters"
	}
	return ""
}

// plainCode is a code as words.
func plainCode(code string) string { return strings.ReplaceAll(code, "_", " ") }

func reseed(r *api.Region) string {
	i := r.Install
	switch {
	case i == nil || i.Total == 0:
		return "reseed pending"
	case i.ETAMS == nil:
		return fmt.Sprintf("reseed %d%%", 100*min(i.Bytes, i.Total)/i.Total)
	}
	return fmt.Sprintf("reseed %d%%, %s left", 100*min(i.Bytes, i.Total)/i.Total, words.AgeOf(i.ETAMS))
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

// removal describes how far the notification of a removed member got.
func removal(s *api.Status, id string) string {
	for _, t := range s.Tombstones {
		if t.ID == id && !t.Notified && !t.Expired {
			return "removed, not notified"
		}
	}
	return "removed"
}

// left is how much longer a fault lasts, by the clock of the member that keeps it up and the age of the sample.
func (b *builder) left(f api.Fault) string {
	left := time.Duration(f.LeftMS)*time.Millisecond - b.age
	return words.WholeSeconds(left.Truncate(time.Second))
}
