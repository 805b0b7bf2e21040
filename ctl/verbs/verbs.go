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
func All(f *ctl.Factory) []*cobra.Command {
	fleet := newFleetCmd(f)
	withPreview(f, below(fleet, "forget"), previewForget(f))
	all := slices.Concat(
		group(ctl.GroupRead, newStatusCmd(f), newDoctorCmd(f), newTopCmd(f), newMembersCmd(f), newShardsCmd(f), newEventsCmd(f), newFeedsCmd(f), fleet, newWaitCmd(f), newOpsCmd(f), newWhyCmd(f), newHistoryCmd(f), newVerifyCmd(f), newQuarantineCmd(f), newBackupCmd(f)),
		group(ctl.GroupChange, newJoinCmd(f), newPromoteCmd(f), newLeaderCmd(f), newRollingCmd(f), newRecoverCmd(f), newReseedCmd(f), newReconcileCmd(f)),
		group(ctl.GroupDrill, newPartitionCmd(f), newHealCmd(f), newFaultsCmd(f), newDrillCmd(f)),
		group(ctl.GroupClient, newSearchCmd(f), newBenchCmd(f), newVersionCmd(f), newExplainCmd(f), newSchemaCmd(f), newCompletionCmd(f), newDocsCmd(f)),
	)
	for _, cmd := range all {
		completeContract(f, cmd)
	}
	return all
}

// below returns the sub-command of cmd with a name, which must exist.
func below(cmd *cobra.Command, name string) *cobra.Command {
	all := cmd.Commands()
	return all[slices.IndexFunc(all, func(sub *cobra.Command) bool { return sub.Name() == name })]
}

// group puts commands under a heading of the help.
func group(id string, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.GroupID = id
	}
	return commands
}
