package forecast

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Result is a change's forecast, along with the details that its command needs.
type Result struct {
	api.Forecast
	// Successor is the voter that a resigning leader should transfer leadership to. It is empty if there is
	// none, or if the leader does not resign.
	Successor string
	// Side lists the members that can work together after the change, even if they are not a majority.
	Side []string
	// Risk describes the slow or flapping member or link that writes would newly depend on, if any.
	Risk string
	// Largest counts the voters of the largest side afterwards. A leader stays as long as its own side is a majority.
	Largest api.Quorum
	// Shards is the total number of shards.
	Shards int
	// Drains describes the drains of other members, which the forecast counts as down. It is empty if there are none.
	Drains string

	harm string // the harm that bad links would cause, if any

	drainChecks, stopChecks, lossChecks []api.Check
}

// Of predicts how cluster p will behave after change c, and which data is lost. It assumes that the links stay the
// same, and that the members which others have drained are stopped.
func Of(p Picture, c Change) Result {
	r := Result{Shards: len(p.Shards), lossChecks: lossChecks(c, p)}
	r.Now = p.settle(p.Leader, false).outlook()
	if trouble := p.LiveLinks().Describe(); trouble != "" {
		r.Now.Text += "; " + trouble
	}

	alone, _ := p.after(c)
	if c.Drained != "" {
		r.stopChecks = append(stopChecks(c.Drained, p, alone), p.ClientChecks(c.Drained)...)
	}

	// Everything else is predicted for the moment when the drained members are down.
	drains := slices.DeleteFunc(slices.Clone(p.Drains), p.isSuperseded)
	p = p.withStopped(c.otherDrains(drains))
	now := p.settle(p.Leader, false)
	after, successor := p.after(c)

	r.Drains = describeDrains(c.otherDrains(drains))
	r.Successor = successor
	r.Side = after.side()
	r.Largest = after.Side(after.Pivot())
	r.After = after.outlook()
	if r.After.Late && !r.Now.Late {
		r.Risk = after.risk()
	}
	if len(c.Links) > 0 { // An injected fault is meant to do harm.
		return r
	}
	r.drainChecks = drainChecks(c, drains, now, after, alone)

	// Separate the harm that links cause from the harm that would also occur with healthy links, which has its own checks.
	ideal := p
	ideal.Links = nil
	best, _ := ideal.after(c)

	var causes Links
	r.harm, causes = harmOf(c, now, after, best)
	if r.harm == "" && c.Promoted != "" {
		r.harm, causes = lostTolerance(c, p)
	}
	if r.harm != "" {
		r.Repair = causes.repair()
	}

	switch relief := after.Relief(); {
	case after.needs(c.Reseeded) && r.After.Quorum.Up < r.After.Quorum.Voters:
		r.After.Text += "; " + after.reseedWait()
	case relief != "" && c.Reseeded != "" && successor != "" && r.harm == "":
		// A reseeded leader keeps its vote, and regains leadership if its links are better than its
		// successor's.
		r.After = after.settle(relief, true).outlook()
	case relief != "" && c.Leader != "":
		r.After.Text += "; then " + relief + " takes over, because of the links"
	}
	return r
}

// SpareWithoutDrained returns how many more members the cluster can lose once its drained members have stopped.
func (p Picture) SpareWithoutDrained() int {
	rest := p.withStopped(slices.DeleteFunc(slices.Clone(p.Drains), p.isSuperseded))
	return rest.settle(rest.Leader, false).outlook().Quorum.Spare
}

// reseedWait describes what a reseed would wait for. The leader only lets a voter close its replica while the
// others form a majority.
func (s settled) reseedWait() string {
	// A voter that runs and reaches the leader may only lag because of its link to the previous one.
	lagging := s.having(func(m Member) bool { return m.Voter && m.Runs && !m.Stores && !s.Links.Apart(m.Name, s.Leader) })
	if len(lagging) > 0 {
		return "the reseed may wait until " + lagging[0].Name + " has caught up"
	}

	// Heartbeats pass a link that drops large packets, and the leader goes by those.
	if slices.ContainsFunc(s.Links, func(l api.BadLink) bool { return l.DropsLarge }) {
		return "the reseed may wait until the links are repaired, or pause writes while it installs"
	}
	return "the reseed waits until another voter is back"
}

