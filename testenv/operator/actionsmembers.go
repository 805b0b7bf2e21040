package operator

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// maxMembers caps the cluster size, because each member adds CPU time to the test.
const maxMembers = 6

// memberCommand returns a command that takes m's name as its argument and can affect the quorum.
func memberCommand(name string, m *machine, flags ...string) *command {
	c := newCommand(name, slices.Concat([]string{m.name}, flags, []string{"--timeout", "40s"})...)
	c.movesMembers = true
	return c
}

// hasRole returns a function that reports whether m has the given role, where "" means that it is not a member.
func (x *crossing) hasRole(m *machine, role string) func() fact {
	return func() fact {
		roster := x.roster()
		if len(roster.Members) == 0 || m.wiped { // The cluster replaces a member with a lost disk on its own.
			return unsure
		}
		return factOf(roleOf(roster, m) == role)
	}
}

func (x *crossing) join(r *rand.Rand) *command {
	variant := r.IntN(4)
	if len(x.view.Load().names) >= maxMembers {
		return nil
	}
	return x.joinCommand(variant == 0, variant == 1)
}

// joinCommand starts a new machine, and returns the command that joins it.
func (x *crossing) joinCommand(isNonVoter, hasFirewall bool) *command {
	m := x.addMachine()
	m.votes = !isNonVoter
	m.awaitsJoin = true
	m.unadmitted = true
	x.mustStart(m)

	c := newCommand("join", "--name", m.name, "--yes", "--timeout", "40s")
	c.endpoint = x.url(m)
	c.movesMembers = true
	c.reached = x.hasRole(m, string(api.RoleVoter))
	for _, seed := range x.view.Load().endpoints {
		c.args = append(c.args, "--seed", seed)
	}
	if isNonVoter {
		c.args = append(c.args, "--non-voter")
		c.reached = x.hasRole(m, string(api.RoleNonVoter))
	}

	// The firewall is set last, because measuring the fault tolerance before the join moves the leadership.
	if hasFirewall {
		c.tags = append(c.tags, tagFirewall)
		c.ready = func() { x.admitOnlyTheLeader(m) }
	}
	c.then = func(result) { m.awaitsJoin = false }
	return c
}

func (x *crossing) admitOnlyTheLeader(m *machine) {
	leader := x.roster().Leader
	if leader == nil {
		return
	}

	x.tell("a firewall lets only %s reach %s", *leader, m.name)
	x.faultless = false
	x.isolate(m, true, true)
	x.setCut(m, x.named(*leader), false)
	x.setCut(x.named(*leader), m, false)
}

// pickTroubled returns a member, and prefers one that has a fault, as an operator would.
func (x *crossing) pickTroubled(r *rand.Rand) *machine {
	m := x.pickMember(r)
	for _, name := range x.view.Load().names {
		other := x.named(name)
		isCut := x.cuts[[2]*machine{m, other}] && x.cuts[[2]*machine{other, m}]
		if (isCut || !x.runs(other) || other.name == x.isolated) && r.IntN(3) > 0 {
			return other
		}
	}
	return m
}

func (x *crossing) removeMember(r *rand.Rand) *command { return x.removeCommand(x.pickTroubled(r)) }

// removeWithQueue removes a member that has queued writes. It cannot dial the others, so its writes only survive if the
// leader fetches them before the machine is turned off.
func (x *crossing) removeWithQueue(r *rand.Rand) {
	m := x.pickMember(r)
	x.suffer(Mute, m)
	pass(settleTime) // The workload fills the queue.
	x.runAndCheck(x.removeCommand(m))
}

func (x *crossing) removeCommand(m *machine) *command {
	c := memberCommand("members remove", m, "--confirm="+m.name)
	c.reached = x.hasRole(m, "")

	// The operator accepts the loss of queued writes if the dry run names it, but not the loss of anything else.
	var namesQueue bool
	c.previewed = func(dry result) {
		loss := dry.check(api.CheckLastCopy)
		namesQueue = (!loss.OK || loss.Warning) && strings.Contains(loss.Detail, "queued")
		if !loss.OK && loss.Unit == "writes" && !strings.Contains(loss.Detail, "feed") {
			c.args = append(c.args, "--override="+api.CheckLastCopy)
		}
	}
	c.then = func(r result) {
		if namesQueue && r.outcome() != expect.Refused {
			m.queueGivenUp = true
			x.giveUpQueue(m)
		}
	}
	return c
}

