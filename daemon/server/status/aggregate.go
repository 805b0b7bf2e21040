package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

const (
	// contactLost is how long a member may go without word from a leader before its row says that it
	// is cut off.
	contactLost = 5 * time.Second

	// behindEvents is how many entries a member may lack and still count as caught up.
	behindEvents = api.BehindEntries
)

// clockTime is the layout of a time of today in texts, in UTC.
const clockTime = "15:04:05Z"

// Report is what one member reports of itself, or why there is no report.
type Report struct {
	Member api.Member       // from the roster; before the cluster is initialized from the topology file, without an id
	Local  *api.LocalStatus // nil: it did not respond
	Err    *api.RowError    // why it did not
	Took   time.Duration
	// Empty is set if the process at the member's address has its name, and another disk than the roster has.
	Empty bool
	// Former is set if that disk belongs to an earlier member of the name, which has been replaced.
	Former bool
	// Gossip are the measurements that a member which did not respond has sent to the observer by itself; nil: none arrive.
	Gossip *api.Measurements
}

// Sound reports whether the replica of the member takes part and its data can be trusted.
func (r *Report) Sound() bool {
	g := r.group()
	return g != nil && g.Quarantine == nil && g.State != stateClosed
}

// group returns the positions of the replicated surface, or nil where the row has none.
func (r *Report) group() *api.GroupStatus {
	if r.Local == nil {
		return nil
	}
	for i := range r.Local.Groups {
		if g := &r.Local.Groups[i]; g.Group == api.LogGroup {
			return g
		}
	}
	return nil
}

// closed reports whether the replica takes no part. One in quarantine that votes does.
func (r *Report) closed() bool {
	g := r.group()
	return g != nil && g.State == stateClosed
}

// cutOff reports whether a member that responds has had no contact with a leader for too long. During the bootstrap
// there is no leader yet, and no member is cut off.
func (r *Report) cutOff() bool {
	g := r.group()
	switch {
	case g == nil || g.State == stateClosed:
		return false
	case g.LeaderAgeMS == nil: // no contact since its replica opened
		return r.Local.UptimeMS > contactLost.Milliseconds() && !r.hasJustReopened()
	}
	return *g.LeaderAgeMS > contactLost.Milliseconds()
}

// separation returns the fault that keeps the messages of a and b from each other, one way at least, if
// either of them keeps up one that does.
func separation(a, b *Report) (api.Fault, bool) {
	for _, x := range [...]struct{ holder, other *Report }{{a, b}, {b, a}} {
		if x.holder.Local == nil {
			continue
		}
		for _, f := range x.holder.Local.Faults {
			if f.Effect == api.FaultDrop && f.Peer == x.other.Member.Name {
				return f, true
			}
		}
	}
	return api.Fault{}, false
}

// view is what the answers say together.
type view struct {
	rows        []Report
	leader      string // id; empty: no member names one
	term        uint64
	initialized bool // some member has the group
	// last is the leader's last index, nil if no member has received one; lastAge is its age in
	// milliseconds, nil if it comes from the leader itself.
	last    *uint64
	lastAge *int64
	// skews is how far clocks are off, by id, in milliseconds.
	skews map[string]int64
	// acked is up to where the leader knows the log of each other member, by id.
	acked map[string]uint64
	now   time.Time
	// electing is a member of the majority that a fault has cut the leader off from; nil: there is none. That side has not
	// noticed yet, but it is the cluster, and the leader is the member that is lost.
	electing *Report
	// progress is that of the members that measure it.
	progress map[*Report]api.MemberProgress
	// heard are the members that do not respond because of their link with the observer.
	heard map[*Report]bool
	links forecast.Links // that are bad, between names
}

// seen returns the last contact of a member with any member that responds, itself included; nil: none.
func (v *view) seen(r *Report) *time.Time {
	if r.Local != nil {
		return &v.now
	}
	var last *time.Time
	for i := range v.rows {
		a := v.rows[i].Local
		if a == nil || r.Member.ID == "" {
			continue
		}
		if ago, ok := a.HeardMS[r.Member.ID]; ok {
			if at := v.now.Add(-time.Duration(ago) * time.Millisecond); last == nil || at.After(*last) {
				last = &at
			}
		}
	}
	return last
}

