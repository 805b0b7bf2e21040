package membership

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// UnknownMemberError: the roster has no member of this name.
type UnknownMemberError struct{ Name string }

func (e *UnknownMemberError) Error() string { return fmt.Sprintf("there is no member %q", e.Name) }

// Problem implements api.ClientError.
func (e *UnknownMemberError) Problem() *api.Problem {
	return (&api.NotFoundError{What: "member", Name: e.Name}).Problem()
}

// UnsafeError refuses a change for the checks that failed.
type UnsafeError struct {
	Verb   string // "remove", "replace", "promote", "demote", "drain"
	Name   string
	Failed Check // the first that prevents the change
	Checks []Check
}

func (e *UnsafeError) Error() string {
	return fmt.Sprintf("%s %s: %s", e.Verb, e.Name, e.Failed.Detail)
}

// Problem implements api.ClientError.
func (e *UnsafeError) Problem() *api.Problem {
	code := api.CodeUnsafeRemoval
	switch e.Verb {
	case "promote":
		code = api.CodePromotionPending
	case "demote":
		code = api.CodeUnsafeDemotion
	case "drain":
		code = api.CodeDrained
	}
	if e.Failed.Code == GateSettled {
		code = api.CodeChangeInProgress
	}
	p := api.NewProblem(code, e.Error())
	p.Checks = Checks(e.Checks)
	i := slices.IndexFunc(p.Checks, func(c api.Check) bool { return c.Code == e.Failed.Code })
	if i >= 0 {
		p.Measured, p.Threshold, p.Unit = p.Checks[i].Measured, p.Checks[i].Threshold, p.Checks[i].Unit
	}
	p.Try = "tidalctl why " + e.Name
	switch e.Failed.Code {
	case api.CheckLinks, api.CheckDrained:
		p.Try = "tidalctl status"
	case api.CheckLastCopy:
		p.Try = fmt.Sprintf("tidalctl members %s %s --override %s", e.Verb, e.Name, api.CheckLastCopy)
	}
	return p
}

// Removal returns every rule for the removal of members, in the order in which they are shown. Learners and non-voters
// can always be removed safely.
func (v View) Removal(ids ...ident.MemberID) []Check { return v.withoutVotes("removed", ids...) }

// Unambiguous returns the rule for the removal of several members with one name: a voter and the learner that was to replace it. If the
// voter has returned, the operator probably means only the learner. For a single member there is no rule.
func (v View) Unambiguous(named []Member) []Check {
	if len(named) < 2 {
		return nil
	}

	one := Check{Code: GateOne, OK: true}
	var described []string
	for _, m := range named {
		described = append(described, fmt.Sprintf("member %s (%s)", m.ID, m.Role))
		if m.Role == RoleVoter && v.fitness(m.ID) > unreachable {
			one.OK = false
		}
	}
	one.Detail = named[0].Name + " stands for " + strings.Join(described, " and ")
	if !one.OK {
		one.Detail += ", and the voter responds; choose one with --id"
	}
	return []Check{one}
}

// withoutVotes returns the rules for a change after which members no longer vote. done says what happens to them.
func (v View) withoutVotes(done string, ids ...ident.MemberID) []Check {
	var stay []uint64
	best := unreachable // of the voters that leave
	for _, id := range v.Conf.GetVoters() {
		if slices.Contains(ids, ident.MemberID(id)) {
			best = max(best, v.fitness(ident.MemberID(id)))
		} else {
			stay = append(stay, id)
		}
	}
	if len(stay) == len(v.Conf.GetVoters()) {
		return []Check{v.settled()}
	}
	last := Check{
		Code: GateLast, OK: len(stay) > 0, Measured: uint64(len(stay)), Threshold: 1, Unit: "voters",
		Detail: fmt.Sprintf("remaining voters: %d", len(stay)),
	}
	if !last.OK {
		last.Detail = "the last voter cannot be " + done
	}
	worse := v.below(best, stay)
	rest := Check{
		Code: GateRest, OK: len(worse) == 0, Measured: uint64(len(worse)), Threshold: 0, Unit: "voters", Overridable: true,
		Detail: "no reachable voter is " + done + " while an unreachable one remains",
	}
	if !rest.OK {
		rest.Detail = "the member responds, but not all remaining voters are up" + v.troubles(worse) + "; repair, remove or replace them first"
	}
	return []Check{last, v.presentMajority(), v.remainingMajority("after the change", stay, best), rest, v.settled()}
}

