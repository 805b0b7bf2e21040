package opstest

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// Options is what a test changes of the parts of a member.
type Options struct {
	Remote  ops.Remote // required
	Journal *journal.Journal
	Memory  ops.Memory
	Faults  *peer.Faults // MaxFault is one minute

	QuorumTimeout, StatusTimeout, FanOut time.Duration

	Now     func() time.Time // nil: always Start
	LogTime func() time.Time // nil: Now
}

// Parts are what package daemon puts between a member and its HTTP surface.
type Parts struct {
	Self    *status.Self
	Cluster *status.Cluster
	Data    *data.Data
	Ops     *ops.Ops
}

// Parts makes the parts of m. The test ends them.
func (m *Member) Parts(t testing.TB, o Options) Parts {
	t.Helper()
	if o.Now == nil {
		o.Now = func() time.Time { return Start }
	}
	var p Parts
	p.Self = status.NewSelf(status.Options{
		Member: m, Replica: func() (status.Replica, error) { return m.Open() }, Changes: m, Faults: o.Faults, Journal: o.Journal, Now: o.Now,
	})
	p.Cluster = status.NewCluster(p.Self, status.ClusterOptions{Remote: o.Remote, StatusTimeout: o.StatusTimeout, FanOut: o.FanOut})
	p.Data = data.New(data.Options{
		Member: m, Replica: func() (data.Replica, error) { return m.Open() }, QuorumTimeout: o.QuorumTimeout, Now: o.Now, LogTime: o.LogTime,
	})
	p.Ops = ops.New(ops.Options{
		Self: p.Self, Cluster: p.Cluster, Member: m, Changes: m, Replica: func() (ops.Replica, error) { return m.Open() }, Remote: o.Remote,
		Journal: o.Journal, Memory: o.Memory, Faults: o.Faults, MaxFault: time.Minute, Now: o.Now,
	})
	t.Cleanup(p.Ops.Close)
	return p
}
