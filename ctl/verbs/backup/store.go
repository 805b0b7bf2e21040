package backup

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// backupID matches a backup id or a prefix of one.
var backupID = regexp.MustCompile(`^[0-9a-f]{1,32}$`)

// defaultToContextStore makes cmd's leading STORE argument optional, defaulting to the context's backup
// store. The argument is filled in before the command or its dry run sees it, so commands need no code of
// their own for this.
func defaultToContextStore(f *kit.Factory, cmd *cobra.Command) {
	name, operands, _ := strings.Cut(cmd.Use, " ")
	if rest, ok := strings.CutPrefix(operands, "STORE"); ok {
		cmd.Use = name + " [STORE]" + rest
	} else if !strings.HasPrefix(operands, "[STORE") {
		return
	}
	if !strings.Contains(cmd.Long, "context's backup store") {
		cmd.Long += "\n\nIf you omit the first STORE, the command uses the context's backup store."
	}
	check, run := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if check == nil {
			return nil
		}
		return check(cmd, withStore(name, "STORE", args))
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		store := f.Selection().Backups()
		full := withStore(name, store, args)
		switch {
		case slices.Equal(withStore(name, "STORE", args), args):
			return run(cmd, args)
		case store == "" && name == "verify" && len(args) == 1 && backupID.MatchString(args[0]):
			return run(cmd, args) // Without a default, the argument can only be a directory.
		case store == "":
			_, err := f.ContextInUse()
			if _, none := errors.AsType[*ctl.ActionError](err); err != nil && !none {
				return err // The contexts file is invalid, or lacks the requested context.
			}
			return kit.BadArgument("want tidalctl backup "+name+" STORE, or a context with a backup store", "tidalctl help contexts")
		}
		if name == "prune" || name == "copy" { // A forgotten argument must not go unnoticed here.
			f.Note("using the context's backup store, " + store)
		}
		return run(cmd, full)
	}
}

// withStore returns args with store filled in if the user omitted it.
func withStore(command, store string, args []string) []string {
	if len(args) == 0 {
		return []string{store}
	}
	first, alone := args[0], len(args) == 1
	target := strings.HasPrefix(first, "@") && !strings.Contains(first, "/") && !onDisk(first)
	switch {
	case command == "verify" && alone && target:
		return []string{store, first[1:]}
	case command == "verify" && alone && backupID.MatchString(first) && !onDisk(first):
		return []string{store, first}
	case command == "copy" && alone && !strings.Contains(first, "@"): // An argument with an @ is a source, so the destination is what is missing.
		return []string{store, first}
	case target && (command == "copy" || command == "restore"):
		return append([]string{store + first}, args[1:]...)
	}
	return args
}

// onDisk reports whether name exists, so that a directory named like a backup id is still treated as a store.
func onDisk(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}
