package verbs

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// foreignWords maps each command to the names that other tools use for something similar. Typing one does not
// run the command, since the meaning is not quite the same, but the error suggests it. True synonyms, which
// do run the command, are handled by package ctl.
var foreignWords = map[string]string{
	"status":             "health healthz ps ls info cluster cluster-info endpoint ping ready all lag",
	"top":                "console dashboard ui tui monitor stats metrics watch",
	"doctor":             "check diagnose alarm alarms alerts lint repair fix",
	"events":             "watch tail audit history",
	"members":            "node nodes pod pods peer peers servers replicas voters",
	"members drain":      "stepdown step-down resign cordon maintenance evict",
	"members remove":     "kick leave decommission",
	"promote":            "transfer move-leader elect",
	"rolling":            "rollout",
	"rotate":             "rekey",
	"certificates":       "cert certs",
	"hosts":              "machines inventory",
	"keys revoke":        "delete remove rm",
	"ops":                "operation operations job jobs task tasks",
	"collections":        "table tables index indexes indices db database databases namespace namespaces ns",
	"collections set":    "edit patch alter configure",
	"collections delete": "drop",
	"items":              "doc document documents record records rows",
	"items set":          "put insert upsert add create edit patch",
	"recommend":          "feed recommendations rank",
	"search":             "query find grep select",
	"rules":              "merchandising curation curations overrides pin pins",
	"rules set":          "add create edit",
	"feeds":              "feed changes changefeed changefeeds change-feed change-feeds cdc webhook webhooks",
	"feeds follow":       "tail watch subscribe consume",
	"feeds rewind":       "seek reset",
	"import":             "load ingest upload apply",
	"export":             "dump download",
	"copy":               "cp clone sync migrate mirror make-mirror",
	"bench":              "benchmark perf",
	"backup":             "snapshot snapshots",
	"backup save":        "create new take",
	"backup prune":       "delete remove rm gc clean",
	"backup verify":      "check status",
	"backup list":        "show get",
	"verify":             "fsck hashkv",
	"drill":              "chaos test",
	"partition":          "isolate disconnect",
	"heal":               "clear",
	"context":            "config remote profile profiles clusters",
	"context add":        "login connect init set-context set-cluster",
	"context use":        "use-context switch checkout select",
	"context list":       "get-contexts",
	"context show":       "current current-context whoami",
	"context remove":     "delete-context logout",
	"explain":            "errors codes",
	"keys":               "auth token tokens apikey api-key",
	"upgrade finalize":   "finish",
}

// suggest registers foreignWords as suggestions for commands and all their subcommands. path is the parent
// command's path, with a trailing space.
func suggest(path string, commands []*cobra.Command) {
	for _, cmd := range commands {
		cmd.SuggestFor = append(cmd.SuggestFor, strings.Fields(foreignWords[path+cmd.Name()])...)
		suggest(path+cmd.Name()+" ", cmd.Commands())
	}
}

// fullScreen makes a full-screen command reject -v unless the request log is redirected away from the
// terminal.
func fullScreen(f *kit.Factory, cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		verbose, _ := cmd.Flags().GetBool("verbose")
		once, _ := cmd.Flags().GetBool("once") // false if cmd has no such flag
		if verbose && !once && f.IO.ErrTTY && f.IO.OutTTY {
			return kit.BadArgument("-v would write over the screen; redirect standard error to a file", cmd.CommandPath()+" -v 2>requests.log")
		}
		return run(cmd, args)
	}
	return cmd
}
