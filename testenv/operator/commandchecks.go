package operator

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

const (
	// shutdownTime is how long a machine keeps running after it was told to reboot.
	shutdownTime = 3 * time.Second
	// rebootTime is how long a machine is down when a command restarts it.
	rebootTime = 12 * time.Second
	// longestHarmlessPause covers an election, and a write that waits for its quorum timeout. It is shorter than rebootTime.
	longestHarmlessPause = 9 * time.Second
)

// runAndCheck runs one command, or two that overlap, and checks what they report and that they do no harm.
func (x *crossing) runAndCheck(commands ...*command) []result {
	if len(commands) == 0 {
		return nil
	}

	isAlone := len(commands) == 1
	before := unsure
	if isAlone && commands[0].reached != nil {
		before = commands[0].reached()
	}
	if !isAlone {
		for _, c := range commands {
			c.tags = append(c.tags, tagOverlap)
		}
	}
	promised := x.promiseOf(commands)

	for _, c := range commands {
		if c.ready != nil {
			c.ready()
		}
	}
	x.workload.resetPause()
	results := x.runTogether(commands)
	pause := x.workload.resetPause()
	pass(time.Second)

	if before != unsure {
		x.checkReport(commands[0], results[0], before)
	}
	x.trackMembers()

	for i, r := range results {
		if r.exit != exitcode.OK {
			promised.writes = promised.writes && r.outcome() == expect.Refused
			promised.leaderLoss = false
			continue
		}
		x.record.Succeeded[commands[i].name]++
	}
	x.checkHarmless(commands, promised, pause)
	return results
}

// runTogether runs the commands side by side. Meanwhile it acts as the machines' service manager, and it returns when
// every machine that they have restarted is back.
func (x *crossing) runTogether(commands []*command) []result {
	results := make([]result, len(commands))
	ended := make(chan int, len(commands))
	ctx := x.t.Context()
	for i, c := range commands {
		go func() {
			pass(time.Duration(i) * 20 * time.Millisecond)
			results[i] = x.perform(ctx, c)
			ended <- i
		}()
	}

	for running := len(commands); running > 0 || len(x.restarts) > 0; {
		select {
		case i := <-ended:
			running--
			if commands[i].then != nil {
				commands[i].then(results[i])
			}
		case <-time.After(250 * time.Millisecond):
		}
		x.manageRestarts()
	}
	return results
}

// restartRequest returns the file whose creation restarts the named machine. A shell command cannot reach a simulated
// machine in any other way.
func (x *crossing) restartRequest(name string) string { return filepath.Join(x.dir, "restart-"+name) }

func (x *crossing) manageRestarts() {
	for _, m := range x.machines {
		if os.Remove(x.restartRequest(m.name)) == nil {
			x.reboot(m)
		}

		requested, isRebooting := x.restarts[m]
		switch elapsed := time.Since(requested); {
		case isRebooting && elapsed >= shutdownTime+rebootTime:
			delete(x.restarts, m)
			x.startAgain(m)
		case isRebooting && elapsed >= shutdownTime:
			x.kill(m)
		}
	}
	x.tendAgents()
}

func (x *crossing) reboot(m *machine) {
	x.tell("%s reboots", m.name)
	x.restarts[m] = time.Now()
}

// checkReport compares a command's exit code and effect with the state of the cluster before and after it.
func (x *crossing) checkReport(c *command, r result, before fact) {
	after := c.reached()
	switch r.outcome() {
	case expect.Done:
		if after == isFalse {
			x.violate(TrueReports, c.name, c.tags, "the command exits with 0, but has not done what it was asked to")
		}
	case expect.Refused:
		if before == isFalse && after == isTrue {
			x.violate(TrueReports, c.name, c.tags, "the command says that nothing changed, but has made its change: %s", r)
		}
	}
}

// promise is what the operator may expect after commands that have passed their checks.
type promise struct {
	writes     bool // the cluster accepts writes
	leaderLoss bool // it does so even if the leader then fails
}

