package runbooks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// faultFor is how long the faults of built-in drills last without --hold: longer than their steps, and never above 30 s, so that a
// drill that was killed does no harm for longer.
const faultFor = cutWithin + faultMargin

// cutWithin is how long the cluster has to cope with members that are cut off.
const cutWithin = 5 * time.Second

// enough writes of clients show that the cluster takes them.
const enough = 20

// Drills returns the built-in drills, in the order in which `drill run all` runs them.
func Drills() (all []Runbook) {
	for _, f := range Files() {
		b := f.Runbook()
		b.Runs, b.Fault = "tidalctl drill run "+f.Name, 0
		b.Plan = f.planWithSpare
		if c, cuts := partitions()[f.Name]; cuts {
			b.Fault = faultFor
			b.rounds = c.rounds
		}
		if f.Name == RollingRestart().Name { // It has a step for each member, with the operator's command.
			b.Plan = rollingRestart
		}
		all = append(all, b)
	}
	return all
}

// Files returns the Drills as files. That of rolling-restart is for the three members of a local cluster.
func Files() []File {
	file := func(name, goal string, steps ...Step) File {
		return File{Name: name, Goal: goal, Limits: Limits{Pause: DefaultPause}, Steps: steps}
	}
	cut := func(drill, goal, step string) File {
		return file(drill, goal, partitions()[drill].step(step))
	}
	restart := func(name, member string) Step {
		return Step{Name: name, Command: "tidalctl faults restart " + member, Until: []string{"member=" + member + ":ready", "healthy"}, Writes: enough, Within: 2 * time.Minute}
	}
	return []File{
		cut("leader-loss", "Show that a new leader accepts writes within 5s of the old one being cut off",
			"cut the leader off; another member leads"),
		cut("minority-cut", "Show that writes continue while the largest tolerable minority is cut off",
			"cut followers off; the leader stays"),
		cut("one-way-cut", "Show that a leader is replaced if it can send but not receive",
			"the leader receives nothing; another one leads"),
		cut("slow-link", "Show that a follower with a slow network does not delay the others",
			"slow a follower down; the leader stays"),
		file("reseed", "Show that a follower's data can be replaced while clients write",
			Step{Name: "replace the data of a follower", Command: "tidalctl reseed {follower} --confirm={follower}", Until: []string{"healthy"}, Writes: enough, Within: 5 * time.Minute}),
		file("rolling-restart", "Show that clients can write while every member is restarted",
			restart("restart a follower", "{follower}"),
			restart("restart the other follower", "{follower2}"),
			Step{Name: "transfer leadership", Command: "tidalctl promote {follower} --yes", Until: []string{"leader={follower}"}, Within: 30 * time.Second},
			restart("restart the former leader", "{leader}")),
	}
}

// SlowLeaderFile returns SlowLeader as a file.
func SlowLeaderFile() File {
	const handoverWithin = 15 * time.Second
	return File{
		Name: "slow-leader", Goal: "Show that a leader with a slow disk transfers leadership within 15s",
		Limits: Limits{Pause: handoverWithin}, // Until then, each write may take longer than the clients wait for it.
		Steps: []Step{
			{
				Name: "slow the leader's disk; another member leads", Command: "tidalctl faults slow-disk {leader} --for {duration}",
				Until: []string{"leader!={leader}"}, Within: handoverWithin,
			},
			{Name: "the new leader takes writes", Writes: 5 * enough, AnyRate: true, Within: 5 * time.Second},
		},
	}
}

// SlowLeader is the drill of a leader that is alive and works badly. It needs a local cluster, so `drill run all` leaves it out.
func SlowLeader() Runbook {
	f := SlowLeaderFile()
	b := f.Runbook()
	b.Runs = "tidalctl drill run slow-leader --local"
	b.Plan = f.planWithSpare
	return b
}

// planWithSpare is plan for a cluster that can lose a member. It refuses any other.
func (f File) planWithSpare(s api.Status, a Args) ([]Step, error) {
	if _, _, err := roster(s); err != nil {
		return nil, err
	}
	return f.plan(s, a)
}

