package operator

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/testenv/operator/expect"
	"github.com/tidaldb/tidal/testenv/simnet"
)

const (
	// agentsSubject is the subject of violations by any backup agent.
	agentsSubject = "the backup agents"
	// takeoverLimit is how long a store may receive nothing after the loss of its agent.
	takeoverLimit = time.Minute
	// temptationTime is how long the agent of a restored copy runs. It covers every wait before an agent takes a store over.
	temptationTime = 30 * time.Second
)

// agent runs "backup agent" on a machine.
type agent struct {
	service
	host    *machine
	process *simnet.Process // of the latest start

	isFailed bool // it stays down until the next repair
	isPaused bool
}

// agentLog adds an agent's notes to the transcript. Each write is a line.
type agentLog struct {
	record *recorder
	host   string
}

func (l agentLog) Write(line []byte) (int, error) {
	l.record.Logf("agent %s: %s", l.host, bytes.TrimSpace(line))
	return len(line), nil
}

// launch starts the agent for its host's cluster c, unless it is running.
func (a *agent) launch(x *crossing, c *cluster) {
	if a.interrupt != nil {
		return
	}

	a.name = "the backup agent on " + a.host.name
	a.process = x.simulated.NewProcess(a.host.name)

	serve := newCommand("backup agent", "--name", a.host.name)
	serve.notes = agentLog{x.record, a.host.name}
	serve.tokenFile = c.credentials.backupTokenFile
	serve.transport = &http.Transport{DialContext: a.process.Dial}
	if c != x.cluster {
		serve.endpoint = c.url(a.host)
	}

	a.run = func(ctx context.Context) {
		r := x.invoke(ctx, serve, "")
		if ctx.Err() == nil {
			x.violate(NoMissedChange, agentsSubject, nil, "%s exits although it was not stopped: %s", a.name, r.output)
		}
	}
	a.start(x)
}

// kill ends the agent without letting it copy the rest of the log or release its leases.
func (a *agent) kill() {
	if a.process != nil {
		a.process.Kill()
	}
	a.stop()
	a.isPaused = false
}

// fail kills the agent until the next repair.
func (a *agent) fail() {
	a.isFailed = true
	a.kill()
}

// setPaused suspends or resumes a running agent. When it resumes, it acts as if it still had its leases.
func (a *agent) setPaused(isPaused bool) {
	a.isPaused = isPaused
	a.process.SetSuspended(isPaused)
}

// repair ends the agent's faults. If it is down, tendAgents then starts it.
func (a *agent) repair() {
	a.isFailed = false
	if a.isPaused {
		a.setPaused(false)
	}
}

func (a *agent) works() bool { return a.interrupt != nil && !a.isPaused }

// tendAgents acts as the machines' service manager: an agent runs on each member's machine while that is on.
func (x *crossing) tendAgents() {
	if !x.history.hasAgents() {
		return
	}

	for _, name := range x.view.Load().names {
		if x.agentOn(name) == nil {
			x.agents = append(x.agents, &agent{host: x.named(name)})
		}
	}

	for _, a := range x.agents {
		_, isRebooting := x.restarts[a.host]
		isOff := a.host.gone || isRebooting && !a.host.running
		if isOff || a.isFailed {
			a.kill()
		} else {
			a.launch(x, x.cluster)
		}
	}

	if !slices.ContainsFunc(x.agents, (*agent).works) {
		for _, s := range x.backups.stores {
			s.mayHaveGap = true
		}
	}
}

// agentOn returns the agent on the named machine, or nil.
func (x *crossing) agentOn(name string) *agent {
	for _, a := range x.agents {
		if a.host.name == name {
			return a
		}
	}
	return nil
}

// servingAgent returns the working agent that has the lease on s, or nil if the status shows none.
func (x *crossing) servingAgent(s *store) *agent {
	for _, offer := range x.status().BackupAgents() {
		serves := slices.ContainsFunc(offer.Stores, func(o api.StoreOffer) bool { return o.Store == s.path && o.Serving })
		if a := x.agentOn(offer.Agent); serves && a != nil && a.works() {
			return a
		}
	}
	return nil
}

// describeAgents returns the agents' offers, to explain a violation.
func (x *crossing) describeAgents() string {
	var offers []string
	for _, offer := range x.status().BackupAgents() {
		for _, s := range offer.Stores {
			offers = append(offers, fmt.Sprintf("%s: serving %t, failure %q", offer.Agent, s.Serving, s.Failure))
		}
	}
	return "the offers are [" + strings.Join(offers, "; ") + "]"
}

// harmServingAgent injects a fault into the agent that serves a store, or into its whole machine.
func (x *crossing) harmServingAgent(r *rand.Rand) {
	s := x.pickStore(r)
	var a *agent
	isServed := within(settleTime, api.BackupOfferEvery, func() bool { // A new leader first has to receive the offers.
		a = x.servingAgent(s)
		return a != nil
	})
	if !isServed {
		return
	}

	wasConnected := x.connected() && x.isolated == ""
	began := time.Now()
	switch r.IntN(8) {
	case 0:
		x.tell("%s is killed", a.name)
		a.fail()
	case 1:
		x.tell("%s crashes, and is restarted", a.name)
		a.kill()
	case 2:
		x.tell("%s is restarted", a.name)
		a.stop()
		a.kill() // This closes its idle connections.
	case 3:
		x.tell("%s is paused for a while", a.name)
		a.setPaused(true)
		defer a.repair()
	case 4:
		x.tell("%s is paused with its machine", a.name)
		a.setPaused(true)
		x.suffer(Paused, a.host)
	case 5:
		x.tell("%s is isolated with its machine", a.name)
		x.suffer(Isolated, a.host)
	default:
		x.tell("%s dies with its machine", a.name)
		a.fail()
		x.suffer(oneOf(r, Killed, Gone), a.host)
	}
	x.tendAgents()

	isStandby := func(other *agent) bool { return other != a && other.works() && x.runs(other.host) }
	if wasConnected && slices.ContainsFunc(x.agents, isStandby) {
		x.checkTakeover(began)
	}
}

