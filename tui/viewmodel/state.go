package viewmodel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
)

// State is what the samples so far have taught. The zero value has seen none. It is a value: Add returns
// another one and leaves the first as it was.
type State struct {
	// criticalSince is when the cluster was first seen critical, or zero if it is not. sawCriticalBegin is set if the
	// sample before showed it otherwise.
	criticalSince    time.Time
	sawCriticalBegin bool

	// good is the newest sample that has a status; its Status is nil before the first.
	good Sample

	// tried is the newest sample, good or not. failing is how many in a row were not.
	tried   Sample
	failing int

	// newestTerm is the highest term seen. An answer of an older one comes from a member that was left
	// behind.
	newestTerm uint64

	ends   positions // the leader's last index, where the leader itself reported it
	writes []reading // a second
	worst  []reading // the worst lag of any member, in entries
	past   past
	vitals vitals

	// tracks remember each member, in the order of the good sample's rows.
	tracks []track

	journal timeline.Log
	events  []Event // the lines of the journal, newest first
}

// track is what is remembered of one member.
type track struct {
	name string

	// now is the present condition. shown is the one that the row is sorted by: it worsens at once and gets
	// better only calm after it was last seen at shownAt, so that rows keep their places.
	now, shown doctor.Condition
	shownAt    time.Time

	applied  *uint64   // index, as it last reported itself or, before, as the leader knows its log
	seen     time.Time // when any member last had contact with one that does not answer; zero: not known
	writes   *uint64   // counted at the last look; nil: it did not answer
	trips    trips
	mostLack uint64 // entries, since its promotion became pending
}

// sameMoment is how far two members' memories of the same contact may be apart.
const sameMoment = 2 * time.Second

// calm is how long a member must be better before its row moves down.
const calm = 5 * time.Second

// Known reports whether any sample had a status.
func (s State) Known() bool { return s.good.Status != nil }

// Tried returns the newest sample; its time is zero before the first.
func (s State) Tried() Sample { return s.tried }

// Good returns the newest sample that has a status; its Status is nil before the first.
func (s State) Good() Sample { return s.good }

// Failing is how many samples in a row no member answered.
func (s State) Failing() int { return s.failing }

// noteCritical records when the cluster became critical. Call it before x replaces the good sample.
func (s *State) noteCritical(x Sample) {
	switch {
	case x.Status == nil:
	case x.Status.Health.Level != api.HealthCritical:
		s.criticalSince = time.Time{}
	case s.criticalSince.IsZero():
		s.criticalSince = x.At
		s.sawCriticalBegin = s.good.Status != nil && s.failing == 0
	}
}

// Add folds x into the state. Samples come in the order of their times.
func (s State) Add(x Sample) State {
	// An ongoing outage comes from the status, because it is only recorded when it ends.
	hasOutage := func(st *api.Status) bool { return st != nil && st.Outage != nil }
	if log := s.journal.With(x.Events); log.Len() > s.journal.Len() || hasOutage(x.Status) || hasOutage(s.good.Status) {
		s.journal = log.Newest(maxReports)
		s.events = latestEvents(s.journal, cmp.Or(x.Status, s.good.Status))
	}
	s.noteCritical(x)
	s.tried, s.vitals = x, s.vitals.add(x.Vitals, x.At)
	if x.Status == nil {
		s.failing++
		s.writes = add(s.writes, reading{x.At, unknown})
		s.worst = add(s.worst, reading{x.At, unknown})
		return s
	}
	took := x.At.Sub(s.good.At)
	x.Status = withRemoved(x.Status)
	s.good, s.failing = x, 0
	s.newestTerm = max(s.newestTerm, x.Status.Term)
	if st := x.Status; st.RelayLogLen != nil && st.RelayLogAgeMS == nil {
		s.ends = s.ends.add(position{x.At, *st.RelayLogLen})
	}
	return s.remember(took)
}

// At returns what was known at a time before, learned again from the samples that were kept, oldest first.
func (s State) At(kept []Sample, t time.Time) State {
	var then State
	for _, x := range kept {
		if age := t.Sub(x.At); age >= 0 && age < window {
			x.Events = nil
			then = then.Add(x)
		}
	}
	then.journal, then.vitals = s.journal, then.vitals.merge(s.vitals, t) // Not every sample is kept.
	for i, e := range s.events {
		if !e.At.After(t) {
			then.events = s.events[i:]
			break
		}
	}
	return then
}

// withRemoved adds a row for every member that was removed and does not confirm it, unless another one has
// its name by now.
func withRemoved(st *api.Status) *api.Status {
	if len(st.Tombstones) == 0 {
		return st
	}
	out := *st
	out.Regions = slices.Clone(st.Regions)
	for _, t := range st.Tombstones {
		if !slices.ContainsFunc(out.Regions, func(r api.Region) bool { return r.Name == t.Name }) {
			out.Regions = append(out.Regions, api.Region{Name: t.Name, ID: t.ID, Role: api.RoleRemoved, Partitioned: true})
		}
	}
	return &out
}

