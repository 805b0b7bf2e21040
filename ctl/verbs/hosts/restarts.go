package hosts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// restarts holds the members' reports on what their next restart would do.
type restarts struct {
	// running holds the setups in use, and next holds the settings in each member's files.
	running []drift.Member
	next    map[string]map[string]string
	// changes lists the changes that a restart would apply, and members lists the affected members.
	changes []drift.Change
	members []string
	// problems lists, by member, the errors that would keep it from starting.
	problems map[string][]string
}

// readRestarts queries each member. If some do not report, the error lists them and the result covers the
// rest.
func readRestarts(ctx context.Context, f *kit.Factory, j *job.Job) (restarts, error) {
	r := restarts{next: map[string]map[string]string{}, problems: map[string][]string{}}
	c, err := f.Hosts().ConnectTo(j.Dir)
	if err != nil {
		return r, err
	}
	defer c.CloseIdleConnections() // A member that restarts would wait for them.
	places, err := c.Places(ctx)
	if err != nil {
		return r, err
	}

	for _, m := range c.CheckRestartAt(ctx, places) {
		if m.Err == nil && m.Restart == nil {
			m.Err = errors.New("it runs a version that cannot check its files")
		}
		if m.Err != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", m.Member, m.Err))
			continue
		}

		r.running = append(r.running, drift.Member{Name: m.Member, Setup: m.Setup})
		r.problems[m.Member] = m.Restart.Problems
		if m.Restart.Setup != nil {
			r.next[m.Member] = m.Restart.Setup.Settings
		}
		if changes := drift.Pending(m.Member, m.SetupReport); len(changes) > 0 {
			r.changes = append(r.changes, changes...)
			r.members = append(r.members, m.Member)
		}
	}
	return r, err
}

// problemsBeyond returns a sentence for each member that would not start now, but would have before.
func (r restarts) problemsBeyond(before restarts) (all []string) {
	for _, member := range slices.Sorted(maps.Keys(r.problems)) {
		if len(r.problems[member]) > 0 && len(before.problems[member]) == 0 {
			all = append(all, member+" would not start: "+strings.Join(r.problems[member], ", "))
		}
	}
	return all
}