// promiseOf returns what the commands' dry runs forecast. A command without a forecast must leave things no worse than
// they are.
func (x *crossing) promiseOf(commands []*command) promise {
	var p promise
	if slices.ContainsFunc(commands, func(c *command) bool { return c.isFault }) {
		return p
	}

	for _, c := range commands {
		if !c.movesMembers {
			continue
		}

		dry := x.invoke(x.t.Context(), c, "", "--dry-run")
		if c.previewed != nil {
			c.previewed(dry)
		}

		var preview struct {
			Forecast *api.Forecast `json:"forecast"`
		}
		_ = json.NewDecoder(strings.NewReader(dry.output)).Decode(&preview) // A dry run that fails has no forecast.

		p.writes = x.ledger.write(replicated)
		if f := preview.Forecast; f != nil {
			p.writes = p.writes && len(f.After.Writers) > 0 && !f.After.Late
			p.leaderLoss = p.writes && f.After.Quorum.Spare > 0
		} else {
			// A rolling restart's dry run fails until the cluster is healthy, whereas the command waits for that. With
			// fewer than three voters, the forecast would have said that writes stop.
			mustPause := c.name == "rolling restart" && len(x.voters()) < 3
			p.writes = p.writes && !mustPause
			p.leaderLoss = p.writes && c.name == "join" && x.survivesLossOfCurrentLeader()
		}
		if !p.writes {
			return promise{}
		}
	}

	// Neither of two forecasts knows of the other change. During a drill, the result depends on which member leads, and
	// the test itself changes that.
	isPredictable := len(commands) == 1 && x.isolated == ""
	p.leaderLoss = p.leaderLoss && isPredictable
	return p
}

func (x *crossing) checkHarmless(commands []*command, promised promise, pause time.Duration) {
	if !promised.writes {
		return
	}

	var names, tags []string
	for _, c := range commands {
		if c.movesMembers {
			names = append(names, c.name)
			tags = append(tags, c.tags...)
		}
	}
	slices.Sort(names)
	subject := strings.Join(names, " and ")

	switch {
	case !x.acceptsWrites():
		x.violate(Harmless, subject, tags, "writes have stopped")
	case x.faultless && pause > longestHarmlessPause:
		x.violate(Harmless, subject, tags, "writes paused for %s in a cluster without faults", pause.Round(time.Second))
	case promised.leaderLoss && !x.survivesLeaderLoss():
		x.violate(Harmless, subject, tags, "writes now stop if the leader fails")
	}
}

func (x *crossing) acceptsWrites() bool {
	return within(settleTime, time.Second, func() bool { return x.ledger.write(replicated) })
}

// survivesLossOfCurrentLeader is survivesLeaderLoss for a promise about the future. The measurement moves the leadership, and
// with broken links the cluster may survive the loss of one leader but not of another. The result therefore only counts if
// the measured member leads again.
func (x *crossing) survivesLossOfCurrentLeader() bool {
	measured := x.roster().Leader
	hasBrokenLinks := slices.Contains(slices.Collect(maps.Values(x.cuts)), true)

	survives := x.survivesLeaderLoss()
	if !survives || !hasBrokenLinks || measured == nil {
		return survives
	}

	exit, _ := x.tidalctl("promote", *measured, "--yes", "--override", "links")
	return exit == exitcode.OK
}

// survivesLeaderLoss isolates the leader, and reports whether the others accept a write. It then restores the network.
func (x *crossing) survivesLeaderLoss() bool {
	roster := x.roster()
	if roster.Leader == nil {
		return x.acceptsWrites()
	}
	if votersIn(roster) == 1 { // It would keep accepting writes in isolation.
		return false
	}

	leader := x.named(*roster.Leader)
	cuts := maps.Clone(x.cuts)
	x.note("isolating the leader %s, to test the fault tolerance", leader.name)
	x.isolate(leader, true, true)
	survives := x.acceptsWrites()

	for pair := range x.cuts {
		x.setCut(pair[0], pair[1], cuts[pair])
	}
	pass(settleTime)
	return survives
}