// after returns the cluster after a change, and the successor of a leader that resigns.
func (p Picture) after(c Change) (_ settled, successor string) {
	later := c.apply(p)
	later.Links = later.Links.distrusting(p.Leader)
	if c.Leader != "" {
		return later.settle(c.Leader, true), ""
	}

	// The leader stays if only the learner with the same name is removed.
	staysWithNamesake := c.RemovedID != "" && later.member(c.Removed).Voter
	if c.Resigns != "" && c.Resigns == p.Leader && !staysWithNamesake {
		if successors := p.successorsIn(later); len(successors) > 0 {
			successor = successors[0]
			later.Leader = successor
		}
	}

	// A successor would only transfer leadership again after a backoff, during which its bad links still do
	// harm. A leader that should already have transferred is in that backoff.
	s := later.settle(later.Leader, successor != "")
	prompt := successor == "" && p.Relief() == ""
	if relief := s.Relief(); relief != "" && len(s.candidates) == 0 && prompt {
		s = later.settle(relief, true)

		// An injected delay starts with a gap in the heartbeats, so the voters may hold an election before
		// the leader can transfer.
		if slices.ContainsFunc(c.Links, func(l api.BadLink) bool { return l.Slow }) {
			s.candidates = later.equalsOf(relief)
		}
	}
	return s, successor
}

// equalsOf returns voter together with the voters that would be equally good leaders, or nothing if there are
// no others.
func (p Picture) equalsOf(voter string) []string {
	others := names(p.having(func(m Member) bool { return m.Name != voter && p.canLead(m) && p.Compare(m.Name, voter) == 0 }))
	if len(others) == 0 {
		return nil
	}
	return append([]string{voter}, others...)
}

// settled is a Picture after leadership has stabilized. If Leader cannot lead, writes stop, and Leader only
// identifies the side that is counted.
type settled struct {
	Picture
	// candidates lists the voters that could win an election, if there are several. Leader is the best of
	// them.
	candidates []string
}

// settle returns the cluster under the given leader. If that member cannot lead and was not explicitly
// chosen, the voters elect another.
func (p Picture) settle(leader string, chosen bool) settled {
	s := settled{Picture: p}
	s.Leader = leader
	if chosen || p.canLead(p.member(leader)) {
		return s
	}

	candidates := p.ranked(p.having(p.canLead))
	if len(candidates) == 0 {
		s.Leader = p.Pivot()
		return s
	}

	s.Leader = candidates[0]
	if len(candidates) > 1 {
		s.candidates = candidates
	}
	return s
}

func (s settled) writing() []string { return s.writers(s.member(s.Leader)) }

// side returns the members that reach the leader.
func (s settled) side() []string {
	return names(s.having(func(m Member) bool { return s.Leader != "" && m.Runs && !s.Links.Apart(m.Name, s.Leader) }))
}

// late reports whether writes continue, but every majority includes a slow or flapping member or link. It
// considers every voter as a possible leader, because a slow leader transfers leadership.
func (s settled) late() bool {
	timely := func(m Member) bool {
		return m.Stores && m.InTime && s.reliableWith(m.Name, s.Up(m.Name)) > len(s.voters())/2
	}
	return len(s.writing()) > 0 && !slices.ContainsFunc(s.voters(), timely)
}

// slowed reports whether the leader's majority depends on a slow link.
func (s settled) slowed() bool {
	quick := count(s.Up(s.Leader), func(m Member) bool {
		return !s.Links.between(m.Name, s.Leader, func(l api.BadLink) bool { return l.Slow })
	})
	return len(s.writing()) > 0 && quick <= len(s.voters())/2
}

// closedLinksInUse returns the leader's links on which new connections fail, if its majority depends on them.
// Writes would stop as soon as an existing connection closed.
func (s settled) closedLinksInUse() Links {
	closed := s.LiveLinks().Of(s.Leader).Where(func(l api.BadLink) bool {
		return l.NewFailure != "" && s.isVoter(l.From) && s.isVoter(l.To)
	})
	others := count(s.Up(s.Leader), func(m Member) bool { return !slices.Contains(closed.Peers(s.Leader), m.Name) })
	if len(s.writing()) == 0 || others > len(s.voters())/2 {
		return nil
	}
	return closed
}

// unreliableLinks returns the links between the voters on which writes could not rely.
func (s settled) unreliableLinks() Links {
	return s.LiveLinks().Where(func(l api.BadLink) bool {
		return s.isVoter(l.From) && s.isVoter(l.To) && s.Links.unreliable(l.From, l.To)
	})
}

func (s settled) outlook() api.Outlook {
	o := api.Outlook{Writers: s.writing(), Quorum: s.Side(s.Leader), Candidates: s.candidates}
	if len(o.Writers) > 0 && len(s.candidates) == 0 {
		o.Leader = &s.Leader
	}

	o.Late = s.late()

	side := s.side()
	var reliable []int
	for _, shard := range s.Shards {
		holders := s.having(func(m Member) bool {
			return m.Serves && slices.Contains(shard.Holders, m.Name) && slices.Contains(side, m.Name)
		})
		if len(holders) == 0 {
			o.LostShards = append(o.LostShards, shard.Number)
		}
		reliable = append(reliable, count(holders, func(m Member) bool { return m.InTime }))
	}
	o.Quorum.Spare = api.CanLose(o.Quorum.Spare, reliable)
	if len(s.Drains) > 0 {
		o.Quorum.Spare = min(o.Quorum.Spare, s.SpareWithoutDrained())
	}

	o.Text = s.describe(o)
	return o
}

