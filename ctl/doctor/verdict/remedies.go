package verdict

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

const (
	waitForLeader = "tidalctl wait --for=leader --timeout 2m"
	waitForHealth = "tidalctl wait --for=healthy --timeout 5m"
	planRecovery  = "tidalctl recover plan --out plan.json"
	showMember    = "tidalctl members show {member}"
	showEvidence  = "tidalctl quarantine show {member}"
	resetShard    = "tidalctl shards reset {value}"
	removeMember  = "tidalctl members remove {member}"
	restartMember = "tidalctl members restart {member}"
)

// with returns a finder for members that have all the given properties.
func with(all ...property) func(*situation) *found {
	return func(s *situation) *found { return among(s.members(all...)) }
}

// reason returns a finder that matches if any of the given cluster-wide health reasons is present.
func reason(codes ...string) func(*situation) *found {
	return func(s *situation) *found { return when(slices.ContainsFunc(codes, s.Health.Has), &found{}) }
}

// blockers returns the remedies for problems that must be resolved before any other repair makes sense.
func blockers() []Remedy {
	return []Remedy{
		{
			Code: "drill", Kind: Wait, Symptom: "A drill is partitioning members or delaying their messages.", Example: "TIME",
			Action: "This fault belongs to a drill and ends automatically in {value}", Lead: "To end it now:", Command: "tidalctl heal ID",
			find: drillFault, timed: true,
		},
		{
			Code: "other_cluster", Kind: Outside, Symptom: "Members with empty disks have created a second cluster (split brain).", Example: "ID",
			Action: "Keep {members} if restored on purpose, or else cluster_id: {value}", Lead: "Steps:",
			Command: "tidalctl explain other_cluster",
			find:    secondCluster,
		},
		{
			Code: "split_history", Kind: Outside, Symptom: "Members that a recovery gave up are running as a second cluster (split brain).",
			Action: "Two clusters accept writes, so choose one and stop the other", Lead: "Steps:", Command: "tidalctl explain split_history",
			find: splitHistory,
		},
		{
			Code: "restoring", Kind: Wait, Symptom: "One member is restoring a backup, or the other voters are fetching the restored data.", Within: 2 * time.Hour,
			Action: "{member} is {value}", Example: "restoring a backup", Lead: "To wait for it:", Command: "tidalctl wait --for=healthy --timeout 2h",
			find: restoring, timed: true,
		},
		{
			Code: "restorer_down", Kind: Outside, Symptom: "The member that restored a backup stopped before another voter had fetched the data.",
			Action: "Start tidald on {member}, which has the restored data", Lead: "If its disk is lost:", Command: "tidalctl explain restorer_down",
			Steps: []string{
				"if the member still has its disk: start tidald on it, and the restore continues",
				"otherwise: stop all members, empty their data directories, and restore again; the cluster has accepted no writes",
			},
			find: restorerDown,
		},
		{
			Code: "restore_unfinished", Kind: Outside, Symptom: "`hosts restore` has moved the data aside, and no member is restoring the backup.", Example: "ID",
			Action: "The restore {value} is unfinished. Rerun or abandon it", Lead: "To see it:", Command: "tidalctl hosts restore --abandon --dry-run",
			find: unfinishedRestore,
		},
		{
			Code: "volumes_lost", Kind: Outside, Symptom: "On Kubernetes, all members of a cluster that had data have started with empty volumes.",
			Action: "All volumes were lost. Restore a backup as another release", Lead: "Details:", Command: "tidalctl why {member}",
			find: lostVolumes,
		},
		{
			Code: "not_permitted", Kind: Outside, Symptom: "All members have empty disks, have found no existing cluster, and are not allowed to bootstrap one.",
			Action: "These disks are empty", Lead: "Restore or, for a new cluster, run on each host:",
			Command: "tidalctl start --new-cluster",
			find:    unpermittedCluster,
		},
		{
			Code: "loopback_address", Kind: Outside, Example: "ADDRESS",
			Symptom: "A new cluster cannot elect a leader, and one member has a loopback address although the others are on other hosts.",
			Action:  "Other machines cannot reach {member} at {value}", Lead: "Set the cluster up again:",
			Command: "tidalctl init --help",
			find:    loopbackBesideOthers,
		},
		{
			Code: "data_down", Kind: Outside, Symptom: "All reachable members have empty disks, and a member that may have the data is not responding.",
			Action: "These disks are empty. Start tidald on {members}", Lead: "If it has no data:", Command: "tidalctl backup restore --help",
			find: silentWithData,
		},
		{
			Code: "data_elsewhere", Kind: Outside, Symptom: "All reachable members have empty disks and are waiting for an existing cluster.",
			Action: "These disks are empty", Lead: "Ask a member with the data; if there is none, restore:",
			Command: "tidalctl --endpoint URL status",
			find:    awaitedCluster,
		},
		{
			Code: "no_seed", Kind: Run, Symptom: "A new member is waiting for a seed address.",
			Action: "{member} needs the address of a cluster to join", Lead: "On its host:", Command: "tidalctl join",
			find: func(s *situation) *found {
				return when(s.ClusterID == "" && len(s.Regions) == 1 && s.Regions[0].Role != api.RoleVoter, among(s.members()))
			},
		},
		{
			Code: "first_start", Kind: Outside, Symptom: "A new cluster is not initialized.",
			Action: "Bootstrapping needs all members. Start tidald on {members}", Lead: "Then:", Command: waitForLeader,
			find: func(s *situation) *found { return when(s.ClusterID == "", among(s.voters(silent))) },
		},
		{
			Code: "first_start_blocked", Kind: Outside, Symptom: "All members of a new cluster respond, but it is not initialized.",
			Action: "The cluster cannot bootstrap until you fix the cause", Lead: "To see it:", Command: "tidalctl why {member}",
			find: func(s *situation) *found {
				return when(s.ClusterID == "" && !s.starting() && len(s.members(refusesKey)) == 0, among(s.members()))
			},
		},
		{
			Code: "skipped_release", Kind: Outside, Symptom: "Some members were upgraded, but most voters run a version that is too old for them.", Example: "VERSION",
			Action: "{members} skipped {value}. Roll back, or stop all members and upgrade", Lead: "Steps:",
			Command: "tidalctl explain skipped_release",
			Steps: []string{
				"to roll back: restart each upgraded member with the version that it ran before; its data is intact",
				"to upgrade without downtime: roll back, and upgrade all members to " + ident.LastRelease + " first",
				"to upgrade now: run tidalctl backup save STORE, stop all members, and start them with the new version",
			},
			find: skippedRelease,
		},
		{
			Code: "majority_down", Kind: Outside, Symptom: "Quorum is lost and writes have stopped, because voters are not responding.",
			Action: "Restart {members}, or repair the network", Lead: "To begin:", Command: restartMember, IfGone: planRecovery,
			LaterLead: "If the data is gone:", Runbook: recoverMajority,
			find: silentMajority,
		},
		stuckSurvivorRemedy(),
		{
			Code: "majority_lost", Kind: Run, Runbook: recoverMajority, Symptom: "The data on a majority of the voters is missing or corrupt.",
			Action: "Data on {members} is missing or corrupt. Keep every disk as it is", Lead: "To recover:", Command: planRecovery,
			find: lostMajority,
		},
		{
			Code: "election", Kind: Wait, Symptom: "There is no leader, but enough voters can reach each other to elect one.", Within: 30 * time.Second,
			Action: "The voters will elect a leader automatically", Lead: "To wait for it:", Command: waitForLeader,
			find: func(s *situation) *found {
				possible := s.Quorum.Up >= s.Quorum.Needed && len(s.members(disconnected)) == 0
				return when(s.Health.Has(api.ReasonNoLeader) && possible && len(s.voters(local)) == 0, &found{})
			},
		},
	}
}