// Restore is the drill of a backup. It needs a cluster that began with the backup, so `drill run all` leaves it out.
func Restore() Runbook {
	return Runbook{
		Name: "restore", Goal: "Show that the newest backup can be restored", Runs: "tidalctl drill run restore", Drill: true,
		Plan: func(s api.Status, a Args) ([]Step, error) {
			if s.RelayLogLen == nil || *s.RelayLogLen <= a.Index {
				return nil, fmt.Errorf("the cluster's last index is %s, but the backup's is %s", words.CountOf(s.RelayLogLen), words.Count(a.Index))
			}
			return []Step{{Name: "the state can be verified; clients write", Command: "tidalctl verify", Writes: enough, Within: 5 * time.Minute}}, nil
		},
	}
}

// Scale is the drill of a cluster that grows and shrinks. It needs two more members, so `drill run all` leaves it out.
func Scale() Runbook {
	return Runbook{
		Name: "scale-3-5-3", Goal: "Show that shards rebalance while two members join and two of the original three leave",
		Runs: "tidalctl drill run scale-3-5-3 --local", Drill: true, Sharded: true,
		Plan: func(s api.Status, a Args) (steps []Step, err error) {
			leader, followers, err := roster(s)
			if err != nil {
				return nil, err
			}
			for _, name := range a.New[:2] {
				step := add(s, a, name)
				step.Name, step.Writes, step.Within = "add "+name, enough, 2*time.Minute
				steps = append(steps, step)
			}
			for _, m := range []api.Region{followers[0], leader} {
				steps = append(steps, Step{
					Name: "remove " + m.Name, Command: fmt.Sprintf("tidalctl members remove %s --confirm=%[1]s --timeout 1m", m.Name),
					Until: []string{"member=" + m.Name + ":removed", "healthy"}, Writes: enough, Within: 2 * time.Minute,
				})
			}
			return append(steps, Step{Name: "all copies are equal", Command: "tidalctl verify --timeout 30s", Within: time.Minute}), nil
		},
	}
}

// Script is a drill of the operator's own: one command, during which clients write. It may cause any fault.
func Script(name, command string) Runbook {
	return Runbook{
		Name: name, Goal: "Run a command while clients write", Drill: true, Fault: anyFault, Limits: Limits{Pause: DefaultPause},
		Plan: func(api.Status, Args) ([]Step, error) {
			return []Step{{Name: "run the command", Command: command, Writes: enough, Within: 10 * time.Minute}}, nil
		},
	}
}

// roster returns the leader and the voters that follow it, and refuses a cluster in which no member can fail.
func roster(s api.Status) (leader api.Region, followers []api.Region, err error) {
	for _, m := range s.Regions {
		switch {
		case m.IsLeader:
			leader = m
		case m.Role == api.RoleVoter:
			followers = append(followers, m)
		}
	}
	copies, byCopies := s.LimitingCopies()
	switch {
	case leader.Name == "":
		return leader, nil, errors.New("the cluster has no leader")
	case s.Quorum.Spare < 1 && len(s.Drains) > 0:
		return leader, nil, errors.New(s.Drains[0].Text() + ", so the cluster cannot spare another member")
	case s.Quorum.Spare < 1 && byCopies:
		return leader, nil, fmt.Errorf("%s, and a drill needs 2: see shards.copies", words.ShardCopies(copies))
	case s.Quorum.Spare < 1 && s.Quorum.Voters >= 3:
		return leader, nil, fmt.Errorf("%d of %d voters are up, so the loss of another would stop writes: see tidalctl status", s.Quorum.Up, s.Quorum.Voters)
	case s.Quorum.Spare < 1:
		return leader, nil, fmt.Errorf("the cluster has %s, and a drill needs 3: the loss of one must not stop writes", words.Quantity(float64(s.Quorum.Voters), "voters"))
	}
	return leader, followers, nil
}

// leaderLast returns the members in the order of the harm that their failure does: the non-voters first, and the leader last.
func leaderLast(s api.Status) []api.Region {
	rank := func(m api.Region) int {
		switch {
		case m.IsLeader:
			return 2
		case m.Role == api.RoleNonVoter:
			return 0
		}
		return 1
	}
	list := slices.Clone(s.Regions)
	slices.SortStableFunc(list, func(a, b api.Region) int { return rank(a) - rank(b) })
	return list
}
