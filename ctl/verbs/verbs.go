// Package verbs holds the commands of tidalctl, one file a command.
//
// A file reads like its runbook: the text of the help, the flags, what the cluster is asked for, and what is printed of
// the response. What commands share exists once: command.go asks, prints and sets the exit code, change.go confirms a
// change, sends it once and finds out what came of it, progress.go shows a wait. What a document shows is made by pure
// functions of api values. A command prints data through the printer and progress to the notes.
//
// It is one package, although it is large, because a reader opens the file with the name of a command, and never reads
// the package. Ideas that are no commands have their own packages: backup stores, plans for a recovery, targets of feeds,
// loads, checks.
//
// Callers: cmd/tidalctl and completions, through All.
package verbs

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
)

// All returns every command below the root.
func All(base *ctl.Factory) []*cobra.Command {
	f := NewFactory(base, All)
	all := slices.Concat(
		group(ctl.GroupHealth, newStatusCmd(f), newTopCmd(f), newDoctorCmd(f), newWhyCmd(f), newEventsCmd(f), newHistoryCmd(f), newWaitCmd(f)),
		group(ctl.GroupMembers, newMembersCmd(f), newJoinCmd(f), newLeaderCmd(f), newPromoteCmd(f), newRollingCmd(f), newUpgradeCmd(f), newOpsCmd(f)),
		group(ctl.GroupData, newItemsCmd(f), newUsersCmd(f), newRecommendCmd(f), newSearchCmd(f), newImportCmd(f), newExportCmd(f), newCopyCmd(f), newCollectionsCmd(f), newFeedsCmd(f), newShardsCmd(f), newBenchCmd(f)),
		group(ctl.GroupRepair, newBackupCmd(f), newVerifyCmd(f), newReseedCmd(f), newReconcileCmd(f), newQuarantineCmd(f), newRecoverCmd(f)),
		group(ctl.GroupDrill, newDrillCmd(f), newPartitionCmd(f), newFaultsCmd(f), newHealCmd(f)),
		group(ctl.GroupClusters, newContextCmd(f), newFleetCmd(f, newFleetTopCmd(f))),
		group(ctl.GroupClient, newVersionCmd(f), newExplainCmd(f), newSchemaCmd(f), newCompletionCmd(f), newDocsCmd(f)),
	)
	for _, cmd := range all {
		f.CompleteContract(cmd)
	}
	return all
}

// group puts commands under a heading of the help.
func group(id string, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.GroupID = id
	}
	return commands
}
