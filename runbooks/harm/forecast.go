package harm

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Effect describes what one drill command does to the cluster.
type Effect struct {
	Fault Fault
	// For is the time until the fault expires, or 0 if it never does. For a brief fault, it is the minimum
	// duration.
	For time.Duration
	// Cure identifies the command that ends the fault. If it is empty, the fault lasts until the cluster
	// recovers.
	Cure string
	// Brief means that the fault ends with its command.
	Brief bool
	// Stops means that the members do not run during a brief fault.
	Stops bool
	// Guarded means that the members reject the fault if it would cause the loss of quorum or a shard.
	Guarded bool
	// DryRun means that the command would have had an effect without its --dry-run flag.
	DryRun bool

	// Ends is the Cure of the faults that the command ends.
	Ends string
	// Leader is the member that the command makes leader, if any.
	Leader string
	// Takes is the minimum time that the command takes.
	Takes time.Duration
	// Unknown means that the command may do anything.
	Unknown bool
	// Builtin means that a command with unknown effects is one of tidalctl's own, and not a script.
	Builtin bool
	// Checked means that the command makes its own safety checks, which obey drains.
	Checked bool
}

// Forecast simulates a drill's steps and records the worst state that the cluster reaches. It assumes that
// each step takes only its minimum time, so faults overlap whenever they can.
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

// NewForecast returns a Forecast that starts from status s.
func NewForecast(s api.Status) *Forecast {
	f := &Forecast{status: s, worst: Checks(s)}
	if s.Leader != nil {
		f.leader = *s.Leader
	}
	return f
}

// Apply adds e, an effect of the named step, and reports whether it may be harmful.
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

// elect picks a new leader from side, the members that still work together, unless the current leader is
// among them.
func (f *Forecast) elect(side []string) {
	for _, m := range f.status.Regions {
		if !slices.Contains(side, f.leader) && m.Role == api.RoleVoter && slices.Contains(side, m.Name) {
			f.leader = m.Name
		}
	}
}

// Recover records that the drill waits for a healthy cluster. This clears all faults except slowdowns.
func (f *Forecast) Recover() {
	f.active = slices.DeleteFunc(f.active, func(a activeFault) bool { return !a.Fault.Slow })
}

// Status returns the initial status, updated with the predicted leader.
func (f *Forecast) Status() api.Status {
	s := f.status
	s.Leader = new(f.leader)
	s.Regions = slices.Clone(s.Regions)
	for i := range s.Regions {
		s.Regions[i].IsLeader = s.Regions[i].Name == f.leader
	}
	return s
}

// Checks returns the checks for the worst state so far. After a command with unknown effects, all of them are
// warnings.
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
