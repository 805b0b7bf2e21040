package about

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// Categories for the codes that only tidalctl defines.
const (
	aboutAdvice  = "advice"  // the "next" line in status output
	aboutCommand = "command" // a command error
)

const foundByCommand = "This error comes from tidalctl itself. See its \"why\" and \"state\" lines for details."

// explanations returns the server's codes, followed by the advice and command error codes. If a code appears
// twice, the first entry wins.
func explanations() []api.Explanation {
	all := api.Explanations()
	add := func(x api.Explanation) {
		if !slices.ContainsFunc(all, func(other api.Explanation) bool { return other.Code == x.Code }) {
			all = append(all, x)
		}
	}
	for _, r := range verdict.Remedies() {
		add(explainAdvice(r))
	}
	for _, c := range commandCodes {
		add(api.Explanation{Code: c.code, About: []string{aboutCommand}, Title: c.title, Means: foundByCommand, Try: []string{c.try}})
	}
	return all
}

func explainAdvice(r verdict.Remedy) api.Explanation {
	generic := strings.NewReplacer("{members}", "NAME", "{member}", "NAME", "{value}", r.Example, "{store}", "STORE").Replace
	x := api.Explanation{
		Code: r.Code, About: []string{aboutAdvice}, Title: strings.TrimSuffix(r.Symptom, "."),
		Means: generic(r.Action) + ".", Try: []string{generic(r.Command)},
	}
	if len(r.Steps) > 0 {
		x.Try = r.Steps
	}
	if r.IfGone != "" && r.IfGone != r.Command {
		x.Try = append(x.Try, "if they are gone for good: "+generic(r.IfGone))
	}
	return x
}

