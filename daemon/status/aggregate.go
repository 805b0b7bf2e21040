package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/integrity"
	"github.com/tidaldb/tidal/daemon/membership"
)

const (
	// contactLost is how long a member may go without word from a leader before its row says that it
	// is cut off.
	contactLost = 5 * time.Second

	// behindEvents is how many entries a member may lack and still count as caught up.
	behindEvents = 1024
)

// clockTime is the layout of a time of today in texts, in UTC.
const clockTime = "15:04:05Z"

// The reasons of a verdict, worst first. Those before reasonDegraded make it critical.
const (
	reasonNoLeader    = "no_leader"
	reasonNoQuorum    = "no_quorum"
	reasonNoCopy      = "shard_unavailable"
	reasonQuarantined = "member_quarantined"
	reasonUnreachable = "member_unreachable"
	reasonPartitioned = "member_partitioned"
	reasonUnresolved  = "divergence_unresolved"
	reasonDiskFull    = "disk_full"
	reasonOutbox      = "outbox_failed"
	reasonDisagree    = "leaders_disagree"
	reasonFault       = "fault_injected"
	reasonClockSkew   = "clock_skew"
	reasonNotReady    = "member_not_ready"
	reasonFewCopies   = "shard_short"
	reasonCopyDiffers = "shard_differs"
	reasonBehind      = "member_behind"
)

