package runbooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// Condition is something that a status shows, as `tidalctl wait --for=` takes it:
//
//	healthy                the health is ok, and no voter is late beside a majority that is in time
//	leader                 there is a leader, and all members that respond agree on it
//	leader=NAME            NAME leads
//	leader!=NAME           another member than NAME leads
//	member=NAME:ROLE       NAME is voter, non-voter, learner, leader or removed
//	member=NAME:ready      NAME serves clients, and has contact with the leader
//	member=NAME:boot=N     NAME responds from its Nth start, or a later one
//	member=NAME:version=V  NAME responds, and runs V
//
// The zero Condition does not exist: ParseCondition makes them.
type Condition struct {
	text  string
	holds func(api.Status) (ok bool, seen string)
	// allowsEmpty is set if the status of a member with an empty data directory can satisfy the condition.
	allowsEmpty bool
}

// String returns the condition as it was written.
func (c Condition) String() string { return c.text }

// Holds reports whether c holds in s, with what s shows in either case.
func (c Condition) Holds(s api.Status) (ok bool, seen string) { return c.holds(s) }

// Forms lists the most useful conditions, for a usage error.
const Forms = "leader, healthy, leader=NAME, leader!=NAME or member=NAME:ROLE"

// nonVoter is api.RoleNonVoter as flags and tables spell it. A condition may have either spelling.
const nonVoter = "non-voter"

// roles are the words of member=NAME:ROLE.
func roles() []string {
	return []string{api.RoleVoter, nonVoter, api.RoleLearner, api.RoleRemoved, "leader"}
}

// ParseCondition reads a condition.
func ParseCondition(text string) (Condition, error) {
	kind, rest, named := strings.Cut(text, "=")
	c := Condition{text: text}
	switch {
	case text == "healthy":
		c.holds = healthy
		return c, nil
	case text == "leader":
		c.holds = leads(func(string) bool { return true })
		return c, nil
	case kind == "leader" && rest != "":
		c.holds = leads(func(leader string) bool { return leader == rest })
		return c, nil
	case kind == "leader!" && rest != "":
		c.holds = leads(func(leader string) bool { return leader != rest })
		return c, nil
	case kind != "member" || !named:
		return c, errors.New("expected " + Forms)
	}
	name, what, _ := strings.Cut(rest, ":")
	property, value, _ := strings.Cut(what, "=")
	boot, err := strconv.ParseUint(value, 10, 64)
	switch {
	case name == "":
	case what == nonVoter, what == api.RoleNonVoter:
		c.holds = hasRole(name, api.RoleNonVoter)
	case what == "ready":
		c.holds = responds(name, ready)
	case slices.Contains(roles(), what):
		c.holds = hasRole(name, what)
	case property == "version" && value != "":
		c.holds = responds(name, func(r api.Region) (bool, string) {
			return r.Version != nil && *r.Version == value, "runs version " + orUnknown(r.Version)
		})
	case property == "boot" && err == nil:
		c.holds = responds(name, func(r api.Region) (bool, string) {
			return r.BootEpoch != nil && *r.BootEpoch >= boot, "has a boot count of " + words.CountOf(r.BootEpoch)
		})
	}
	if c.holds == nil {
		return c, fmt.Errorf("expected member=NAME:ROLE with one of %s, or member=NAME:ready, or member=NAME:boot=N, or member=NAME:version=V", strings.Join(roles(), ", "))
	}
	return c, nil
}

func orUnknown(s *string) string {
	if s == nil {
		return words.Unknown
	}
	return *s
}

func healthy(s api.Status) (bool, string) {
	v := verdict.OfStatus(s)
	seen := words.Or(v.Level) + ", " + doctor.Voters(s.Quorum)
	if lines := doctor.Reasons(s.Health.Reasons); len(lines) > 0 {
		seen += " (" + strings.ReplaceAll(strings.Join(lines, "; "), "  ", " ") + ")"
	}
	if late := doctor.LateVoters(&s); v.Healthy && len(late) > 0 {
		return false, seen + " (writes would be delayed by " + strings.Join(late, ", ") + ")"
	}
	return v.Healthy, seen
}

