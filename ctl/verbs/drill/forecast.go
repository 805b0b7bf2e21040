package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/runs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/harm"
)

const unknownHarm = "it is unknown whether the majority or a shard would be lost"

func warning(code, detail string) api.Check {
	return api.Check{Code: code, OK: true, Warning: true, Detail: detail}
}

func memberNames(s api.Status) []string {
	return kit.NamesOf(s.Regions, func(m api.Region) string { return m.Name })
}

// plan returns the steps that a drill would have on a cluster.
func (o *drillOptions) plan(d runbooks.Runbook, s api.Status) ([]runbooks.Step, error) {
	endpoints, _, _ := o.f.Target() // A drill that needs them has reported the error.
	return d.Steps(s, runbooks.Args{Restart: runs.FillIn(o.Restart), Hold: o.Hold, TLS: !o.Local && runs.UsesTLS(endpoints)})
}

// forecast returns checks that predict whether steps would cause the loss of quorum or of a shard. harmful
// indicates, for each step, whether it may.
func (o *drillOptions) forecast(d runbooks.Runbook, s api.Status, steps []runbooks.Step) (checks []api.Check, harmful []bool) {
	harmful = make([]bool, len(steps))
	f := harm.NewForecast(s)
	read := map[string][]harm.Effect{} // A random drill repeats a few commands many times.
	var withoutUndo []string
	var typos []api.Check
	for i, step := range steps {
		if step.Late != nil {
			if late, err := step.Late(f.Status()); err == nil {
				step = late
			}
		}

		effects, known := read[step.Command]
		if member := restartedBy(d, step); member != "" {
			effects = []harm.Effect{{Fault: harm.Fault{Members: []string{member}}, Brief: true}}
		} else if !known {
			effects = effectsOf(o.f, step.Command, memberNames(s))
			read[step.Command] = effects
		}

		for _, e := range effects {
			if f.Apply(step.Name, e) {
				harmful[i] = true
			}
			for _, name := range strangers(s, e.Fault) {
				harmful[i] = true
				typos = append(typos, warning("member", fmt.Sprintf("the step %q refers to %q, which is not a member", step.Name, name)))
			}
		}
		if slices.Contains(step.Until, "healthy") {
			f.Recover()
		}
		f.Apply(step.Name, harm.Effect{Takes: step.Hold})

		if step.Undo == "" && slices.ContainsFunc(effects, func(e harm.Effect) bool { return e.Unknown }) {
			withoutUndo = append(withoutUndo, fmt.Sprintf("%q", step.Name))
		}
	}

	checks = append(f.Checks(), typos...)
	if len(withoutUndo) > 0 && !o.Local {
		checks = append(checks, warning("undo", "there is no undo for "+strings.Join(withoutUndo, ", ")))
	}
	if !o.Local {
		checks = append(checks, probeChecks(d, s, steps)...)
	}
	if len(o.Drills) > 1 {
		for i := range checks {
			checks[i].Detail = d.Name + ": " + checks[i].Detail
		}
	}
	return checks, harmful
}

// probeChecks describes how d's probes extend its faults.
func probeChecks(d runbooks.Runbook, s api.Status, steps []runbooks.Step) (checks []api.Check) {
	needed := d.FaultForProbes()
	if needed == 0 || d.Fault == 0 {
		return nil
	}

	d.Probes = nil
	if without, err := d.Steps(s, runbooks.Args{Hold: needed}); err == nil && d.Runs != "" && len(steps) > len(without) {
		const rounds = "for the probes, every other member then gets the same fault in turn, with a hold of %s; a leader transfers leadership first"
		checks = append(checks, warning("probes", fmt.Sprintf(rounds, needed)))
	}

	const longer = "a fault that is too short for the probes is extended to about %s, unless it causes the loss of quorum or of a shard"
	return append(checks, warning("probes", fmt.Sprintf(longer, needed)))
}

// strangers returns the names in fault that are not members.
func strangers(s api.Status, fault harm.Fault) []string {
	members := memberNames(s)
	names := append(slices.Concat(fault.Sides...), fault.Members...)
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(members, name) })
}

// restartedBy returns the member that a built-in drill's step restarts with --exec, or an empty string.
func restartedBy(d runbooks.Runbook, step runbooks.Step) string {
	for _, condition := range step.Until {
		if member, _, found := strings.Cut(condition, ":boot="); found && d.Runs != "" {
			return strings.TrimPrefix(member, "member=")
		}
	}
	return ""
}