// checkTakeover checks that a new write reaches every enabled store within takeoverLimit of an agent's fault.
func (x *crossing) checkTakeover(faultAt time.Time) {
	if !x.acceptsWrites() {
		return
	}
	index := x.ledger.items[len(x.ledger.items)-1].index

	for _, s := range x.backups.stores {
		if s.needsEnable {
			continue
		}

		remaining := time.Until(faultAt.Add(takeoverLimit))
		if within(remaining, 2*time.Second, func() bool { return s.lastIndex(x) >= index }) {
			x.tell("%s is current %s after the fault", s, time.Since(faultAt).Round(time.Second))
			x.record.Succeeded["backup agent"]++
		} else {
			x.violate(NoMissedChange, "the takeover", x.recent, "%s lacks index %d after %s; %s", s, index, takeoverLimit, x.describeAgents())
		}
	}
}

func (x *crossing) enableCommand(s *store, flags ...string) *command {
	if s.encryption == Plain { // The other store may be encrypted.
		flags = append(flags, "--no-encryption")
	}
	return newCommand("backup enable", slices.Concat([]string{s.path, "--timeout", "60s"}, flags)...)
}

// enableStores enables the stores that the history has interrupted. The others must continue without an operator.
func (x *crossing) enableStores() {
	for _, s := range x.backups.stores {
		if !s.needsEnable {
			continue
		}

		enable := x.enableCommand(s, append([]string{"--follow"}, s.enableFlags...)...)
		if r := x.runAndCheck(enable)[0]; r.exit != exitcode.OK {
			x.fail("a healthy cluster cannot enable %s: %s", s, r)
		}
		s.needsEnable = false
		s.enableFlags = nil
	}
}

// isEnabled reports whether s has an enabled policy.
func (x *crossing) isEnabled(s *store) fact {
	status := x.status()
	if status.Observer == "" || !x.faultless { // The members that respond may lag behind.
		return unsure
	}
	policy, _ := status.BackupPolicies().Find(s.path)
	return factOf(policy.Enabled)
}

// changePolicy changes a store's schedule or retention, which also enables it.
func (x *crossing) changePolicy(r *rand.Rand) *command {
	s := x.pickStore(r)
	c := x.enableCommand(s)
	c.reached = func() fact { return x.isEnabled(s) }

	switch r.IntN(5) {
	case 0:
		c.args = append(c.args, "--follow=false", "--every", "24h")
		s.interrupt()
	case 1:
		c.args = append(c.args, "--follow", "--every", "0")
	case 2:
		c.args = append(c.args, "--keep-within", "1h")
	default:
		c.args = append(c.args, "--every", "2m", "--keep", "2")
		s.isPruned = true
	}
	return c
}

// disableBackups turns off the backups to one store or to all. A follower is not affected.
func (x *crossing) disableBackups(r *rand.Rand) *command {
	c := newCommand("backup disable", "--yes")
	if !x.history.hasAgents() {
		return c
	}

	affected := x.backups.stores
	if r.IntN(2) == 0 {
		affected = []*store{x.pickStore(r)}
		c.args = append(c.args, "--store", affected[0].path)
	}

	c.reached = func() fact { return x.isEnabled(affected[0]).not() }
	c.then = func(r result) {
		if r.outcome() == expect.Refused {
			return
		}
		for _, s := range affected {
			s.interrupt()
		}
	}
	return c
}

// rotateBackupKey replaces the agents' API key, without restarting them or the members.
func (x *crossing) rotateBackupKey(*rand.Rand) {
	x.tell("the backup agents' key is rotated")
	former := x.credentials.backupGeneration
	x.credentials.backupGeneration++

	x.writeAPIKeys(former, former+1)
	pass(settleTime)
	x.writeBackupKey(former + 1)
	pass(settleTime)
	x.writeAPIKeys(former + 1)
	pass(settleTime)
}

// checkCopyLeavesStores runs an agent for a restored copy of the running cluster, which has inherited its policies. An
// operator then tries to enable the store that it was restored from.
func (x *crossing) checkCopyLeavesStores(restored *cluster, from *store) {
	a := &agent{host: restored.machines[0]}
	a.launch(x, restored)
	defer a.kill()
	pass(temptationTime)

	// An empty store has no owner, so an operator may give it to the copy.
	if from.lastIndex(x) > 0 {
		enable := x.enableCommand(from)
		enable.endpoint = restored.url(a.host)
		if r := x.invoke(x.t.Context(), enable, ""); r.exit != exitcode.Refused {
			x.violate(OneOwner, enable.name, nil, "a copy's attempt to enable %s exits with %d: %s", from, r.exit, r)
		}
	}

	end, err := x.client(restored.endpoints()).LogReader().End(x.t.Context())
	if err != nil {
		x.fail("the restored copy does not serve its log: %v", err)
	}
	for _, s := range x.backups.stores {
		catalog, log := s.list(x)
		hasBackup := slices.ContainsFunc(catalog.All(), func(b backup.Backup) bool { return b.ClusterID == restored.id })
		hasLog := slices.ContainsFunc(log, func(segment archive.Segment) bool { return segment.History == end.History })
		if hasBackup || hasLog {
			x.violate(OneOwner, agentsSubject, nil, "a restored copy has written to %s", s)
		}
	}
}
