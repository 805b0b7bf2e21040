package status

import (
	"context"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/server/status/failures"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/server/status/vitals"
)

// PathSamples is the path at which a member serves its local status to its peers, with samples for the
// requested number of seconds.
const PathSamples = "/internal/samples"

// lagKnownFor is how long after its last contact with a leader a member still reports its own lag.
const lagKnownFor = time.Second

// Vitals returns the recorder of this member's requests.
func (s *Self) Vitals() *vitals.Recorder { return s.vitals }

// Failures returns the counter of this member's failed writes.
func (s *Self) Failures() *failures.Counter { return s.failures }

// SampleVitals samples the vitals of this member, and records its failed writes, until ctx ends.
func (s *Self) SampleVitals(ctx context.Context) {
	s.vitals.Run(ctx, func() vitals.Reading {
		r, err := s.opts.Replica()
		s.failures.Tick(err == nil && r.Status().State == raft.StateLeader)
		return s.reading()
	})
}

func (s *Self) reading() (out vitals.Reading) {
	m := s.opts.Member.Status()
	s.unchanged(m)
	s.catchUp()
	s.oneWayMS(m.ID)
	if d := m.Disk; d.TotalBytes != 0 {
		out.DiskFree = &d.FreeBytes
	}
	r, err := s.opts.Replica()
	if err != nil {
		return out
	}
	rs := r.Status()
	out.Applied, out.AppliedWrites = rs.Applied, rs.AppliedWrites
	if last, age := LastContact(rs, s.opts.Now()); last != nil && age != nil && *age <= lagKnownFor.Milliseconds() {
		out.Lag = new(*last - min(*last, rs.Applied))
	}
	return out
}

// LocalWithSamples is like Local, but includes the samples for the given number of seconds.
func (s *Self) LocalWithSamples(seconds int) api.LocalStatus {
	local := s.Local()
	local.Samples = s.vitals.Samples(seconds)
	return local
}

// Vitals returns all members' time series for the last seconds, which must be between 1 and
// api.VitalsSeconds. It waits for a silent member as long as Status does, and up to four times as long for a
// long series, whose responses are larger.
func (c *Cluster) Vitals(ctx context.Context, seconds int) api.VitalsSeries {
	ctx, cancel := c.Within(ctx)
	defer cancel()

	within := func(ctx context.Context, addr string) (context.Context, context.CancelFunc) {
		least := c.opts.StatusTimeout * time.Duration(1+seconds/100)
		return reach.WithLimit(ctx, least, func() time.Duration { return c.opts.Distance(addr).Patience() })
	}
	rows := c.askAllAt(ctx, within, PathSamples+"?seconds="+strconv.Itoa(seconds), c.self.LocalWithSamples(seconds))
	return mergeVitals(rows, seconds, c.self.opts.Now())
}

func mergeVitals(rows []Report, seconds int, now time.Time) api.VitalsSeries {
	sources := make([]vitals.Source, len(rows))
	for i, r := range rows {
		sources[i].Name = r.Member.Name
		if r.Local != nil {
			sources[i].Samples = r.Local.Samples
		}
	}
	return vitals.Merge(sources, seconds, now)
}

// addVitals adds the last second's vitals to s, which must have one region for each of rows.
func addVitals(s *api.Status, rows []Report) {
	last := mergeVitals(rows, 1, s.At)
	s.Vitals = last.Cluster[0]
	for i, m := range last.Members {
		s.Regions[i].Vitals = m.Series[0]
	}
}
