package runbooks

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks/harm"
)

// model is a cluster of the voters a, b and c and the non-voter r, with a metered client and an application. It understands the
// commands partition --isolate, heal, promote, and faults kill, start and restart. "ssh stop NAME" is a kill of unknown effect.
type model struct {
	shop

	// knows are the members that the application uses, and patience is how long it waits while all of them are away.
	knows    []string
	patience time.Duration
	// refuses is a part of the commands that end with 6; empty: none does.
	refuses string

	mu       sync.Mutex
	leader   string
	cut      map[string]time.Time // until when
	stopped  map[string]bool
	commands []string
	// elections counts the leaders that were lost, and mostAway the members that were away together.
	elections, mostAway int
}

var modelMembers = []string{"a", "b", "c", "r"}

func newModel(knows ...string) *model {
	return &model{knows: knows, leader: "a", cut: map[string]time.Time{}, stopped: map[string]bool{}}
}

// presentLocked returns those of some members that work.
func (m *model) presentLocked(members ...string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(name string) bool { return m.stopped[name] || time.Now().Before(m.cut[name]) })
}

func (m *model) status(context.Context) (api.Status, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	s := sample()
	s.Regions = append(s.Regions, api.Region{Name: "r", Role: api.RoleNonVoter, Reachable: true, Takes: &api.Takes{Part: true, Entries: true}})
	s.Leader = new(m.leader)
	for i := range s.Regions {
		s.Regions[i].IsLeader = s.Regions[i].Name == m.leader
	}
	s.Quorum.Up = len(m.presentLocked("a", "b", "c"))
	if len(m.presentLocked(modelMembers...)) < len(modelMembers) {
		s.Health.Level = api.HealthDegraded
	}
	return s, nil
}

// lastFor returns the value of the last flag --for.
func lastFor(args []string) (d time.Duration) {
	for i, arg := range args {
		if arg == "--for" {
			d, _ = time.ParseDuration(args[i+1]) // A wrong value makes the fault too short, which the tests notice.
		}
	}
	return d
}

func modelEffects(line string, members []string) (effects []harm.Effect) {
	for command := range strings.SplitSeq(line, " && ") {
		args := strings.Fields(command)
		switch {
		case args[0] != "tidalctl":
			effects = append(effects, harm.Effect{Unknown: true})
		case args[1] == "partition":
			others := slices.DeleteFunc(slices.Clone(members), func(name string) bool { return name == args[3] })
			effects = append(effects, harm.Effect{Fault: harm.Fault{Sides: [][]string{{args[3]}, others}}, For: lastFor(args), Cure: "heal"})
		case args[1] == "heal":
			effects = append(effects, harm.Effect{Ends: "heal"})
		case args[2] == "kill":
			effects = append(effects, harm.Effect{Fault: harm.Fault{Members: args[3:]}, Cure: "start " + args[3]})
		case args[2] == "pause":
			effects = append(effects, harm.Effect{Fault: harm.Fault{Members: args[3:]}, Cure: "resume " + args[3]})
		case args[2] == "start", args[2] == "resume":
			effects = append(effects, harm.Effect{Ends: args[2] + " " + args[3]})
		case args[2] == "restart":
			for _, name := range args[3:] {
				if slices.Contains(members, name) {
					effects = append(effects, harm.Effect{Fault: harm.Fault{Members: []string{name}}, For: lastFor(args), Brief: true, Stops: true})
				}
			}
		}
	}
	return effects
}

// change applies a change, and then elects a leader if necessary.
func (m *model) change(apply func()) {
	m.mu.Lock()
	defer m.mu.Unlock()

	apply()
	voters := m.presentLocked("a", "b", "c")
	m.mostAway = max(m.mostAway, len(modelMembers)-len(m.presentLocked(modelMembers...)))
	m.down.Store(len(voters) < 2)
	if len(voters) >= 2 && !slices.Contains(voters, m.leader) {
		m.leader = voters[0]
		m.elections++
	}
}

func (m *model) command(ctx context.Context, line string) error {
	m.commands = append(m.commands, line)
	if m.refuses != "" && strings.Contains(line, m.refuses) {
		return &CommandError{Exit: 6, Why: "refused"}
	}

	for command := range strings.SplitSeq(line, " && ") {
		switch args := strings.Fields(command); {
		case args[0] == "ssh":
			m.change(func() { m.stopped[args[2]] = args[1] == "stop" })
		case args[1] == "partition":
			m.change(func() { m.cut[args[3]] = time.Now().Add(lastFor(args)) })
		case args[1] == "heal":
			m.change(func() { clear(m.cut) })
		case args[1] == "promote":
			m.change(func() { m.leader = args[2] })
		case args[2] == "restart":
			m.change(func() { m.stopped[args[3]] = true })
			err := client.Sleep(ctx, lastFor(args)+100*time.Millisecond)
			m.change(func() { m.stopped[args[3]] = false })
			if err != nil {
				return err
			}
		case args[2] == "pause":
			m.change(func() { m.stopped[args[3]] = true })
		default:
			m.change(func() { m.stopped[args[3]] = args[2] == "kill" })
		}
	}
	return nil
}

func (m *model) applicationIsDown() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.down.Load() || len(m.presentLocked(m.knows...)) == 0
}

func (m *model) run(ctx context.Context, book Runbook, args Args) Report {
	r := Run{
		Book: book, Args: args, Status: m.status, Write: m.write, Command: m.command, Effects: modelEffects,
		See: func(Step, string) {}, End: func(Result) {},
		Beside: func(ctx context.Context, _, _ string) error { return attempt(ctx, m.applicationIsDown, m.patience) },
		Repair: func(context.Context) error {
			m.change(func() { clear(m.stopped) })
			return nil
		},
	}
	return r.Do(ctx)
}

func stepNamed(r Report, name string) Result {
	for _, s := range r.Steps {
		if s.Name == name {
			return s
		}
	}
	return Result{}
}
