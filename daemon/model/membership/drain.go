package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Drain records that a member is about to be stopped. See api.Drain for its fields.
type Drain struct {
	Member       ident.MemberID
	BootEpoch    uint64
	Since, Until int64 // Unix ms, by the leader's clock

	Holder, By, Key, Reason string
}

// DrainOf returns the drain of a member, which may have expired.
func (r Roster) DrainOf(id ident.MemberID) (Drain, bool) {
	i := slices.IndexFunc(r.Drains, func(d Drain) bool { return d.Member == id })
	if i < 0 {
		return Drain{}, false
	}
	return r.Drains[i], true
}

// IsDrained reports whether a member has a drain that has not expired.
func (r Roster) IsDrained(id ident.MemberID, now time.Time) bool {
	d, found := r.DrainOf(id)
	return found && !d.hasExpired(now)
}

// ActiveDrains returns the drains that have not expired, as clients see them.
func (r Roster) ActiveDrains(now time.Time) (drains []api.Drain) {
	for _, d := range r.Drains {
		if !d.hasExpired(now) {
			drains = append(drains, r.Describe(d))
		}
	}
	return drains
}

// Describe returns d as clients see it.
func (r Roster) Describe(d Drain) api.Drain {
	return api.Drain{
		Member: r.NameOf(d.Member), MemberID: d.Member.String(), BootEpoch: d.BootEpoch,
		Holder: d.Holder, By: d.By, Key: d.Key, Reason: d.Reason,
		Since: time.UnixMilli(d.Since).UTC(), ExpiresAt: time.UnixMilli(d.Until).UTC(),
	}
}

func (d Drain) hasExpired(now time.Time) bool { return now.UnixMilli() >= d.Until }

// drainsWithout returns a copy of r.Drains without the drain of a member. It is nil if none is left.
func (r Roster) drainsWithout(id ident.MemberID) (rest []Drain) {
	for _, d := range r.Drains {
		if d.Member != id {
			rest = append(rest, d)
		}
	}
	return rest
}

func (r Roster) validateDrains() error {
	var last ident.MemberID
	for _, d := range r.Drains {
		if _, isMember := r.Member(d.Member); !isMember {
			return fmt.Errorf("id %d is drained, but is not a member", d.Member)
		}
		if d.Member <= last {
			return fmt.Errorf("the drain of member %d follows member %d", d.Member, last)
		}
		last = d.Member
	}
	return nil
}

// Draining returns the checks for recording d. It only checks d against the other drains. Whether the cluster can spare the
// member at all is up to the caller, because even the only member of a cluster has to be restarted sometimes.
func (v View) Draining(d Drain) []Check {
	existing, _ := v.Roster.DrainOf(d.Member)
	isTaken := v.Roster.IsDrained(d.Member, v.Now) && existing.Holder != d.Holder
	if isTaken && d.Holder != "" {
		return []Check{{Code: api.CheckDrained, Detail: v.Roster.Describe(existing).Text(), Overridable: true}}
	}

	checks := Predicted(forecast.Of(v.Picture(), forecast.Stop(v.name(d.Member))))
	return slices.DeleteFunc(checks, func(c Check) bool { return c.Code != api.CheckDrained })
}

// Drain returns the record that drains d.Member until d.Until. If the same boot is already drained, that drain is extended, and
// never shortened. Use Draining to check that it is safe.
func (v View) Drain(d Drain) Record {
	m, _ := v.Roster.AsSaid(v.Seen).Member(d.Member)
	d.BootEpoch = m.BootEpoch
	d.Since = v.Now.UnixMilli()

	existing, _ := v.Roster.DrainOf(d.Member)
	if v.Roster.IsDrained(d.Member, v.Now) && existing.BootEpoch == d.BootEpoch {
		// A request without a holder must succeed, because it may be the shutdown hook of the very restart that was
		// announced. The drain stays with whoever made it, and a rolling restart can still renew it.
		until := max(d.Until, existing.Until)
		if d.Holder == "" && (existing.Holder != "" || existing.By != d.By) {
			d = existing
		}
		d.Since = existing.Since
		d.Until = until
	}
	return v.withDrain(d)
}

// Renew returns the record that moves the end of a drain to d.Until. It is empty unless the same holder has drained the same boot.
func (v View) Renew(d Drain) Record {
	existing, found := v.Roster.DrainOf(d.Member)
	if !found || existing.Holder != d.Holder || existing.BootEpoch != d.BootEpoch {
		return Record{}
	}

	existing.Until = d.Until
	return v.withDrain(existing)
}

func (v View) withDrain(d Drain) Record {
	next := v.Roster.next()
	next.Drains = append(next.drainsWithout(d.Member), d)
	slices.SortFunc(next.Drains, func(a, b Drain) int { return cmp.Compare(a.Member, b.Member) })
	return Record{Roster: next, Does: "drain"}
}

// Undrain returns the record that ends the drain of a member. It is empty if there is none.
func (v View) Undrain(id ident.MemberID) Record {
	if _, found := v.Roster.DrainOf(id); !found {
		return Record{}
	}

	next := v.Roster.next()
	next.Drains = next.drainsWithout(id)
	return Record{Roster: next, Does: "undrain"}
}

// endDrains ends a drain that has expired, or whose member has restarted and caught up.
func (v View) endDrains() Record {
	for _, d := range v.Roster.Drains {
		m, _ := v.Roster.Member(d.Member)
		hasRestarted := m.BootEpoch > d.BootEpoch
		lag := v.Last - min(v.Seen[m.ID].Match, v.Last)
		isBack := hasRestarted && v.fitness(m.ID) >= impaired && lag <= v.Policy.PromoteLag
		if isBack || d.hasExpired(v.Now) {
			return v.Undrain(d.Member)
		}
	}
	return Record{}
}
