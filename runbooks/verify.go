package runbooks

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// A drill that passes proves nothing if its fault was not in place. This file watches the cluster's status while the steps
// run, and compares it with what their commands should have done.

// StepFaults is the result that says when each fault was in place.
const StepFaults = "the faults were in place"

const (
	// verifyEvery is the time between two looks at the status, and lookWithin is the timeout for each.
	verifyEvery = 250 * time.Millisecond
	lookWithin  = 3 * time.Second

	// expirySlack allows for the difference between a fault's expiry on the members and the drill's estimate of it.
	expirySlack = time.Second
)

// FaultPeriod is a period in which the cluster's status showed a fault.
type FaultPeriod struct {
	Step  string    `json:"step"`
	Fault string    `json:"fault"` // a description, which includes the id of a partition
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	// EndedEarly is set if the fault was ended by something other than the drill or its expiry.
	EndedEarly bool `json:"ended_early,omitempty"`
}

// trackedFault is a partition, or a stopped member, that a step has caused.
type trackedFault struct {
	FaultPeriod
	member  string    // that is stopped; empty for a partition
	id      string    // of the partition; empty until a status has shown it
	holders []string  // the members that apply the partition
	cure    string    // as in harm.Effect
	expires time.Time // zero if it does not

	script *script // that has caused it; nil if the fault was predicted
	boot   uint64  // of the member that a script has stopped

	isPaused bool // the member's process is frozen
	isSeen   bool
	isOver   bool
	released bool // a command of the drill may have ended it
}

// presence reports whether s shows the fault. known is false if the members that would show it have not responded.
func (f *trackedFault) presence(s api.Status) (present, known bool) {
	if f.member != "" {
		i := slices.IndexFunc(s.Regions, func(m api.Region) bool { return m.Name == f.member })
		return i >= 0 && !s.Regions[i].Reachable, true
	}

	known = len(s.Regions) > 0
	for _, m := range s.Regions {
		if slices.ContainsFunc(m.Faults, func(active api.Fault) bool { return active.ID == f.id }) {
			return true, true
		}

		mayHold := f.id == "" || slices.Contains(f.holders, m.Name)
		if mayHold && !m.Reachable {
			known = false
		}
	}
	return false, known
}

// verifier records what the cluster's status shows of a drill's faults. It is safe for concurrent use.
type verifier struct {
	owner faults.Owner

	mu       sync.Mutex
	before   api.Status
	step     string // the latest step with a command
	mayHeal  bool   // whether the running command may end a partition that it has created
	faults   []*trackedFault
	affected bool     // whether a step has had any effect on the cluster
	foreign  []string // the ids of other owners' partitions that were seen
	blocked  string   // describes another operator's drain that ends the drill

	running *script           // the latest script, unless a predicted fault has followed it
	boots   map[string]uint64 // the latest boot count of each member
}

// begin records that the command of a step, with the given effects, is about to run.
func (v *verifier) begin(s Step, effects []harm.Effect) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.step = s.Name
	switch isScript := slices.ContainsFunc(effects, func(e harm.Effect) bool { return e.Unknown }); {
	case isScript:
		v.running = &script{step: s.Name, hasUndo: s.Undo != ""}
	case slices.ContainsFunc(effects, harms):
		v.running = nil
	}
	v.mayHeal = slices.ContainsFunc(effects, func(e harm.Effect) bool { return e.Unknown || e.Ends != "" })
	for _, f := range v.faults {
		ends := func(e harm.Effect) bool {
			endsProcess := len(e.Fault.Members) > 0 && (f.member == "" || slices.Contains(e.Fault.Members, f.member))
			return e.Unknown || e.Ends != "" && e.Ends == f.cure || endsProcess // A partition ends with the processes that apply it.
		}
		if f.released || !slices.ContainsFunc(effects, ends) {
			continue
		}
		f.released = true

		// A status takes seconds to give up on a paused member, so it lags behind. The member was stopped until now.
		if f.member != "" && !f.isOver && f.isPaused {
			f.To = time.Now()
			f.isSeen = true
			f.isOver = true
		}
	}
}