// stuckSurvivorRemedy returns the remedy that precedes a recovery while a member with data is stuck.
func stuckSurvivorRemedy() Remedy {
	return Remedy{
		Code: "stuck_before_recovery", Kind: Outside, Runbook: recoverMajority,
		Symptom: "A majority is down or has lost its data, and a member that still has the data is stuck.",
		Action:  "{member} is stuck. Repair its disk or restart it before a recovery", Lead: "Details:", Command: "tidalctl why {member}",
		find: func(s *situation) *found { return when(s.outvoted(silent, lost), among(s.members(stuckWithData))) },
	}
}

// repairs returns the remedies for problems on individual members that need an operator.
func repairs() []Remedy {
	return []Remedy{
		{
			Code: "too_old", Kind: Outside, Symptom: "The upgraded members refuse a member because its version is too old.", Example: "VERSION",
			Action: "Upgrade tidald on {members}: versions before {value} are refused", Lead: "Then:", Command: waitForHealth,
			find: withLastRelease(tooOld),
		},
		{
			Code: "tls_differs", Kind: Outside, Runbook: turnOnTLS, Example: "CAUSE",
			Symptom: "Only some members use TLS, or a certificate is expired, untrusted or issued for another host.",
			Action:  "TLS with {member} fails: {value}. Rotate certificates, or correct settings", Lead: "Details:", Command: "tidalctl why {member}",
			find: tlsDiffers,
		},
		{
			Code: "wrong_key", Kind: Outside, Symptom: "Members reject each other's peer key or certificate.",
			Action: "Fix the peer key or certificate on {members}; no restart is needed", Lead: "Details:",
			Command: "tidalctl why {member}",
			find:    wrongKey,
		},
		{
			Code: "old_version", Kind: Outside, Symptom: "A member is quarantined with `upgrade_required`.",
			Action: "{member} needs a newer tidald to continue", Lead: "To see the versions:", Command: "tidalctl version",
			find: with(endsWith(api.EndsWithUpgrade)),
		},
		{
			Code: "old_data", Kind: Run, Symptom: "A full disk still holds data from an earlier quarantine or restore.", Example: "SIZE",
			Action: "The full disk on {member} holds {value} of old data", Lead: "To remove it:", Command: "tidalctl quarantine clear {member}",
			find: keptData,
		},
		{
			Code: "freeing_space", Kind: Wait, Symptom: "A disk is full, and the leader is reclaiming space from deleted data.", Within: 5 * time.Minute,
			Action: "Deleted data is being removed, which may help {member}", Lead: "To wait for it:", Command: waitForHealth,
			find: func(s *situation) *found { return when(len(s.members(freesSpace)) > 0, among(s.members(full))) },
		},
		{
			Code: "no_room", Kind: Outside, Symptom: "A disk is full or does not have enough space for a snapshot.", Example: "SIZE",
			Action: "{member} needs {value} free disk space. Add space or delete data", Lead: "Details:", Command: showMember,
			find: lackOfRoom,
		},
		{
			Code: "disk_hangs", Kind: Outside, Symptom: "A member responds, but writes to its disk hang.",
			Action: "Repair the hung disk on {members}; no restart is needed", Lead: "Details:", Command: "tidalctl why {member}",
			find: with(because(api.ReasonDiskHangs)),
		},
		{
			Code: "disk_failed", Kind: Outside, Symptom: "A member is quarantined after a disk error.",
			Action: "Repair the disk on {members}; no restart is needed", Lead: "To see the error:", Command: showEvidence,
			find: failedDisks(endsWith(api.EndsWithReopen)),
		},
		{
			Code: "restarts_often", Kind: Outside, Symptom: "A member is running now, but has crashed repeatedly.", Example: "NUMBER",
			Action: "{member} has crashed {value} times. Look for the cause in its log", Lead: "When:", Command: "tidalctl events",
			find: crashLoop,
		},
		{
			Code: "keeps_failing", Kind: Outside, Symptom: "A member keeps stalling, or its links are flapping.", Example: "CAUSE",
			Action: "Check {members}: {value}", Lead: "Details:", Command: "tidalctl why {member}",
			find: relapsing,
		},
		{
			Code: "connections_full", Kind: Outside, Symptom: "A member has too many connections and is refusing new clients.",
			Action: "No connections are left on {members}. Limit client pool sizes", Lead: "Steps:", Command: "tidalctl explain connections_full",
			find: with(because(api.ReasonNoClients)),
		},
		{
			Code: "slow_member", Kind: Outside, Example: "slow to STAGE (TIME). Check its PARTS",
			Symptom: "A member is [slow or stuck](../reference/progress.md). If it is the leader, the advice is to run `tidalctl promote`.",
			Action:  "{member} is {value}", Lead: "Details:", Command: "tidalctl why {member}",
			find: slowMember,
		},
		{
			Code: "learner_links", Kind: Outside, Symptom: "A new member cannot reach all voters, so it is not promoted.", Example: "MEMBERS",
			Action: "Open the peer port between {member} and {value}", Lead: "It then becomes a voter. Details:", Command: "tidalctl why {member}",
			find: unlinkedLearner,
		},
		{
			Code: "cut_off", Kind: Outside, Symptom: "A member is running, but a network partition cuts it off from other members.",
			Action: "Repair the network to and from {members}", Lead: "To see the peer address:", Command: showMember,
			find: cutOff,
		},
		{
			Code: "slow_link", Kind: Outside, Symptom: "A link is slow, but no single member is the cause.", Example: "CAUSE",
			Action: "Check the network on {members}: {value}", Lead: "To see the peer address:", Command: showMember,
			find: slowLink,
		},
		{
			Code: "down_before_recovery", Kind: Outside, Runbook: recoverMajority, Symptom: "A majority has lost its data, and a member that may still have it is not responding.",
			Action: "Start tidald on {members}, which may have the newest data", Lead: "Only then:", Command: planRecovery, IfGone: planRecovery,
			find: func(s *situation) *found { return when(s.outvoted(lost), among(s.members(silent))) },
		},
		{
			Code: "shard_down", Kind: Outside, Symptom: "The members that hold a shard do not respond.", Example: "NUMBER",
			Action: "Start tidald on {members} to serve shard {value}", Lead: "To see the shards:",
			Command: "tidalctl shards", IfGone: resetShard,
			find: silentHolders,
		},
		{
			Code: "down", Kind: Outside, Runbook: replaceMember, Symptom: "Nothing is listening at a member's address (connection refused).",
			Action: "Start tidald on {members}", Lead: "To do that:", Command: restartMember, IfGone: removeMember,
			LaterLead: "Only if the machine is gone for good:",
			find:      func(s *situation) *found { return when(len(s.members(silent, not(stopped))) == 0, absentees(s)) },
		},
		{
			Code: "no_response", Kind: Outside, Runbook: replaceMember, Symptom: "A member is not responding: it is hung, or its machine or network is down.",
			Action: "Restart {members}, or repair the network", Lead: "To begin:", Command: restartMember, IfGone: removeMember,
			LaterLead: "If it is gone for good:",
			find:      absentees,
		},
		drainedRemedy(),
		remedyOf(doctor.Named("clock_skew"), "wrong_clock", with(because(api.ReasonClockSkew), not(silent))),
		{
			Code: "outbox_failed", Kind: Outside, Symptom: "A member is rejecting writes with `ack=local`.",
			Action: "The outbox on {member} has failed", Lead: "Repair its disk. Steps:", Command: "tidalctl explain outbox_failed",
			find: with(because(api.ReasonOutbox), not(lostFiles)),
		},
	}
}