// giveUpQueue permits the loss of the ack=local writes that m has accepted so far.
func (x *crossing) giveUpQueue(m *machine) {
	x.rows.GiveUp(func(w expect.Write) bool { return w.QueuedOn == m.name })
}

func (x *crossing) demote(r *rand.Rand) *command {
	m := x.pickMember(r)
	c := memberCommand("members demote", m, "--yes")
	c.reached = x.hasRole(m, string(api.RoleNonVoter))
	return c
}

func (x *crossing) promoteMember(r *rand.Rand) *command {
	m := x.pickMember(r)
	for _, member := range x.roster().Members {
		if member.Role == api.RoleNonVoter {
			m = x.named(member.Name)
		}
	}

	c := memberCommand("members promote", m, "--yes")
	c.reached = x.hasRole(m, string(api.RoleVoter))
	return c
}

// drain follows the command's help: it reboots the member as soon as the command has succeeded.
func (x *crossing) drain(r *rand.Rand) *command {
	m := x.pickMember(r)
	c := memberCommand("members drain", m, "--yes")
	c.then = func(r result) {
		if r.exit == exitcode.OK && m.running {
			x.reboot(m)
		}
	}
	return c
}

// undrain drains a member, and then decides not to stop it.
func (x *crossing) undrain(r *rand.Rand) *command {
	m := x.pickMember(r)
	x.runAndCheck(memberCommand("members drain", m, "--yes"))

	c := newCommand("members undrain", m.name, "--yes")
	c.reached = func() fact {
		roster := x.roster()
		if len(roster.Members) == 0 || !x.faultless { // The member that responds may lag behind.
			return unsure
		}
		return factOf(!slices.ContainsFunc(roster.Drains, func(d api.Drain) bool { return d.Member == m.name }))
	}
	return c
}

// replaceMember confirms the replacement of a member whose disk is lost.
func (x *crossing) replaceMember(r *rand.Rand) *command {
	m := x.pickMember(r)
	x.suffer(DiskLost, m)
	return memberCommand("members replace", m, "--confirm="+m.name)
}

func transferWith(name string) func(*crossing, *rand.Rand) *command {
	return func(x *crossing, r *rand.Rand) *command {
		m := x.pickMember(r)
		c := memberCommand(name, m, "--yes")
		c.reached = func() fact {
			leader := x.roster().Leader
			if leader == nil || !x.faultless { // A fault can cause an election at any time.
				return unsure
			}
			return factOf(*leader == m.name)
		}
		return c
	}
}

func (x *crossing) rollingRestart(*rand.Rand) *command {
	c := newCommand("rolling restart", "--exec", "touch "+x.restartRequest("{name}"), "--yes")
	c.movesMembers = true
	return c
}

func (x *crossing) restartMember(r *rand.Rand) *command { return x.restartCommand(x.pickMember(r)) }

func (x *crossing) restartCommand(m *machine) *command {
	c := newCommand("members restart", m.name, "--exec", "touch "+x.restartRequest("{name}"), "--yes")
	c.movesMembers = true
	return c
}

func (x *crossing) reseed(r *rand.Rand) *command {
	m := x.pickMember(r)
	c := memberCommand("reseed", m, "--confirm="+m.name)
	if r.IntN(3) == 0 {
		c.args = append(c.args, "--shard", fmt.Sprint(1+r.IntN(shardCount)))
	}
	return c
}

func (x *crossing) clearQuarantine(r *rand.Rand) *command {
	m := x.pickMember(r)
	return newCommand("quarantine clear", m.name, "--confirm="+m.name)
}

func (x *crossing) reconcile(r *rand.Rand) *command {
	return newCommand("reconcile", x.pickTroubled(r).name)
}

func (x *crossing) verify(*rand.Rand) *command {
	c := newCommand("verify", "--timeout", "40s")
	c.then = func(r result) {
		if r.exit == exitcode.Differs {
			x.violate(NoSilentLoss, "verify", x.recent, "the members' data differs: %s", r.output)
		}
	}
	return c
}

func (x *crossing) partition(r *rand.Rand) *command {
	m := x.pickMember(r)
	c := newCommand("partition", "--isolate", m.name, "--for", "90s", "--confirm="+m.name)
	c.isFault = true
	c.then = func(result) {
		x.faultless = false
		x.isolated = m.name
		pass(settleTime)
	}
	return c
}

