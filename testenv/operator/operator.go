package operator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// mostSteps is how many pieces of advice an incident may take.
	mostSteps = 20

	// settleTime is how long the cluster has after a fault or a repair, before the verdict has to be true. It covers an election,
	// and the detection of a dead connection.
	settleTime = 15 * time.Second
)

// Play runs an incident, and fails t unless the verdict stays accurate and its advice resolves the incident.
// It returns the advice codes.
func Play(t *testing.T, site Site, in Incident) (codes []string) {
	t.Log(in)
	c := newCluster(t, site, in)
	c.suffer()
	if in.Shards && !c.twoClusters {
		c.ledger.writeToShards()
	}
	c.settle()
	return c.resolve()
}

// resolve checks the verdict and follows its advice until the cluster is healthy. It returns the advice codes.
func (c *cluster) resolve() (codes []string) {
	spareChecks := 2 // These checks are slow. The first runs during the incident, if the verdict says that more members can fail.
	for step := range mostSteps {
		if !c.twoClusters {
			c.checkMembers()
			if !c.hasClosedPort() { // Only the members that the operator reaches are scraped, which may be none of the voters.
				c.checkMetrics()
			}
			c.checkFindings()
			c.checkConsole(c.status())
		}
		s := c.checkWrites()
		// "Can lose" is about the quorum and the shards, and does not promise that clients can reach the remaining members.
		hasSpare := s.Verdict.CanLose > 0 && !c.hasClosedPort()
		if hasSpare && spareChecks > 0 && (step == 0 || c.random.IntN(3) == 0) {
			spareChecks--
			c.checkSpare(s)
			s = c.checkWrites()
		}
		if step == 0 && !c.twoClusters {
			pass(3 * time.Second) // The write of the check becomes older than max_lag.
			c.ledger.checkAge()
			c.checkDeletions()
			c.checkEvents()
			s = c.checkOneVerdict()
		}
		if s.Verdict.Healthy && !c.hasWork(s.Next) {
			if c.restartDeleted() || c.showsSymptomsSoon() || c.outwaitsFailedRequests(s) {
				continue
			}
			c.checkCured(s)
			return codes
		}
		next := c.adviceOf(s)
		codes = append(codes, next.Code)
		c.note("%s, can lose %d; next: %s %s %v", s.Verdict.Level, s.Verdict.CanLose, next.Kind, next.Code, next.Members)
		c.obey(next, s)
	}
	c.fail("the cluster is not healthy after %d steps: %v", mostSteps, codes)
	return nil
}

// hasWork reports whether the advice for a healthy cluster concerns a fault of the incident.
func (c *cluster) hasWork(next *verdict.Advice) bool {
	if next == nil {
		return false
	}
	switch next.Code {
	case "reload_failed", "slow_member", "writes_slow", "restarts_often", "connections_fail", "client_access":
		return true
	case "given_up":
		return !c.allGone(next.Members)
	}
	return false
}

// showsSymptomsSoon reports whether a member behind a thin link gets advice within settleTime. Its backlog starts afresh with
// a new leader, so it can look healthy for a few seconds after a transfer.
func (c *cluster) showsSymptomsSoon() bool {
	if !slices.ContainsFunc(c.machines, func(m *machine) bool { return m.sickness == ThinLink && !m.gone }) {
		return false
	}
	return within(settleTime, time.Second, func() bool {
		s := c.status()
		return !s.Verdict.Healthy || c.hasWork(s.Next)
	})
}

// outwaitsFailedRequests reports whether a closed client port gets advice once the requests that failed earlier in the incident
// are no longer recent. Until then, the advice is about those requests.
func (c *cluster) outwaitsFailedRequests(s kit.Judged) bool {
	const memory = 5 * time.Minute
	isAboutRequests := s.Next != nil && (s.Next.Code == "requests_fail" || s.Next.Code == "requests_failed")
	if !isAboutRequests || !c.hasClosedPort() {
		return false
	}
	return within(memory+settleTime, settleTime, func() bool { return c.hasWork(c.status().Next) })
}

// restartDeleted restarts the members whose deleted directories have done no harm so far, and reports whether there were any.
// The cure has to outlast such a restart.
func (c *cluster) restartDeleted() (restarted bool) {
	for _, m := range c.machines {
		if m.deleted && !m.gone {
			c.note("restarting %s, whose directory was deleted", m.name)
			c.restart(m, func() {})
			restarted = true
		}
	}
	if restarted {
		c.settle()
	}
	return restarted
}

// adviceOf returns the advice of a status. If no member responds, a person looks at all machines.
func (c *cluster) adviceOf(s kit.Judged) verdict.Advice {
	if s.Observer == "" {
		all := verdict.Advice{Kind: verdict.Outside, Code: "no_response"}
		for _, m := range c.machines {
			all.Members = append(all.Members, m.name)
		}
		return all
	}
	if s.Next == nil {
		c.fail("the cluster is %s, and there is no advice", s.Verdict.Level)
	}
	return *s.Next
}

