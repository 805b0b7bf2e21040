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
		{"no_quorum", nil, "Too few voters respond to form a quorum", "Writes have stopped. They resume as soon as a majority of the voters is running again.",
			[]string{status, "start tidald on the members that are down", "if their data is lost: tidalctl recover plan --out plan.json"}},
		{"member_empty", nil, "A voter responds with an empty disk", "It does not count towards the quorum until it has been replaced, which requires a leader.",
			[]string{why, "if its data directory was only moved or is not mounted: stop tidald, put the directory back, and start tidald again", "without a majority: tidalctl recover plan --out plan.json"}},
		{"former_disk", nil, "A member is running on a disk that has been replaced", "At some point the member started without this disk and joined as a new member. That removed the identity stored on the old disk, which can never rejoin.",
			[]string{"stop tidald on that host", "put the newer data directory back if it still exists, and otherwise move the data directory away", "start tidald again; with a bundle: sudo tidalctl start"}},
		{"disk_hangs", nil, "A member responds, but writes to its disk hang", "It does not count towards the quorum until the disk works again.",
			[]string{"repair the disk or its network storage", "if that takes long, stop the member: tidalctl members remove NAME"}},
		{"link_down", nil, "Two voters have no working connection to each other", "Both respond, but neither can follow the other as the leader.",
			[]string{"tidalctl members show NAME", "repair the network between them, or the advertised peer address"}},
		{"member_partitioned", nil, "A member has no contact with the leader", "It responds to the member that collected the status, but receives no new data. The cause is either a network partition between it and the leader, or a fault injected by a drill.",
			[]string{"tidalctl faults list", "tidalctl members show NAME"}},
		{"outbox_failed", nil, "A member cannot accept writes with ack=local", "Its disk has failed, or its outbox file is corrupt. Other writes continue. The member retries the file every few seconds. If its data directory was deleted or moved, see lost_group instead.",
			[]string{"repair the disk; the member continues automatically", "if the file is corrupt: move it out of the outbox directory, which discards the writes after the corruption, and keep the member running until its outbox works again"}},
	}
	for i := range rows {
		rows[i].About = []string{AboutHealth}
	}

	rows = append(symptomExplanations(), rows...)
	for i := range rows {
		if c, ok := Lookup(Code(rows[i].Code)); ok {
			rows[i].About = append(rows[i].About, AboutError)
			rows[i].Means += " When a request fails with this code: " + lowerFirst(asError(c))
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
		{"amnesia", quarantineOrRefusal, "The disk has lost data that the member acknowledged",
			"Another member has a record of a later start, a later term or an acknowledged entry that this disk does not contain. The disk was restored from an old copy, or it has lost its latest writes. The member's votes no longer count, and its replica stays closed, even after a restart.",
			[]string{lookAtDisk, replace, newDir, withoutMajority}},
		{"votes_behind", quarantine, "The stored votes are older than the log",
			"The log contains a later term than the votes file, so part of the directory was restored from an old copy. The replica stays closed, because it could vote twice in one term.",
			[]string{lookAtDisk, replace, newDir, withoutMajority}},
		{"duplicate_identity", quarantineOrRefusal, "Two processes are using the same member identity",
			"Both ran at the same time with the same id and incarnation, so one of them uses a copy of the other's data directory. Neither directory contains everything that the two acknowledged, so both replicas stay closed, even after a restart.",
			[]string{"stop both processes, and never restart the one that uses the copy", replace, newDir}},
		{"former_history", quarantineOrRefusal, "The cluster was recovered without this disk",
			"The cluster lost its quorum and was recovered from another disk. The recovery removed this member, so the others reject it and its replica stays closed. Its data is not deleted.",
			[]string{lookAtDisk, rejoin}},
		{CauseForked, quarantine, "The cluster went on without writes that this member has",
			"While this member was away, a voter whose disk had lost acknowledged writes helped to elect a leader without them, for example after it was restored from an image. This disk may have the only copy of those writes, and lacks the ones made since. The two logs cannot be merged, so the replica stays closed until you choose one.",
			[]string{
				lookAtDisk,
				"copy this member's data directory before you change anything",
				"to keep this member's writes: stop all other members, and run " + recover,
				"to keep the writes made since: " + newDir,
				withoutMajority,
			}},
		{"other_history", refusal, "The cluster was recovered twice",
			"The cluster was recovered separately from two different disks. There are now two clusters with the same cluster id, and each rejects the other's members. You have to decide which one to keep.",
			[]string{"stop the members of the cluster that you are not keeping", rejoin}},
		{"incarnation_changed", refusal, "The member joined with a different data directory",
			"The roster lists a different incarnation for this member id, so the other members reject its connections.",
			[]string{"tidalctl events", replace, newDir}},
		{"unknown_member", refusal, "The roster does not contain the member",
			"The member connected to a peer whose roster is at least as new as its own, and that roster does not list its id.", []string{"tidalctl members list"}},
		{"not_born", refusal, "The member does not belong to a cluster yet", "The other members try again until it does.", []string{"tidalctl status"}},
		{"removed", errorOrRefusal, "The member was removed from the cluster",
			"It has received its removal notice and closed its replica and its connections. It can only come back as a new member.",
			[]string{"tidalctl members list --removed", rejoin}},
		{"expired", refusal, "A learner was removed because it never connected", "It receives a notice and joins again automatically.", []string{"tidalctl members list"}},
		{string(CodeWrongCluster), errorOrRefusal, "The other side belongs to another cluster",
			"Requests and peer connections carry the id of the cluster that they are meant for, and this one did not match. Nothing was changed.", []string{"tidalctl members list"}},
		{string(CodeUnauthorized), failed, "The request has no valid API key",
			"The cluster requires an API key, and the request's key is either missing or unknown to the member. The error message tells you which. Nothing was changed.",
			[]string{withKey}},
		{string(CodeNotAllowed), failed, "The API key is not allowed to make this request",
			"Each key has roles, such as read (data and status), write (data), operate (cluster changes) and publish (fleet events). The error message shows the key, its roles and the missing role, or the collections that it is limited to. Nothing was changed.",
			[]string{withKey, "or, on every member, add the role to the key's line in the key file (auth.key_file)"}},
		{"copied_data_dir", start, "The data directory is a copy",
			"The `member` file records its own inode, and that no longer matches, so the directory was copied. The original may still be in use, and two members with the same identity could both vote. tidald does not start. Nothing was changed.",
			[]string{"start tidald with the original directory", "if the directory was moved and the original is gone: tidald adopt --data-dir DIR", newDir}},
		{"corrupt_data_dir", start, "A file in the data directory is corrupt or missing",
			"The `member` file holds the member's identity, and the `votes` file holds its votes. If either is lost, the member could vote twice in one term, so tidald does not start. A reseed does not help, because it does not restore votes. Nothing was changed.",
			[]string{lookAtDisk, replace, newDir, withoutMajority + " --inspection FILE, where FILE is the output of tidald inspect -o json DIR"}},
		{CauseLostGroup, []string{AboutQuarantine, AboutStart}, "The replica's data is missing",
			"The replica's log or state was deleted or moved, or is on a disk that is no longer mounted. A running member stops voting and serving, and a reseed cannot help it. Its queued ack=local writes last only as long as its process. A stopped member does not start if the rest of its directory is still there.",
			[]string{"if the data was only moved: move it back, and restart tidald", lookAtDisk, replace, newDir, withoutMajority}},
		{"foreign_data_dir", start, "The directory contains files that do not belong to a member",
			"A new member needs an empty or missing directory (`lost+found` is ignored). This one contains something else, such as a home directory or the data of another program. tidald does not start. Nothing was changed.",
			[]string{"choose another directory with --data-dir or TIDAL_DATA_DIR", "if it is the right directory, move the other files away"}},
		{"locked", start, "Another process is using the data directory", "Only one process can use a directory at a time. The error message includes the process id, if it is visible.", []string{"stop that process, or choose another directory with --data-dir"}},
		{"log_corrupt", quarantine, "The log is corrupt",
			"A record that was written completely is corrupt, or a segment is missing. The replica is closed and is automatically reseeded from another member. (A final write that was torn by a crash is repaired at startup and does not count as corruption.)",
			[]string{why, reseed, "tidald wal verify DIR"}},
		{"log_write", quarantine, "The log could not be written",
			"Writing or syncing the log failed, so its contents on disk are unknown. The replica is closed. As soon as the disk works, the member verifies its log and continues. If entries are missing, it is reseeded from another member. If the write failed because the files were deleted or moved, the member cannot recover automatically, and the status shows the cause lost_group.",
			[]string{why, "if the disk has failed: repair it; the member continues automatically", "if the files are gone: tidalctl explain lost_group", reseed}},
		{"state_error", quarantine, "The state could not be read or written", "The replica serves no reads. As soon as the disk works, the member verifies its state and continues. If the state is corrupt, it is automatically reseeded from another member.", []string{why, reseed}},
		{"no_room", quarantine, "The state was deleted to free disk space for a snapshot",
			"No data is lost, because other members have all of it. The replica keeps its log and still votes, but serves no reads. It fetches the snapshot automatically.", []string{why}},
		{"committed_missing", quarantine, "Committed entries are missing from the log",
			"The state includes entries beyond the end of the log. The replica is closed and is automatically reseeded from another member.", []string{why, reseed, withoutMajority}},
		{"divergent", quarantine, "The state has diverged from the majority's",
			"A majority of the voters reported a different state digest at the same index. The replica serves no reads and is automatically reseeded from another member.", []string{why, reseed}},
		{"upgrade_required", quarantineOrRefusal, "The member's version is too old for the cluster",
			"The log contains a record that this version does not support, or another member runs a version that is more than one release ahead. The data is intact. The replica continues as soon as a newer version runs.",
			[]string{"tidalctl version", "install the newest version that the other members run, and restart tidald"}},
		{"assertion", quarantine, "The replica has detected an internal error", "An internal check has failed, which is a bug in tidald. The replica is closed, and its data is kept.",
			[]string{"tidalctl events NAME", replace, newDir}},
		{string(CodePlanStale), failed, "The cluster has changed since the plan was made", "The survivor has new entries, is another member, or was recovered already. Nothing was changed.", []string{recover}},
		{string(CodeStillAnswers), failed, "A member that the plan would remove still responds", "It is not lost. Nothing was changed.", []string{recover, "if you do want to remove it, stop it permanently"}},
		{string(CodeHasLeader), failed, "The cluster has a leader and needs no recovery", "A recovery removes members by force and can lose writes. While there is a leader, you can remove and replace members without losing data. Nothing was changed.", []string{"tidalctl members remove NAME", replace}},
	}
}
