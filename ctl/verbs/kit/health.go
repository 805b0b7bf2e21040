package kit

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/words"
)

// ReadHealth reads the status for the first line; nil if it cannot be read.
func ReadHealth(ctx context.Context, c Cluster) *api.Status {
	s, _, err := c.Status(ctx)
	if err != nil {
		return nil
	}
	return &s
}

// ClusterHealth is the health of the cluster, in an output about something else.
type ClusterHealth struct {
	Health *api.Health `json:"health"` // null: the status was not read
	Quorum *api.Quorum `json:"quorum"`
}

// HealthOf returns the health in a status. s is nil if the status was not read.
func HealthOf(s *api.Status) ClusterHealth {
	if s == nil {
		return ClusterHealth{}
	}
	return ClusterHealth{&s.Health, &s.Quorum}
}

// Observed is the end of an output with data of one member: its name, and the health of the cluster.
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
	v := HealthView(nil, nil, nil, 0)
	if s != nil {
		v = HealthView(&s.Health, &s.Quorum, s.Leader, s.Term)
		v.Level = words.Or(verdict.OfStatus(*s).Word())
	}
	v.Sections = sections
	return v
}

// HealthView is Head for data that knows its leader and term itself.
func HealthView(h *api.Health, q *api.Quorum, leader *string, term uint64) output.View {
	if h == nil || q == nil {
		h, q = &api.Health{Level: api.HealthUnknown}, &api.Quorum{}
	}
	return output.View{Level: words.Or(h.Level), Headline: Headline(*q, leader, term)}
}

// Headline returns the rest of the first line, after the health: voters that are up, how many more may fail, and the
// leader.
func Headline(q api.Quorum, leader *string, term uint64) string {
	s := viewmodel.Voters(q) + "  no leader"
	if leader != nil {
		s = viewmodel.Voters(q) + "  leader " + *leader
	}
	if term == 0 { // there was no election yet
		return s + "  term " + words.Unknown
	}
	return s + "  term " + fmt.Sprint(term)
}

// HealthLine describes the health of the cluster, for the first line above a question.
func HealthLine(s api.Status) string {
	return verdict.OfStatus(s).Word() + ", " + Headline(s.Quorum, s.Leader, s.Term)
}

// StateOf is one word for what is wrong with a member, worst first. leader is that of the cluster.
func StateOf(r api.Region, leader *string) string {
	switch {
	case r.Role == api.RoleRemoved:
		return "removed"
	case r.Heard:
		return "unseen"
	case !r.Reachable:
		return "down"
	case r.Quarantine != nil:
		return "quarantined"
	case viewmodel.CutOff(&r, leader):
		return "partitioned"
	case doctor.IsStopping(r):
		return "stopping"
	case r.Ready != nil && !*r.Ready:
		return "not-ready"
	case r.Disk != nil && r.Disk.Full:
		return "full"
	case r.Reseed != nil && r.Reseed.Reason == api.ReseedCompacted:
		return "behind"
	case doctor.Crashes(r):
		return "crashing"
	case r.Progress != nil && r.Progress.Relapses > 0:
		return "unsteady"
	case viewmodel.Unwell(r) != "":
		return viewmodel.Unwell(r)
	}
	return "up"
}

// StatusOf reads the status for package runbooks.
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

// StatusNotRead says what has failed if a command cannot read the status.
const StatusNotRead = "the cluster status could not be read"