// recoveries returns the remedies that apply once the machines are working: commands to run, and waits for
// automatic recovery.
func recoveries() []Remedy {
	return []Remedy{
		{
			Code: "restarting", Kind: Wait, Symptom: "A member went down less than a minute ago.", Within: restartTime,
			Action: "{members} just went down and may be restarting", Lead: "To wait for it:", Command: "tidalctl wait --for=healthy --timeout 2m",
			find: with(restarting), timed: true,
		},
		{
			Code: api.ReasonUnfinalized, Kind: Outside, Symptom: "An upgraded member cannot become ready, because the previous upgrade is still on hold.", Example: "VERSION",
			Action: "The upgrade to {value} was never finalized. Restart {members} with {value}", Lead: "Then:", Command: "tidalctl upgrade finalize",
			find: withLastRelease(because(api.ReasonUnfinalized)),
		},
		{
			Code: api.CauseForked, Kind: Outside, Symptom: "A leader was elected without acknowledged writes that an absent member has.",
			Action: "{member} has acknowledged writes that the leader lacks. Keep its data", Lead: "Steps:",
			Command: "tidalctl explain " + api.CauseForked,
			find:    with(isForked),
		},
		{
			Code: "no_sound_data", Kind: Outside, Symptom: "All members are quarantined.",
			Action: "No member has intact data, so manual recovery is needed", Lead: "To find a backup:", Command: "tidalctl backup list STORE",
			find: func(s *situation) *found {
				return when(len(s.members(not(because(api.ReasonQuarantined)))) == 0, among(s.members(not(endsWith("")))))
			},
		},
		{
			Code: "new_disk", Kind: Outside, Symptom: "A disk was rolled back, copied or left out of a recovery, or a running member's files were deleted or moved.",
			Action: "{member} cannot recover until you give it an empty data directory", Lead: "Steps:", Command: showEvidence,
			find: unusableDisks,
		},
		{
			Code: "former_disk", Kind: Outside, Symptom: "A member has come back with its old disk after an empty disk replaced it.",
			Action: "{member} is running on a disk that has been replaced", Lead: "Steps:",
			Command: "tidalctl explain former_disk",
			find:    with(because(api.ReasonFormerDisk)),
		},
		{
			Code: "needless_learner", Kind: Run, Symptom: "A voter has come back while a learner with the same name was replacing it.", Example: "ID",
			Action: "{member} is back, so member {value} cannot replace it", Lead: "To remove only that learner:", Command: removeMember + " --id {value}",
			find: needlessLearner,
		},
		{
			Code: "manual_reseed", Kind: Run, Symptom: "A member needs a reseed, but will not start one automatically.",
			Action: "{member} is waiting for an operator to start its reseed", Command: "tidalctl reseed {member}",
			find: with(endsWith(api.EndsWithManualReseed)),
		},
		{
			Code: "not_replaced", Kind: Run, Runbook: replaceMember, Symptom: "A member has been running with an empty disk for a minute without being admitted.",
			Action: "{member} has an empty disk and was not admitted", Lead: "To admit it:", Command: "tidalctl members replace {member}",
			find: with(empty, not(admissionSettles), not(beyondLeadersReach), func(s *situation, r api.Region) bool {
				return r.Reachable && r.AppliedIndex == nil && r.PromotionPending == nil && doctor.Uptime(r) >= restartTime && s.Quorum.Up >= s.Quorum.Needed
			}),
		},
		remedyOf(doctor.Named("unresolved"), "states_differ", with(because(api.ReasonUnresolved))),
		{
			Code: "shard_lost", Kind: Run, Symptom: "Every replica of a shard is lost.", Example: "NUMBER",
			Action: "Shard {value} is lost", Lead: "See if tidald restore-shard --dry-run finds a backup; if not:",
			Command: resetShard,
			find:    lostShard,
		},
		{
			Code: "shard_differs", Kind: Outside, Symptom: "A shard's replicas differ.",
			Action: "Choose which replica to replace", Command: "tidalctl explain shard_differs",
			find: reason(api.ReasonCopyDiffers),
		},
		{
			Code: "reseeding", Kind: Wait, Symptom: "A quarantined member is reseeding from another member.", Within: 5 * time.Minute,
			Action: "{member} is quarantined and is reseeding from another member", Lead: "Why:", Command: showEvidence,
			find: reseeding,
		},
		{
			Code: "catching_up", Kind: Wait, Symptom: "A member is starting, joining or catching up.", Within: 5 * time.Minute,
			Action: "{member} is {value}", Example: "catching up", Lead: "To wait for it:", Command: waitForHealth,
			find: catchingUp,
		},
		{
			Code: "warming", Kind: Wait, Symptom: "A member is warming its read caches after startup.", Within: api.MaxWarming,
			Action: "{member} is warming its caches; do not restart it", Lead: "To wait for it:",
			Command: "tidalctl wait --for=healthy --timeout 20m",
			find:    with(warming),
		},
		{
			Code: "copying_shards", Kind: Wait, Symptom: "Shards are under-replicated, and members are fetching or rebuilding the missing replicas.", Within: 5 * time.Minute,
			Action: "Missing shard replicas are rebuilt automatically", Lead: "To see the progress:", Command: "tidalctl shards",
			find: reason(api.ReasonFewCopies, api.ReasonNoCopy),
		},
		{
			Code: "settling", Kind: Wait, Symptom: "Members are connecting to each other, or leadership is being transferred.", Within: 30 * time.Second,
			Action: "The members are connecting to each other", Lead: "To wait for that:", Command: waitForHealth,
			find: reason(api.ReasonNoLeader, api.ReasonNoQuorum, api.ReasonPartitioned, api.ReasonLinkDown, api.ReasonDisagree),
		},
		{
			Code: "given_up", Kind: Outside, Runbook: recoverMajority, Symptom: "After a recovery, fewer than three voters are left.",
			Action: "Keep the old data, and add {members} again, empty and with --rejoin", Lead: "Then:", Command: "tidalctl wait --for=member={member}:voter",
			How: "tidald serve --seed {value} --rejoin", Example: "URL",
			find: givenUp,
		},
		{
			Code: "stuck_learner", Kind: Outside, Symptom: "A learner cannot become a voter.",
			Action: "{member} cannot become a voter at the moment", Lead: "To see the reason:", Command: "tidalctl why {member}",
			find: with(func(_ *situation, r api.Region) bool {
				return r.PromotionPending != nil && !doctor.PromotionProgresses(r.PromotionPending.Reason)
			}),
		},
	}
}