// harmOf describes the harm that c does because of bad links, and returns the links responsible. best is the
// outcome of the same change with healthy links.
func harmOf(c Change, now, after, best settled) (harm string, causes Links) {
	writers, possible := after.writing(), best.writing()
	broken := after.LiveLinks().Where(api.BadLink.Broken)
	if len(writers) == 0 && len(possible) > 0 && len(now.writing()) > 0 {
		between := broken.Where(func(l api.BadLink) bool { return after.isVoter(l.From) && after.isVoter(l.To) })
		return "afterwards, " + after.whyNoWrites(after.Side(after.Leader)) + ", and writes stop", between
	}

	lost := slices.DeleteFunc(now.writing(), func(name string) bool { return slices.Contains(writers, name) || !slices.Contains(possible, name) })
	gained := slices.DeleteFunc(writers, func(name string) bool { return slices.Contains(now.writing(), name) })
	if len(lost) > len(gained) {
		toLost := broken.Of(after.Leader).Where(func(l api.BadLink) bool { return slices.ContainsFunc(lost, l.Touches) })
		return "under " + after.Leader + ", " + list(lost) + " would not accept writes", toLost
	}

	if after.late() && !now.late() && !best.late() {
		return "afterwards, " + after.risk(), after.unreliableLinks()
	}

	if relief := after.Relief(); c.Leader != "" && relief != "" {
		return c.Leader + " would hand over to " + relief + " because of its links", after.LiveLinks().Of(c.Leader)
	}

	toLeader := after.LiveLinks().Of(c.Reseeded).Of(after.Leader)
	blocked := toLeader.Where(func(l api.BadLink) bool { return l.Down || l.From == c.Reseeded && l.NewFailure != "" })
	if len(blocked) > 0 && c.Reseeded != after.Leader {
		return c.Reseeded + " could not connect to the leader " + after.Leader, blocked
	}

	if after.needs(c.Reseeded) && !best.needs(c.Reseeded) {
		return after.Leader + " needs " + c.Reseeded + " for its majority, so the reseed would wait", broken.Of(after.Leader)
	}
	return strandedCopy(c, now, after)
}

// lostTolerance describes the harm if a promotion would lower the number of failures that the cluster survives, because
// of bad links. A member that is down or drained hides that harm until it is back, so both situations are considered.
func lostTolerance(c Change, p Picture) (harm string, causes Links) {
	away := names(p.having(func(m Member) bool { return !m.Runs && (m.Voter || m.Name == c.Promoted) }))
	for _, before := range []Picture{p, p.withHealthy(away)} {
		ideal := before
		ideal.Links = nil
		after, _ := before.after(c)
		best, _ := ideal.after(c)

		// Shards are left out, because a promotion does not take their replicas away.
		now := before.settle(before.Leader, false)
		was := now.Side(now.Leader).Spare
		spare := after.Side(after.Leader).Spare
		causes = after.unreliableLinks().Of(c.Promoted)
		if spare < was && spare < best.Side(best.Leader).Spare && len(causes) > 0 {
			return fmt.Sprintf("%s, so with it as a voter the cluster could lose %d instead of %d", causes.describeFor(c.Promoted), spare, was), causes
		}
	}
	return "", nil
}

// strandedCopy describes the harm if a departing member holds a shard replica that some voter could not
// fetch. The command waits for that transfer, which needs a new connection, and the receiving voter is not
// known in advance.
func strandedCopy(c Change, now, after settled) (harm string, causes Links) {
	leaving := c.Removed
	if c.Demoted != "" && !c.HoldsShards {
		leaving = c.Demoted
	}
	if !now.member(leaving).Runs || now.Links.Apart(leaving, now.Leader) { // The command does not wait for a member that is away.
		return "", nil
	}

	for _, shard := range now.Shards {
		if !slices.Contains(shard.Holders, leaving) {
			continue
		}

		sources := slices.DeleteFunc(slices.Clone(shard.Holders), func(name string) bool { return !now.member(name).Runs })
		for _, m := range after.Up(after.Leader) {
			blocked := now.Links.Where(func(l api.BadLink) bool {
				return l.From == m.Name && slices.Contains(sources, l.To) && (l.Down || l.NewFailure != "")
			})
			if !slices.Contains(shard.Holders, m.Name) && len(blocked.Peers(m.Name)) == len(sources) {
				return fmt.Sprintf("%s could not fetch shard %d from %s", m.Name, shard.Number, list(sources)), blocked
			}
		}
	}
	return "", nil
}

// needs reports whether the leader's majority depends on member.
func (s settled) needs(member string) bool {
	q := s.Side(s.Leader)
	return q.Up == q.Needed && slices.Contains(names(s.Up(s.Leader)), member)
}
