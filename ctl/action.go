package ctl

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"
)

// Action puts a command into the console's menu for a kind of selection.
type Action struct {
	On    string // "member", "shard", "feed", "operation", "fault", "drill" or "finding"
	Rank  int    // the menu is sorted by it; harmless actions come first
	Title string // "{}" stands for the name of the selection
	// Args follow the command; "{}" stands for the arguments that name the selection. If they end with a space, the console
	// opens the command line, so that the user can complete them.
	Args string
	// NotFor is the role of the members for which the action is not offered; empty: it is offered for all.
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

// ActionsOn returns the actions of cmd and all commands below it for a kind of selection, by rank.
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
