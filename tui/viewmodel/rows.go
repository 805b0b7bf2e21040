package viewmodel

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

func (b *builder) members() {
	st := b.good.Status
	matches := Matcher(b.Filter)
	b.history = history{b.past, b.vitals, b.tried.At, b.out.Span}
	b.out.Known = len(st.Regions)
	_, b.out.NonVoters = NonVoters(st)
	b.out.Members = make([]Member, 0, len(st.Regions))
	for _, i := range b.ordered(b.Order) {
		m := b.member(i)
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

func (b *builder) member(row int) Member {
	r, t := &b.good.Status.Regions[row], &b.tracks[row]
	m := Member{
		Name: words.Or(r.Name), Role: doctor.Role(*r), Leads: r.IsLeader,
		Severity: severityOf(r, t.now), Now: b.remarks(r, b.activity(r, t)), Progress: progress(r, t), Usage: b.usage(r), history: b.history, row: row,
	}
	if r.UptimeMS != nil && r.Version != nil {
		m.Uptime, m.Version = uptime(*r.UptimeMS), *r.Version
	}
	for _, s := range b.good.Status.Shards {
		if slices.ContainsFunc(s.Copies, func(c api.ShardCopy) bool { return c.Member == r.Name }) {
			m.Copies++
		}
	}
	m.Pending = pendingReason(r)
	m.Mark, m.Link = b.link(r, t)
	m.Behind, m.Delay = b.lag(r, t)
	if b.out.Old {
		m.Mark, m.Link, m.Behind = MarkUnknown, "", asOld(m.Behind)
	}
	if !r.IsLeader && slices.ContainsFunc(b.good.Status.Views, func(v api.View) bool { return v.Leader != nil && *v.Leader == r.Name }) {
		m.Role = "leader?" // some still follow it
	}
	return m
}

// pendingReason returns why r is not promoted, unless its progress bar already shows that it is catching up.
func pendingReason(r *api.Region) string {
	p := r.PromotionPending
	if p == nil || onlyCatchesUp(*r) || p.Reason == api.PendingInstalling || p.Reason == api.PendingBehind {
		return ""
	}
	return "promotion_pending: " + cmp.Or(p.Detail, p.Reason)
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

// progress returns the progress of a reseed or a promotion, 0 to 1; negative if there is none.
func progress(r *api.Region, t *track) float64 {
	switch i, p := r.Install, r.PromotionPending; {
	case !r.Reachable:
	case r.CatchUp != nil && r.CatchUp.Phase == api.CatchUpInstall:
		return 1
	case t.now != doctor.Well && catchUpRow(r.CatchUp) != "":
		return float64(percent(r.CatchUp)) / 100
	case i != nil && i.Total > 0:
		return min(1, float64(i.Bytes)/float64(i.Total))
	case p != nil && p.Lag != nil && t.mostLack > 0:
		return 1 - float64(*p.Lag)/float64(t.mostLack)
	case r.ReseedRequired || p != nil:
		return 0
	}
	return -1
}
