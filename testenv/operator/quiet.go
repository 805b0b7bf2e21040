package operator

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// quietTime is how long a cluster without a fault is watched. It covers the window of the measurements, and the wait before a transfer.
const quietTime = 20 * time.Second

// QuietRuns counts what has happened in runs without a fault. It is safe for concurrent use.
type QuietRuns struct {
	runs, verdicts, alarms, transfers atomic.Int64
}

func (q *QuietRuns) String() string {
	return fmt.Sprintf("%d runs without a fault had %d false alarms in %d verdicts, and %d needless transfers of leadership",
		q.runs.Load(), q.alarms.Load(), q.verdicts.Load(), q.transfers.Load())
}

// checkQuiet checks that a cluster without a fault keeps its leader and raises no alarm.
func (p *linkPlay) checkQuiet(before kit.Judged, quiet *QuietRuns) {
	if p.in.ThinLinks {
		p.importOverThinLinks()
	}

	var alarms, transfers int64
	term := before.Term
	for end := time.Now().Add(quietTime); time.Now().Before(end); pass(2 * time.Second) {
		s := p.status()
		quiet.verdicts.Add(1)
		if s.Term > term {
			p.note("the leadership has moved to %s in term %d", kit.OrUnknown(s.Leader), s.Term)
			term = s.Term
			transfers++
		}
		if p.isAlarm(s) {
			p.note("the verdict is %s, and next is %+v", s.Verdict.Level, s.Next)
			alarms++
		}
	}

	quiet.runs.Add(1)
	quiet.alarms.Add(alarms)
	quiet.transfers.Add(transfers)
	if alarms > 0 || transfers > 0 {
		p.fail("there were %d false alarms and %d needless transfers of leadership", alarms, transfers)
	}

	if exit, findings := p.tidalctl("doctor"); exit != exitcode.OK && !p.mayBeSlow() {
		p.fail("doctor exits with %d:\n%s", exit, findings)
	}
}

// mayBeSlow reports whether writes may really be slow on all members: an import fills the links, or other tests share the machine.
func (p *linkPlay) mayBeSlow() bool { return p.in.ThinLinks || p.site.RealTime() }

// isAlarm reports whether a status calls for an operator.
func (p *linkPlay) isAlarm(s kit.Judged) bool {
	if s.Next != nil && s.Next.Code == "writes_slow" && p.mayBeSlow() {
		return false
	}
	return s.Verdict.Level != api.HealthOK || s.Next != nil
}

func (p *linkPlay) importOverThinLinks() {
	p.traffic.start(lightTraffic)
	for _, m := range p.machines {
		p.setLinks(m, simnet.Link{Delay: time.Millisecond, BytesPerSecond: importBytesPerSecond})
	}

	p.ledger.only = p.machines[0]
	if !p.ledger.load(28) {
		p.fail("the import has failed")
	}
	p.ledger.only = nil
}
