package harm

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Effect is what one command of a drill does to the cluster.
type Effect struct {
	Fault Fault
	// For is the time after which the fault ends automatically; 0: it does not. For a brief fault, it is the least time.
	For time.Duration
	// Cure names the command that ends the fault; empty: only a recovery of the cluster does.
	Cure string
	// Brief means that the fault ends with its command.
	Brief bool
	// Stops means that the members do not run during a brief fault.
	Stops bool
	// Guarded means that the members refuse the fault if it costs the majority or a shard.
	Guarded bool

	// Ends is the Cure of the faults that the command ends.
	Ends string
	// Leader is the member that leads afterwards; empty: the command chooses none.
	Leader string
	// Takes is the least time that passes.
	Takes time.Duration
	// Unknown means that the command may do anything.
	Unknown bool
}

// Forecast follows a cluster through the steps of a drill, and keeps the worst moment. It assumes that a step takes no more time than
// its effects say, so faults overlap whenever they can.
type Forecast struct {
	status  api.Status
	leader  string
	now     time.Duration
	active  []activeFault
	worst   []api.Check
	unknown bool
}

type activeFault struct {
	Effect
	began time.Duration
}

// NewForecast begins with a cluster as it is.
func NewForecast(s api.Status) *Forecast {
	f := &Forecast{status: s, worst: Checks(s)}
	if s.Leader != nil {
		f.leader = *s.Leader
	}
	return f
}

// Apply adds an effect of the step with this name, and reports whether that effect may do harm.
func (f *Forecast) Apply(step string, e Effect) (harmful bool) {
	f.unknown = f.unknown || e.Unknown
	f.now += e.Takes
	if e.Leader != "" {
		f.leader = e.Leader
	}
	f.active = slices.DeleteFunc(f.active, func(a activeFault) bool {
		expired := a.For > 0 && a.began+a.For <= f.now
		cured := e.Ends != "" && a.Cure == e.Ends
		return expired || cured || a.Brief
	})

	if len(e.Fault.Members) == 0 && len(e.Fault.Sides) == 0 {
		return e.Unknown
	}

	f.active = append(f.active, activeFault{e, f.now})
	var faults []Fault
	for _, a := range f.active {
		faults = append(faults, a.Fault)
	}
	f.elect(Side(f.status, faults...))

	for i, c := range Checks(f.status, faults...) {
		harmful = harmful || c.Warning
		if !worse(c, f.worst[i]) {
			continue
		}
		if c.Warning {
			c.Detail += fmt.Sprintf(", at step %q", step)
		}
		if e.Guarded && lost(c) {
			c.Detail += "; the members would refuse it because of --keep-quorum"
		}
		f.worst[i] = c
	}
	return harmful
}

func lost(c api.Check) bool { return *c.Measured < *c.Threshold }

func worse(c, than api.Check) bool {
	if c.Warning != than.Warning {
		return c.Warning
	}
	return *c.Measured < *than.Measured
}

// elect replaces a leader that is not on the side that works.
func (f *Forecast) elect(side []string) {
	for _, m := range f.status.Regions {
		if !slices.Contains(side, f.leader) && m.Role == api.RoleVoter && slices.Contains(side, m.Name) {
			f.leader = m.Name
		}
	}
}

// Recover records that the drill waits for a healthy cluster. That outlasts every fault but those that only slow members down.
func (f *Forecast) Recover() {
	f.active = slices.DeleteFunc(f.active, func(a activeFault) bool { return !a.Fault.Slow })
}

// Status returns the first status with a member as the leader that can lead now.
func (f *Forecast) Status() api.Status {
	s := f.status
	s.Leader = new(f.leader)
	s.Regions = slices.Clone(s.Regions)
	for i := range s.Regions {
		s.Regions[i].IsLeader = s.Regions[i].Name == f.leader
	}
	return s
}

// Checks returns the checks of the worst moment so far. After an unknown command, each of them is a warning.
func (f *Forecast) Checks() []api.Check {
	subjects := map[string]string{api.CheckQuorum: "the majority", api.CheckShards: "a shard"}
	checks := slices.Clone(f.worst)
	for i, c := range checks {
		if f.unknown && !c.Warning {
			detail := subjects[c.Code] + " may be lost, because tidalctl cannot predict the effect of every command"
			checks[i] = api.Check{Code: c.Code, OK: true, Warning: true, Detail: detail}
		}
	}
	return checks
}