// leads returns what the leader answered, or nil.
func (v *view) leads() *api.LocalStatus {
	for i := range v.rows {
		if r := &v.rows[i]; v.leader != "" && r.Local != nil && r.Local.ID == v.leader {
			return r.Local
		}
	}
	return nil
}

// aggregate merges the responses of all members into one status, as observer returns it at now. Two observers that get
// all responses differ only in Observer, At and TookMS.
func aggregate(observer string, rows []Report, now time.Time) api.Status {
	v := newView(rows)
	v.now = now.UTC()
	v.assess(observer)
	s := api.Status{
		Term:        v.term,
		RelayLogLen: v.last, RelayLogAgeMS: v.lastAge,
		Observer: observer, Consistent: true, At: now.UTC(),
		Tombstones: []api.Tombstone{},
		Regions:    v.regions(),
		BadLinks:   v.links, Blamed: forecast.Blame(v.links, v.isVoter),
	}
	if v.leader != "" {
		name := v.nameOf(v.leader)
		s.Leader = &name
	}
	for i := range rows {
		if r := &rows[i]; r.Local != nil && s.ClusterID == "" {
			s.ClusterID = r.Local.ClusterID
		}
	}
	s.ClockLimitMS = v.clockLimit()
	s.Outage = v.outage()
	v.changes(&s)
	addVitals(&s, rows)
	s.Views, s.Consistent = v.views()

	picture := v.picture(s.Regions)
	pivot := v.pivot(picture)
	for i, r := range s.Regions {
		if r.Role == api.RoleVoter {
			s.Regions[i].Up = new(r.Takes.Entries && !v.links.Apart(r.Name, pivot))
		}
	}

	s.Quorum = picture.Side(pivot)
	s.Shards = v.shards()
	lost, short := judgeShards(s.Shards, v.copiesWanted(s.Quorum.Voters))
	s.Quorum.Spare = api.CanLose(s.Quorum.Spare, s.ReliableCopies())
	s.Health = v.health(s.Quorum, s.Consistent, s.Regions, lost, short)
	if len(s.Drains) > 0 {
		s.Quorum.Spare = min(s.Quorum.Spare, forecast.PictureOf(s).SpareWithoutDrained())
	}
	return s
}

// changes adds what the leader reports about the membership: learners that are no voters yet, a change that has not
// settled, and, from the newest roster of any member, the drains and the open removals.
func (v *view) changes(s *api.Status) {
	var newest *api.Roster
	for i := range v.rows {
		a := v.rows[i].Local
		if a == nil {
			continue
		}
		if v.leader != "" && v.rows[i].Member.ID == v.leader {
			s.Settling = a.Settling
			for j := range s.Regions {
				if p, ok := a.Pending[s.Regions[j].ID]; ok {
					s.Regions[j].PromotionPending = new(reconciled(p, s.Regions[j].Name, s.Regions[j].CatchUp))
				}
			}
		}
		if a.Roster != nil && (newest == nil || a.Roster.Version > newest.Version) {
			newest = a.Roster
		}
	}
	if newest == nil {
		return
	}
	s.Tombstones = append(s.Tombstones, openRemovals(*newest)...)

	// Without a leader, nobody removes an expired drain from the roster.
	for _, d := range newest.Drains {
		if v.now.Before(d.ExpiresAt) {
			s.Drains = append(s.Drains, d)
		}
	}
}

func newView(rows []Report) view {
	v := view{rows: rows}
	var newest uint64 // the newest term of any member
	for i := range rows {
		g := rows[i].group()
		if g == nil {
			continue
		}
		v.initialized = true
		newest = max(newest, g.Term)
		if g.Leader != nil && (v.leader == "" || g.Term > v.term) {
			v.leader, v.term = *g.Leader, g.Term
		}
	}
	if l := v.leading(); l != nil && l.resigned(v.term) {
		v.leader = ""
	}
	if v.leader == "" {
		v.term = newest
	}
	v.last, v.lastAge = v.relayLog()
	v.skews = skews(v.leads(), rows)
	if l := v.leading(); l != nil && l.group() != nil {
		v.acked = l.group().AckedIndex
	}
	return v
}

