package operator

import (
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// leastVoters is the number of voters to which a repair tops up the cluster.
const leastVoters = 3

// repair ends all faults, follows the advice until the cluster is healthy, and replaces the voters that it has lost.
func (x *crossing) repair() {
	if !x.faultless {
		x.tell("the faults are repaired")
	}
	x.endFaults()
	x.followAdvice()

	for range leastVoters {
		if votersIn(x.roster()) >= leastVoters {
			break
		}

		if r := x.runAndCheck(x.joinCommand(false, false))[0]; r.exit != exitcode.OK {
			x.fail("a healthy cluster does not admit a new member: %s", r)
		}
		x.followAdvice()
	}

	for _, m := range x.machines {
		m.wiped = false
	}
}

func (x *crossing) endFaults() {
	for _, m := range x.machines {
		x.reconnect(m)
		if m.gone {
			continue
		}

		x.makeRoom(m)
		x.correctKey(m)
		if m.skew != 0 {
			x.correctClock(m)
		}
		x.revive(m)
	}

	x.tidalctl("heal", "--all")
	x.isolated = ""
	for _, a := range x.agents {
		a.repair()
	}

	// A machine whose join was refused or interrupted joins now, with seeds in its flags.
	x.trackMembers()
	for _, m := range x.machines {
		if !m.gone && !x.members[m.name] {
			x.restart(m, func() {})
		}
	}
	if !x.faultless {
		pass(settleTime)
	}
}

// followAdvice returns when the cluster is healthy. It gives up the writes whose loss the advised commands announce.
func (x *crossing) followAdvice() {
	for range mostSteps {
		within(settleTime, 3*time.Second, func() bool { return x.status().Verdict.Healthy })
		x.trackMembers()
		s := x.status()
		if s.Verdict.Healthy {
			return
		}

		next := x.adviceOf(s)
		x.tell("advice: %s", next.Text)
		if next.Code == "keeps_failing" { // The history's own faults were the cause, and they have ended.
			x.awaitTrust(next)
			continue
		}

		stored := x.lastStored()
		x.obey(next, s)
		x.giveUpAnnouncedLosses(stored)
	}
	x.fail("the cluster is not healthy after %d steps", mostSteps)
}

// giveUpAnnouncedLosses permits the losses of the commands that have just run. stored is the last index that any store
// had before them.
func (x *crossing) giveUpAnnouncedLosses(stored uint64) {
	for _, last := range x.ledger.recoveries {
		x.tell("$ tidalctl recover apply  # keeps the log up to index %d", last)
		x.record.Succeeded["recover apply"]++
		x.recent = append(x.recent, tagRecovered)
		x.backups.past = append(x.backups.past, tagRecovered)
		x.rows.CutLog(last)
		x.giveUpLostErasures(max(last, stored))
	}
	x.ledger.recoveries = nil

	if x.ledger.shardsReset {
		x.tell("$ tidalctl shards reset")
		x.record.Succeeded["shards reset"]++
		x.recent = append(x.recent, tagShardReset)
		x.backups.past = append(x.backups.past, tagShardReset)
		x.rows.GiveUp(func(w expect.Write) bool { return w.Row.Collection == sharded && w.Row.Kind != expect.KindRule })
		x.ledger.shardsReset = false
	}
	x.giveUpLostOutboxes()
}

// giveUpLostOutboxes permits the loss of the ack=local writes whose member has lost its disk.
func (x *crossing) giveUpLostOutboxes() {
	for _, m := range x.machines {
		if m.wiped || m.gone && !m.removed {
			x.rows.GiveUp(func(w expect.Write) bool { return w.QueuedOn == m.name })
		}
	}
}
