package operator

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// action is a kind of Step. Either prepare or play is set.
type action struct {
	name   string
	weight int // its relative frequency
	// prepare returns the action's only command, or nil if there is nothing to run it on.
	prepare func(*crossing, *rand.Rand) *command
	// play performs an action that is not a single command.
	play func(*crossing, *rand.Rand)
	// needsAgents is set if the action applies only to a History with Policies.
	needsAgents bool
}

// actions returns everything that a history can contain. An action that runs a command has that command's name.
func actions() []action {
	return []action{
		{name: "join", weight: 3, prepare: (*crossing).join},
		{name: "members remove", weight: 3, prepare: (*crossing).removeMember},
		{name: "members demote", weight: 2, prepare: (*crossing).demote},
		{name: "members promote", weight: 2, prepare: (*crossing).promoteMember},
		{name: "members drain", weight: 3, prepare: (*crossing).drain},
		{name: "members undrain", weight: 1, prepare: (*crossing).undrain},
		{name: "a colleague's drain", weight: 2, play: (*crossing).crossColleaguesDrain},
		{name: "members restart", weight: 2, prepare: (*crossing).restartMember},
		{name: "members replace", weight: 1, prepare: (*crossing).replaceMember},
		{name: "leader transfer", weight: 1, prepare: transferWith("leader transfer")},
		{name: "promote", weight: 1, prepare: transferWith("promote")},
		{name: "rolling restart", weight: 2, prepare: (*crossing).rollingRestart},
		{name: "reseed", weight: 2, prepare: (*crossing).reseed},
		{name: "quarantine clear", weight: 1, prepare: (*crossing).clearQuarantine},
		{name: "reconcile", weight: 1, prepare: (*crossing).reconcile},
		{name: "verify", weight: 1, prepare: (*crossing).verify},
		{name: "upgrade finalize", weight: 1, prepare: always("upgrade finalize", "--yes")},
		{name: "partition", weight: 3, prepare: (*crossing).partition},
		{name: "heal", weight: 3, prepare: (*crossing).heal},

		{name: "collections create", weight: 2, prepare: (*crossing).createCollection},
		{name: "collections delete", weight: 3, prepare: (*crossing).deleteCollection},
		{name: "collections set", weight: 2, prepare: (*crossing).changeCollection},
		{name: "rules set", weight: 3, prepare: (*crossing).setRule},
		{name: "rules remove", weight: 2, prepare: (*crossing).removeRule},
		{name: "items set", weight: 1, prepare: (*crossing).setItem},
		{name: "items delete", weight: 2, prepare: (*crossing).deleteItems},
		{name: "users delete", weight: 6, prepare: (*crossing).deleteUser},
		{name: "import items", weight: 1, prepare: (*crossing).importItems},
		{name: "catalogue sync", weight: 4, prepare: (*crossing).syncCatalogue},
		{name: "import signals", weight: 1, prepare: (*crossing).importSignals},
		{name: "import embeddings", weight: 1, prepare: (*crossing).importEmbeddings},
		{name: "import export", weight: 1, prepare: (*crossing).importExport},

		{name: "feeds create", weight: 1, prepare: (*crossing).recreateFeed},
		{name: "feeds pause", weight: 1, prepare: pauseWith("feeds pause", true)},
		{name: "feeds resume", weight: 1, prepare: pauseWith("feeds resume", false)},
		{name: "feeds rewind", weight: 1, prepare: (*crossing).rewindFeed},
		{name: "feeds remove", weight: 1, prepare: (*crossing).removeFeed},
		{name: "feeds forward", weight: 2, play: func(x *crossing, _ *rand.Rand) { x.forwarder.toggle(x) }},
		{name: "copy", weight: 3, play: (*crossing).toggleCopy},
		{name: "consumer", weight: 2, play: func(x *crossing, _ *rand.Rand) { x.consumer.toggle(x) }},

		{name: "backup follow", weight: 1, play: (*crossing).toggleFollower},
		{name: "backup save", weight: 1, prepare: (*crossing).saveBackup},
		{name: "backup prune", weight: 1, prepare: (*crossing).pruneBackups},
		{name: "backup disable", weight: 1, prepare: (*crossing).disableBackups},
		{name: "backup restore", weight: 3, play: (*crossing).restoreCollection},
		{name: "restore check", weight: 1, play: func(x *crossing, r *rand.Rand) { x.checkRestore(oneOf(r, x.checkpoints...), x.pickStore(r)) }},
		{name: "cluster restore", weight: 1, play: (*crossing).restoreCluster},

		{name: "backup agent", weight: 8, play: (*crossing).harmServingAgent, needsAgents: true},
		{name: "backup enable", weight: 4, prepare: (*crossing).changePolicy, needsAgents: true},
		{name: "backup key rotation", weight: 1, play: (*crossing).rotateBackupKey, needsAgents: true},
		{name: "store loss", weight: 1, play: (*crossing).loseStore, needsAgents: true},

		{name: "recover apply", weight: 1, play: (*crossing).loseMajority},
		{name: "late deletion", weight: 1, play: (*crossing).loseMajorityAfterDeletion},
		{name: "shards reset", weight: 2, play: (*crossing).loseShard},
		{name: "new machines", weight: 1, play: (*crossing).replaceAllMachines},
		{name: "removal with a queue", weight: 2, play: (*crossing).removeWithQueue},
		{name: "repair", weight: 3, play: func(x *crossing, _ *rand.Rand) { x.checkpoint() }},

		// Grey failures are left out, because they need traffic that the ledger does not cover.
		{name: "process fault", weight: 2, play: faultOf(Killed, Killed, Paused, Moved, WrongClock, LongAbsence)},
		{name: "network fault", weight: 3, play: faultOf(Isolated, Isolated, Deaf, Mute, LinkCut, WrongKey)},
		{name: "disk fault", weight: 2, play: faultOf(DiskLost, Gone, DiskFull)},
	}
}

func actionNamed(name string) action {
	all := actions()
	i := slices.IndexFunc(all, func(a action) bool { return a.name == name })
	if i < 0 {
		panic(fmt.Sprintf("there is no action %q", name))
	}
	return all[i]
}

// always returns an action's prepare function for a fixed command line.
func always(name string, args ...string) func(*crossing, *rand.Rand) *command {
	return func(*crossing, *rand.Rand) *command { return newCommand(name, args...) }
}

// faultOf returns an action's play function that injects a fault of one of the given kinds into a member.
func faultOf(kinds ...Kind) func(*crossing, *rand.Rand) {
	return func(x *crossing, r *rand.Rand) { x.suffer(oneOf(r, kinds...), x.pickMember(r)) }
}

// suffer injects the same fault into each of the machines, and gives the cluster time to notice.
func (x *crossing) suffer(kind Kind, machines ...*machine) {
	x.faultless = false
	for _, m := range machines {
		if !m.gone {
			x.tell("fault on %s: %s", m.name, kind)
			x.inject(kind, m)
		}
	}
	x.tendAgents()
	x.giveUpLostOutboxes()
	x.settle()
}
