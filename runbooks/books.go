package runbooks

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// joinWithin is how long a page waits for a new member: most of it is the transfer of a snapshot.
const joinWithin = time.Hour

// withoutBundles says how a member is added to a cluster that "tidalctl init" has not made.
const withoutBundles = "In a cluster without bundles, put `TIDAL_SEED`, `TIDAL_ADVERTISE_GRPC` and `TIDAL_ADVERTISE_HTTP` into `/etc/tidal/tidald.env`, " +
	"for a non-voter also `TIDAL_NON_VOTER=true`, and start the service instead."

// Books returns the runbooks beside the drills.
func Books() []Runbook {
	changes := []Runbook{RollingRestart(), replaceLost(), growAndShrink(), addRegion(), moveAll(), recoverMajority(), restoreBackup(), turnOnTLS()}
	return append(changes, rotations()...)
}

// RollingRestart restarts the non-voters and then the followers, transfers leadership to a voter and restarts the former leader.
func RollingRestart() Runbook {
	return Runbook{
		Name: "rolling-restart",
		Goal: "Restart every member, one after the other, while clients write.",
		When: "After a change of the configuration, and for upgrades. A member with millions of items [warms its caches](../docs/reference/health.md#warming) for minutes; by hand, raise `--timeout` for that. In Kubernetes, use `kubectl -n tidal exec tidal-0 -- tidalctl wait --for=healthy && kubectl -n tidal rollout restart statefulset tidal`.",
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
			next := order[follower].Name
			steps = append(steps, Step{
				Name: "transfer leadership to " + next, Command: "tidalctl promote " + next + " --yes",
				Until: []string{"leader=" + next}, Within: 30 * time.Second,
			})
		}
		until := []string{fmt.Sprintf("member=%s:boot=%d", m.Name, *m.BootEpoch+1), "healthy"}
		if a.RestartWaits {
			until[0] = "member=" + m.Name + ":ready"
		}
		if a.Version != "" {
			until = slices.Insert(until, 1, fmt.Sprintf("member=%s:version=%s", m.Name, a.Version))
		}
		steps = append(steps, Step{Name: "restart " + m.Name, Command: a.Restart(m), Until: until, Writes: enough, Within: 2*time.Minute + a.Down})
	}
	return steps, nil
}

