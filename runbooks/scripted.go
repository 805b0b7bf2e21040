package runbooks

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// The effect of a script cannot be predicted, so this file derives its faults from the status: a member that goes down or
// restarts after the script has begun is its fault.

// leastOutage is how long a member must have been unreachable without a restart for its return to count as the end of a fault.
// A member behind a slow link misses single requests.
const leastOutage = 3 * time.Second

// script is a step whose command has unknown effects.
type script struct {
	step string
	// hasUndo is set if its fault is meant to last until the drill ends it.
	hasUndo bool
	ended   time.Time // when its command returned; zero while it runs
	faults  []*trackedFault
}

// adoptStops tracks the members that s is the first status to show as down or restarted. REQUIRES: v.mu held.
func (v *verifier) adoptStops(asked time.Time, s api.Status) {
	if v.boots == nil {
		v.boots = map[string]uint64{}
		v.noteBoots(v.before)
	}
	defer v.noteBoots(s)
	if v.running == nil {
		return
	}

	for _, m := range s.Regions {
		isTracked := slices.ContainsFunc(v.faults, func(f *trackedFault) bool { return f.member == m.Name && !f.isOver })
		boot, isKnown := v.boots[m.Name]
		hasRestarted := isKnown && m.BootEpoch != nil && *m.BootEpoch > boot
		if isTracked || !m.IsDown() && !hasRestarted {
			continue
		}

		f := &trackedFault{
			FaultPeriod: FaultPeriod{Step: v.running.step, Fault: m.Name + " down", From: asked, To: asked},
			member:      m.Name, script: v.running, boot: boot, isSeen: true,
		}
		v.running.faults = append(v.running.faults, f)
		v.faults = append(v.faults, f)
	}
}

func (v *verifier) noteBoots(s api.Status) {
	for _, m := range s.Regions {
		if m.BootEpoch != nil {
			v.boots[m.Name] = *m.BootEpoch
		}
	}
}

// wasCutShort reports whether something other than its script has ended f, whose member is back in s.
func (f *trackedFault) wasCutShort(s api.Status, asked time.Time) bool {
	i := slices.IndexFunc(s.Regions, func(m api.Region) bool { return m.Name == f.member })
	if i < 0 || !f.script.hasUndo || f.script.ended.IsZero() {
		return false
	}

	m := s.Regions[i]
	if hasRestarted := m.BootEpoch != nil && *m.BootEpoch > f.boot; !hasRestarted || m.UptimeMS == nil {
		return f.To.After(f.script.ended) && f.To.Sub(f.From) >= leastOutage
	}

	// A process that is older than the end of the command was started by it, as with "systemctl restart".
	started := asked.Add(-time.Duration(*m.UptimeMS) * time.Millisecond)
	return started.After(f.script.ended)
}

// cutShort describes the first script whose fault did not last, or returns "". A script that stops a member repeatedly
// sustains its fault in its own way.
func (v *verifier) cutShort() string {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, f := range v.faults {
		if f.script == nil {
			continue
		}

		hasLasted := func(other *trackedFault) bool { return !other.EndedEarly || other != f && other.member == f.member }
		if !slices.ContainsFunc(f.script.faults, hasLasted) {
			return fmt.Sprintf("%s was back after %s, before the drill undid %q; if a supervisor restarts it, stop its service instead",
				f.member, tenths(f.To.Sub(f.From)), f.Step)
		}
	}
	return ""
}
