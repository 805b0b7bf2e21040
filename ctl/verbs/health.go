package verbs

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// health reads the status for the first line; nil if it cannot be read.
func health(ctx context.Context, c changer) *api.Status {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil
	}
	return &s
}

// howItIs is the health of the cluster, in an output about something else.
type howItIs struct {
	Health *api.Health `json:"health"` // null: the status was not read
	Quorum *api.Quorum `json:"quorum"`
}

func healthOf(s *api.Status) howItIs {
	if s == nil {
		return howItIs{}
	}
	return howItIs{&s.Health, &s.Quorum}
}

// asSeen is the end of an output with data of one member: its name, and the health of the cluster.
type asSeen struct {
	Observer string `json:"observer"`
	howItIs
}

func seenBy(source client.Source, s *api.Status) asSeen { return asSeen{source.Member, healthOf(s)} }

// headOf begins a view with the health of the cluster; s is nil if the status was not read.
func headOf(s *api.Status) output.View {
	if s == nil {
		return healthView(nil, nil, nil, 0)
	}
	return healthView(&s.Health, &s.Quorum, s.Leader, s.Term)
}

// healthView is headOf for data that knows its leader and term itself.
func healthView(h *api.Health, q *api.Quorum, leader *string, term uint64) output.View {
	if h == nil || q == nil {
		h, q = &api.Health{Level: api.HealthUnknown}, &api.Quorum{}
	}
	return output.View{Level: words.Or(h.Level), Headline: headline(*q, leader, term)}
}

// headline returns the rest of the first line, after the health: voters that are up, how many more may fail, and the
// leader.
func headline(q api.Quorum, leader *string, term uint64) string {
	s := viewmodel.Voters(q) + "  no leader"
	if leader != nil {
		s = viewmodel.Voters(q) + "  leader " + *leader
	}
	if term == 0 { // there was no election yet
		return s + "  term " + words.Unknown
	}
	return s + "  term " + fmt.Sprint(term)
}

// standing describes the health of the cluster, for the first line above a question.
func standing(s api.Status) string {
	return s.Health.Level + ", " + headline(s.Quorum, s.Leader, s.Term)
}

// stateOf is one word for what is wrong with a member, worst first. leader is that of the cluster.
func stateOf(r api.Region, leader *string) string {
	switch {
	case r.Role == api.RoleRemoved:
		return "removed"
	case !r.Reachable:
		return "down"
	case r.Quarantine != nil:
		return "quarantined"
	case viewmodel.CutOff(&r, leader):
		return "partitioned"
	case r.Ready != nil && !*r.Ready:
		return "not-ready"
	}
	return "up"
}

// statusOf reads the status for package runbooks.
func statusOf(c *client.Client) func(context.Context) (api.Status, error) {
	return func(ctx context.Context) (api.Status, error) {
		s, _, err := c.Status(ctx)
		return s, err
	}
}

// regionNames returns the names of the members in a status.
func regionNames(regions []api.Region) []string {
	return namesOf(regions, func(r api.Region) string { return r.Name })
}

// statusNotRead says what has failed if a command cannot read the status.
const statusNotRead = "the status of the cluster was not read"
