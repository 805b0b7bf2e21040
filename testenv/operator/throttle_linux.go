package operator

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	table "github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// SetDisk implements Site.
func (p *Processes) SetDisk(name string, fault DiskFault) {
	m := p.machines[name]
	if m.process == nil {
		fault = DiskFault{}
	}

	m.throttle.SyncMS = fault.SyncTime.Milliseconds()
	m.throttle.SyncsHang = fault.SyncsHang
	p.applyThrottle(m)
	p.setReadsHang(m, fault.ReadsHang)
}

// SetLink implements Site. The bandwidth applies to both directions of the connections that from dials.
func (p *Processes) SetLink(from, to string, link simnet.Link) {
	m, addr := p.machines[from], p.machines[to].GRPC
	_, gated := p.network.(*gates)
	if gated && m.throttle.BytesPerSecond[addr] != link.BytesPerSecond { // Gates do not limit the bandwidth.
		m.throttle.BytesPerSecond[addr] = link.BytesPerSecond
		p.applyThrottle(m)
	}
	p.network.setLink(from, to, link)
}

func (p *Processes) applyThrottle(m *realMachine) {
	m.throttle.Until = time.Now().Add(hangTime)
	p.check(table.WriteThrottle(m.throttleFile, m.throttle))
	pass(api.ThrottleRefresh)
}
