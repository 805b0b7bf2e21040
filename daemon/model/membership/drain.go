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

// maxDrainsPerMember bounds the size of the roster.
const maxDrainsPerMember = 16

// HasOwnerOf reports whether d and other belong to the same owner: one holder or, without a holder, one operator.
func (d Drain) HasOwnerOf(other Drain) bool {
	if d.Member != other.Member || d.Holder != other.Holder {
		return false
	}
	return d.Holder != "" || d.By == other.By && d.Key == other.Key
}

// DrainsOf returns the drains of a member, which may have expired.
func (r Roster) DrainsOf(id ident.MemberID) []Drain {
	return slices.DeleteFunc(slices.Clone(r.Drains), func(d Drain) bool { return d.Member != id })
}

// OwnDrain returns the drain that the owner of d has on d.Member. It may have expired.
func (r Roster) OwnDrain(d Drain) (Drain, bool) {
	i := slices.IndexFunc(r.Drains, d.HasOwnerOf)
	if i < 0 {
		return Drain{}, false
	}
	return r.Drains[i], true
}

// IsDrained reports whether a member has a drain that has not expired.
func (r Roster) IsDrained(id ident.MemberID, now time.Time) bool {
	return slices.ContainsFunc(r.Drains, func(d Drain) bool { return d.Member == id && !d.hasExpired(now) })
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

// drainsWithout returns a copy of r.Drains without the drains of a member. It is nil if none is left.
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
	for i, d := range r.Drains {
		if _, isMember := r.Member(d.Member); !isMember {
			return fmt.Errorf("id %d is drained, but is not a member", d.Member)
		}
		if d.Member < last || slices.ContainsFunc(r.Drains[:i], d.HasOwnerOf) {
			return fmt.Errorf("the drain of member %d follows member %d", d.Member, last)
		}
		last = d.Member
	}
	return nil
}

// Draining returns the checks for recording d. It only checks d against the other drains. Whether the cluster can spare the
// member at all is up to the caller, because even the only member of a cluster has to be restarted sometimes.
func (v View) Draining(d Drain) []Check {
	active := slices.DeleteFunc(v.Roster.DrainsOf(d.Member), func(other Drain) bool { return other.hasExpired(v.Now) })
	if len(active) == 0 {
		checks := Predicted(forecast.Of(v.Picture(), forecast.Stop(v.name(d.Member))))
		return slices.DeleteFunc(checks, func(c Check) bool { return c.Code != api.CheckDrained })
	}

	// The member counts as down already. A request without a holder must succeed, because it may be the shutdown hook of
	// the very restart that was announced.
	if d.Holder == "" || slices.ContainsFunc(active, d.HasOwnerOf) {
		return nil
	}
	return []Check{{Code: api.CheckDrained, Detail: v.Roster.Describe(active[0]).Text(), Overridable: true}}
}

// Drain returns the record that drains d.Member until d.Until. If the same owner has already drained the same boot, that drain
// is extended, and never shortened. Use Draining to check that it is safe.
func (v View) Drain(d Drain) Record {
	m, _ := v.Roster.AsSaid(v.Seen).Member(d.Member)
	d.BootEpoch = m.BootEpoch
	d.Since = v.Now.UnixMilli()

	if own, found := v.Roster.OwnDrain(d); found && !own.hasExpired(v.Now) && own.BootEpoch == d.BootEpoch {
		d.Since = own.Since
		d.Until = max(d.Until, own.Until)
	}
	return v.withDrain(d)
}

// Renew returns the record that moves the end of an owner's drain to d.Until. It is empty unless that owner has drained the same
// boot, or its drain may have been displaced by longer ones.
func (v View) Renew(d Drain) Record {
	if own, found := v.Roster.OwnDrain(d); found && own.BootEpoch == d.BootEpoch {
		own.Until = d.Until
		return v.withDrain(own)
	}

	others := slices.DeleteFunc(v.Roster.DrainsOf(d.Member), func(other Drain) bool { return other.BootEpoch != d.BootEpoch })
	if d.Holder == "" || len(others) < v.drainsPerMember() {
		return Record{}
	}
	d.Since = v.Now.UnixMilli()
	return v.withDrain(d)
}

// drainsPerMember returns how many drains a member can have. Without ident.CapOwners, some members would reject a roster with two.
func (v View) drainsPerMember() int {
	if v.Activated.Has(ident.CapOwners) {
		return maxDrainsPerMember
	}
	return 1
}

// withDrain returns the record in which d replaces its owner's earlier drain. If the member then has too many, those that
// last longest are kept, so it counts as down for as long as any owner has asked.
func (v View) withDrain(d Drain) Record {
	drains := append(slices.DeleteFunc(v.Roster.DrainsOf(d.Member), d.HasOwnerOf), d)
	slices.SortStableFunc(drains, func(a, b Drain) int {
		return cmp.Or(cmp.Compare(b.BootEpoch, a.BootEpoch), cmp.Compare(b.Until, a.Until))
	})
	drains = drains[:min(len(drains), v.drainsPerMember())]

	next := v.Roster.next()
	next.Drains = append(next.drainsWithout(d.Member), drains...)
	slices.SortStableFunc(next.Drains, func(a, b Drain) int {
		return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Since, b.Since))
	})
	return Record{Roster: next, Does: "drain"}
}

// Undrain returns the record that ends the given drains. It is empty if the roster has none of them.
func (v View) Undrain(ended ...Drain) Record {
	var rest []Drain
	for _, d := range v.Roster.Drains {
		if !slices.Contains(ended, d) {
			rest = append(rest, d)
		}
	}
	if len(rest) == len(v.Roster.Drains) {
		return Record{}
	}

	next := v.Roster.next()
	next.Drains = rest
	return Record{Roster: next, Does: "undrain"}
}

// endDrains ends the drains that have expired, or whose member has restarted and caught up.
func (v View) endDrains() Record {
	var over []Drain
	for _, d := range v.Roster.Drains {
		m, _ := v.Roster.Member(d.Member)
		hasRestarted := m.BootEpoch > d.BootEpoch
		lag := v.Last - min(v.Seen[m.ID].Match, v.Last)
		isBack := hasRestarted && v.fitness(m.ID) >= impaired && lag <= v.Policy.PromoteLag
		if isBack || d.hasExpired(v.Now) {
			over = append(over, d)
		}
	}
	return v.Undrain(over...)
}