// resigned reports whether r has stopped leading in a term. Its followers still name it for as long as its old heartbeats arrive.
func (r *Report) resigned(term uint64) bool {
	g := r.group()
	return g != nil && !r.closed() && g.Term == term && g.Leader == nil && g.State != "candidate"
}

// relayLog returns the leader's last index. If the leader does not respond, it is the largest one that a responding
// member has received from it: the indexes of one leader only grow.
func (v *view) relayLog() (last *uint64, age *int64) {
	for i := range v.rows {
		g := v.rows[i].group()
		switch {
		case g == nil:
		case g.State == "leader" && v.rows[i].Member.ID == v.leader:
			return &g.LastIndex, nil
		case g.LeaderLast == nil:
		case last == nil || *g.LeaderLast > *last || *g.LeaderLast == *last && older(age, g.LeaderAgeMS):
			last, age = g.LeaderLast, g.LeaderAgeMS
		}
	}
	return last, age
}

// older reports whether a is older than b; an unknown age is the oldest.
func older(a, b *int64) bool { return b != nil && (a == nil || *a > *b) }

func (v *view) nameOf(id string) string {
	for i := range v.rows {
		if v.rows[i].Member.ID == id {
			return v.rows[i].Member.Name
		}
	}
	return id // a leader that this roster does not know: its number is all there is
}

// leading returns the row of the leader, or nil.
func (v *view) leading() *Report {
	for i := range v.rows {
		if v.leader != "" && v.rows[i].Member.ID == v.leader {
			return &v.rows[i]
		}
	}
	return nil
}

// partitioned reports whether a member that answers is cut off from the leader, or from the majority that replaces it, by a
// fault or for so long that it must be; why is for people.
func (v *view) partitioned(r *Report) (why string, cut bool) {
	if pivot := cmp.Or(v.electing, v.leading()); pivot != nil && pivot != r {
		if f, ok := separation(r, pivot); ok {
			why = fmt.Sprintf("fault %s on %s cuts it off from %s until %s", f.ID, f.Member, strings.Join(v.apartFrom(r, f.ID), ", "), f.ExpiresAt.Format(clockTime))
			if r == v.leading() {
				why += "; the others are electing a new leader"
			}
			return why, true
		}
	}
	settled := r.Local != nil && r.Local.UptimeMS > contactLost.Milliseconds() && v.electing == nil
	if l := v.leading(); l != nil && settled && v.present(r) && v.links.Apart(r.Member.Name, l.Member.Name) {
		return "no connection to the leader", true
	}
	return "no contact with a leader for more than " + contactLost.String(), v.cutOff(r)
}

// apartFrom returns the names of the members that the fault with this id separates r from.
func (v *view) apartFrom(r *Report, id string) (names []string) {
	for i := range v.rows {
		if f, ok := separation(r, &v.rows[i]); ok && f.ID == id {
			names = append(names, v.rows[i].Member.Name)
		}
	}
	return names
}