// presentMajority is the rule for every change of the voters: a majority of the present ones has to commit it.
func (v View) presentMajority() Check {
	return v.majority(GatePresent, "now", v.Conf.GetVoters(), impaired)
}

// remainingMajority is the rule that a majority of voters can take writes without a member whose fitness is leaving. If
// that member cannot take writes either, its loss does no harm and may be the cure, so full disks only cause a warning.
func (v View) remainingMajority(when string, voters []uint64, leaving fitness) Check {
	c := v.majority(GateNew, when, voters, up)
	switch {
	case c.OK && c.Measured == c.Threshold:
		c.Warning = true
		c.Detail += "; one more failure stops writes"
	case !c.OK && leaving < up && v.majority(GateNew, when, voters, impaired).OK:
		c.OK, c.Warning = true, true
		c.Detail += "; writes cannot count on a majority"
	}
	return c
}

// majority is the rule that a majority of voters is at least as fit as least, and reaches this leader or, if that is none of them,
// one of them.
func (v View) majority(code, when string, voters []uint64, least fitness) Check {
	p := forecast.Picture{Links: v.Observed.Links}
	for _, id := range voters {
		fit := v.fitness(ident.MemberID(id)) >= least
		p.Members = append(p.Members, forecast.Member{Name: v.name(ident.MemberID(id)), Voter: true, Runs: fit, Stores: fit})
	}

	pivot := p.Pivot()
	if slices.Contains(voters, uint64(v.Self)) {
		pivot = v.name(v.Self)
	}

	q, out := p.Side(pivot), v.below(least, voters)
	detail := fmt.Sprintf("voters %s: %d; %d are up, and %d are needed%s", when, q.Voters, q.Up, q.Needed, v.troubles(out))
	if q.Up < len(voters)-len(out) {
		detail += "; " + p.Links.Of(pivot).Where(api.BadLink.Broken).Describe()
	}
	return Check{Code: code, OK: q.Up >= q.Needed, Measured: uint64(q.Up), Threshold: uint64(q.Needed), Unit: "voters", Detail: detail}
}

// troubles continues a sentence with the reason for which each of these voters is not up.
func (v View) troubles(voters []uint64) (text string) {
	reasons := [up]string{" is to be replaced", " does not respond", " waits for a snapshot", " has a full disk or needs a reseed"}
	for _, id := range voters {
		reason := reasons[v.fitness(ident.MemberID(id))]
		if v.fitness(ident.MemberID(id)) == impaired && v.Seen[ident.MemberID(id)].Late {
			reason = " is slow, keeps failing or is stopping"
		}
		text += "; " + v.name(ident.MemberID(id)) + reason
	}
	return text
}

// settled is the rule that only one change may be in progress.
func (v View) settled() Check {
	if err := v.Busy(); err != nil {
		return Check{Code: GateSettled, Detail: err.Error()}
	}
	return Check{Code: GateSettled, OK: true, Detail: "no other change is in progress"}
}

// Remove takes members out. Whether that is safe is Removal's.
func (v View) Remove(ids ...ident.MemberID) Record {
	next := v.Roster.next()
	conf := v.without(&next, nil, ids...)
	return Record{Roster: next, Conf: conf, Does: "removal"}
}

// Replacement returns the rules by which a member counts as lost when an operator says so. The other voters have to admit
// and promote the new member without it.
func (v View) Replacement(m Member) []Check {
	ago := v.Now.Sub(v.lastContact(m.ID))
	lost := Check{
		Code: GateLost, OK: ago >= v.Policy.ReplaceGrace, Overridable: true,
		Measured: uint64(max(ago, 0).Milliseconds()), Threshold: uint64(v.Policy.ReplaceGrace.Milliseconds()), Unit: "ms",
		Detail: fmt.Sprintf("the last contact with %s was %s ago", m.Name, ago.Round(time.Second)),
	}
	if !lost.OK {
		lost.Detail = fmt.Sprintf("the last contact with %s was %s ago; it only counts as lost after %s", m.Name, max(ago, 0).Round(100*time.Millisecond), v.Policy.ReplaceGrace)
	}
	if m.Role != RoleVoter {
		return []Check{lost}
	}
	leaving := v.fitness(m.ID)
	v.wiped = m.ID
	return []Check{lost, v.remainingMajority("while it is replaced", v.Conf.GetVoters(), leaving)}
}
