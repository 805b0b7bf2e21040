package runbooks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// joinWithin is how long a page waits for a new member: most of it is the transfer of a snapshot.
const joinWithin = time.Hour

// withoutInit says how a member is added to a cluster that "tidalctl init" has not made.
const withoutInit = "If the cluster was set up without `tidalctl init`, set `TIDAL_SEED`, `TIDAL_ADVERTISE_GRPC` and `TIDAL_ADVERTISE_HTTP` in the new member's `/etc/tidal/tidald.env` " +
	"and start the service instead. For a non-voter, also set `TIDAL_NON_VOTER=true`."

// Books returns the runbooks beside the drills.
func Books() []Runbook {
	changes := []Runbook{RollingRestart(), replaceLost(), growAndShrink(), addRegion(), moveAll(), recoverMajority(), restoreBackup(), turnOnTLS()}
	return append(changes, rotations()...)
}

// RollingRestart restarts the non-voters and then the followers, transfers leadership to a voter and restarts the former leader.
// Like every run, it ends with StepLeaderBack.
func RollingRestart() Runbook {
	return Runbook{
		Name: "rolling-restart",
		Goal: "Restart the members one at a time, without downtime.",
		When: "Use a rolling restart to apply a configuration change or an upgrade. A member with millions of items takes minutes to [warm its caches](../docs/reference/health.md#warming), so raise `--timeout` accordingly if you follow the manual steps.\n\n" +
			"`tidalctl rolling restart` drains each member first, so that it takes turns with other operators. If you work by hand, run `tidalctl members drain NAME --yes` before each restart to get the same protection.\n\n" +
			"The last step returns leadership to the original leader, because a distant leader slows down every write. If you work by hand, note the leader in `tidalctl status` before you begin, and run the last step even if you stop early.\n\n" +
			"In Kubernetes, use `kubectl -n tidal exec tidal-0 -- tidalctl wait --for=healthy && kubectl -n tidal rollout restart statefulset tidal`. Kubernetes does not move leadership back, so run the last step yourself once the rollout has finished.",
		Runs: "tidalctl rolling restart",
		Plan: rollingRestart,
	}
}

func rollingRestart(s api.Status, a Args) ([]Step, error) {
	var steps []Step
	order := leaderLast(s)
	successor := doctor.Successor(&s)
	follower := slices.IndexFunc(order, func(m api.Region) bool { return m.Name == successor })
	if follower < 0 { // The restart begins only once the cluster is healthy.
		follower = slices.IndexFunc(order, func(m api.Region) bool { return m.Role == api.RoleVoter && !m.IsLeader })
	}
	for _, m := range order {
		if m.BootEpoch == nil {
			return nil, fmt.Errorf("%s does not respond", m.Name)
		}
		if err := errors.Join(plainText(m.Name), plainText(hostOf(m))); err != nil {
			return nil, err
		}
		if a.Only != nil && !slices.Contains(a.Only, m.Name) {
			continue
		}
		if m.IsLeader && follower >= 0 {
			steps = append(steps, transferAway(m.Name, order[follower].Name))
		}
		until := []string{fmt.Sprintf("member=%s:boot=%d", m.Name, *m.BootEpoch+1), "healthy"}
		if a.RestartWaits {
			until[0] = "member=" + m.Name + ":ready"
		}
		if a.Version != "" {
			until = slices.Insert(until, 1, fmt.Sprintf("member=%s:version=%s", m.Name, a.Version))
		}
		steps = append(steps, Step{Name: "restart " + m.Name, Command: a.Restart(m), Until: until, Writes: enough, Within: restartWithin + a.Down, Stops: m.Name})
	}
	return steps, nil
}

func replaceLost() Runbook {
	return Runbook{
		Name: "replace-a-lost-member",
		Goal: "Replace a failed node whose machine or disk is lost.",
		When: "If only the process has exited, restart it with its existing data instead. If the replacement does not become a voter, `tidalctl why NAME` shows what it is waiting for. The replacement for a non-voter remains a non-voter.\n\n" +
			"If the new machine has a different address, [record that address](../docs/reference/membership.md#changing-a-members-address) first.\n\n" + withoutInit,
		Plan: func(s api.Status, a Args) ([]Step, error) {
			m, found := firstOf(s, func(m api.Region) bool { return !m.Reachable })
			if !found {
				return nil, fmt.Errorf("all members respond")
			}
			step := addLike(m, s, a, m.Name)
			step.Name, step.Until = "start "+m.Name+" on the new machine", []string{"healthy"}
			return []Step{step}, nil
		},
	}
}

