package api

import (
	"fmt"
	"slices"
	"strings"
)

// What a code is about.
const (
	AboutError      = "error"      // a request was refused, or failed
	AboutQuarantine = "quarantine" // a replica is closed, or serves nothing
	AboutRefusal    = "refusal"    // a member refuses connections from another one
	AboutStart      = "start"      // tidald does not start on a data directory
	AboutHealth     = "health"     // the status gives it as a reason for the cluster's health
	AboutWarning    = "warning"    // tidalctl doctor checks for it
)

// Explanation describes a code for an operator.
type Explanation struct {
	Code  string   `json:"code"`
	About []string `json:"about"` // error, quarantine, refusal, start, health
	Title string   `json:"title"`
	// Means is what happened, and what the member does about it.
	Means string `json:"means"`
	// Try is what an operator can do, one step a line; empty: the answer of the request says it.
	Try []string `json:"try"`
}

// Explanations returns the whole table: first the codes about the health of a cluster and the checks of doctor, then
// those about disks and identities, then every error code without its own row.
func Explanations() []Explanation {
	all := slices.Concat(healthExplanations(), diskExplanations())
	seen := map[string]bool{}
	for _, x := range all {
		seen[x.Code] = true
	}
	for _, c := range Codes() {
		if !seen[string(c.Code)] {
			all = append(all, explainCode(c))
		}
	}
	return all
}

// Remedies returns what an operator can do about a quarantine or a refusal of a member, one step a line.
func Remedies(code, member string) []string {
	all := diskExplanations()
	i := slices.IndexFunc(all, func(x Explanation) bool { return x.Code == code })
	if i < 0 {
		return nil
	}
	steps := slices.Clone(all[i].Try)
	for j, step := range steps {
		steps[j] = strings.ReplaceAll(step, "NAME", member)
	}
	return steps
}

func explainCode(c CodeSpec) Explanation {
	return Explanation{Code: string(c.Code), About: []string{AboutError}, Title: c.Title, Means: asError(c), Try: []string{}}
}

// asError says what a request that was refused with a code has changed.
func asError(c CodeSpec) string {
	effect := map[Effect]string{EffectNone: "Nothing was changed.", EffectApplied: "The change was made.", EffectUnknown: "It is unknown whether anything was changed."}[c.Effect]
	means := fmt.Sprintf("%s HTTP status %d, exit code %d.", effect, c.Status, c.Exit)
	if c.Retryable {
		means += " It is safe to try again."
	}
	return means
}

// healthExplanations explains the symptoms that doctor checks for, and the reasons of the health that have no check of their own.
func healthExplanations() []Explanation {
	const status, why = "tidalctl status", "tidalctl why NAME"
	rows := []Explanation{
		{"no_quorum", nil, "No majority of the voters responds", "Writes have stopped. They continue as soon as enough voters are started again.",
			[]string{status, "start tidald on the members that are down", "if their data is lost: tidalctl recover plan --out plan.json"}},
		{"member_empty", nil, "A voter responds with an empty disk", "It does not count until it has been replaced, which needs a leader.",
			[]string{why, "without a majority: tidalctl recover plan --out plan.json"}},
		{"former_disk", nil, "A member runs with a disk that has been replaced", "It once started without that disk, and joined anew. The member on the older disk was removed then, and can never take part again.",
			[]string{"stop tidald on that host", "put the newer data directory back if it still exists, and otherwise move the data directory away", "start tidald again; with a bundle: sudo tidalctl start"}},
		{"disk_hangs", nil, "A member responds, but its disk stores nothing", "It does not count until the disk works again.",
			[]string{"repair the disk or its network storage", "if that takes long, stop the member: tidalctl members remove NAME"}},
		{"link_down", nil, "Two voters have no working connection to each other", "Both respond, but neither can follow the other as the leader.",
			[]string{"tidalctl members show NAME", "repair the network between them, or the advertised peer address"}},
		{"member_partitioned", nil, "A member has no contact with the leader", "It responds to the member that collects the status, and gets no new data. Either the network between it and the leader is interrupted, or a drill does that.",
			[]string{"tidalctl faults list", "tidalctl members show NAME"}},
		{"outbox_failed", nil, "A member accepts no writes with ack=local", "Its disk has failed, or the file of its outbox is damaged. Other writes continue. The member reads the file again every few seconds.",
			[]string{"repair the disk; the member continues automatically", "if the file is damaged: move it out of the directory outbox, which gives up the writes after the damage"}},
	}
	for i := range rows {
		rows[i].About = []string{AboutHealth}
	}

	rows = append(symptomExplanations(), rows...)
	for i := range rows {
		if c, ok := Lookup(Code(rows[i].Code)); ok {
			rows[i].About = append(rows[i].About, AboutError)
			rows[i].Means += " As the error of a request: " + lowerFirst(asError(c))
		}
	}
	return rows
}