// expect records the faults that a command has caused. It began at the given time, and has just succeeded.
func (v *verifier) expect(effects []harm.Effect, began time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()

	v.mayHeal = false
	if v.running != nil && v.running.ended.IsZero() {
		v.running.ended = time.Now()
	}

	// Partitions that appeared while the command ran are already tracked.
	adopted := 0
	for _, f := range v.faults {
		if f.id != "" && !f.From.Before(began) {
			adopted++
		}
	}

	for i, e := range effects {
		v.affected = v.affected || harms(e)
		f := &trackedFault{FaultPeriod: FaultPeriod{Step: v.step, From: time.Now()}, cure: e.Cure}
		f.To = f.From
		if e.For > 0 {
			f.expires = began.Add(e.For)
		}

		// A later part of the same command may have ended the fault.
		f.released = slices.ContainsFunc(effects[i+1:], func(later harm.Effect) bool {
			return later.Unknown || later.Ends != "" || len(later.Fault.Members) > 0 && len(e.Fault.Sides) > 0
		})

		stopsMember := len(e.Fault.Members) == 1 && e.Cure != "" && e.For == 0
		switch {
		case len(e.Fault.Sides) > 0 && adopted > 0:
			adopted--
			continue
		case len(e.Fault.Sides) > 0:
			f.Fault = "the partition"
		case stopsMember:
			f.member = e.Fault.Members[0]
			f.Fault = f.member + " down"
			f.isPaused = e.Cure == "resume "+f.member
		default:
			continue
		}
		v.faults = append(v.faults, f)
	}
}

// observe takes in a status that was requested at the given time.
func (v *verifier) observe(asked time.Time, s api.Status) {
	v.noteForeign(s)

	v.mu.Lock()
	defer v.mu.Unlock()

	v.affected = v.affected || differs(v.before, s)
	v.adoptPartitions(asked, s)
	v.adoptStops(asked, s)

	for _, f := range v.faults {
		if f.isOver || asked.Before(f.To) { // The status is older than the fault.
			continue
		}

		switch present, known := f.presence(s); {
		case present:
			f.isSeen = true
			f.To = asked
		case f.script != nil:
			f.isOver = true
			f.EndedEarly = !f.released && f.wasCutShort(s, asked)
		case known:
			hasExpired := !f.expires.IsZero() && time.Until(f.expires) < expirySlack
			f.isOver = true
			f.EndedEarly = !f.released && !hasExpired
		}
	}
}

// noteForeign records the partitions in s that belong to other owners.
func (v *verifier) noteForeign(s api.Status) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, m := range s.Regions {
		for _, active := range m.Faults {
			if !v.owner.Owns(active.ID) && !slices.Contains(v.foreign, active.ID) {
				v.foreign = append(v.foreign, active.ID)
			}
		}
	}
}

// adoptPartitions tracks the drill's partitions that s is the first status to show. REQUIRES: v.mu held.
func (v *verifier) adoptPartitions(asked time.Time, s api.Status) {
	for _, m := range s.Regions {
		for _, active := range m.Faults {
			if !v.owner.Owns(active.ID) {
				continue
			}

			f := v.partition(active.ID)
			if !slices.Contains(f.holders, m.Name) {
				f.holders = append(f.holders, m.Name)
			}
			f.expires = asked.Add(time.Duration(active.LeftMS) * time.Millisecond)
			f.isSeen = true
		}
	}
}

// partition returns the tracked partition with the given id. An expected one that has no id yet gets it. REQUIRES: v.mu held.
func (v *verifier) partition(id string) *trackedFault {
	i := slices.IndexFunc(v.faults, func(f *trackedFault) bool { return f.id == id })
	if i < 0 {
		i = slices.IndexFunc(v.faults, func(f *trackedFault) bool { return f.id == "" && f.member == "" && !f.isOver })
	}
	if i < 0 {
		now := time.Now()
		i = len(v.faults)
		v.faults = append(v.faults, &trackedFault{FaultPeriod: FaultPeriod{Step: v.step, From: now, To: now}, cure: "heal", released: v.mayHeal})
	}

	f := v.faults[i]
	f.id = id
	f.Fault = "the partition " + id
	return f
}

// differs reports whether now shows that anything has happened to the healthy cluster in before.
func differs(before, now api.Status) bool {
	if well, _ := healthy(now); !well || now.Term != before.Term {
		return true
	}

	return !slices.EqualFunc(before.Regions, now.Regions, func(a, b api.Region) bool {
		isSameProcess := a.BootEpoch == nil || b.BootEpoch != nil && *a.BootEpoch == *b.BootEpoch
		return a.ID == b.ID && a.Role == b.Role && isSameProcess && len(b.Faults) == 0
	})
}

// missing describes the first predicted fault that ended before it should have, or returns "".
func (v *verifier) missing() string {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, f := range v.faults {
		switch {
		case !f.EndedEarly || f.script != nil:
		case f.isSeen:
			return fmt.Sprintf("the fault of %q was ended after %s, but not by a step", f.Step, tenths(f.To.Sub(f.From)))
		default:
			return fmt.Sprintf("the cluster's status never showed the fault of %q", f.Step)
		}
	}
	return ""
}

// block records why the drill must not go on. It ignores an empty reason.
func (v *verifier) block(reason string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.blocked = cmp.Or(v.blocked, reason)
}

// obstacle returns the first reason that was passed to block, or "".
func (v *verifier) obstacle() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.blocked
}

// sawEffect reports whether any step has had an effect on the cluster.
func (v *verifier) sawEffect() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.affected
}

