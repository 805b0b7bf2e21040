package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// tendEvery is how often tend expires faults and advances crash loops.
const tendEvery = 50 * time.Millisecond

// sickness is a timed fault (class faults.Sickness) on one member. It simulates a bad machine, so it persists
// across restarts of the member.
type sickness struct {
	faults.Fault
	id     string
	member *clusterMember
	until  time.Time
}

func (s sickness) describe() api.Fault {
	return api.Fault{
		ID: s.id, Member: s.member.Name, Direction: api.DirectionBoth, Effect: s.Command,
		LeftMS: max(time.Until(s.until), 0).Milliseconds(), ExpiresAt: s.until.UTC(),
	}
}

// sicken injects fault into the named members for the duration lasts, replacing any earlier fault of the same
// kind. If it returns a *cmderr.NotFoundError or *cmderr.RefusedError, no member was touched.
func (c *Cluster) sicken(fault faults.Fault, names []string, lasts time.Duration, dryRun bool) (begun []api.Fault, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	members, err := c.named(names)
	if err != nil {
		return nil, err
	}
	if err := c.checkDrillsEnabled(); err != nil || dryRun {
		return nil, err
	}

	id := fmt.Sprintf("f-%08x", rand.Uint32())
	for _, m := range members {
		s := sickness{Fault: fault, id: id, member: m, until: time.Now().Add(lasts)}
		c.sicknesses = slices.DeleteFunc(c.sicknesses, func(old sickness) bool { return old.member == m && old.Kind == s.Kind })
		c.sicknesses = append(c.sicknesses, s)
		begun = append(begun, s.describe())
	}
	return begun, c.applySicknesses()
}

// checkDrillsEnabled returns an error if any member would ignore its throttle file. The drill would otherwise
// pass without having injected a fault.
func (c *Cluster) checkDrillsEnabled() error {
	for _, m := range c.members {
		if _, err := os.Stat(m.throttleFile()); err != nil {
			return &cmderr.RefusedError{
				Code:   string(api.CodeDrillsDisabled),
				Detail: "drills are disabled on " + m.Name + "",
			}
		}
	}
	return nil
}

// heal ends and returns the timed faults with the given id, or all of them if id is empty.
func (c *Cluster) heal(id string, dryRun bool) (healed []api.Fault, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	matches := func(s sickness) bool { return id == "" || s.id == id }
	for _, s := range c.sicknesses {
		if matches(s) {
			healed = append(healed, s.describe())
		}
	}

	if dryRun {
		return healed, nil
	}
	return healed, c.cure(matches)
}

// cure ends the timed faults for which matches returns true.
func (c *Cluster) cure(matches func(sickness) bool) error {
	if !slices.ContainsFunc(c.sicknesses, matches) {
		return nil
	}
	c.sicknesses = slices.DeleteFunc(c.sicknesses, matches)
	return c.applySicknesses()
}

// tend expires timed faults and drives crash loops until Stop is called.
func (c *Cluster) tend() {
	for client.Sleep(c.life, tendEvery) == nil {
		c.mu.Lock()
		expired := func(s sickness) bool { return !time.Now().Before(s.until) }
		if err := errors.Join(c.cure(expired), c.disturbProcesses()); err != nil {
			c.tendErr = err
		}
		c.mu.Unlock()
	}
}

// applySicknesses reconciles the members with c.sicknesses.
func (c *Cluster) applySicknesses() error {
	var errs []error
	for _, m := range c.members {
		errs = append(errs, faults.WriteThrottle(m.throttleFile(), throttleOf(m, c.members, c.sicknesses)))
	}
	return errors.Join(append(errs, c.disturbProcesses())...)
}

// throttleOf returns the throttle that m must apply for the given faults. A connection is throttled by the
// member that dialled it, so a bandwidth limit on one member also involves all its peers.
func throttleOf(m *clusterMember, members []*clusterMember, sicknesses []sickness) api.Throttle {
	limits := api.Throttle{BytesPerSecond: map[string]int{}}
	for _, s := range sicknesses {
		own := s.member == m
		switch {
		case s.Kind == faults.SlowSyncs && own:
			limits.SyncMS = faults.SlowSyncTime.Milliseconds()
		case s.Kind == faults.DiskHangs && own:
			limits.SyncsHang = true
		case s.Kind == faults.ThinLink:
			for _, peer := range members {
				if peer != m && (own || s.member == peer) {
					limits.BytesPerSecond[peer.GRPC] = faults.ThinBytesPerSecond
					limits.BytesPerSecond[peer.httpAddr] = faults.ThinBytesPerSecond
				}
			}
		default:
			continue
		}

		if s.until.After(limits.Until) {
			limits.Until = s.until
		}
	}
	return limits
}

func (c *Cluster) has(m *clusterMember, kind faults.Kind) bool {
	return slices.ContainsFunc(c.sicknesses, func(s sickness) bool { return s.member == m && s.Kind == kind })
}

// disturbProcesses advances the signal-based faults: crash loops and CPU starvation. It leaves alone any
// member that an Action has killed or paused.
func (c *Cluster) disturbProcesses() error {
	var errs []error
	for _, m := range c.members {
		errs = append(errs, c.advanceCrashLoop(c.life, m))

		if c.has(m, faults.Starved) && m.runs() && !m.paused {
			p := m.process
			m.starver.Start(func(paused bool) { setPaused(p, paused) })
		} else {
			m.starver.Stop()
		}
	}
	return errors.Join(errs...)
}

// advanceCrashLoop kills or starts m when the next step of its crash loop is due. If the loop ended while m
// was down, it restarts m.
func (c *Cluster) advanceCrashLoop(ctx context.Context, m *clusterMember) error {
	if !c.has(m, faults.CrashLoop) {
		m.loopDue = time.Time{}
		if m.crashed {
			return c.start(ctx, m)
		}
		return nil
	}

	switch now := time.Now(); {
	case now.Before(m.loopDue):
	case m.crashed:
		m.loopDue = now.Add(faults.CrashInterval)
		return c.start(ctx, m)
	case m.runs() && !m.paused:
		m.loopDue = now.Add(faults.CrashDownTime)
		m.crashed = true
		return m.kill()
	}
	return nil
}

func (m *clusterMember) throttleFile() string { return m.Dir + ".throttle" }