// checkWrites checks that a write succeeds if and only if the verdict says so, and returns the newest status.
func (c *cluster) checkWrites() kit.Judged {
	before := c.status()
	if c.twoClusters && before.Verdict.Level != api.HealthOK && before.Observer != "" { // The verdict is about one of them.
		c.ledger.only = c.named(before.Observer)
	}
	written := c.ledger.write(replicated)
	c.ledger.only = nil
	after := c.status()
	if said := before.Verdict.AcceptsWrites; said == after.Verdict.AcceptsWrites && before.Term == after.Term && said != written {
		c.fail("the verdict says accepts_writes %t, and a write gives %t", said, written)
	}
	if after.Observer != "" && !after.Verdict.AcceptsWrites && !after.Verdict.MinorityView && c.worksUnseen(after) {
		c.fail("a majority that the operator cannot reach is working, and the verdict does not say that it may")
	}
	return after
}

// checkDeletions checks that full disks do not stop deletions, for which the members keep a reserve.
func (c *cluster) checkDeletions() {
	otherFault := slices.ContainsFunc(c.Faults, func(f Fault) bool { return f.Kind != DiskFull })
	if !otherFault && !slices.ContainsFunc(c.machines, func(m *machine) bool { return m.spent }) && !c.ledger.deletes() {
		c.fail("a deletion is refused, although every disk has its reserve for deletions")
	}
}

// checkOneVerdict checks that doctor and wait agree with the status, and returns the newest one. The level of a cluster with a lossy
// link can change and change back between two commands, so there a disagreement has to repeat.
func (c *cluster) checkOneVerdict() kit.Judged {
	lossy := slices.ContainsFunc(c.machines, func(m *machine) bool { return m.sickness == LossyLink })
	for attempt := 1; ; attempt++ {
		s, disagreement := c.compareVerdicts()
		if disagreement == "" {
			return s
		}
		if !lossy || attempt == attempts {
			c.fail("%s", disagreement)
		}
		pass(5 * time.Second)
	}
}

// compareVerdicts returns the newest status, and how doctor or wait contradict it; empty if they do not.
func (c *cluster) compareVerdicts() (s kit.Judged, disagreement string) {
	before := c.status()
	doctor, findings := c.tidalctl("doctor")
	wait, _ := c.tidalctl("wait", "--for=healthy", "--timeout", "5s")
	after := c.status()
	if before.Verdict.Level != after.Verdict.Level || before.Observer == "" {
		return after, ""
	}
	if after.Verdict.Level == api.HealthOK && doctor != exitcode.OK && !c.onlyDoctorCanKnow() {
		return after, fmt.Sprintf("the verdict is ok, and doctor exits with %d:\n%s", doctor, findings)
	}
	// The exit code of doctor follows from the level, so it cannot show that the level ignores a check.
	if after.Verdict.Level == api.HealthOK && len(after.Verdict.Failed) > 0 {
		return after, fmt.Sprintf("the verdict is ok, and the check %s fails", after.Verdict.Failed[0].Check)
	}
	if !after.Verdict.Healthy && wait == exitcode.OK {
		return after, fmt.Sprintf("the verdict is %s, and wait --for=healthy passes", after.Verdict.Level)
	}
	return after, ""
}

// worksUnseen reports whether a majority of the voters runs beyond the operator's network.
func (c *cluster) worksUnseen(s kit.Judged) bool {
	unseen := slices.DeleteFunc(slices.Clone(s.Regions), func(r api.Region) bool {
		m := c.named(r.Name)
		return r.Role != api.RoleVoter || r.Reachable || !m.unseen || !m.running || m.wiped || m.wrongKey
	})
	return len(unseen) >= s.Quorum.Needed
}