func ready(r api.Region) (bool, string) {
	switch {
	case r.Warming:
		return false, "is warming its read caches"
	case r.Ready == nil || !*r.Ready:
		return false, "is not ready"
	case r.Partitioned:
		return false, "has no contact with the leader"
	}
	return true, "is ready"
}

func leads(fits func(leader string) bool) func(api.Status) (bool, string) {
	return func(s api.Status) (bool, string) {
		switch {
		case !s.Consistent:
			return false, "members disagree about the leader"
		case s.Leader == nil:
			return false, "no leader, " + doctor.Voters(s.Quorum)
		}
		return fits(*s.Leader), "leader " + *s.Leader
	}
}

func hasRole(name, role string) func(api.Status) (bool, string) {
	return func(s api.Status) (bool, string) {
		i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == name })
		if i < 0 {
			// A cluster that is not initialized yet, or in which members disagree, cannot say which ones were removed.
			return role == api.RoleRemoved && s.ClusterID != "" && s.Leader != nil && s.Consistent, name + " is not a member"
		}
		r := s.Regions[i]
		seen := name + " is " + doctor.Role(r)
		if role == "leader" {
			return r.IsLeader && s.Consistent, seen
		}
		if r.Identity != nil && r.Identity.AwaitsCluster() {
			return false, name + " has an empty disk"
		}
		return r.Role == role && s.Consistent, seen
	}
}

func responds(name string, fits func(api.Region) (bool, string)) func(api.Status) (bool, string) {
	return func(s api.Status) (bool, string) {
		i := slices.IndexFunc(s.Regions, func(r api.Region) bool { return r.Name == name })
		switch {
		case i < 0:
			return false, name + " is not a member"
		case !s.Regions[i].Reachable:
			return false, name + " does not respond"
		}
		ok, seen := fits(s.Regions[i])
		return ok, name + " " + seen
	}
}

// pollInterval is the pause between two looks.
const pollInterval = 100 * time.Millisecond

// NoResponse is what Await has seen before any member responded.
const NoResponse = "no response yet"

// Await reads the status until all conditions hold in one, and returns it with what it shows. The error is the
// cause of ctx if that ends first, or one that waiting does not help against. See receives what each look shows.
// Statuses of a term older than one already read are not used: they come from a member that was left behind.
func Await(ctx context.Context, read func(context.Context) (api.Status, error), conditions []Condition, see func(string)) (s api.Status, seen string, err error) {
	var newest uint64 // term
	var retry client.Retrier
	seen = NoResponse
	for {
		s, err = read(ctx)
		switch {
		case ctx.Err() == nil && retry.Check(err) != nil:
			return s, seen, err
		case err != nil:
			// A look that the end of the wait cut short says nothing of the cluster.
			if ctx.Err() == nil || seen == NoResponse {
				seen = err.Error()
			}
		case s.Term < newest && !acceptsWithoutTerm(conditions, s):
			seen = fmt.Sprintf("%s is in term %d, which is older than term %d", words.Or(s.Observer), s.Term, newest)
		default:
			newest = max(newest, s.Term)
			var held bool
			if held, seen = all(conditions, s); held {
				return s, seen, nil
			}
		}
		see(seen)
		if err := client.Sleep(ctx, pollInterval); err != nil {
			return s, seen, err
		}
	}
}

// acceptsWithoutTerm reports whether s comes from a member with an empty data directory, which has no term, and all
// conditions allow for that.
func acceptsWithoutTerm(conditions []Condition, s api.Status) bool {
	return s.ClusterID == "" && !slices.ContainsFunc(conditions, func(c Condition) bool { return !c.allowsEmpty })
}

// all reports whether every condition holds in s: with what each shows, or with what the first shows that does not.
func all(conditions []Condition, s api.Status) (bool, string) {
	var seen []string
	for _, c := range conditions {
		ok, shows := c.Holds(s)
		if !ok {
			return false, shows
		}
		seen = append(seen, shows)
	}
	return true, strings.Join(seen, "; ")
}
