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
	{"bad_argument", "An argument or the value of a flag is wrong", "tidalctl help COMMAND"},
	{"bad_config", "A variable, the file of contexts, or a file that they name cannot be used", "tidalctl help environment"},
	{"bad_drill", "The file of a drill is not valid", "tidalctl drill show --help"},
	{"bad_endpoint", "An endpoint is not the URL of a member", "write it as http://HOST:PORT or https://HOST:PORT"},
	{"bad_export", "The input is not a valid export", "export the data again"},
	{"bundle_exists", "A member of this name has a bundle already", "use that bundle, choose another name, or pass --move"},
	{"confirmation_missing", "The command needs a confirmation, and cannot ask for it", "tidalctl help safety"},
	{"confirmation_wrong", "The confirmation does not name the target", "tidalctl help safety"},
	{"context_exists", "A context of this name exists already", "tidalctl context list"},
	{"declined", "The question was not answered with yes, and nothing changed", "run the command again"},
	{"deletes_target_data", "The input deletes a collection in which the target has data of its own", "tidalctl collections list"},
	{"directory_exists", "The directory for a new cluster is not empty", "for one more member: tidalctl bundle add HOST"},
	{"faults_remain", "Faults of a drill may still be in force, until they end automatically", "tidalctl heal --all"},
	{"file_incomplete", "--delete-missing needs a complete file", "correct the file, or import it without that flag"},
	{"has_data", "A new cluster cannot begin in a directory that has data", "stop the member, and move the directory away"},
	{"incomplete", "The result lacks a part, such as a member that did not respond", "tidalctl status"},
	{"interrupted", "A signal ended the command; work on the members continues", "tidalctl ops list"},
	{"no_endpoint", "No endpoint responded, or the member that was needed did not", "check the addresses: tidalctl context show"},
	{"no_plan", "No plan for a recovery can be made from these members and files", "tidalctl status"},
	{"no_terminal", "The console needs a terminal", "tidalctl status --watch"},
	{"no_tidald", "The command starts tidald, which was not found", "install tidald beside tidalctl, or in PATH"},
	{"not_covered", "The store has no backup and log that reach this moment", "tidalctl backup list STORE"},
	{"not_declared", "The topology file does not declare the member, so it can only join", "tidalctl join --seed URL"},
	{"not_healthy", "The command begins only on a healthy cluster", "tidalctl status"},
	{"other_host", "The bundle is for an address that this machine does not have", "copy the bundle of this host"},
	{"other_restore", "The collection has a part of another restore", "finish that restore, or delete the collection"},
	{"other_role", "The member has joined with another role than the one that was asked for", "tidalctl members list"},
	{"partial_backup", "The backup lacks shards of the collection", "choose another one: tidalctl backup list STORE"},
	{
		"positions_unknown", "It cannot be known which events of the file the collection has, so an import could count them twice",
		"finish the restore or the copy that the message names, or import only the later rows, as a file of their own",
	},
	{"recipients_differ", "The store is encrypted for other recipients", "name the same recipients, or another store"},
	{"same_cluster", "The source and the target of a copy are one cluster", "tidalctl context list"},
	{"sharding_differs", "A collection is sharded in only one of the input and the target", "tidalctl collections show NAME"},
	{"source_differs", "Rows of a file have changed since it was imported", "import only the new rows, or all into a new collection"},
	{"target_has_data", "The target has data in a collection that the input would fill", "delete that collection, or for a copy or an import pass --merge"},
	{"target_lacks_collection", "A collection that an earlier run had loaded was deleted since", "load all again with --again --merge"},
	{"unknown_command", "There is no such command", "tidalctl --help"},
	{"unknown_flag", "The command has no such flag", "tidalctl help COMMAND"},
	{"unknown_format", "There is no such output format", "tidalctl help formatting"},
	{"webhook_gone", "The receiver of a webhook has asked for no more requests; the feed remains", "tidalctl feeds list"},
}