// remember keeps what is needed of the good sample's rows; took is the time since the good sample before it.
func (s State) remember(took time.Duration) State {
	at, st := s.good.At, s.good.Status
	conditions := doctor.Conditions(st)
	tracks, values := make([]track, len(st.Regions)), make([]int32, len(st.Regions))
	written := float64(unknown)
	if st.Leader == nil && s.newestTerm > 0 {
		written = 0 // no leader, no writes
	}
	for i := range st.Regions {
		r := &st.Regions[i]
		was, known := s.track(r.Name, i)
		if r.IsLeader && r.AppliedWrites != nil && was.writes != nil && *r.AppliedWrites >= *was.writes && took > 0 {
			written = float64(*r.AppliedWrites-*was.writes) / took.Seconds()
		}
		tracks[i] = was.add(r, conditions[i], at, known)
		tracks[i].trips = was.trips.add(st, r, at)
		values[i] = unknown
		if r.HasPosition() {
			d, _ := s.ends.delay(*r.AppliedIndex)
			values[i] = int32(min(d.Milliseconds(), math.MaxInt32))
		} else if seen := tracks[i].seen; !seen.IsZero() {
			values[i] = int32(min(max(0, at.Sub(seen).Milliseconds()), math.MaxInt32))
		}
	}
	s.tracks, s.past = tracks, s.past.add(at, st.Regions, values)
	s.writes, s.worst = add(s.writes, reading{at, written}), add(s.worst, reading{at, worstLagOf(st, tracks).entries})
	return s
}

// track returns the track of a member; hint is its position if the roster did not change.
func (s State) track(name string, hint int) (track, bool) {
	if hint < len(s.tracks) && s.tracks[hint].name == name {
		return s.tracks[hint], true
	}
	if i := slices.IndexFunc(s.tracks, func(t track) bool { return t.name == name }); i >= 0 {
		return s.tracks[i], true
	}
	return track{}, false
}

func (t track) add(r *api.Region, c doctor.Condition, at time.Time, known bool) track {
	t.name, t.writes, t.now = r.Name, r.AppliedWrites, c
	if !known || c >= t.shown || at.Sub(t.shownAt) >= calm {
		t.shown, t.shownAt = c, at
	}
	if r.AppliedIndex != nil {
		t.applied = r.AppliedIndex
	} else if t.applied == nil {
		t.applied = r.AckedIndex
	}
	if r.Reachable || r.LastSeen == nil {
		t.seen = time.Time{}
	} else if r.LastSeen.Sub(t.seen).Abs() > sameMoment {
		t.seen = *r.LastSeen
	}
	switch {
	case r.PromotionPending == nil:
		t.mostLack = 0
	case r.PromotionPending.Lag != nil:
		t.mostLack = max(t.mostLack, *r.PromotionPending.Lag)
	}
	return t
}

// Order is how members are sorted.
type Order int

// The orders, in the order in which they are chosen.
const (
	BySeverity Order = iota
	ByName
	ByLag
	orders
)

// Next returns the order after o.
func (o Order) Next() Order { return (o + 1) % orders }

// String names o.
func (o Order) String() string { return [...]string{"severity", "name", "lag"}[o] }

// ordered returns the positions of the good sample's rows in order o, but those first that are broken now,
// whatever o is. Of equals in severity, non-voters come last, and of those that are well the leader is first.
// Otherwise the roster's order decides between equals.
func (s State) ordered(o Order) []int {
	regions := s.good.Status.Regions
	at := make([]int, len(regions))
	for i := range at {
		at[i] = i
	}
	broken := func(i int) doctor.Condition {
		if c := s.tracks[i].now; severityOf(&regions[i], c) == Crit {
			return c
		}
		return doctor.Well
	}
	lag := func(i int) uint64 {
		if n := regions[i].LagEvents; n != nil {
			return *n
		}
		return math.MaxUint64
	}
	last := func(i int) int {
		switch {
		case regions[i].Role == api.RoleNonVoter:
			return 1
		case regions[i].IsLeader && s.tracks[i].shown == doctor.Well:
			return -1
		}
		return 0
	}
	slices.SortStableFunc(at, func(a, b int) int {
		if worse := cmp.Compare(broken(b), broken(a)); worse != 0 {
			return worse
		}
		switch o {
		case ByName:
			return cmp.Compare(regions[a].Name, regions[b].Name)
		case ByLag:
			return cmp.Compare(lag(b), lag(a))
		}
		return cmp.Or(cmp.Compare(s.tracks[b].shown, s.tracks[a].shown), cmp.Compare(last(a), last(b)))
	})
	return at
}