func (x *crossing) heal(r *rand.Rand) *command {
	c := newCommand("heal", "--all")
	if x.isolated != "" && r.IntN(2) == 0 {
		c = newCommand("heal", x.isolated)
		c.tags = []string{tagMemberName}
	}

	c.reached = func() fact {
		faults, _, err := x.currentClient().Faults(x.t.Context())
		if err != nil {
			return unsure
		}

		// Healing one member need not end the partition of another.
		remains := func(f api.Fault) bool { return c.args[0] == "--all" || f.Member == x.isolated }
		return factOf(!slices.ContainsFunc(faults.Faults, remains))
	}
	return c
}

// loseMajority destroys a majority of the voters. The repair then has to recover the cluster.
func (x *crossing) loseMajority(r *rand.Rand) {
	lost, _ := x.splitVoters(r)
	if len(lost) == 0 {
		return
	}

	x.suffer(Gone, lost...)
	x.checkpoint()
}

// loseMajorityAfterDeletion is loseMajority after a user deletion that the surviving voters have missed.
func (x *crossing) loseMajorityAfterDeletion(r *rand.Rand) {
	x.checkpoint()
	lost, surviving := x.splitVoters(r)
	if len(lost) == 0 {
		return
	}

	x.workload.start(x)
	pass(settleTime)
	x.suffer(Killed, surviving...)
	x.runAndCheck(x.deleteUser(r))
	pass(settleTime) // The backup follower stores the deletion.

	x.suffer(Gone, lost...)
	x.checkpoint()
}

// voters returns the machines of the current voters.
func (x *crossing) voters() (voters []*machine) {
	for _, member := range x.roster().Members {
		if member.Role == api.RoleVoter {
			voters = append(voters, x.named(member.Name))
		}
	}
	return voters
}

// splitVoters draws the smallest majority of the voters. Both results are empty if there are fewer than three, or if
// the minority's disks have been lost: with no disk left, there would be nothing to recover from.
func (x *crossing) splitVoters(r *rand.Rand) (majority, minority []*machine) {
	voters := x.voters()
	if len(voters) < 3 {
		return nil, nil
	}

	r.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	quorum := len(voters)/2 + 1
	majority, minority = voters[:quorum], voters[quorum:]

	if !slices.ContainsFunc(minority, (*machine).hasData) {
		return nil, nil
	}
	return majority, minority
}

// loseShard destroys the replicas of a shard whose writes are no longer in the log. The repair then has to reset it.
func (x *crossing) loseShard(r *rand.Rand) {
	// Until it restarts, a member retains its log for minutes after a snapshot or a backup follower has read from it.
	x.tell("the backups are stopped, the members restart, and an import replaces their logs")
	x.backups.follower.stop()
	for _, a := range x.agents {
		a.fail()
	}
	x.faultless = false
	for _, m := range x.machines {
		if x.runs(m) {
			x.restart(m, func() {})
			pass(3 * time.Second)
		}
	}
	x.ledger.load(6)
	pass(settleTime)

	var placement struct {
		Shards []struct {
			InLog  bool `json:"in_log"`
			Copies []struct {
				Member string `json:"member"`
			} `json:"copies"`
		} `json:"shards"`
	}
	number := r.IntN(shardCount)
	isOutOfLog := within(time.Minute, 5*time.Second, func() bool {
		placement.Shards = nil
		exit, output := x.tidalctl("shards", "-o", "json")
		isListed := exit == exitcode.OK && json.Unmarshal([]byte(output), &placement) == nil && len(placement.Shards) == shardCount
		return isListed && !placement.Shards[number].InLog
	})
	if !isOutOfLog {
		return
	}

	// A shard whose replicas were all lost stays placed on their former members, which are listed by id, as in "member 2".
	var holders []*machine
	for _, replica := range placement.Shards[number].Copies {
		if slices.Contains(x.view.Load().names, replica.Member) {
			holders = append(holders, x.named(replica.Member))
		}
	}

	// Without any surviving disk, there is no cluster left to repair.
	if len(holders) >= len(x.view.Load().names) {
		return
	}

	x.suffer(DiskLost, holders...)
	x.checkpoint()
}

// replaceAllMachines follows the runbook for moving to other machines.
func (x *crossing) replaceAllMachines(*rand.Rand) {
	for _, name := range x.view.Load().names {
		if x.runAndCheck(x.joinCommand(false, false))[0].exit != exitcode.OK {
			return
		}
		if x.runAndCheck(x.removeCommand(x.named(name)))[0].exit != exitcode.OK {
			return
		}
	}
}
