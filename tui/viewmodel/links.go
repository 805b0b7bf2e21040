package viewmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// linkLook is how one way in which a link can be bad is shown.
type linkLook struct {
	has  func(api.BadLink) bool
	mark Mark
	word string // in the matrix
	// one and many are for the row of a member, with its peer or with the number of its peers.
	one, many string
}

// lookOf returns the look of the worst fault that any of the links has, of which there must be one.
func lookOf(links forecast.Links) linkLook {
	looks := []linkLook{
		{func(l api.BadLink) bool { return l.Drill && l.Down }, MarkCut, "cut", "cut off from %s", "cut off from %d members"},
		{func(l api.BadLink) bool { return l.Failures > 0 }, MarkSlow, "flaps", "keeps losing %s", "keeps losing %d links"},
		{api.BadLink.Broken, MarkDown, "lost", "no link with %s", "no link with %d members"},
		{func(l api.BadLink) bool { return l.Slow || l.Thin }, MarkSlow, "slow", "slow link with %s", "%d slow links"},
		{func(api.BadLink) bool { return true }, MarkSlow, "closed", "new connections fail", "new connections fail"},
	}
	return looks[slices.IndexFunc(looks, func(look linkLook) bool { return slices.ContainsFunc(links, look.has) })]
}

// link is the state of the links of a member, as a shape and a word. A bad link shows at both of its ends, whichever is to blame.
func (b *builder) link(r *api.Region, t *track) (Mark, string) {
	bad := b.bad.Of(r.Name)
	peers := bad.Peers(r.Name)
	switch {
	case t.now == doctor.Removed:
		return MarkNone, "-"
	case r.IsDown():
		return MarkDown, "down"
	case t.now == doctor.CutOff && len(peers) != 1:
		return MarkCut, "cut"
	case len(peers) == 1:
		return lookOf(bad).mark, peers[0]
	case len(peers) > 1:
		return lookOf(bad).mark, words.Plural(len(peers), "link")
	case t.trips.lowest() > 0:
		return MarkUp, words.Age(t.trips.lowest())
	}
	return MarkUp, "ok"
}

// linkTrouble says what is most wrong with the links of a member; empty if nothing is.
func (b *builder) linkTrouble(member string) string {
	bad := b.bad.Of(member)
	if len(bad) == 0 {
		return ""
	}

	look := lookOf(bad)
	peers := bad.Where(look.has).Peers(member)
	switch {
	case look.one == look.many:
		return look.one
	case len(peers) == 1:
		return fmt.Sprintf(look.one, peers[0])
	}
	return fmt.Sprintf(look.many, len(peers))
}

// linksBehind returns the sentence about the bad links that explain why these members are in a condition. It is empty if the name of
// a member says more: one that has lost all its links is cut off.
func (b *builder) linksBehind(c doctor.Condition, members []string) string {
	links := b.bad.Where(func(l api.BadLink) bool { return !l.Drill && slices.ContainsFunc(members, l.Touches) })
	if len(links) == 0 {
		return ""
	}

	aboutLinks := slices.Contains([]doctor.Condition{doctor.Unlinked, doctor.Unsteady, doctor.SlowLink, doctor.NoNewLinks}, c)
	overNetwork := slices.ContainsFunc(b.good.Status.Regions, func(r api.Region) bool {
		return r.Name == members[0] && r.Progress != nil && (r.Progress.Stage == api.StageReplicate || r.Progress.Stage == api.StageForward)
	})
	eitherEnd := len(links.Blame()) > 1 && (c == doctor.CutOff || overNetwork && (c == doctor.Slow || c == doctor.Stuck))
	if !aboutLinks && !eitherEnd {
		return ""
	}

	sentence := links.Describe() + "."
	if beginsWithName := slices.Contains(links.Ends(), strings.TrimSuffix(strings.Fields(sentence)[0], ",")); !beginsWithName {
		sentence = strings.ToUpper(sentence[:1]) + sentence[1:]
	}
	return sentence
}

// links shows which member reaches which other one. Rows and columns have one order, that of the table of members,
// so the diagonal is where a member meets itself. Learners follow the voters. Non-voters have no column, and come last.
func (b *builder) links() {
	st := b.good.Status
	var voters, learners, others []*api.Region
	for _, i := range b.ordered(b.Order) {
		switch r := &st.Regions[i]; {
		case r.Role == api.RoleVoter:
			voters = append(voters, r)
		case r.Role == api.RoleLearner && r.PromotionPending != nil:
			learners = append(learners, r)
		default:
			others = append(others, r)
		}
	}

	// Many more columns would leave no room for the words in them.
	const mostLearners = 2
	shown := min(len(learners), mostLearners)
	peers := slices.Concat(voters, learners[:shown])
	for _, peer := range peers {
		b.out.Links.Peers = append(b.out.Links.Peers, peer.Name)
	}
	b.out.Links.Matter = len(b.bad) > 0 || len(learners) > 0

	faults := verdict.Faults(st)
	for _, r := range slices.Concat(voters, learners, others) {
		row := LinkRow{Name: r.Name}
		for _, peer := range peers {
			mark, trip := b.direction(r, peer.Name, faults)
			if mark == MarkUnknown && peer.Role == api.RoleLearner {
				mark, trip = b.towardsLearner(r, peer, faults)
			}
			if b.out.Old && mark != MarkNone {
				mark, trip = MarkUnknown, ""
			}
			row.Marks, row.Trips = append(row.Marks, mark), append(row.Trips, trip)
		}
		b.out.Links.Rows = append(b.out.Links.Rows, row)
	}
}

// direction returns how a member reaches a voter, with the round trip time or a word for what is wrong.
func (b *builder) direction(r *api.Region, peer string, faults []api.Fault) (Mark, string) {
	cuts := func(f api.Fault) bool {
		return f.Effect == api.FaultDrop && (f.Member == r.Name && f.Peer == peer || f.Member == peer && f.Peer == r.Name)
	}
	bad := b.bad.Where(func(l api.BadLink) bool { return l.From == r.Name && l.To == peer })
	i := slices.IndexFunc(r.Links, func(l api.Link) bool { return l.Peer == peer })

	switch {
	case r.Name == peer:
		return MarkNone, ""
	case slices.ContainsFunc(faults, cuts):
		return MarkCut, "cut"
	case len(bad) > 0:
		look := lookOf(bad)
		return look.mark, look.word
	case !r.Reachable || i < 0:
		return MarkUnknown, ""
	case !r.Links[i].Up:
		return MarkDown, "lost"
	case r.Links[i].RTTMS == nil:
		return MarkUp, ""
	}
	return MarkUp, words.AgeOf(r.Links[i].RTTMS)
}

// towardsLearner is direction for a link that r does not report, because members list only their links to voters. The
// learner's own link is up only while r's messages arrive, so it shows that this direction works too.
func (b *builder) towardsLearner(r, learner *api.Region, faults []api.Fault) (Mark, string) {
	if r.Role != api.RoleVoter {
		return MarkNone, ""
	}
	if mark, trip := b.direction(learner, r.Name, faults); mark == MarkUp {
		return mark, trip
	}
	return MarkUnknown, ""
}

// linksText says how a member reaches each voter.
func (b *builder) linksText(r *api.Region) string {
	faults := verdict.Faults(b.good.Status)
	var parts []string
	for _, l := range r.Links {
		_, trip := b.direction(r, l.Peer, faults)
		parts = append(parts, l.Peer+" "+cmp.Or(trip, "up"))
	}
	return strings.Join(parts, ", ")
}