// upkeep returns the remedies for doctor checks that can fail while all members are working.
func upkeep() []Remedy {
	all := []Remedy{{
		Code: "requests_failed", Kind: Wait, Symptom: "Requests failed in the last few minutes, but are succeeding again.", Within: 5 * time.Minute,
		Action: "Requests are no longer failing", Lead: "To see what happened:", Command: "tidalctl events",
		find: pastFailures, timed: true,
	}}
	for _, s := range doctor.Symptoms() {
		if s.Action != "" && s.Reason == "" { // Symptoms with a health reason are covered by repairs and recoveries.
			all = append(all, remedyOf(s, s.Name, failing(s.Name)))
		}
	}
	return append(all, Remedy{
		Code: "other", Kind: Outside, Symptom: "Any other check fails.", Example: "NAME",
		Action: "The {value} check is failing", Lead: "To see it:", Command: "tidalctl doctor",
		find: func(s *situation) *found {
			if len(s.failed) == 0 {
				return nil
			}
			return &found{members: s.failed[0].Members, value: s.failed[0].Check}
		},
	})
}

// remedyOf returns the remedy that a symptom describes.
func remedyOf(s doctor.Symptom, code string, find func(*situation) *found) Remedy {
	r := Remedy{Code: code, Kind: Outside, Symptom: s.Title + ".", Action: s.Action, Lead: s.Lead, Command: s.Command, find: find}
	if s.Cures {
		r.Kind = Run
	}
	return r
}