func replaceLost() Runbook {
	return Runbook{
		Name: "replace-a-lost-member",
		Goal: "Start a member again whose machine or disk is lost.",
		When: "If only its process has ended, start that again with its data. If the new member does not become a voter, `tidalctl why NAME` says what it waits for. A non-voter stays a non-voter.\n\n" +
			"For a machine at another address, first run `tidalctl bundle add NAME=HOST --move`. A member that was added after `init` " +
			"also needs `tidalctl join --seed URL` on its host. " + withoutBundles,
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
		Goal: "Grow from three members to five, of which two can fail, and back.",
		When: "Keep the number of voters odd: with one more, no further voter can fail. For more reads, [add non-voters](add-a-region-for-reads.md) instead. With sharded collections, a cluster can lose at most one member less than a shard has copies. By default there are 3 copies from five members on, so seven members can lose three only with `shards.copies: 4`.\n\n" + withoutBundles,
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
		Goal: "Serve reads in another region without slowing writes down.",
		When: "The new members are [non-voters](../docs/operate/non-voters.md): they have the data and forward writes, but no write waits for them, and they do not change how many voters can fail. " +
			"With two of them, the region keeps its reads during a restart. Every member must run a version that has non-voters.\n\n" +
			"Afterwards, give their addresses to the clients in that region, followed by that of a voter. To undo it, use `tidalctl members remove`. " + withoutBundles,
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
		Goal: "Move a cluster to other machines while clients write.",
		When: "The new members have new names. Give their addresses to clients before the last old member is removed; `tidalctl bundle` updates your own context. The successor of a non-voter joins with `--non-voter`.\n\n" + withoutBundles,
		Plan: func(s api.Status, a Args) (steps []Step, err error) {
			old := leaderLast(s)
			if len(a.New) < len(old) {
				return nil, fmt.Errorf("the cluster has %s, and needs a new name for each; it got %d", words.Quantity(float64(len(old)), "members"), len(a.New))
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
		Goal: "Continue with the members that are left after the data of a majority is lost.",
		When: "Only if the other members cannot be started: writes that are on their disks alone are lost. Make sure that their old processes stay off.\n\n" +
			"A shard of which no remaining member has a copy is rebuilt automatically if a log still reaches back to its beginning. " +
			"Otherwise it refuses writes with 503 `shard_unavailable` until it is reset, and keeps only the writes that the logs still have. " +
			"The plan names both kinds. If it names shards to reset, [restoring a backup](restore-a-backup.md) may lose less.\n\n" +
			"In a pod, which has no writable directory, keep the plan on your own machine: `kubectl -n tidal exec tidal-0 -- tidalctl recover plan --out - > plan.json`, " +
			"and then `kubectl -n tidal exec -i tidal-0 -- tidalctl recover apply - --confirm=NAME < plan.json`.\n\n" +
			"Every change feed expires, because the cluster begins a new history: its consumer has to read the data again.\n\n" +
			"The new members below have new names. A replacement under the name of a member that was given up also needs `--rejoin` (`TIDAL_REJOIN=true`). " +
			"Afterwards, run `tidalctl bundle remove NAME` for each member that was given up. " + withoutBundles,
		Plan: func(s api.Status, a Args) ([]Step, error) {
			m, found := firstOf(s, responding)
			if !found {
				return nil, fmt.Errorf("no member responds")
			}
			survivor := m.Name
			steps := []Step{
				{Name: "write a plan, which says what can be lost", Command: "tidalctl recover plan --out plan.json", Within: time.Minute},
				{Name: "apply it", Command: "tidalctl recover apply plan.json --confirm=" + survivor, Until: []string{"leader=" + survivor}, Within: time.Minute},
			}
			for i, ready := range api.ReadyCopies(s.Shards) {
				if n := s.Shards[i].Shard; ready == 0 {
					steps = append(steps, Step{
						Name:    fmt.Sprintf("if the plan names shards to reset, reset each of them, here shard %d; later, write its older items again", n),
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

func restoreBackup() Runbook {
	const store = "/backups/orders"
	return Runbook{
		Name: "restore-a-backup",
		Goal: "Begin a new cluster with a backup, or with the state at a moment before a mistake.",
		When: "Use it if the data of all members is lost, or a mistake has spoiled it. Later writes are lost. If only a shard has lost its copies, keep the cluster and run `tidald restore-shard NUMBER STORE` on the machine of a voter.\n\n" +
			"`tidalctl backup restore " + store + "@2026-12-25T14:02:59Z` checks that the store covers a moment, and prints the steps for it; it changes nothing. " +
			"The steps below restore the newest full backup. If `tidalctl backup follow` has copied the log, give every member the same target in `TIDAL_RESTORE` instead: " +
			"`" + store + "@latest` loses the least, and `" + store + "@2026-12-25T14:02:59Z` has no write after that moment. " +
			"[Restore](../docs/operate/restore.md) has the details, also for buckets and Kubernetes.\n\n" +
			"A member that has data ignores `TIDAL_RESTORE`. Move the data aside and do not delete it until the new cluster has been checked: it may have the only copy of the later writes. " +
			"The disk needs room for both. If you have chosen another data directory, move that one. If `/var/lib/tidal` is a mount point, move everything in it, hidden files included, to another disk.\n\n" +
			"The voters that `prod/tidal.yaml` lists begin the new cluster, and all others join it afterwards. If one of them has left, first run `tidalctl bundle remove NAME`. If version 0.4.0 has written the last bundles, run `tidalctl bundle write`. " +
			"For other hosts, [make a new directory with the same keys](../docs/operate/directory.md#new-hosts). " +
			"If that file has the setting `cluster_id`, remove it and run `tidalctl bundle write`, and give it the new id afterwards. " +
			"In a cluster without bundles, `systemctl start tidald` takes the place of `tidalctl start --new-cluster`.",
		Plan: func(s api.Status, a Args) ([]Step, error) {
			// Only the user of the service and root can read a store in a directory.
			onStore := func(verb string) string { return onHosts(s.Regions[:1], "sudo tidalctl backup "+verb) }
			steps := []Step{
				{Name: "see which backups and moments can be restored", Command: onStore("list " + store), Within: time.Minute},
				{Name: "read every file of the backups", Command: onStore("verify " + store), Within: joinWithin},
				{
					Name:    "stop the backup follower, if there is one, and any job that saves or prunes, here on " + s.Regions[0].Name,
					Command: onHosts(s.Regions[:1], "sudo systemctl stop tidal-backup-follow tidal-backup-save.timer tidal-backup-prune.timer"), Within: time.Minute,
				},
				{
					Name:    "stop every member, non-voters included, and move its data aside, before any member starts again",
					Command: onHosts(s.Regions, "'sudo systemctl stop tidald && sudo mv -T /var/lib/tidal /var/lib/tidal.before-$(date +%Y%m%dT%H%M%S)'"), Within: time.Minute,
				},
			}
			var nonVoters []Step
			var voters []api.Region
			for _, m := range s.Regions {
				if m.Role == api.RoleNonVoter { // They join the restored cluster.
					nonVoters = append(nonVoters, addNonVoter(s, a, m.Name))
					continue
				}
				voters = append(voters, m)
				steps = append(steps, Step{
					Name: "start " + m.Name + " from the backup", Command: a.Start(m.Name, "--restore "+store), Within: time.Minute,
				})
			}
			steps[len(steps)-1].Until, steps[len(steps)-1].Within = []string{"healthy"}, joinWithin // they wait for each other
			return append(append(steps, nonVoters...), Step{
				Name: "save the first backup of the new cluster, where the old one saved its own", Command: onStore("save " + store + " --override=other_cluster"), Within: joinWithin,
			}, Step{
				Name:    "remove the setting, so that a member with a new disk does not begin with the backup",
				Command: onHosts(voters, "sudo sed -i /^TIDAL_RESTORE=/d /etc/tidal/tidald.env"), Within: time.Minute,
			}, Step{
				Name: "start the backup follower again, and the timers that are enabled, and any other jobs that you use", Command: onHosts(s.Regions[:1], "sudo systemctl start tidal-backup-follow timers.target"), Within: time.Minute,
			}), nil
		},
	}
}

// onHosts returns a line for each member that runs a command on its host.
func onHosts(members []api.Region, command string) string {
	var lines []string
	for _, m := range members {
		lines = append(lines, "ssh "+hostOf(m)+" "+command)
	}
	return strings.Join(lines, "\n")
}

// add starts a new member and waits until it is a voter.
func add(s api.Status, a Args, name string) Step {
	return Step{
		Name:    "add " + name + ", with an empty disk",
		Command: a.Start(name, "--seed "+seed(s)), Until: []string{"member=" + name + ":voter", "healthy"}, Within: joinWithin,
	}
}

// addNonVoter starts a new non-voter and waits until it serves.
func addNonVoter(s api.Status, a Args, name string) Step {
	return Step{
		Name:    "add " + name + " as a non-voter, with an empty disk",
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