// views returns the sides of a cluster that is split: one entry for each leader that members name, newest term first, and
// then the members that name none. It returns no entry if there is one side: all members that name a leader name the same
// one, and the others are not cut off from it but have not received a message from it yet. Members that name no leader do
// not disagree about it.
func (v *view) views() (_ []api.View, consistent bool) {
	sides := map[string]*api.View{}
	var silent api.View
	lost := false // a member names none because it is cut off
	for i := range v.rows {
		g, name := v.rows[i].group(), v.rows[i].Member.Name
		switch {
		case g == nil:
		case g.Leader == nil:
			silent.Term = max(silent.Term, g.Term)
			silent.Members = append(silent.Members, name)
			_, cut := v.partitioned(&v.rows[i])
			lost = lost || cut
		default:
			side, ok := sides[*g.Leader]
			if !ok {
				leader := v.nameOf(*g.Leader)
				side = &api.View{Leader: &leader}
				sides[*g.Leader] = side
			}
			side.Term = max(side.Term, g.Term)
			side.Members = append(side.Members, name)
		}
	}
	consistent = len(sides) < 2
	if consistent && (len(sides) == 0 || !lost) {
		return nil, consistent
	}
	out := make([]api.View, 0, len(sides)+1)
	for _, side := range sides {
		out = append(out, *side)
	}
	slices.SortFunc(out, func(a, b api.View) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(*a.Leader, *b.Leader))
	})
	if len(silent.Members) > 0 {
		out = append(out, silent)
	}
	return out, consistent
}

// regions makes the rows of all members.
func (v *view) regions() []api.Region {
	regions := make([]api.Region, len(v.rows))
	for i := range v.rows {
		regions[i] = v.region(&v.rows[i])
	}
	return regions
}

// region makes the row of one member. What it does not know is null, but for the three legacy
// numbers, which state the worst case.
func (v *view) region(r *Report) api.Region {
	m := &r.Member
	out := api.Region{
		Name: m.Name, ID: m.ID, Role: m.Role, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr,
		IsLeader:    v.leader != "" && m.ID == v.leader,
		LagEvents:   v.last,
		Partitioned: true,
		Error:       r.Err,
		LastSeen:    v.seen(r),
		Heard:       v.heard[r],
		CatchUp:     v.catchUpOf(r),
		Takes:       &api.Takes{Part: v.takesPart(r), Entries: v.takesEntries(r)},
	}
	if _, measured := v.progress[r]; measured || r.isStuckInstalling() {
		out.Progress = new(v.progressOf(r))
	}
	if off, ok := v.skews[m.ID]; ok {
		out.ClockSkewMS = &off
	}
	if acked, ok := v.acked[m.ID]; ok {
		out.AckedIndex = &acked
	}
	if r.Local == nil {
		out.OneWayMS = v.oneWayMS(r)
		return out
	}
	a := r.Local
	took := r.Took.Milliseconds()
	_, out.Partitioned = v.partitioned(r)
	out.Reachable, out.Faults, out.UnnamedKeyLines = true, a.Faults, a.UnnamedKeyLines
	out.Upkeep, out.Identity, out.UnchangedMS = a.Upkeep, a.Identity, a.UnchangedMS
	out.Warming = a.Warming
	out.Ready, out.Version, out.BootEpoch = &a.Ready, &a.Version, &a.BootEpoch
	out.Incarnation, out.UptimeMS, out.Capabilities = &a.Incarnation, &a.UptimeMS, a.Capabilities
	out.TookMS, out.Disk, out.Outbox, out.Links = &took, a.Disk, &a.Outbox, a.Links
	g := r.group()
	if g == nil {
		return out
	}
	out.Quarantine = g.Quarantine
	out.ReseedRequired, out.Reseed, out.Install = g.ReseedRequired, g.Reseed, g.Install
	if q := v.upgradeQuarantine(r); q != nil {
		out.Quarantine, out.ReseedRequired, out.Reseed, out.Install = q, false, nil, nil
	}
	out.Digest, out.Check, out.Scrub, out.Kept = g.Digest, g.Check, g.Scrub, g.Kept
	if g.State == stateClosed {
		return out // its positions are not known, its lag stays the worst case
	}
	out.AppliedEvents = g.AppliedIndex
	out.Term, out.AgeMS = &g.Term, g.LeaderAgeMS
	out.LastIndex, out.DurableIndex = &g.LastIndex, &g.DurableIndex
	out.CommitIndex, out.AppliedIndex, out.AppliedWrites = &g.CommitIndex, &g.AppliedIndex, &g.AppliedWrites
	if v.last != nil {
		lag := *v.last - min(*v.last, g.AppliedIndex)
		out.LagEvents = &lag
	}
	return out
}
