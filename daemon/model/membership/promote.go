package membership

import (
	"fmt"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// The reasons for which a learner is not promoted yet. They are part of the HTTP interface.
const (
	PendingNoContact     = "no_contact"
	PendingTLS           = "tls" // no contact, because of a certificate
	PendingInstalling    = "installing"
	PendingCapability    = "capability_missing"
	PendingBehind        = "behind"
	PendingFallingBehind = "falling_behind"
	PendingUnverified    = "unverified"
	PendingQuorum        = "quorum" // too few voters answer for a change
	PendingChange        = "conf_change_in_progress"
	PendingLinks         = api.PendingLinks
	PendingConnecting    = api.PendingConnecting
)

// Pending says why a learner is not a voter yet.
type Pending struct {
	Reason string
	Detail string // for people
	Lag    uint64 // entries behind the leader
	Bytes  uint64 // of the leader's log
	Rate   float64
	// ETA is when it will be close enough at that rate; 0: not known, or never.
	ETA time.Duration
}

// Promotion returns every rule for the promotion of a learner or a non-voter, in the order in which they are shown.
func (v View) Promotion(m Member) []Check {
	seen := v.Seen[m.ID]
	lag := v.Last - min(seen.Match, v.Last)
	contact := Check{Code: GateContact, OK: seen.Active || seen.Fetching, Detail: m.Name + " responds to the leader"}
	if !contact.OK {
		contact.Detail = m.Name + " has not responded to the leader for an election timeout"
		if seen.Unreached != "" {
			contact.Detail += "; connecting failed: " + seen.Unreached
		}
	}
	install := Check{Code: GateInstall, OK: !seen.Installing && !seen.Fetching, Detail: "the leader's log has all entries that " + m.Name + " needs"}
	switch {
	case seen.Fetching:
		install.Detail = "a snapshot is being sent to " + m.Name
	case seen.Installing:
		install.Detail = m.Name + " needs a snapshot first, because the leader's log no longer has all entries"
	}
	capable := Check{Code: GateCapable, OK: m.Capabilities.Has(v.Activated), Detail: m.Name + " supports all records in the log"}
	if !capable.OK {
		capable.Detail = fmt.Sprintf("%s does not support %s", m.Name, v.Activated&^m.Capabilities)
	}
	verified := Check{Code: GateVerified, OK: seen.Unverified == "", Detail: "there is no doubt about the state of " + m.Name}
	if !verified.OK {
		verified.Detail = seen.Unverified
	}
	checks := []Check{
		contact, install, capable,
		{
			Code: GateCaughtUp, OK: v.caughtUp(seen, lag), Measured: lag, Threshold: v.Policy.PromoteLag, Unit: "entries",
			Detail: fmt.Sprintf("%s is %d entries behind the leader, and the limit is %d; it has kept up for %d rounds in a row, and needs %d",
				m.Name, lag, v.Policy.PromoteLag, seen.Pace.InRow, v.Policy.PromoteRounds),
		},
		verified,
	}
	if seen.LinksUnknown && len(v.Conf.GetVoters()) > 1 {
		checks = append(checks, Check{Code: GateConnected, Detail: m.Name + " has not reported on its links with the other voters yet"})
	}

	// Full disks prevent no promotion: a voter with room may be their cure.
	checks = append(checks, v.presentMajority(), v.majority(GateNew, "after the change", v.after(m), impaired), v.settled())
	return append(checks, Predicted(v.PromotionForecast(m))...)
}

// PromotionForecast predicts the cluster with m as a voter. A link that m has not confirmed counts as down, because a new
// member can catch up before a fault on its other links is detected.
func (v View) PromotionForecast(m Member) forecast.Result {
	p := v.Picture()
	for _, voter := range v.Seen[m.ID].Unlinked {
		if v.reachable(voter) && voter != v.Self {
			p.Links = slices.Concat(p.Links, forecast.Links{{From: m.Name, To: v.name(voter), Down: true}, {From: v.name(voter), To: m.Name, Down: true}})
		}
	}
	return forecast.Of(p, forecast.Change{Promoted: m.Name})
}

// caughtUp reports whether a learner is close enough to the leader, or keeps up with a load under which no member
// gets closer.
func (v View) caughtUp(seen Seen, lag uint64) bool {
	return lag <= v.Policy.PromoteLag || seen.Pace.InRow >= v.Policy.PromoteRounds
}

// after returns the voters after the promotion of a learner, which replaces the voter of the same name if there is
// one.
func (v View) after(learner Member) []uint64 {
	voters := append([]uint64(nil), uint64(learner.ID))
	old, swap := v.replaced(learner)
	for _, id := range v.Conf.GetVoters() {
		if id != uint64(learner.ID) && (!swap || id != uint64(old.ID)) {
			voters = append(voters, id)
		}
	}
	return voters
}

// replaced returns the voter that a learner replaces.
func (v View) replaced(learner Member) (Member, bool) {
	for _, m := range v.Roster.AllNamed(learner.Name) {
		if m.Role == RoleVoter {
			return m, true
		}
	}
	return Member{}, false
}

// Pending returns why a learner cannot be promoted now; ok is false if it can.
func (v View) Pending(m Member) (p Pending, ok bool) {
	failed, ok := Failed(v.Promotion(m))
	if !ok {
		return Pending{}, false
	}
	seen := v.Seen[m.ID]
	p = Pending{Detail: failed.Detail, Lag: v.Last - min(seen.Match, v.Last), Bytes: seen.Bytes, Rate: seen.Pace.Rate()}
	if over := p.Lag - min(v.Policy.PromoteLag, p.Lag); over > 0 && p.Rate > 0 {
		p.ETA = time.Duration(math.Min(float64(over)/p.Rate, float64(24*time.Hour/time.Second)) * float64(time.Second))
	}
	switch failed.Code {
	case GateContact:
		p.Reason = PendingNoContact
		if seen.TLS {
			p.Reason = PendingTLS
		}
	case GateInstall:
		p.Reason = PendingInstalling
	case GateCapable:
		p.Reason = PendingCapability
	case GateCaughtUp:
		p.Reason = PendingBehind
		if p.Rate < 0 {
			p.Reason = PendingFallingBehind
		}
	case GateVerified:
		p.Reason = PendingUnverified
	case GateSettled:
		p.Reason = PendingChange
	case GateConnected:
		p.Reason = PendingConnecting
	case api.CheckLinks:
		p.Reason = PendingLinks
	default:
		p.Reason = PendingQuorum
	}
	return p, true
}

// Behind says of every learner, by name, how many entries it is behind.
func (v View) Behind() map[string]uint64 {
	behind := map[string]uint64{}
	for _, m := range v.Roster.Members {
		if m.Role == RoleLearner {
			behind[m.Name] = v.Last - min(v.Seen[m.ID].Match, v.Last)
		}
	}
	return behind
}

// Promote makes a learner or a non-voter a voter. Where it replaces a member, that one leaves in the same,
// joint, change, so that there are never fewer voters. Whether it may is Pending's.
func (v View) Promote(m Member) Record {
	next := v.Roster.next()
	m.Role, m.HoldShards = RoleVoter, false
	next.set(m)
	steps := []*pb.ConfChangeSingle{step(pb.ConfChangeAddNode, m.ID)}
	var lost []ident.MemberID
	does := "promotion"
	if old, swap := v.replaced(m); swap {
		lost, does = append(lost, old.ID), "replacement"
	}
	conf := v.without(&next, steps, lost...)
	return Record{Roster: next, Conf: conf, Does: does}
}

// Pace follows how a learner gains on the leader. The zero Pace knows nothing.
type Pace struct {
	// InRow counts the rounds in a row that took no longer than a round may. A round is over when the
	// learner has everything that the leader had when it began (Thesis 4.2.1).
	InRow int

	target uint64 // the round under way ends here; 0: none is
	began  time.Time

	// gaps are measured once a second, the newest last; zero times: not yet.
	gaps [paceSamples]gap
}

const (
	paceSamples = 6
	paceEvery   = time.Second
)

type gap struct {
	at  time.Time
	lag uint64
}

// Observe records the present position of a learner. limit is how long a round may take.
func (p Pace) Observe(now time.Time, match, last uint64, limit time.Duration) Pace {
	switch took := now.Sub(p.began); {
	case p.target == 0:
		p.target, p.began = last, now
	case match >= p.target:
		if p.InRow++; took > limit {
			p.InRow = 0
		}
		p.target, p.began = last, now
	case took > limit:
		p.InRow = 0
	}
	if newest := p.gaps[paceSamples-1]; newest.at.IsZero() || now.Sub(newest.at) >= paceEvery {
		copy(p.gaps[:], p.gaps[1:])
		p.gaps[paceSamples-1] = gap{now, last - min(match, last)}
	}
	return p
}

// Rate is by how many entries a second the gap shrinks; negative: it grows. 0 also where nothing is
// known yet.
func (p Pace) Rate() float64 {
	newest := p.gaps[paceSamples-1]
	for _, oldest := range p.gaps {
		if seconds := newest.at.Sub(oldest.at).Seconds(); !oldest.at.IsZero() && seconds > 0 {
			return (float64(oldest.lag) - float64(newest.lag)) / seconds
		}
	}
	return 0
}
