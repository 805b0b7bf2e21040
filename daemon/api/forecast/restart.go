package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Restart is the forecast for the restart of one member.
type Restart struct {
	// Forecast describes the cluster while the member is stopped.
	api.Forecast
	Checks []api.Check
	// Successor is the voter to transfer leadership to first. It is empty if no transfer is needed or possible.
	Successor string
	// IsRepair is set if the restart takes nothing away, because the member does no work or writes have stopped already.
	IsRepair bool
	// CanServe is set if enough voters will be up afterwards for the member to become ready.
	CanServe bool
}

// OfRestart predicts what restarting the named member does. Every check that fails can be overridden. While the cluster
// accepts no writes, only a loss of data fails a check, because the restart may be what ends the outage.
//
// operator is who asks, as in api.Drain.By. A drain of the member by anyone else fails a check.
func OfRestart(p Picture, name, operator string) Restart {
	result := Of(p, Drain(name))
	m := p.member(name)
	isOutage := len(result.Now.Writers) == 0
	isIdle := !m.Stores && !m.Serves

	r := Restart{Forecast: result.Forecast, IsRepair: isOutage || isIdle, CanServe: !m.Quarantined}
	if isOutage {
		healed := p.withHealthy([]string{name})
		r.CanServe = r.CanServe && slices.Contains(healed.settle(healed.Leader, false).writing(), name)
	}

	for _, d := range p.Drains {
		isOwn := d.Holder == "" && d.By == operator
		if d.Member == name && !isOwn {
			r.Checks = append(r.Checks, api.Check{Code: api.CheckDrained, OK: isOutage, Warning: isOutage, Overridable: true, Detail: d.Text()})
		}
	}

	if r.IsRepair {
		detail := name + " neither stores writes nor serves clients, so the cluster does not depend on it"
		if isOutage {
			detail = "the cluster accepts no writes, so the restart cannot interrupt any"
		}
		r.Repair = ""
		r.Checks = append(r.Checks, api.Check{Code: api.CheckQuorum, OK: true, Detail: detail})
		r.Checks = append(r.Checks, result.lossChecks...)
		return r
	}

	// Even the only member of a cluster has to be restarted sometimes, and no better moment will come.
	isUnavoidable := !p.CanSpare(name)
	for _, check := range result.Checks() {
		isInherent := isUnavoidable && (check.Code == api.CheckQuorum || check.Code == api.CheckShards)
		switch {
		case check.OK:
		case isInherent && p.isWhole():
			check.OK = true
			check.Warning = true
		default:
			check.Overridable = true
		}
		r.Checks = append(r.Checks, check)
	}

	// If a check is overridden, a transfer could be refused for the same reason. A leader also transfers when it shuts down.
	if _, isRefused := Blocker(r.Checks, nil); !isRefused {
		r.Successor = result.Successor
	}
	return r
}

// isWhole reports whether all voters store entries.
func (p Picture) isWhole() bool {
	return !slices.ContainsFunc(p.voters(), func(m Member) bool { return !m.Stores })
}
