package about

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/daemon/api"
)

// What the codes are about that only tidalctl has.
const (
	aboutAdvice  = "advice"  // the line "next" of a status
	aboutCommand = "command" // an error of a command
)

const foundByCommand = "tidalctl reports this itself. The lines why and state of the error have the details."

// explanations returns the codes of the members, then those of advice and of commands. Of two with one code, the first counts.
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
	if r.IfGone != "" && r.IfGone != r.Command {
		x.Try = append(x.Try, "if they are gone for good: "+generic(r.IfGone))
	}
	return x
}

// commandCodes are the errors that tidalctl finds itself.
var commandCodes = []struct{ code, title, try string }{
	{"authority_ends", "A certificate is due, but a new one would end no later", "tidalctl rotate authority --install"},
	{"bad_argument", "An argument or the value of a flag is wrong", "tidalctl help COMMAND"},
	{"bad_config", "A variable, the file of contexts, or a file that they name cannot be used", "tidalctl help environment"},
	{"bad_drill", "The file of a drill is not valid", "tidalctl drill show --help"},
	{"bad_endpoint", "An endpoint is not the URL of a member", "write it as http://HOST:PORT or https://HOST:PORT"},
	{"bad_export", "The input is not a valid export", "export the data again"},
	{"bad_flag", "A flag lacks its value, or has one of the wrong form", "tidalctl help COMMAND"},
	{"bundle_exists", "A member of this name has a bundle already", "use that bundle, choose another name, or pass --move"},
	{"confirmation_missing", "The command needs a confirmation, and cannot ask for it", "tidalctl help safety"},
	{"confirmation_wrong", "The confirmation does not name the target", "tidalctl help safety"},
	{"context_exists", "A context of this name exists already", "tidalctl context list"},
	{"declined", "The question was not answered with yes, and nothing changed", "run the command again"},
	{"deletes_target_data", "The input deletes a collection in which the target has data of its own", "to lose that data, delete the collection there; to keep it, see the error"},
	{"directory_exists", "The directory for a new cluster is not empty, or belongs to another cluster", "for one more member: tidalctl bundle add HOST"},
	{"edited_file", "A file was edited on the host, and the bundle changes it too", "to keep the edit, refresh the directory of init from that host with tidalctl init NAME --from DIR; --overwrite discards it"},
	{"faults_remain", "Faults of a drill may still be in force, until they end automatically", "tidalctl heal --all"},
	{"file_elsewhere", "The member reads a credential from outside its directory, where no bundle writes", "move the file there, correct its path in the settings, and restart the member"},
	{"file_incomplete", "--delete-missing needs a complete file", "correct the file, or import it without that flag"},
	{"has_data", "A new cluster cannot begin in a directory that has data", "stop the member, and move the directory away"},
	{"hosts_left", "A change has not reached some hosts, and the others have it", "repeat the command when they are back; tidalctl hosts list shows each one"},
	{"incomplete", "The result lacks a part, such as a member that did not respond", "tidalctl status"},
	{"interrupted", "A signal ended the command; work on the members continues", "tidalctl ops list"},
	{"key_exists", "An API key of this name exists, with other roles or in a rotation", "choose another name, or revoke that key first"},
	{"last_copy", "No other copy of a shard responds, so its items would be lost with the member", "tidalctl shards"},
	{"members_differ", "A member does not respond, or has other credentials than the last bundles of the directory", "install those bundles; if the directory is an old copy, refresh it: tidalctl init NAME --from DIR"},
	{"missing_command", "The command is a group, and needs one of its commands", "tidalctl help COMMAND"},
	{"no_certificate", "The bundle is from a directory that lacks the certificate of this member, and the host has none", "issue one: tidalctl bundle add NAME=HOST --move"},
	{"no_endpoint", "No endpoint responded, or the member that was needed did not", "check the addresses: tidalctl context show"},
	{"no_file", "The drill cannot be shown as a file", "tidalctl drill list"},
	{"no_host", "The files of no host could be read, and nothing changed", "tidalctl hosts set --help"},
	{"no_local_drill", "The command works only inside a drill that runs with --local", "tidalctl drill run --help"},
	{"no_plan", "No plan for a recovery can be made from these members and files", "tidalctl status"},
	{"no_rotation", "--clients-ready and --abandon are for an unfinished rotation, and the directory has none", "begin a rotation without that flag"},
	{"no_terminal", "The console needs a terminal", "tidalctl status --watch"},
	{"no_tidald", "The command starts tidald, which was not found", "install tidald beside tidalctl, or in PATH"},
	{"not_covered", "The store has no backup and log that reach this moment", "tidalctl backup list STORE"},
	{"not_declared", "The topology file does not declare the member, so it can only join", "tidalctl join --seed URL"},
	{"not_healthy", "The command begins only on a healthy cluster", "tidalctl status"},
	{"not_renewed", "The files in --certs are the certificates that the members use already", "have new ones issued, and repeat the command"},
	{"not_rolling", "A rolling restart cannot apply this setting, or a member would not start with it", "tidalctl config set --help"},
	{"not_used", "The settings of the cluster do not name the file of this credential", "tidalctl config show"},
	{"older_bundle", "A later bundle is installed on this host", "use the latest bundle; if you have none, refresh the directory of init from a host, and repeat your change: tidalctl init NAME --from DIR"},
	{"operator_key", "tidalctl itself sends this API key, so it can be replaced but not revoked", "tidalctl rotate api-key NAME --now --install"},
	{"other_host", "The bundle is for an address that this machine does not have", "copy the bundle of this host"},
	{"other_member", "The directory belongs to another member, or to another run of init", "copy the bundle of this host, or pass --overwrite"},
	{"other_process", "The member runs already, but not as the service or not with these settings", "stop that process, and repeat the command"},
	{"other_restore", "The collection has a part of another restore", "finish that restore, or delete the collection"},
	{"other_role", "The member has joined with another role than the one that was asked for", "tidalctl members list"},
	{"other_service", "tidald.service is masked, or would run another member than that of the bundle", "systemctl cat tidald"},
	{"partial_backup", "The backup lacks shards of the collection", "choose another one: tidalctl backup list STORE"},
	{
		"positions_unknown", "It cannot be known which events of the file the collection has, so an import could count them twice",
		"finish the restore or the copy that the message names, or import only the later rows, as a file of their own",
	},
	{"recipients_differ", "The store is encrypted for other recipients", "name the same recipients, or another store"},
	{"restart_needed", "The member serves with other settings than its files have", "tidalctl rolling restart --exec COMMAND"},
	{"rotation_running", "Another rotation, or another change of the hosts, is running in the directory of the cluster", "wait until it has ended"},
	{"rotation_too_far", "The rotation cannot be abandoned any more", "finish it by repeating its command"},
	{"rotation_unfinished", "An earlier rotation has not ended", "finish it by repeating its command, or add --abandon"},
	{"salt_differs", "The target hashes the ids of users differently from the input", "use a new cluster, or pass --no-personal-feeds"},
	{"same_cluster", "The source and the target of a copy are one cluster", "tidalctl context list"},
	{"sharding_differs", "A collection is sharded in only one of the input and the target", "delete the collection in the target, and repeat the command"},
	{
		"signals_in_doubt", "All data has arrived, but signals that clients sent to the target meanwhile may not count exactly once",
		"to accept the counts, repeat the command; for exact ones, stop the clients and delete the collections first",
	},
	{"source_differs", "Rows of a file have changed since it was imported", "import only the new rows, or all into a new collection"},
	{"stale_bundle", "The bundle was made without knowing a change of the cluster, and could undo it", "refresh the directory of init from a host, and repeat your change: tidalctl init NAME --from DIR"},
	{"stale_directory", "The copy of the files does not know the last change of the cluster", "refresh the directory of init from a host, and repeat your change: tidalctl init NAME --from DIR"},
	{"target_has_data", "The target has data in a collection that the input would fill", "delete that collection, or for a copy or an import pass --merge"},
	{"target_lacks_collection", "A collection that an earlier run had loaded was deleted since", "load all again with --again --merge"},
	{"unknown_command", "There is no such command", "tidalctl --help"},
	{"unknown_flag", "The command has no such flag", "tidalctl help COMMAND"},
	{"unknown_format", "There is no such output format", "tidalctl help formatting"},
	{"unknown_key", "The directory of the cluster has no API key of this name", "tidalctl keys list"},
	{"unknown_name", "No certificate has this name, or it is the host of a member", "leave it out of --drop-name"},
	{"unwritten_edit", "The credential has an edit in the directory of init that is in no bundle", "undo the edit, or run tidalctl bundle write and install the bundles"},
	{"webhook_gone", "The receiver of a webhook has asked for no more requests; the feed remains", "tidalctl feeds list"},
	{"wrong_member", "The member on this machine has another name than --name", "pass the address of the right one with --endpoint"},
}
