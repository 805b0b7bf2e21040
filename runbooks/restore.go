package runbooks

import (
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const exampleStore = "/backups/orders"

const restoreIntro = "Do this if every member's data is lost, or if a mistake has corrupted it. Writes made after the restore point are lost, " +
	"but [deleted users stay deleted](../docs/operate/restore.md#deleted-users-stay-deleted).\n\n" +
	"Without a suffix, you get everything in the store: the newest full backup and the archived log after it. " +
	"`" + exampleStore + "@2026-12-25T14:02:59Z` excludes all writes after that time (point-in-time recovery). " +
	"The [restore guide](../docs/operate/restore.md) covers new machines, buckets, encrypted stores and Kubernetes, and how to restore just one collection or shard.\n\n" +
	"The old data is moved aside. Keep it until you have checked the new cluster, because it may be the only copy of the later writes. " +
	"Before you work by hand, check the [special cases](../docs/reference/restore-rules.md#restoring-by-hand), such as a `cluster_id` setting or a host that is gone."

func restoreBackup() Runbook {
	const command = "tidalctl hosts restore " + exampleStore
	return Runbook{
		Name: "restore-a-backup",
		Goal: "`" + command + "` replaces the cluster with a new one that has the backup's data.",
		When: restoreIntro,
		Runs: command,
		Plan: restoreByHand,
	}
}

func restoreByHand(s api.Status, a Args) ([]Step, error) {
	var voters []api.Region
	var joins []Step
	for _, m := range s.Regions {
		if m.Role == api.RoleNonVoter {
			joins = append(joins, addNonVoter(s, a, m.Name))
		} else {
			voters = append(voters, m)
		}
	}

	// Only the service's user and root can read a store in a directory.
	backupHost := voters[:1]
	onStore := func(command string) string { return onHosts(backupHost, "sudo tidalctl backup "+command) }

	steps := []Step{{
		Name: "list the backups and the time ranges that can be restored", Command: onStore("list " + exampleStore), Within: time.Minute,
	}, {
		Name: "verify every file in the backups", Command: onStore("verify " + exampleStore), Within: joinWithin,
	}, {
		Name: "give every host, including any new machine, the current keys and member list, so that a revoked key stays revoked. " +
			"Continue if these commands report only that members are missing, down or unable to start. " +
			"If no host has survived, first delete any revoked keys from `prod/api.keys`",
		Command: "tidalctl hosts sync\ntidalctl hosts start", Within: time.Minute,
	}, {
		Name:    "stop every member, including non-voters, and move its data aside. Stop the backup agents and any backup jobs of your own too",
		Command: onHosts(s.Regions, "'sudo systemctl stop tidal-backup tidald && sudo mv -T /var/lib/tidal /var/lib/tidal.before-$(date +%Y%m%dT%H%M%S)'"), Within: time.Minute,
	}, {
		Name: "stage the backup in one voter's data directory. For an earlier point, add `@` and the target, and for an encrypted store, `--identity`. " +
			"Continue only if this succeeds",
		Command: onStore("restore " + exampleStore + " --data-dir /var/lib/tidal"), Within: joinWithin,
	}, {
		Name:    "start the voters. " + voters[0].Name + " restores the backup and removes its copy, and the others fetch the data from it",
		Command: onHosts(voters, "sudo tidalctl start --new-cluster"), Until: []string{"healthy"}, Within: joinWithin,
	}}

	steps = append(steps, joins...)
	return append(steps, Step{
		Name:    "unless another cluster still uses the store, save the new cluster's first backup there. The backup agents then resume, if they have not already",
		Command: onStore("save " + exampleStore + " --override=other_cluster"), Within: joinWithin,
	}), nil
}

// onHosts returns one line for each member, which runs command on its host. With -t, sudo has a terminal on
// which to ask for a password.
func onHosts(members []api.Region, command string) string {
	var lines []string
	for _, m := range members {
		lines = append(lines, "ssh -t "+hostOf(m)+" "+command)
	}
	return strings.Join(lines, "\n")
}
