package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/ident"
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
	Verb   string // "remove", "replace", "promote", "demote"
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
	return p
}

// Removal returns every rule for the removal of members, in the order in which they are shown. Learners and non-voters
// can always be removed safely.
func (v View) Removal(ids ...ident.MemberID) []Check { return v.withoutVotes("removed", ids...) }

// withoutVotes returns the rules for a change after which members no longer vote. done says what happens to them.
func (v View) withoutVotes(done string, ids ...ident.MemberID) []Check {
	var stay []uint64
	gone, alive := 0, false
	for _, id := range v.Conf.GetVoters() {
		if slices.Contains(ids, ident.MemberID(id)) {
			gone++
			alive = alive || v.reachable(ident.MemberID(id))
		} else {
			stay = append(stay, id)
		}
	}
	if gone == 0 {
		return []Check{v.settled()}
	}
	last := Check{
		Code: GateLast, OK: len(stay) > 0, Measured: uint64(len(stay)), Threshold: 1, Unit: "voters",
		Detail: fmt.Sprintf("remaining voters: %d", len(stay)),
	}
	if !last.OK {
		last.Detail = "the last voter cannot be " + done
	}
	checks := append([]Check{last}, v.majorities(stay)...)
	var down []uint64
	for _, id := range stay {
		if alive && !v.reachable(ident.MemberID(id)) {
			down = append(down, id)
		}
	}
	rest := Check{
		Code: GateRest, OK: len(down) == 0, Measured: uint64(len(down)), Threshold: 0, Unit: "voters", Overridable: true,
		Detail: "no reachable voter is " + done + " while an unreachable one remains",
	}
	if !rest.OK {
		rest.Detail = "the member responds, but these remaining voters do not: " + v.names(down) + "; remove or replace them first"
	}
	return append(checks, rest, v.settled())
}

// majorities returns the rules for every change of the voters. The reachable members must be a majority of the
// present voters, which commit the change, and of the new voters, which have to continue after it.
func (v View) majorities(voters []uint64) []Check {
	present := v.majority(GatePresent, "now", v.Conf.GetVoters())
	return []Check{present, v.majority(GateNew, "after the change", voters)}
}

func (v View) majority(code, when string, voters []uint64) Check {
	q := countQuorum(voters, v.reachable)
	c := Check{
		Code: code, OK: len(voters) > 0 && q.Reached(), Measured: uint64(q.Up), Threshold: uint64(q.Needed), Unit: "voters",
		Detail: fmt.Sprintf("voters %s: %d; %d respond, and %d are needed", when, q.Voters, q.Up, q.Needed),
	}
	if !c.OK {
		var silent []uint64
		for _, id := range voters {
			if !v.reachable(ident.MemberID(id)) {
				silent = append(silent, id)
			}
		}
		if len(silent) > 0 {
			c.Detail += "; no response from " + v.names(silent)
		}
	}
	return c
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

// Replacement returns the rules by which a member counts as lost when an operator says so.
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
	return []Check{lost}
}
