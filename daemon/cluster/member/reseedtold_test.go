package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// recorded returns the events of one kind that a member has recorded since its start.
func recorded[F journal.Fact](m *Member) (all []F) {
	for _, e := range m.opts.Journal.All() {
		if f, ok := e.Fact.(F); ok {
			all = append(all, f)
		}
	}
	return all
}

// When an install ends a quarantine, one event says so, with the cause, and the gauge goes back to 0.
func TestReseed_EndsAQuarantine(t *testing.T) {
	t.Parallel()
	l := newLab(t, "n1", "n2", "n3")
	l.write()
	x := l.other(l.leader())
	gauge := func() float64 { return x.gauge("tidal_replica_quarantined", string(lifecycle.CauseStateError)) }
	if ended := recorded[journal.QuarantineEnded](x.m); len(ended) > 0 {
		t.Errorf("before there was one it has ended: %+v", ended)
	}
	x.m.maintainer().Quarantine(x.m.sound(), lifecycle.CauseStateError, "rot", nil)
	if q := x.m.maintainer().Current().Quarantine; q == nil || q.Cause != lifecycle.CauseStateError || gauge() != 1 {
		t.Fatalf("quarantine %+v, gauge %v", q, gauge())
	}
	l.until("it is well again", func() bool { g := x.m.maintainer().Current(); return g.Replica != nil && g.Quarantine == nil })
	if ended := recorded[journal.QuarantineEnded](x.m); len(ended) != 1 || ended[0].Group != 0 || ended[0].Cause != string(lifecycle.CauseStateError) || gauge() != 0 {
		t.Errorf("ended: %+v, gauge %v", ended, gauge())
	}
	l.run(time.Second)
	l.write()
}