// checkSpare stops as many of the voters that are up as the verdict allows, checks that the cluster works, and starts them again.
func (c *cluster) checkSpare(s kit.Judged) {
	up := slices.DeleteFunc(slices.Clone(s.Regions), func(r api.Region) bool { return r.Up == nil || !*r.Up })
	c.random.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	// The worst members to lose are the leader and those that the incident has not affected.
	harmless := func(r api.Region) int {
		m := c.named(r.Name)
		cut := slices.ContainsFunc(c.machines, func(o *machine) bool { return c.cuts[[2]*machine{m, o}] || c.cuts[[2]*machine{o, m}] })
		if cut || m.filled || m.hangs || m.failing || m.brokenKey || m.deleted || m.sickness != "" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(up, func(a, b api.Region) int { return harmless(a) - harmless(b) })
	victims := kit.RegionNames(up[:s.Verdict.CanLose])
	c.note("%s, can lose %d; stopping %v", s.Verdict.Level, s.Verdict.CanLose, victims)
	for _, name := range victims {
		c.kill(c.named(name))
	}
	works := within(settleTime, time.Second, func() bool { return c.ledger.write(replicated) && c.ledger.shardsServe() })
	if !works && !c.latentFaultStruckSince(s) {
		c.fail("the verdict says can lose %d, and without %v writes or shards have stopped", s.Verdict.CanLose, victims)
	}
	for _, name := range victims {
		c.mustStart(c.named(name))
	}
	c.settle()
}

// latentFaultStruckSince reports whether a fault that had no effect at the time of s has since stopped a member. No verdict can
// foresee that: a member whose directory was deleted works until it needs a new file, and one whose reads hang works until it
// misses its cache.
func (c *cluster) latentFaultStruckSince(s kit.Judged) bool {
	isDisabled := func(r api.Region) bool {
		m := c.named(r.Name)
		isStuck := r.Progress != nil && r.Progress.Condition == api.ConditionStuck
		return m.deleted && r.Quarantine != nil || m.sickness == ReadsHang && isStuck
	}

	return slices.ContainsFunc(c.status().Regions, func(now api.Region) bool {
		wasSound := slices.ContainsFunc(s.Regions, func(was api.Region) bool { return was.ID == now.ID && !isDisabled(was) })
		return wasSound && isDisabled(now)
	})
}

// checkCured checks a cluster that the verdict calls healthy.
func (c *cluster) checkCured(s kit.Judged) {
	if s.ClusterID != c.id {
		c.fail("the healthy cluster is %s, and the data is in %s", s.ClusterID, c.id)
	}
	if want := (s.Quorum.Voters - 1) / 2; s.Verdict.CanLose != want {
		c.fail("a healthy cluster of %d voters can lose %d, want %d", s.Quorum.Voters, s.Verdict.CanLose, want)
	}
	c.checkNoSickVoter(s)
	if c.hasClosedPort() {
		c.fail("the verdict is %s without advice, and clients cannot reach a member", s.Verdict.Level)
	}
	if c.Shards && !c.ledger.write(sharded) {
		c.fail("a healthy cluster refuses a write to a shard")
	}
	c.checkOneVerdict()
	c.ledger.audit()
	for _, m := range c.machines {
		c.checkNotEnded(m)
	}
	c.note("cured")
}

// checkNoSickVoter fails if a verdict without advice overlooks that one voter of three or more is sick. Slow is relative to a
// majority, so with more sick voters it is a matter of judgement.
func (c *cluster) checkNoSickVoter(s kit.Judged) {
	var sick []*machine
	for _, r := range s.Regions {
		if m := c.named(r.Name); r.Role == api.RoleVoter && c.needsAdvice(m) {
			sick = append(sick, m)
		}
	}
	if len(sick) == 1 && s.Quorum.Voters >= 3 {
		c.fail("the verdict is %s without advice for %s, which has the fault %s", s.Verdict.Level, sick[0].name, cmp.Or(sick[0].sickness, DiskHangs))
	}
}

// obey does what the advice says.
func (c *cluster) obey(next verdict.Advice, s kit.Judged) {
	switch next.Kind {
	case verdict.Wait:
		c.wait(next)
	case verdict.Run:
		c.run(next.Command, s)
		c.settle()
	case verdict.Outside:
		restarted := c.restartAsAdvised(next)
		switch isGone := c.allGone(next.Members); {
		case c.act(next) || restarted:
		case isGone && next.IfGone != "":
			c.run(next.IfGone, s)
		case isGone && len(s.Steps) > 1:
			// The best step needs a machine that no longer exists, so the person takes the next one.
			s.Steps = s.Steps[1:]
			c.note("%v will not be back; then: %s %v", next.Members, s.Steps[0].Code, s.Steps[0].Members)
			c.obey(s.Steps[0].Advice, s)
			return
		default:
			c.fail("there is nothing to do for the advice %s: %s", next.Code, next.Text)
		}
		c.settle()
	default:
		c.fail("the advice has the kind %q", next.Kind)
	}
}

func (c *cluster) allGone(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !c.named(name).gone })
}

// wait returns when the advice has changed. It fails if the advice is the same after its own bound.
func (c *cluster) wait(next verdict.Advice) {
	bound := time.Duration(next.WithinMS) * time.Millisecond
	changed := within(bound, 5*time.Second, func() bool { return !c.stillAdvises(next) })
	if !changed {
		c.fail("waiting for %s has not helped: %s", bound, next.Text)
	}
}

