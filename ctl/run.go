package ctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/effects"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
)

// Run executes one command line (without the program's name) and returns the exit code. A signal
// reaches it as the cause of ctx, an *InterruptedError.
func Run(ctx context.Context, f *Factory, verbs Verbs, args []string) int {
	if wantsJSON(args) {
		f.format.Name = output.JSON // until the flags are parsed, which may fail
	}
	f.line = args
	f.effects = &effects.Record{}
	impact, err := execute(ctx, f, verbs, args)
	if f.flags.verbose && f.trace != nil { // Without the flag, a trace is that of the command that runs this one.
		f.trace.end()
	}
	if err == nil {
		return exitcode.OK
	}
	fault := Explain(err, impact)
	if _, quiet := errors.AsType[*ConditionError](err); !quiet {
		f.Report(err, impact)
	}
	return fault.Exit
}

// AtExit registers a function to call when the command has ended, however it ends.
func (f *Factory) AtExit(cleanUp func()) { f.atExit = append(f.atExit, cleanUp) }

func (f *Factory) cleanUp() {
	for _, cleanUp := range f.atExit {
		cleanUp()
	}
	f.atExit = nil
}

// execute runs the command; a panic in it becomes a *bugError.
func execute(ctx context.Context, f *Factory, verbs Verbs, args []string) (impact Impact, err error) {
	impact = ImpactChange // until the command is known, the worse guess
	defer func() {
		if v := recover(); v != nil {
			stack := debug.Stack()
			if carried, ok := v.(interface{ Stack() []byte }); ok { // from another goroutine
				stack = carried.Stack()
			}
			err = &bugError{v, f.writeReport(v, stack, args)}
		}
	}()
	defer f.cleanUp()
	root := NewRoot(f, verbs)
	args = addDefaultVerb(root, args)
	root.SetArgs(append([]string{}, args...)) // of nil cobra would make those of the process
	if len(args) > 0 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd) {
		root.SetOut(output.Completions(f.IO.Out))
	}
	// Where a panic ends the command, ExecuteC does not return it; so its impact is kept before.
	check := root.PersistentPreRunE
	stopReporting := func() {}
	defer func() { stopReporting() }()
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		impact, _ = ImpactOf(cmd)
		f.anyRelease = acceptsAnyRelease(cmd)
		dryRun := cmd.Flags().Lookup("dry-run")
		f.acts = dryRun != nil && dryRun.Value.String() != "true"
		if err := check(cmd, args); err != nil {
			return err
		}
		stopReporting = f.reportWaits(cmd)
		return nil
	}
	cmd, err := root.ExecuteContextC(ctx)
	if i, ok := ImpactOf(cmd); ok {
		impact = i
	}
	return impact, f.blameRelease(ctx, err)
}

// StateDir returns the directory in which tidalctl keeps what it has to remember for the user. It need not exist.
func (f *Factory) StateDir() string {
	dir := f.Env("XDG_STATE_HOME")
	if dir == "" {
		dir = filepath.Join(f.Env("HOME"), ".local", "state")
	}
	return filepath.Join(dir, "tidalctl")
}

// writeReport keeps what a bug left behind in the user's state directory and returns a line that says
// where; or, where it cannot, the lines of the report itself.
func (f *Factory) writeReport(v any, stack []byte, args []string) []string {
	report := fmt.Sprintf("tidalctl %s (%s, %s)\nargs: %q\npanic: %v\n\n%s", f.Build.Version, f.Build.Commit, f.Build.Go, args, v, stack)
	dir := f.StateDir()
	path := filepath.Join(dir, "bug-"+time.Now().UTC().Format("20060102T150405.000Z")+".txt")
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = os.WriteFile(path, []byte(report), 0o600)
	}
	if err != nil {
		return strings.Split(report, "\n")
	}
	return []string{"report: " + path}
}

// wantsJSON reports whether args ask for JSON, for the errors of a line that does not parse.
func wantsJSON(args []string) bool {
	for i, a := range args {
		switch a {
		case "--":
			return false
		case "--json", "-ojson", "-o=json", "--output=json":
			return true
		case "-o", "--output":
			if i+1 < len(args) && strings.TrimSpace(args[i+1]) == output.JSON {
				return true
			}
		}
	}
	return false
}