func lowerFirst(s string) string { return strings.ToLower(s[:1]) + s[1:] }

func diskExplanations() []Explanation {
	const (
		replace    = "tidalctl members replace NAME"
		recover    = "tidalctl recover plan --out plan.json"
		reseed     = "tidalctl reseed NAME"
		why        = "tidalctl why NAME"
		lookAtDisk = "tidald inspect DIR"
		// withoutMajority is the way on if too few sound members are left.
		withoutMajority = "if the voters that can still vote are not a majority: " + recover
		withKey         = "TIDALCTL_TOKEN_FILE=FILE tidalctl status"
		newDir          = "stop tidald on the member, move its data directory away, and start it again: it joins under a new id"
		rejoin          = "stop tidald on the member, move its data directory away, and start it again with --rejoin"
	)
	quarantine, refusal, start, failed := []string{AboutQuarantine}, []string{AboutRefusal}, []string{AboutStart}, []string{AboutError}
	quarantineOrRefusal, errorOrRefusal := []string{AboutQuarantine, AboutRefusal}, []string{AboutError, AboutRefusal}
	return []Explanation{
		{"amnesia", quarantineOrRefusal, "The disk is older than what the member has acknowledged",
			"Another member has a record of a later start, a later term or an acknowledged entry that this disk does not contain. The disk was restored from an old copy, or it has lost its latest writes. The member's votes no longer count, and its replica stays closed, also after a restart.",
			[]string{lookAtDisk, replace, newDir, withoutMajority}},
		{"votes_behind", quarantine, "The stored votes are older than the log",
			"The log contains a later term than the file with the votes, so a part of the directory was restored from an old copy. The replica stays closed, because it could vote twice in one term.",
			[]string{lookAtDisk, replace, newDir, withoutMajority}},
		{"duplicate_identity", quarantineOrRefusal, "Two processes use the identity of one member",
			"Both ran at the same time with the same id and incarnation, so one of them uses a copy of the other's data directory. Neither directory contains everything that was acknowledged from both, so both replicas are closed and stay closed, also after a restart.",
			[]string{"stop both processes, and the one with the copy permanently", replace, newDir}},
		{"former_history", quarantineOrRefusal, "The cluster was recovered without this disk",
			"The cluster had lost a majority of its voters, and was recovered from another disk. This disk was given up: the members refuse it, and its replica stays closed. Its data is not deleted.",
			[]string{lookAtDisk, rejoin}},
		{"other_history", refusal, "The cluster was recovered twice",
			"Two recoveries have continued the cluster from two different disks. Now there are two clusters with one cluster id, and each refuses the members of the other. You have to decide which one to keep.",
			[]string{"stop the members of the cluster that you give up", rejoin}},
		{"incarnation_changed", refusal, "The data directory is not the one with which the member joined",
			"The roster has this id with another incarnation, so the other members refuse it under this id.",
			[]string{"tidalctl events", replace, newDir}},
		{"unknown_member", refusal, "The roster does not contain the member",
			"A member whose roster is at least as new does not know the id that connects to it.", []string{"tidalctl members list"}},
		{"not_born", refusal, "The member does not belong to a cluster yet", "The other members try again until it does.", []string{"tidalctl status"}},
		{"removed", errorOrRefusal, "The member was removed from the cluster",
			"It has received the notice of its removal, closed its replica and ended its connections. It can only come back as a new member.",
			[]string{"tidalctl members list --removed", rejoin}},
		{"expired", refusal, "A learner was removed because it never connected", "It receives a notice and joins again automatically.", []string{"tidalctl members list"}},
		{string(CodeWrongCluster), errorOrRefusal, "The other side belongs to another cluster",
			"Requests and members contain the id of the cluster for which they are meant. Nothing was changed.", []string{"tidalctl members list"}},
		{string(CodeUnauthorized), failed, "The request has no valid API key",
			"The cluster has API keys, and the request has none, or one that the member does not know. The message says which. Nothing was changed.",
			[]string{withKey}},
		{string(CodeNotAllowed), failed, "The API key does not have the role that the request needs",
			"Each key has roles: read (data and the status), write (data), operate (changes of the cluster) and publish (events of a fleet). The message names the key, its roles and the one that is missing. Nothing was changed.",
			[]string{withKey, "or add the role to the line of the key in the file that auth.key_file names, on every member"}},
		{"copied_data_dir", start, "The data directory is a copy",
			"The file `member` records on which file it was written, and this is another file: the directory was copied. The original may be in use, and two members with one identity could both vote. tidald does not start. Nothing was changed.",
			[]string{"start tidald with the original directory", "if the directory was moved and the original is gone: tidald adopt --data-dir DIR", newDir}},
		{"corrupt_data_dir", start, "A file of the data directory is damaged or missing",
			"The file `member` contains the identity of the member, and `votes` its votes. Without either, it could vote twice in one term, so tidald does not start. A reseed does not help, because it does not restore votes. Nothing was changed.",
			[]string{lookAtDisk, replace, newDir}},
		{"lost_group", start, "The replica's data is missing",
			"According to the file `member`, the directory contains a replica, but the replica's log or state is missing. The disk has lost data that the member had acknowledged. tidald does not start. Nothing was changed.",
			[]string{lookAtDisk, replace, newDir}},
		{"foreign_data_dir", start, "The directory contains files that do not belong to a member",
			"A new member needs an empty or missing directory (`lost+found` is ignored). This one contains something else, such as a home directory or the data of another program. tidald does not start. Nothing was changed.",
			[]string{"name another directory with --data-dir or TIDAL_DATA_DIR", "if it is the right directory, move the other files away"}},
		{"locked", start, "Another process uses the data directory", "Only one process can use a directory at a time. The message names the process, if it is visible.", []string{"stop that process, or name another directory with --data-dir"}},
		{"log_corrupt", quarantine, "The log is damaged",
			"A damaged record precedes an intact one, or a segment is missing. The replica is closed and gets new data from another member automatically. (A last write that a crash has cut off is repaired at the start and does not count as damage.)",
			[]string{why, reseed, "tidald wal verify DIR"}},
		{"log_write", quarantine, "The log could not be written",
			"A write or a sync of the log has failed, so it is not known what is on the disk. The replica is closed. As soon as the disk works, the member verifies its log and continues. If entries are missing, it gets new data from another member.",
			[]string{"repair the disk; the member continues automatically", why, reseed}},
		{"state_error", quarantine, "The state could not be read or written", "The replica serves no reads. As soon as the disk works, the member verifies its state and continues. If the state is damaged, it gets new data from another member automatically.", []string{why, reseed}},
		{"no_room", quarantine, "The state was deleted to make room for a snapshot",
			"Other members have all of it. The replica keeps its log, votes, serves no reads, and gets the snapshot automatically.", []string{why}},
		{"committed_missing", quarantine, "Committed entries are missing from the log",
			"The log ends before the entries that the state contains. The replica is closed and gets new data from another member automatically.", []string{why, reseed, withoutMajority}},
		{"divergent", quarantine, "The state differs from that of the majority",
			"At the same index, a majority of the voters has another digest of the state. The replica serves no reads and gets new data from another member automatically.", []string{why, reseed}},
		{"upgrade_required", quarantineOrRefusal, "The log contains a record that this version does not support", "The data is intact. The replica continues as soon as a newer version runs.",
			[]string{"tidalctl version", "install the newest version of the other members, and restart tidald"}},
		{"assertion", quarantine, "The replica has found an error in itself", "An internal check has failed, which is a bug in tidald. The replica is closed, and its data is kept.",
			[]string{"tidalctl events NAME", replace, newDir}},
		{string(CodePlanStale), failed, "The cluster has changed since the plan was made", "The survivor has new entries, is another member, or was recovered already. Nothing was changed.", []string{recover}},
		{string(CodeStillAnswers), failed, "A member that the plan gives up still responds", "It is not lost. Nothing was changed.", []string{recover, "if it shall be given up, stop it permanently"}},
		{string(CodeHasLeader), failed, "The cluster has a leader and needs no recovery", "A recovery gives up members and can lose writes. While there is a leader, members can be removed and replaced without a loss. Nothing was changed.", []string{"tidalctl members remove NAME", replace}},
	}
}
