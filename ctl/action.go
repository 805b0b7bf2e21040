package ctl

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"
)

// Action adds a command to the console's menu for one kind of selected object.
type Action struct {
	On    string // "member", "shard", "feed", "operation", "fault", "drill" or "finding"
	Rank  int    // sort order in the menu; harmless actions come first
	Title string // "{}" stands for the name of the selection
	// Args follow the command; "{}" stands for the arguments that name the selection. If they end with a space, the console
	// opens the command line, so that the user can complete them.
	Args string
	// NotFor, if set, hides the action for members with this role.
	NotFor string

	// Command is set by ActionsOn.
	Command *cobra.Command `json:"-"`
}

const actionsKey = "actions"

// Offer annotates cmd with its actions, and returns it.
func Offer(cmd *cobra.Command, actions ...Action) *cobra.Command {
	encoded, _ := json.Marshal(actions) // Strings and numbers cannot fail.
	cmd.Annotations[actionsKey] = string(encoded)
	return cmd
}

// ActionsOn returns the actions that cmd and its subcommands offer for the given kind of selection, sorted by
// rank.
func ActionsOn(cmd *cobra.Command, kind string) []Action {
	var actions []Action
	_ = json.Unmarshal([]byte(cmd.Annotations[actionsKey]), &actions) // Most commands have none.
	actions = slices.DeleteFunc(actions, func(a Action) bool { return a.On != kind })
	for i := range actions {
		actions[i].Command = cmd
	}
	for _, sub := range cmd.Commands() {
		actions = append(actions, ActionsOn(sub, kind)...)
	}
	slices.SortStableFunc(actions, func(a, b Action) int { return cmp.Compare(a.Rank, b.Rank) })
	return actions
}