func growAndShrink() Runbook {
	return Runbook{
		Name: "grow-and-shrink",
		Goal: "Scale out from three members to five, so that the cluster tolerates two failures, and then scale back in.",
		When: "Keep the number of voters odd: four voters tolerate no more failures than three. To add read capacity, [add non-voters (read replicas)](add-a-region-for-reads.md) instead.\n\nWith sharded collections, the replication factor also limits fault tolerance: a shard with three replicas survives the loss of two members. The replication factor defaults to 3 in clusters of five or more members, so a seven-member cluster can lose three members only with `shards.copies: 4`.\n\n" + withoutInit,
		Plan: func(s api.Status, a Args) (steps []Step, err error) {
			for _, name := range a.New[:2] {
				steps = append(steps, add(s, a, name))
			}
			for _, name := range a.New[:2] {
				steps = append(steps, remove(a, name)...)
			}
			return steps, nil
		},
	}
}

func addRegion() Runbook {
	return Runbook{
		Name: "add-a-region-for-reads",
		Goal: "Add read replicas in another region, to serve local reads without increasing write latency.",
		When: "The new members are [non-voters](../docs/operate/non-voters.md). They replicate the data and forward writes to the leader, but writes never wait for them, and they do not change how many voters can fail. " +
			"Add two, so that the region can still serve reads while one restarts. Every member must run a version that supports non-voters.\n\n" +
			"Afterwards, configure the clients in that region with the new members' addresses, followed by a voter's address as a fallback. To undo the change, use `tidalctl members remove`.\n\n" + withoutInit,
		Plan: func(s api.Status, a Args) (steps []Step, err error) {
			for _, name := range a.New[:2] {
				steps = append(steps, addNonVoter(s, a, name))
			}
			return append(steps, Step{Name: "check that they have the same data as the voters", Command: "tidalctl verify", Until: []string{"healthy"}, Within: 5 * time.Minute}), nil
		},
	}
}

func moveAll() Runbook {
	return Runbook{
		Name: "move-to-other-machines",
		Goal: "Migrate a cluster to new machines without downtime, replacing one member at a time.",
		When: "The new members get new names. Give clients their addresses before you remove the last old member; `tidalctl` updates your own context for you. To replace a non-voter, join its replacement with `--non-voter`.\n\n" + withoutInit,
		Plan: func(s api.Status, a Args) (steps []Step, err error) {
			old := leaderLast(s)
			if len(a.New) < len(old) {
				return nil, fmt.Errorf("the cluster has %s and needs a new name for each, but got %d", words.Quantity(float64(len(old)), "members"), len(a.New))
			}
			for i, m := range old {
				// The seed is a member that stays until the next one is there.
				steps = append(steps, addLike(m, api.Status{Regions: old[i:]}, a, a.New[i]))
				steps = append(steps, remove(a, m.Name)...)
			}
			return steps, nil
		},
	}
}