// harmOf plans d's steps and returns their forecast.
func (o *drillOptions) harmOf(d runbooks.Runbook, s api.Status) []api.Check {
	steps, err := o.plan(d, s)
	if err != nil {
		return []api.Check{warning(api.CheckQuorum, unknownHarm+" in "+d.Name+": "+err.Error())}
	}
	checks, _ := o.forecast(d, s, steps)
	return checks
}

// healthyMember returns the status of a member that has no problems.
func healthyMember(name, role string, isLeader bool) api.Region {
	return api.Region{
		Name: name, Role: role, IsLeader: isLeader, Reachable: true, BootEpoch: new(uint64(1)),
		Takes: &api.Takes{Part: true, Entries: true},
	}
}

// recovered returns the status that a cluster will have when it is healthy, because a drill begins only then.
func recovered(s api.Status) api.Status {
	if runs.HealthCheck(s).OK {
		return s
	}

	s.BadLinks, s.Blamed = nil, nil
	s.Regions = slices.Clone(s.Regions)
	for i, m := range s.Regions {
		s.Regions[i] = healthyMember(m.Name, m.Role, m.IsLeader)
		s.Regions[i].HTTPAddr = m.HTTPAddr
	}

	isLeader := func(m api.Region) bool { return m.IsLeader }
	firstVoter := slices.IndexFunc(s.Regions, func(m api.Region) bool { return m.Role == api.RoleVoter })
	if firstVoter >= 0 && !slices.ContainsFunc(s.Regions, isLeader) {
		s.Regions[firstVoter].IsLeader = true
	}

	s.Shards = slices.Clone(s.Shards)
	for i, shard := range s.Shards {
		s.Shards[i].Copies = nil
		for _, c := range shard.Copies {
			s.Shards[i].Copies = append(s.Shards[i].Copies, api.ShardCopy{Member: c.Member, State: api.CopyReady})
		}
	}

	s.Quorum.Up = s.Quorum.Voters
	s.Quorum.Spare = api.CanLose(s.Quorum.Up-s.Quorum.Needed, api.ReadyCopies(s.Shards))
	return s
}

// localHarmOf is harmOf for the cluster that a drill would start.
func (o *drillOptions) localHarmOf(d runbooks.Runbook) []api.Check {
	s := localStatus(d.Local)
	var checks []api.Check
	switch d.Runs { // The steps of some drills can only be planned on a running cluster.
	case runbooks.Restore().Runs:
		return nil
	case runbooks.Scale().Runs, runbooks.RestoreToMoment().Runs, runbooks.RestoreCollection().Runs:
		checks = harm.Checks(s)
	case runbooks.ReplaceDisks().Runs:
		checks = harm.Checks(s, harm.Fault{Members: memberNames(s)[:1]})
	default:
		checks = o.harmOf(d, s)
	}

	if hasShards := d.Sharded || d.Items > 0 || d.Linearizable || d.Local.Backup != ""; hasShards {
		checks = append(checks, unplacedShardsCheck(s.Quorum.Voters, checks[0]))
	}
	return checks
}

// unplacedShardsCheck derives the shard check from the quorum check majority, for shards whose replicas may
// be placed on any voters.
func unplacedShardsCheck(voters int, majority api.Check) api.Check {
	copies := min(2, voters) // the default of shards.copies
	if voters >= 5 {
		copies = 3
	}
	if majority.Measured != nil && voters-int(*majority.Measured) < copies {
		return kit.Passed(api.CheckShards, "every shard would keep a replica")
	}
	return warning(api.CheckShards, "a shard may be lost, because all of its replicas may fail at once")
}

// localStatus returns the status of a local cluster that has just started.
func localStatus(l runbooks.Local) api.Status {
	voters := cmp.Or(l.Members, localNodes)
	needed := voters/2 + 1
	s := api.Status{Consistent: true, Quorum: api.Quorum{Voters: voters, Up: voters, Needed: needed, Spare: voters - needed}}
	for i, name := range l.Names() {
		m := healthyMember(name, api.RoleVoter, i == 0)
		if i >= voters {
			m.Role = api.RoleNonVoter
		}
		s.Regions = append(s.Regions, m)
	}
	s.Leader = &s.Regions[0].Name
	return s
}

// checkLines returns a line for each check, for a confirmation.
func checkLines(checks []api.Check) (lines []string) {
	for _, c := range checks {
		if !c.Warning {
			lines = append(lines, c.Detail)
		}
	}
	return append(lines, runs.Warnings(checks...)...)
}