// periods returns the periods in which the status showed the faults.
func (v *verifier) periods() (all []FaultPeriod) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, f := range v.faults {
		if f.isSeen {
			p := f.FaultPeriod
			p.From = p.From.UTC()
			p.To = p.To.UTC()
			all = append(all, p)
		}
	}
	return all
}

// interference describes the partitions of other owners that were seen, or returns "".
func (v *verifier) interference() string {
	v.mu.Lock()
	defer v.mu.Unlock()

	if len(v.foreign) == 0 {
		return ""
	}
	return "another drill or an operator injected " + strings.Join(v.foreign, ", ")
}

// verifies reports whether the run verifies its faults.
func (r *Run) verifies() bool { return r.Book.Drill && r.Owner.Tag != "" && r.Effects != nil }

// watchFaults looks at the status until ctx ends.
func (r *Run) watchFaults(ctx context.Context) {
	for r.verifies() && client.Sleep(ctx, verifyEvery) == nil {
		r.look(ctx)
	}
}

// look passes the current status to the verifier.
func (r *Run) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()

	asked := time.Now()
	s, err := r.Status(ctx)

	// Once the steps have been stopped, the drill itself is ending their faults.
	if err == nil && ctx.Err() == nil {
		r.verifier.observe(asked, s)
		r.verifier.block(r.newDrainInTheWay(s))
	}
}

// verified runs the command of s through run, and has the verifier track its faults. It returns a warning about the
// command, or "".
func (r *Run) verified(s Step, run func() Verdict) (warning string) {
	stepsRun := r.began && r.faultsEnded.IsZero()
	if !r.verifies() || !stepsRun {
		run()
		return ""
	}

	began := time.Now()
	effects := r.Effects(s.Command, r.members)
	r.verifier.begin(s, effects)
	if run() != Pass {
		return ""
	}
	r.verifier.expect(effects, began)

	if slices.ContainsFunc(effects, func(e harm.Effect) bool { return e.DryRun }) {
		return "the command has --dry-run, so it changed nothing"
	}
	return ""
}

// endFaults adds the result that says when the faults were in place.
func (r *Run) endFaults() {
	if !r.verifies() || !r.began {
		return
	}

	now := time.Now().UTC()
	result := Result{Name: StepFaults, Verdict: Pass, StartedAt: now, EndedAt: now}
	r.report.Faults = r.verifier.periods()

	isCustom := r.Book.Runs == ""
	doubt := cmp.Or(r.verifier.obstacle(), r.verifier.cutShort())
	switch missing := r.verifier.missing(); {
	case doubt != "":
		result.Verdict = Inconclusive
		result.Detail = doubt
	case missing != "" && r.Owner.Scripted: // A script may have ended it in the background.
		result.Warning = true
		result.Detail = missing
	case missing != "":
		result.Verdict = Inconclusive
		result.Detail = missing
	case isCustom && !r.verifier.sawEffect() && !r.probeWasDisturbed() && r.report.Verdict == Pass && r.breach == nil:
		result.Verdict = Inconclusive
		result.Detail = "no step had an effect that the cluster's status or a probe shows, so the drill has tested nothing"
	case len(r.report.Faults) == 0 && r.report.Verdict != Pass && !r.verifier.sawEffect():
		result.Verdict = Skipped
		result.Detail = "the drill ended before its first fault"
	case len(r.report.Faults) == 0:
		result.Detail = "there was no partition or stopped member to verify"
	}

	if other := r.verifier.interference(); other != "" {
		result.Warning = result.Verdict == Pass
		result.addDetail(other)
	}
	result.addDetail(describePeriods(r.report.Faults))
	r.end(result)
}

// probeWasDisturbed reports whether a probe has failed since the steps began. A fault in the application's own network does
// not show in the cluster's status.
func (r *Run) probeWasDisturbed() bool {
	if r.beside == nil {
		return false
	}

	return slices.ContainsFunc(r.beside.probes, func(p *probing) bool {
		return slices.ContainsFunc(p.series().Outages, func(o Outage) bool { return o.To.After(r.stepsBegan) })
	})
}

// describePeriods lists the first few periods.
func describePeriods(periods []FaultPeriod) string {
	const mostListed = 4

	var texts []string
	for _, p := range periods[:min(len(periods), mostListed)] {
		texts = append(texts, fmt.Sprintf("%s from %s for %s", p.Fault, p.From.Format("15:04:05Z"), tenths(p.To.Sub(p.From))))
	}
	if more := len(periods) - mostListed; more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, "; ")
}

// excuseInterference makes a failure inconclusive if someone else's fault could explain it.
func (r *Run) excuseInterference(result *Result) {
	if result.Verdict != Fail || result.Name == StepAudit || result.Name == StepLinearizable {
		return
	}

	if other := r.verifier.interference(); other != "" {
		result.Verdict = Inconclusive
		result.addDetail(other)
	}
}
