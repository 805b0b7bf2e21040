package operator

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// handoverTime is how long a leader may keep the leadership although its links are bad. It covers the pause after two handovers.
const handoverTime = 90 * time.Second

// checkForecast runs the incident's command and compares the outcome with its dry run.
func (p *linkPlay) checkForecast() {
	before := p.settled()
	if before.Leader == nil {
		p.note("there is no leader to give a command to")
		return
	}

	target := p.machines[p.in.Target]
	if p.in.AboutLeader {
		target = p.named(*before.Leader)
	}
	args := strings.Fields(strings.ReplaceAll(p.in.Command, "{}", target.name))

	dryExit, output := p.tidalctl(append(args, "--dry-run", "-o", "json")...)
	var dry struct {
		Forecast *api.Forecast `json:"forecast"`
	}
	_ = json.NewDecoder(strings.NewReader(output)).Decode(&dry) // A dry run that has failed prints no forecast.

	term := p.scrape()[replicaTerm]
	exit, said := p.tidalctl(args...)
	p.note("tidalctl %s exits with %d, and its dry run with %d: %q", strings.Join(args, " "), exit, dryExit, viewmodel.Forecast(dry.Forecast))
	if exit == exitcode.Refused {
		p.checkUnchanged(before, term, said)
	}
	if p.unsteady() {
		return
	}

	switch {
	case dryExit == exitcode.OK && dry.Forecast != nil && strings.Contains(dry.Forecast.After.Text, "the reseed waits"):
		if exit != exitcode.Timeout {
			p.fail("the forecast says %q, and the command exits with %d:\n%s", dry.Forecast.After.Text, exit, said)
		}
	case dryExit == exitcode.OK && dry.Forecast != nil && strings.Contains(dry.Forecast.After.Text, "the reseed may wait"):
		if exit != exitcode.Timeout && exit != exitcode.OK {
			p.fail("the forecast says %q, and the command exits with %d:\n%s", dry.Forecast.After.Text, exit, said)
		}
	case dryExit == exitcode.Refused && !(result{output: output}).check(api.CheckTakes).OK:
		// The dry run got no response from the member to isolate. The command may reach it through another endpoint, or
		// lose only the response.
		if !slices.Contains([]int{exitcode.OK, exitcode.Partial, exitcode.Refused}, exit) {
			p.fail("the member does not respond to the dry run, and the command exits with %d:\n%s", exit, said)
		}
	case exit != dryExit:
		p.fail("the dry run exits with %d, and the command with %d:\n%s\n%s", dryExit, exit, output, said)
	case exit == exitcode.Refused:
		p.checkOutlook(dry.Forecast, func(f *api.Forecast) api.Outlook { return f.Now }, settleTime)
	case exit != exitcode.OK: // The member that has got the command cannot reach the one that has to run it.
		p.checkUnchanged(before, term, said)
	case dry.Forecast == nil && (args[0] != "promote" || target.name != *before.Leader):
		p.fail("the dry run has no forecast:\n%s", output)
	default:
		if args[1] == "drain" {
			p.kill(target)
		}
		p.checkOutlook(dry.Forecast, func(f *api.Forecast) api.Outlook { return f.After }, handoverTime)
	}
}

// unsteady reports whether a link fails at some moments and works at others. Its members may then elect a leader at any time.
func (p *linkPlay) unsteady() bool { return p.in.has(Flapping, Lossy) }

// settled returns the status once no more handovers are due.
func (p *linkPlay) settled() kit.Judged {
	s := p.status()
	if len(p.in.Links) == 0 || p.unsteady() {
		return s
	}

	within(2*handoverTime, settleTime, func() bool {
		s = p.status()
		return forecast.PictureOf(s.Status).Relief() == ""
	})
	return s
}

// checkUnchanged fails if a command that says that nothing has changed has moved the leadership, or changed a role. term
// is the highest one on any member just before the command; a status could come from a deposed leader.
func (p *linkPlay) checkUnchanged(before kit.Judged, term int, said string) {
	// A flapping link causes elections. A leader also hands over before it is removed, and its successor, which measures the
	// links anew, may refuse; the command then has to say so.
	keepsTerm := !p.in.has(Flapping) && !strings.Contains(said, "partially applied: leadership has moved")

	shape := func(s kit.Judged, term int) (text string) {
		for _, r := range s.Regions {
			text += fmt.Sprint(r.Name, " is a ", r.Role, "; ")
		}
		if keepsTerm {
			text += fmt.Sprint("term ", term)
		}
		return text
	}

	pass(time.Second)
	was := shape(before, term)
	if is := shape(p.status(), p.scrape()[replicaTerm]); is != was {
		p.fail("the command has failed, and has changed the cluster from %s to %s:\n%s", was, is, said)
	}
}

// checkOutlook fails unless the cluster reaches the forecast state selected by choose within limit, and stays
// in it.
func (p *linkPlay) checkOutlook(f *api.Forecast, choose func(*api.Forecast) api.Outlook, limit time.Duration) {
	if f == nil {
		return
	}

	want := choose(f)
	if want.Late { // Whether the voters can elect a leader over such links is a matter of chance, as its text says.
		return
	}

	var difference string
	agrees := func() bool {
		difference = p.differenceFrom(want)
		return difference == ""
	}
	if !within(limit, 3*time.Second, agrees) {
		p.fail("the forecast says %q, and %s", want.Text, difference)
	}

	pass(settleTime / 2)
	if !within(settleTime, 3*time.Second, agrees) {
		p.fail("the forecast says %q, and later %s", want.Text, difference)
	}
}

// differenceFrom returns how the cluster differs from an outlook; empty if it does not.
func (p *linkPlay) differenceFrom(want api.Outlook) string {
	s := p.status()
	leader := kit.OrUnknown(s.Leader)
	elected := slices.Contains(want.Candidates, leader)
	if len(want.Writers) > 0 && leader != kit.OrUnknown(want.Leader) && !elected {
		return "the leader is " + leader
	}

	if elected && leader != want.Candidates[0] && strings.Contains(want.Text, "the election decides") {
		return ""
	}

	for _, m := range p.visible() {
		expected := slices.Contains(want.Writers, m.name)
		written := p.ledger.writeThrough(m, replicated)

		// Voters report little of a non-voter that they cannot ask, so the forecast does not count on one.
		unknown := !m.declared && written && slices.ContainsFunc(p.in.Links, func(f LinkFault) bool { return p.machines[f.To] == m })
		if written != expected && !unknown {
			return fmt.Sprintf("a write through %s gives %t", m.name, written)
		}
	}

	// A member that is slow is also slow to report, and its copies of shards are then not counted.
	if len(want.Writers) > 0 && s.Verdict.CanLose < want.Quorum.Spare && !p.in.has(Slow) {
		return fmt.Sprint("the cluster can lose ", s.Verdict.CanLose)
	}
	return ""
}