// commandCodes lists the errors that originate in tidalctl.
var commandCodes = []struct{ code, title, try string }{
	{"abandoned_history", "The backup is from members that a recovery gave up, and would become the newest in the store", "copy it to another store"},
	{"already_restored", "This restore has already finished, and repeating it would discard the writes since then", "to restore again all the same, pass the --again flag that the error shows"},
	{"authority_ends", "A certificate is due for renewal, but a new one would expire just as soon", "tidalctl rotate authority --install"},
	{"backup_unreadable", "No host can read the backup up to the target", "check the target, and the store's path or credentials on the hosts, and pass --identity if it is encrypted"},
	{"bad_argument", "An argument or flag value is invalid", "tidalctl help COMMAND"},
	{"bad_config", "An environment variable, the contexts file or a file they refer to is unusable", "tidalctl help environment"},
	{"bad_drill", "The drill file is invalid", "tidalctl drill show --help"},
	{"bad_endpoint", "An endpoint is not a valid member URL", "write it as http://HOST:PORT or https://HOST:PORT"},
	{"bad_export", "The input is not a valid export", "export the data again"},
	{"bad_flag", "A flag's value is missing or malformed", "tidalctl help COMMAND"},
	{"bundle_exists", "A bundle already exists for this member name", "use that bundle, choose another name, or pass --move"},
	{"certificate", "A member needs a new certificate, and the cluster directory lacks the CA's key", "leave the member out with --without, or get the key from a colleague"},
	{"confirmation_missing", "The command needs confirmation but cannot prompt for it", "tidalctl help safety"},
	{"confirmation_wrong", "The confirmation does not match the target", "tidalctl help safety"},
	{"context_exists", "A context with this name already exists", "tidalctl context list"},
	{"declined", "The confirmation prompt was declined, and nothing changed", "run the command again"},
	{"deletes_target_data", "The input deletes a collection in which the target has data of its own", "to discard that data, delete the collection on the target; to keep it, see the error message"},
	{"directory_exists", "The directory for a new cluster is not empty, or belongs to another cluster", "to add a member: tidalctl members add HOST"},
	{"edited_file", "A file was edited on the host, and the bundle changes it too", "to keep the edit, refresh the cluster directory from that host with tidalctl init NAME --from DIR; --overwrite discards it"},
	{"faults_remain", "A drill's injected faults may remain active until they expire", "tidalctl heal --all"},
	{"file_ambiguous", "The file could mean two things, and one of them would store wrong data or lose some", "pass one of the flags that the error names"},
	{"file_elsewhere", "The member reads a credential from outside its directory, so bundles cannot update it", "move the file into that directory, update its path in the settings, and restart the member"},
	{"too_many_missing", "The file lacks more items or variants than --max-missing allows", "check that the file is complete; if it is, run the import once with a higher limit"},
	{"file_incomplete", "--delete-missing needs a complete file", "correct the file, or import it without that flag"},
	{"has_data", "A new cluster cannot be started in a directory that already contains data", "stop the member and move the directory aside"},
	{"host_not_ready", "A host is unreachable, has too old a release, or lacks space", "tidalctl hosts list"},
	{"hosts_left", "A change has reached only some of the hosts", "run the command again when the other hosts are back; tidalctl hosts list shows their status"},
	{"incomplete", "The result is incomplete, for example because a member did not respond", "tidalctl status"},
	{"interrupted", "The command was interrupted by a signal; work on the members continues", "tidalctl ops list"},
	{"item_origin_unknown", "A merge cannot tell whether the source has deleted some of the target's items", "pass --unknown-items delete to match the source, or --unknown-items keep"},
	{"key_exists", "An API key with this name exists, and has different roles or collections, or is being rotated", "choose another name, or revoke that key first"},
	{"last_copy", "No other replica of a shard is reachable, so its items would be lost with the member", "tidalctl shards"},
	{"members_changed", "A member joined or left after the restore was confirmed", "run the command again"},
	{"members_differ", "A member is unreachable, or its credentials do not match the cluster directory's latest bundles", "install those bundles; if the directory is an old copy, refresh it: tidalctl init NAME --from DIR"},
	{"missing_command", "The command requires a subcommand", "tidalctl help COMMAND"},
	{"newer_log", "A recovery plan would discard log entries that only a member with corrupt or missing files has", "start that member with its files and make a new plan, or accept the loss with --override=newer_log"},
	{"no_certificate", "Neither the host nor the cluster directory that produced the bundle has this member's certificate", "issue one: tidalctl bundle add NAME=HOST --move"},
	{"no_endpoint", "No endpoint responded, or a required member is unreachable", "check the addresses: tidalctl context show"},
	{"no_file", "The drill cannot be shown as a file", "tidalctl drill list"},
	{"no_host", "None of the hosts' files could be read, and nothing changed", "tidalctl hosts set --help"},
	{"no_local_drill", "The command works only inside a drill that runs with --local", "tidalctl drill run --help"},
	{"no_plan", "A recovery plan cannot be built from these members and files", "tidalctl status"},
	{"no_restore", "There is no unfinished restore of this backup to abandon", "tidalctl hosts list"},
	{"no_rotation", "--clients-ready and --abandon need a rotation in progress, and the cluster directory has none", "start a rotation without that flag"},
	{"no_terminal", "The console needs a terminal", "tidalctl status --watch"},
	{"no_tidald", "The command needs tidald, which was not found", "install tidald next to tidalctl or in your PATH"},
	{"no_voter", "The restore would leave out every voter", "name fewer members with --without"},
	{"not_covered", "The store's backups and log do not cover this point in time", "tidalctl backup list STORE"},
	{"not_declared", "The topology file does not declare the member, so it can only join", "tidalctl join --seed URL"},
	{"not_healthy", "The command requires a healthy cluster", "tidalctl status"},
	{"not_mounted", "The store's directory looks like a share that is not mounted", "mount it, or create the directory as the error says"},
	{"not_rolling", "A rolling restart cannot apply this setting, or a member would not start with it", "tidalctl config set --help"},
	{"not_used", "The cluster is not configured to use this credential file", "tidalctl config show"},
	{"older_bundle", "A newer bundle is already installed on this host", "use the latest bundle; if you do not have it, refresh the cluster directory from a host and redo your change: tidalctl init NAME --from DIR"},
	{"operator_key", "tidalctl itself uses this API key, so it can be rotated but not revoked", "tidalctl rotate api-key NAME --now --install"},
	{"other_host", "The bundle is for an address that this machine does not have", "copy the bundle for this host"},
	{"other_member", "The directory belongs to another member, or to another run of init", "copy the bundle for this host, or pass --overwrite"},
	{"other_process", "The member is already running, but outside the service or with different settings", "stop that process and run the command again"},
	{"other_restore", "The collection contains data from another, unfinished restore", "finish that restore, or delete the collection"},
	{"other_role", "The member joined with a different role from the one requested", "tidalctl members list"},
	{"other_service", "tidald.service is masked, or would run a different member from the one in the bundle", "systemctl cat tidald"},
	{"partial_backup", "The backup is missing some of the collection's shards", "choose another one: tidalctl backup list STORE"},
	{
		"positions_unknown", "There is no way to tell which of the file's events the collection already contains, so an import could count them twice",
		"finish the restore or copy mentioned in the error, or put the newer rows in a separate file and import that",
	},
	{"recipients", "A manual backup cannot change the encryption that the store's policy sets", "tidalctl backup enable --help"},
	{"recipients_differ", "The store is encrypted for other recipients", "specify the same recipients, or use another store"},
	{"release_unsupported", "A member runs a release that is too old for this tidalctl", "upgrade the cluster to 0.8.0 with the tidalctl of that release, or stop all members and upgrade them"},
	{"restart_needed", "The member's running settings differ from its configuration files", "tidalctl rolling restart --exec COMMAND"},
	{"restore_overtaken", "Another operator has started a restore on the same hosts", "agree on who continues, and check with tidalctl status"},
	{"revoked_credential", "The command would reinstate an API key, role, peer key or CA that was revoked", "use a new credential; if the old one has not leaked, bundle write, bundle install, start and rotate authority accept --override=revoked_credential; if the hosts still accept it, pass that flag to hosts fetch or init --from, and rotate again"},
	{"rotation_running", "Another rotation or host update is running in the cluster directory", "wait for it to finish"},
	{"rotation_too_far", "The rotation can no longer be abandoned", "run its command again to finish it"},
	{"rotation_unfinished", "An earlier rotation is unfinished", "run its command again to finish it, or add --abandon"},
	{"salt_differs", "The target hashes user ids differently from the input", "use a new cluster, or pass --no-personal-feeds"},
	{"same_cluster", "The source and target are the same cluster", "tidalctl context list"},
	{"settings_conflict", "A copy or an import would replace a setting that was changed in the target", "give the setting the same value on both sides, or pass --again --merge"},
	{"sharding_differs", "A collection is sharded in the input but not in the target, or vice versa", "delete the collection on the target and run the command again"},
	{
		"signals_in_doubt", "All data was transferred, but signals sent to the target during the transfer may not be counted exactly once",
		"to accept the counts, run the command again; for exact counts, stop the clients and delete the collections first",
	},
	{"source_differs", "Rows in the file have changed since it was imported", "import only the new rows, or import the whole file into a new collection"},
	{"split_brain", "A backup store shows that the cluster has gone on without the survivor of a recovery plan", "use that cluster or restore its backup; to give up its writes, pass --override=split_brain"},
	{"stale_bundle", "The bundle is missing a change made to the cluster, and could undo it", "refresh the cluster directory from a host and redo your change: tidalctl init NAME --from DIR"},
	{"stale_directory", "This copy of the cluster's files is missing the latest change", "refresh the cluster directory from a host and redo your change: tidalctl init NAME --from DIR"},
	{"still_running", "A member that the restore leaves out is still running", "stop tidald and tidal-backup on its host, or omit --without"},
	{"target_has_data", "A target collection already contains data", "delete that collection, or for a copy or an import pass --merge"},
	{"target_lacks_collection", "A collection loaded by an earlier run has since been deleted", "reload everything with --again --merge"},
	{"unknown_command", "There is no such command", "tidalctl --help"},
	{"unknown_flag", "The command has no such flag", "tidalctl help COMMAND"},
	{"unknown_format", "There is no such output format", "tidalctl help formatting"},
	{"unknown_key", "The cluster directory has no API key with this name", "tidalctl keys list"},
	{"unknown_name", "The name is not in any certificate, or is a member's host name", "leave it out of --drop-name"},
	{"unlisted_voter", "The backup store lists a voter that the cluster directory lacks, and that a restore would leave out", "tidalctl hosts fetch NAME HOST; if that host is gone, pass --without"},
	{"unread_deletions", "A restore or a copy would lack user deletions that are only in a corrupt erasure file, or in the store's encrypted later data", "replace the corrupt file from another copy of the store, or pass --identity; to do without those deletions, run backup copy with --override=unread_deletions, and restore from that copy"},
	{"unwritten_edit", "The credential was edited in the cluster directory, but no bundle includes the edit", "undo the edit, or run tidalctl bundle write and install the bundles"},
	{"webhook_gone", "The webhook receiver asked for deliveries to stop; the feed still exists", "tidalctl feeds list"},
	{"upgrade_path", "The cluster cannot be upgraded to this version one member at a time", "tidalctl upgrade status"},
	{"wrong_member", "The member on this machine does not match --name", "pass the intended member's address with --endpoint"},
}