// Report is what one member reports of itself, or why there is no report.
type Report struct {
	Member api.Member       // from the roster; before the cluster is initialized from the topology file, without an id
	Local  *api.LocalStatus // nil: it did not respond
	Err    *api.RowError    // why it did not
	Took   time.Duration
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
	case g.LeaderAgeMS == nil: // no contact since it started
		return r.Local.UptimeMS > contactLost.Milliseconds()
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

// aggregate merges the responses of all members into one status, as observer returns it at now. Two observers with the
// same responses differ only in Observer, At and TookMS.
func aggregate(observer string, rows []Report, now time.Time) api.Status {
	v := newView(rows)
	v.now = now.UTC()
	s := api.Status{
		Term:        v.term,
		RelayLogLen: v.last, RelayLogAgeMS: v.lastAge,
		Observer: observer, Consistent: true, At: now.UTC(),
		Tombstones: []api.Tombstone{},
		Regions:    make([]api.Region, 0, len(rows)),
	}
	if v.leader != "" {
		name := v.nameOf(v.leader)
		s.Leader = &name
	}
	for i := range rows {
		if r := &rows[i]; r.Local != nil && s.ClusterID == "" {
			s.ClusterID = r.Local.ClusterID
		}
		s.Regions = append(s.Regions, v.region(&rows[i]))
	}
	v.changes(&s)
	addVitals(&s, rows)
	s.Views, s.Consistent = v.views()
	q := v.quorum()
	s.Shards = v.shards()
	lost, short := judgeShards(s.Shards, v.copiesWanted(q.Voters))
	q.Spare = api.CanLose(q.Spare, api.ReadyCopies(s.Shards))
	s.Quorum = api.Quorum{Voters: q.Voters, Up: q.Up, Needed: q.Needed, Spare: q.Spare}
	s.Health = v.health(q, s.Consistent, s.Regions, lost, short)
	return s
}

// changes adds what the leader reports about the membership: learners that are no voters yet, a change that has not
// settled, and, from the newest roster of any member, the members that have not received the notice of their removal.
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
					s.Regions[j].PromotionPending = &p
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
	for _, t := range newest.Tombstones {
		if !t.Acked {
			s.Tombstones = append(s.Tombstones, t)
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
	if v.leader == "" {
		v.term = newest
	}
	v.last, v.lastAge = v.relayLog()
	v.skews = skews(v.leads(), rows)
	if l := v.leading(); l != nil && l.group() != nil {
		v.acked = l.group().AckedIndex
	}
	v.electing = v.majorityWithoutLeader()
	return v
}

// majorityWithoutLeader returns the value of view.electing.
func (v *view) majorityWithoutLeader() *Report {
	together := func(_, _ *Report) bool { return false }
	l := v.leading()
	if l == nil || v.side(l, together).Reached() {
		return nil
	}
	if q, pivot := v.largestSide(together); pivot != nil && q.Reached() {
		if _, apart := separation(l, pivot); apart {
			return pivot
		}
	}
	return nil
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
	return "no contact with a leader for more than " + contactLost.String(), r.cutOff()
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
	}
	if off, ok := v.skews[m.ID]; ok {
		out.ClockSkewMS = &off
	}
	if acked, ok := v.acked[m.ID]; ok {
		out.AckedIndex = &acked
	}
	if r.Local == nil {
		return out
	}
	a := r.Local
	took := r.Took.Milliseconds()
	_, out.Partitioned = v.partitioned(r)
	out.Reachable, out.Faults, out.UnnamedKeyLines = true, a.Faults, a.UnnamedKeyLines
	out.Upkeep = a.Upkeep
	out.Ready, out.Version, out.BootEpoch = &a.Ready, &a.Version, &a.BootEpoch
	out.Incarnation, out.UptimeMS, out.Capabilities = &a.Incarnation, &a.UptimeMS, a.Capabilities
	out.TookMS, out.Disk, out.Outbox, out.Links = &took, a.Disk, &a.Outbox, a.Links
	g := r.group()
	if g == nil {
		return out
	}
	out.Quarantine = g.Quarantine
	out.ReseedRequired, out.Reseed, out.Install = g.ReseedRequired, g.Reseed, g.Install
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

// quorum counts the voters that can take part: with the leader or, where there is none or it is cut off, with the one that
// most of them reach.
func (v *view) quorum() membership.Quorum {
	together := func(_, _ *Report) bool { return false }
	if v.leader != "" && v.electing == nil {
		return v.side(v.leading(), together)
	}
	q, _ := v.largestSide(together)
	return q
}

// largestSide counts the voters that can take part with the voter that most of them reach, the pivot. apart names pairs
// that do not reach each other, beside those that a fault separates already.
func (v *view) largestSide(apart func(a, b *Report) bool) (best membership.Quorum, pivot *Report) {
	best = membership.QuorumOf(v.voters(), func(ident.MemberID) bool { return false })
	for _, pos := range v.voters().Voters {
		if r := &v.rows[pos-1]; v.takesPart(r, nil) {
			if q := v.side(r, apart); q.Up > best.Up {
				best, pivot = q, r
			}
		}
	}
	return best, pivot
}

// LargestSide counts the voters of the largest part of a cluster whose members reach each other. apart names pairs that
// do not, beside those that a fault separates already.
func LargestSide(reports []Report, apart func(a, b string) bool) membership.Quorum {
	v := newView(reports)
	q, _ := v.largestSide(func(a, b *Report) bool { return apart(a.Member.Name, b.Member.Name) })
	return q
}

// side counts the voters that can take part together with pivot. A quarantined voter may vote, but it does not serve,
// so the last sound one never counts as spare.
func (v *view) side(pivot *Report, apart func(a, b *Report) bool) membership.Quorum {
	up := func(pos ident.MemberID) bool {
		r := &v.rows[pos-1]
		return v.takesPart(r, pivot) && !apart(r, pivot)
	}
	sound := membership.QuorumOf(v.voters(), func(pos ident.MemberID) bool {
		g := v.rows[pos-1].group()
		return up(pos) && (g == nil || g.Quarantine == nil)
	})
	q := membership.QuorumOf(v.voters(), up)
	q.Spare = min(q.Spare, max(sound.Up-1, 0))
	return q
}

// voters returns the rows of voters by position, from 1, because they have no ids before the cluster is initialized.
func (v *view) voters() *pb.ConfState {
	conf := &pb.ConfState{}
	for i := range v.rows {
		if v.rows[i].Member.Role == api.RoleVoter {
			conf.Voters = append(conf.Voters, uint64(i)+1)
		}
	}
	return conf
}

// takesPart reports whether r can be in one majority with pivot; nil: with any member. A member that responds over HTTP
// but is cut off from the leader of the others can't. During the bootstrap, responding is enough.
func (v *view) takesPart(r, pivot *Report) bool {
	if !v.initialized {
		return r.Local != nil
	}
	if r.group() == nil || r.closed() || v.leader != "" && r.cutOff() {
		return false
	}
	if pivot == nil || pivot == r {
		return true
	}
	_, apart := separation(r, pivot)
	return !apart
}

// health is the verdict: critical when nothing can be written, or some items cannot be read, degraded when something is lost that
// redundancy still covers, unknown when no member responded.
func (v *view) health(q membership.Quorum, consistent bool, regions []api.Region, lost, short string) api.Health {
	h := api.Health{Level: api.HealthOK, Reasons: []api.Reason{}}
	if !slices.ContainsFunc(v.rows, func(r Report) bool { return r.Local != nil }) {
		h.Level = api.HealthUnknown
		return h
	}
	find := func(level string, reason api.Reason) {
		h.Reasons = append(h.Reasons, reason)
		if h.Level != api.HealthCritical {
			h.Level = level
		}
	}
	if v.leader == "" {
		detail := "no member that responds knows a leader"
		if !v.initialized {
			detail = "the cluster is not initialized yet"
		}
		find(api.HealthCritical, api.Reason{Code: reasonNoLeader, Detail: detail})
	}
	if !q.Reached() {
		find(api.HealthCritical, api.Reason{Code: reasonNoQuorum, Detail: fmt.Sprintf("%d of %d voters are up, and %d are needed", q.Up, q.Voters, q.Needed)})
	}
	if lost != "" {
		find(api.HealthCritical, api.Reason{Code: reasonNoCopy, Detail: lost})
	}
	members := func(code string, finding func(*api.Region) (detail string, found bool)) {
		for i := range regions {
			if detail, found := finding(&regions[i]); found {
				find(api.HealthDegraded, api.Reason{Code: code, Member: regions[i].Name, Detail: detail})
			}
		}
	}
	members(reasonQuarantined, func(r *api.Region) (string, bool) {
		if r.Quarantine == nil {
			return "", false
		}
		return r.Quarantine.Cause, true
	})
	if slices.ContainsFunc(regions, func(r api.Region) bool { return r.IsLeader && r.Quarantine != nil }) {
		h.Level = api.HealthCritical // it takes no writes
	}
	members(reasonUnreachable, func(r *api.Region) (string, bool) {
		if r.Reachable {
			return "", false
		}
		if r.Error == nil {
			return "", true
		}
		return r.Error.Code, true
	})
	for i := range v.rows {
		if why, cut := v.partitioned(&v.rows[i]); cut && v.rows[i].Local != nil {
			find(api.HealthDegraded, api.Reason{Code: reasonPartitioned, Member: regions[i].Name, Detail: why})
		}
	}
	members(reasonUnresolved, func(r *api.Region) (string, bool) {
		return "the voters have different states, and none has a majority: tidalctl verify", r.Check != nil && r.Check.State == integrity.Unresolved
	})
	for i := range regions {
		r := &regions[i]
		if r.Disk == nil || !r.Disk.Full {
			continue
		}
		level := api.HealthDegraded
		if r.IsLeader { // no member with free space can lead: nothing can be written
			level = api.HealthCritical
		}
		find(level, api.Reason{Code: reasonDiskFull, Member: r.Name, Detail: fullText(*r.Disk)})
	}
	members(reasonOutbox, func(r *api.Region) (string, bool) {
		if r.Outbox == nil || r.Outbox.Error == nil {
			return "", false
		}
		return *r.Outbox.Error, true
	})
	if !consistent {
		find(api.HealthDegraded, api.Reason{Code: reasonDisagree, Detail: "the members report different leaders"})
	}
	members(reasonFault, func(r *api.Region) (string, bool) {
		if len(r.Faults) == 0 {
			return "", false
		}
		return faultsText(r.Faults), true
	})
	members(reasonClockSkew, func(r *api.Region) (string, bool) { return clockOff(r, v.leads()) })
	members(reasonNotReady, func(r *api.Region) (string, bool) {
		return "", r.Ready != nil && !*r.Ready && r.Quarantine == nil
	})
	if numbers := differing(v.shards()); numbers != "" {
		find(api.HealthDegraded, api.Reason{Code: reasonCopyDiffers, Detail: "the copies of these shards differ: " + numbers})
	}
	if short != "" {
		find(api.HealthDegraded, api.Reason{Code: reasonFewCopies, Detail: short})
	}
	behind := v.shardsBehind()
	members(reasonBehind, func(r *api.Region) (string, bool) {
		if r.AppliedIndex == nil || r.LagEvents == nil || *r.LagEvents <= behindEvents {
			return behind[r.Name], behind[r.Name] != ""
		}
		return strconv.FormatUint(*r.LagEvents, 10) + " entries behind", true
	})
	return h
}

// fullText says how much a full disk lacks. It rounds so that the amount it names is enough.
func fullText(d api.Disk) string {
	need := cmp.Or(d.NeedBytes, d.ReserveBytes+d.ReserveBytes/4) // an earlier version has the same rule
	return fmt.Sprintf("%d MiB are free, and client writes need %d MiB", d.FreeBytes>>20, (need+1<<20-1)>>20)
}

// faultsText says what a member keeps up: "f-1 against us-west, ap-south until 12:00:20Z".
func faultsText(faults []api.Fault) string {
	var ids, peers []string
	var end time.Time
	for _, f := range faults {
		if !slices.Contains(ids, f.ID) {
			ids = append(ids, f.ID)
		}
		if !slices.Contains(peers, f.Peer) {
			peers = append(peers, f.Peer)
		}
		if f.ExpiresAt.After(end) {
			end = f.ExpiresAt
		}
	}
	return fmt.Sprintf("%s against %s until %s", strings.Join(ids, ", "), strings.Join(peers, ", "), end.Format(clockTime))
}
