// Package verbs builds the tree of the commands of tidalctl.
//
// The commands are in its children, by subject, one file a command. A file reads like its runbook: the text of the help, the
// flags and their completion, what the cluster is asked for, the dry run, and what is printed, with its schema. What commands
// share is in package kit. A group imports the kit, and no other group.
//
// This package has only the commands that describe the whole tree: schema, completion and docs. Its tests run command lines
// through that tree, as a user does.
//
// Callers: cmd/tidalctl and completions, through All.
package verbs

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/about"
	"github.com/tidaldb/tidal/ctl/verbs/backup"
	"github.com/tidaldb/tidal/ctl/verbs/console"
	"github.com/tidaldb/tidal/ctl/verbs/data"
	"github.com/tidaldb/tidal/ctl/verbs/drill"
	"github.com/tidaldb/tidal/ctl/verbs/feeds"
	"github.com/tidaldb/tidal/ctl/verbs/health"
	"github.com/tidaldb/tidal/ctl/verbs/hosts"
	"github.com/tidaldb/tidal/ctl/verbs/install"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/members"
	"github.com/tidaldb/tidal/ctl/verbs/move"
	"github.com/tidaldb/tidal/ctl/verbs/repair"
	"github.com/tidaldb/tidal/ctl/verbs/requests"
)

// All returns every command below the root.
func All(base *ctl.Factory) []*cobra.Command {
	f := kit.NewFactory(base, All)
	all := slices.Concat(
		group(ctl.GroupHealth,
			health.NewStatusCmd(f), fullScreen(f, console.NewTopCmd(f)), health.NewDoctorCmd(f), health.NewWhyCmd(f), health.NewWaitCmd(f),
			health.NewShardsCmd(f, repair.NewShardsResetCmd(f)), about.NewConfigCmd(f, hosts.NewConfigCmds(f, hosts.RestartMembers)...),
		),
		group(ctl.GroupPast,
			health.NewEventsCmd(f), health.NewOpsCmd(f), requests.NewRequestsCmd(f), requests.NewLogsCmd(f),
			console.NewReportCmd(f),
		),
		group(ctl.GroupMembers,
			members.NewMembersCmd(f, hosts.NewMembersAddCmd(f, members.JoinMember), hosts.NewMembersRestartCmd(f)),
			members.NewJoinCmd(f), members.NewPromoteCmd(f), ctl.ListedWith("promote", members.NewLeaderCmd(f)),
			hosts.NewRollingCmd(f), members.NewUpgradeCmd(f),
		),
		group(ctl.GroupRepair,
			backup.NewBackupCmd(f, install.NewStepCmd(f, backup.HostStep())),
			repair.NewVerifyCmd(f), repair.NewReseedCmd(f), repair.NewReconcileCmd(f),
			repair.NewQuarantineCmd(f), repair.NewRecoverCmd(f),
		),
		group(ctl.GroupDrill, drill.NewDrillCmd(f), drill.NewPartitionCmd(f), drill.NewFaultsCmd(f), drill.NewHealCmd(f)),
		group(ctl.GroupSetup,
			install.NewInitCmd(f), hosts.NewHostsCmd(f), install.NewStartCmd(f), install.NewBundleCmd(f),
			about.NewKeysCmd(f, hosts.NewKeysCmds(f)...), hosts.NewCertificatesCmd(f), hosts.NewRotateCmd(f),
		),
		group(ctl.GroupData,
			data.NewItemsCmd(f), data.NewUsersCmd(f), data.NewRecommendCmd(f), data.NewSearchCmd(f), data.NewCollectionsCmd(f),
			data.NewRulesCmd(f), move.NewEvaluateCmd(f), data.NewBenchCmd(f),
		),
		group(ctl.GroupMove, move.NewImportCmd(f), move.NewExportCmd(f), move.NewCopyCmd(f), feeds.NewFeedsCmd(f)),
		group(ctl.GroupClusters, about.NewContextCmd(f), health.NewFleetCmd(f, fullScreen(f, console.NewFleetTopCmd(f)))),
		group(ctl.GroupClient, about.NewVersionCmd(f), about.NewExplainCmd(f), newSchemaCmd(f), newCompletionCmd(f), newDocsCmd(f)),
	)
	for _, cmd := range all {
		f.ApplyDryRunContract(cmd)
	}
	suggest("", all)
	return all
}

// group puts commands under a heading of the help.
func group(id string, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.GroupID = id
	}
	return commands
}