func (c *cluster) stillAdvises(next verdict.Advice) bool {
	now := c.status().Next
	return now != nil && now.Code == next.Code && slices.Equal(now.Members, next.Members)
}

// run runs a command of the advice, and gives the confirmation that it asks for.
func (c *cluster) run(command string, s kit.Judged) {
	args := strings.Fields(command)[1:]
	switch args[0] {
	case "recover":
		c.recover(s)
		return
	case "shards":
		c.requireDestroyed("a shard is reset", 1)
		c.ledger.shardsReset = true
	}

	positional := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.HasPrefix(arg, "--") })
	confirmation := "--confirm=" + positional[len(positional)-1]
	if args[0] == "verify" || args[0] == "promote" {
		confirmation = "--yes"
	}
	args = append(args, confirmation)

	// A removal cannot be confirmed while one of the remaining voters is unable to apply it. The status then shows that.
	mayNotSettle := slices.ContainsFunc(c.machines, func(m *machine) bool { return m.deleted && !m.gone })
	if args[0] == "members" && mayNotSettle {
		c.note("tidalctl %s", strings.Join(args, " "))
		if exit, output := c.tidalctl(args...); exit != exitcode.OK && c.status().Settling == nil {
			c.fail("tidalctl %s exits with %d:\n%s", strings.Join(args, " "), exit, output)
		}
		return
	}
	c.mustRun(args...)
}

func (c *cluster) mustRun(args ...string) {
	c.note("tidalctl %s", strings.Join(args, " "))
	if exit, output := c.tidalctl(args...); exit != exitcode.OK {
		c.fail("tidalctl %s exits with %d:\n%s", strings.Join(args, " "), exit, output)
	}
}

// requireDestroyed fails if fewer than least machines have lost their data, in which case the data loss was
// avoidable.
func (c *cluster) requireDestroyed(loss string, least int) {
	destroyed := slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return !m.gone && !m.wiped })
	if len(destroyed) < least {
		c.fail("%s, although only %d machines have lost their data", loss, len(destroyed))
	}
}

// lastPromised returns the index up to which plan says that no acknowledged write is lost.
func lastPromised(plan api.RecoverPlan) uint64 {
	for _, line := range plan.MayLose {
		var index uint64
		if _, err := fmt.Sscanf(line, "Writes after index %d,", &index); err == nil {
			return index
		}
	}
	return plan.Last.Index
}

// makePlan writes a recovery plan to file. It follows the advice of a refusal to rescue queued writes, and accepts the loss of a
// log whose files have been deleted.
func (c *cluster) makePlan(file string) {
	args := append([]string{"recover", "plan", "--out", file}, c.planFlags...)
	c.note("tidalctl %s", strings.Join(args, " "))
	exit, output := c.tidalctl(args...)

	if rescues := queueRescue.FindAllString(output, -1); exit == exitcode.Refused && len(rescues) > 0 {
		for _, rescue := range rescues {
			c.mustRun(strings.Fields(rescue)...)
		}
		exit, output = c.tidalctl(args...)
	}

	hasDeletedLog := strings.Contains(strings.Join(strings.Fields(output), " "), "its files are missing")
	if exit == exitcode.Refused && hasDeletedLog {
		exit, output = c.tidalctl(append(args, "--override=newer_log")...)
	}
	if exit != exitcode.OK {
		c.fail("tidalctl %s exits with %d:\n%s", strings.Join(args, " "), exit, output)
	}
}

// queueRescue matches the command with which a refused plan advises copying a member's queue.
var queueRescue = regexp.MustCompile(`reconcile \S+ --with \S+`)

// recover makes a plan and applies it, as the output of the plan says.
func (c *cluster) recover(s kit.Judged) {
	c.requireDestroyed("the cluster is recovered", s.Quorum.Voters-s.Quorum.Needed+1)
	file := filepath.Join(c.dir, fmt.Sprintf("plan-%d.json", time.Since(c.began)))
	c.makePlan(file)
	text, err := os.ReadFile(file)
	var plan api.RecoverPlan
	if err == nil {
		err = json.Unmarshal(text, &plan)
	}
	if err != nil {
		c.fail("the plan cannot be read: %v", err)
	}
	for _, lost := range plan.GivesUp {
		if m := c.named(lost.Name); !m.gone && !m.wiped {
			c.fail("the recovery gives up %s, which has its data", m.name)
		}
		if strings.Contains(lost.Why, "stop it before you apply the plan") {
			c.note("stopping %s, as the plan says", lost.Name)
			c.kill(c.named(lost.Name))
		}
	}
	c.ledger.recovered(lastPromised(plan))
	c.ledger.survivorEnds = append(c.ledger.survivorEnds, plan.Last.Index)
	c.mustRun("recover", "apply", file, "--confirm="+plan.Survivor.Name)
}
