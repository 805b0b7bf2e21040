package kit

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// ReadHealth reads the cluster status for the health line. It returns nil on error.
func ReadHealth(ctx context.Context, c Cluster) *api.Status {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil
	}
	return &s
}

// ClusterHealth is embedded in a command's output to add the cluster's health.
type ClusterHealth struct {
	Health *api.Health `json:"health"` // null if the status could not be read
	Quorum *api.Quorum `json:"quorum"`
}

// HealthOf extracts the health from s, which is nil if the status could not be read.
func HealthOf(s *api.Status) ClusterHealth {
	if s == nil {
		return ClusterHealth{}
	}
	return ClusterHealth{&s.Health, &s.Quorum}
}

// Observed is embedded in output that came from a single member. It adds that member's name and the cluster's
// health.
type Observed struct {
	Observer string `json:"observer"`
	ClusterHealth
}

// SeenBy returns the member that responded, with the health in s, which may be nil.
func SeenBy(source client.Source, s *api.Status) Observed {
	return Observed{source.Member, HealthOf(s)}
}

// Head returns a view with the health of the cluster above the sections. s is nil if the status was not read.
func Head(s *api.Status, sections ...output.Section) output.View {
	v := output.View{Level: api.HealthUnknown, Headline: StatusNotRead}
	if s != nil {
		v = HealthView(&s.Health, &s.Quorum, s.Leader, s.Term)
		v.Level = words.Or(verdict.OfStatus(*s).Word())
	}
	v.Sections = sections
	return v
}

// OptionalHead is like Head, but omits the health if s is nil. It suits commands for application developers, whose
// API key may not be allowed to read the status.
func OptionalHead(s *api.Status, sections ...output.Section) output.View {
	if s == nil {
		return output.View{Sections: sections}
	}
	return Head(s, sections...)
}

// HealthView is like Head for responses that carry their own leader and term.
func HealthView(h *api.Health, q *api.Quorum, leader *string, term uint64) output.View {
	if h == nil || q == nil {
		h, q = &api.Health{Level: api.HealthUnknown}, &api.Quorum{}
	}
	return output.View{Level: words.Or(h.Level), Headline: Headline(*q, leader, term)}
}

// Headline returns the part of the health line that follows the level: how many voters are up, how many more
// can fail, the leader and the term.
func Headline(q api.Quorum, leader *string, term uint64) string {
	s := doctor.Voters(q) + "  no leader"
	if leader != nil {
		s = doctor.Voters(q) + "  leader " + *leader
	}
	if term == 0 { // there was no election yet
		return s + "  term " + words.Unknown
	}
	return s + "  term " + fmt.Sprint(term)
}

// HealthLine summarizes the cluster's health for the first line of a confirmation prompt.
func HealthLine(s api.Status) string {
	return verdict.OfStatus(s).Word() + ", " + Headline(s.Quorum, s.Leader, s.Term)
}

// StateOf returns a one-word description of r's most serious problem, or "up". leader is the cluster's
// current leader.
func StateOf(r api.Region, leader *string) string { return doctor.StateOf(r, leader) }

// StatusOf adapts c.Status to the signature that package runbooks expects.
func StatusOf(c *client.Client) func(context.Context) (api.Status, error) {
	return func(ctx context.Context) (api.Status, error) {
		s, _, err := c.Status(ctx)
		return s, err
	}
}

// RegionNames returns the names of the members in a status.
func RegionNames(regions []api.Region) []string {
	return NamesOf(regions, func(r api.Region) string { return r.Name })
}

// StatusNotRead is the error headline for a command that cannot read the cluster status.
const StatusNotRead = "the cluster status could not be read"