func recoverMajority() Runbook {
	return Runbook{
		Name: "recover-a-lost-majority",
		Goal: "Recover from permanent quorum loss by continuing with the surviving members.",
		When: "Use this disaster recovery procedure only if a majority of the voters cannot be started with their data, because any writes that exist only on their disks will be lost. Make sure that their old processes stay stopped.\n\n" +
			"If no surviving member has a replica of a shard, the shard is rebuilt automatically, provided that a member's log still goes back to the shard's creation. " +
			"Otherwise, the shard rejects writes with 503 `shard_unavailable` until you [restore it](../docs/operate/shards.md#restore-the-shard) or reset it. A reset keeps only the writes that are still in the logs. " +
			"The recovery plan lists both kinds of shard. If it lists any to reset and you have a backup, try to restore them first.\n\n" +
			"Before you make the plan, start every member that still has its disk, even if its state is corrupt. " +
			"The plan then [keeps the writes in its log](../docs/reference/disks.md#recovering-with-a-corrupt-state). " +
			"If the plan gives that member up, stop it before you apply the plan.\n\n" +
			"The plan also reads the cluster's backup stores, so that [deleted users stay deleted](../docs/operate/recovery.md#what-the-plan-takes-from-backup-stores). " +
			"If it names a store that it could not read, make it again with `--store` or `--identity`, or on a machine that has the store. " +
			"You only have to repeat a deletion that reached no surviving member and none of the stores that the plan has read.\n\n" +
			"A Kubernetes pod has no writable directory for the plan, so keep it on your own machine. Run `kubectl -n tidal exec tidal-0 -- tidalctl recover plan --out - > plan.json`, " +
			"and then `kubectl -n tidal exec -i tidal-0 -- tidalctl recover apply - --confirm=NAME < plan.json`.\n\n" +
			"Recovery starts a new log history, so every change feed expires and its consumer has to read all the data again.\n\n" +
			"The steps below add replacements under new names. To reuse a lost member's name, also pass `--rejoin` (`TIDAL_REJOIN=true`).\n\n" + withoutInit,
		Plan: func(s api.Status, a Args) ([]Step, error) {
			m, found := firstOf(s, responding)
			if !found {
				return nil, fmt.Errorf("no member responds")
			}
			survivor := m.Name
			steps := []Step{
				{Name: "write a recovery plan, which shows what may be lost", Command: "tidalctl recover plan --out plan.json", Within: time.Minute},
				{Name: "apply it", Command: "tidalctl recover apply plan.json --confirm=" + survivor, Until: []string{"leader=" + survivor}, Within: time.Minute},
			}
			for i, ready := range api.ReadyCopies(s.Shards) {
				if n := s.Shards[i].Shard; ready == 0 {
					steps = append(steps, Step{
						Name:    fmt.Sprintf("if the plan names shards to reset, reset each one (shard %d in this example), and re-import its older items later", n),
						Command: fmt.Sprintf("tidalctl shards reset %d --confirm=%[1]d", n), Within: time.Minute,
					})
				}
			}
			for _, name := range a.New[:2] {
				steps = append(steps, add(s, a, name))
			}
			return steps, nil
		},
	}
}

// add starts a new member and waits until it is a voter.
func add(s api.Status, a Args, name string) Step {
	return Step{
		Name:    "add " + name + ", starting from an empty disk",
		Command: a.Start(name, "--seed "+seed(s)), Until: []string{"member=" + name + ":voter", "healthy"}, Within: joinWithin,
	}
}

// addNonVoter starts a new non-voter and waits until it serves.
func addNonVoter(s api.Status, a Args, name string) Step {
	return Step{
		Name:    "add " + name + " as a non-voter, starting from an empty disk",
		Command: a.Start(name, "--seed "+seed(s)+" --non-voter"), Until: []string{"member=" + name + ":" + nonVoter, "member=" + name + ":ready"}, Within: joinWithin,
	}
}

// addLike starts a new member that is to have the role of old.
func addLike(old api.Region, s api.Status, a Args, name string) Step {
	if old.Role == api.RoleNonVoter {
		return addNonVoter(s, a, name)
	}
	return add(s, a, name)
}

// remove removes a member and then ends its process.
func remove(a Args, name string) []Step {
	return []Step{{
		Name: "remove " + name, Command: "tidalctl members remove " + name + " --confirm=" + name,
		Until: []string{"member=" + name + ":removed", "healthy"}, Within: time.Minute,
	}, {
		Name: "stop " + name, Command: a.Stop(name), Within: time.Minute,
	}}
}

// seed is the URL of a member that responds.
func seed(s api.Status) string {
	m, found := firstOf(s, responding)
	if !found {
		m = s.Regions[0]
	}
	if m.Upkeep != nil && m.Upkeep.CertificateExpiresAt != nil {
		return "https://" + m.HTTPAddr
	}
	return "http://" + m.HTTPAddr
}

func responding(m api.Region) bool { return m.Reachable }

// firstOf returns the first member that fits. It returns a non-voter only if no other member fits.
func firstOf(s api.Status, fits func(api.Region) bool) (m api.Region, found bool) {
	for _, r := range s.Regions {
		switch {
		case !fits(r):
		case r.Role != api.RoleNonVoter:
			return r, true
		case !found:
			m, found = r, true
		}
	}
	return m, found
}
