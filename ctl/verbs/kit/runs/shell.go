package runs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/runbooks/faults"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// Shell runs steps' command lines against one cluster, as an operator would but without prompts.
type Shell struct {
	Factory   *kit.Factory
	Endpoints []string
	Control   string // a local cluster's control socket; defaults to the one in the environment, if any
	Dir       string // the steps' working directory; defaults to this process's
	// Owner is the drill that the commands belong to. If it is zero, they inherit the one in the environment, if any.
	Owner faults.Owner
	// Leftovers tracks the processes that a drill file's steps leave running. If it is nil, they outlive the
	// drill, which is necessary when a step starts a member of the operator's cluster.
	Leftovers *Leftovers
	// Grace is how long the command of a step has between SIGTERM and SIGKILL; 0 means stepGrace.
	Grace time.Duration
	// Guarded makes a running command die if tidalctl is killed.
	Guarded bool
	// LoadOutput receives the output of the load. It may be nil.
	LoadOutput *Tail
}

// stepGrace gives a script time to clean up in a trap.
const stepGrace = 5 * time.Second

// sshWithTerminal matches a command line that runs ssh -t.
var sshWithTerminal = regexp.MustCompile(`\bssh( [^\s|&;]+)* -t+ `)

// Leftovers holds one function per step, which kills that step's remaining processes.
type Leftovers []func()

// Kill kills the remaining processes of all steps.
func (l *Leftovers) Kill() {
	for _, release := range *l {
		release()
	}
	*l = nil
}

// TidalctlArgs returns line's arguments if it is a single tidalctl command that needs no shell features
// beyond word splitting.
func TidalctlArgs(line string) (args []string, plain bool) {
	args = strings.Fields(line)
	if len(args) < 2 || args[0] != "tidalctl" || slices.Contains(args, "--") || strings.ContainsAny(strings.TrimSpace(line), "|&;<>()$`\\\"'*?[#~{\n") {
		return nil, false
	}
	return args[1:], true
}

// Run runs one command line. It returns a *runbooks.CommandError if the command fails, and another error if
// it could not be run.
func (s Shell) Run(ctx context.Context, line string) error {
	// This process cannot change its directory, so for a file it runs only the commands that take no paths.
	args, plain := TidalctlArgs(line)
	if plain && (s.Dir == "" || slices.Contains([]string{"faults", "partition", "heal", "reseed", "promote", "members", "wait", "verify"}, args[0])) {
		return s.Own(ctx, args)
	}
	said := &Tail{echo: s.Factory.IO.Notes}
	cmd := s.command(ctx, line, s.Dir, said)
	// On a terminal, only the foreground process group receives Ctrl-C and can prompt for a password.
	// Elsewhere, the command gets its own process group, so that its children are terminated with it.
	owned := s.Leftovers != nil && s.Dir != ""
	killRest := terminateOnCancel(cmd, owned || !s.Factory.IO.InTTY)
	cmd.WaitDelay = cmp.Or(s.Grace, stepGrace)

	// ssh -t gives sudo a terminal only if its own input is one. Other commands get no input, so that they
	// cannot wait for it unnoticed.
	if !owned && s.Factory.CanAsk() && sshWithTerminal.MatchString(line) {
		cmd.Stdin = s.Factory.IO.In
		said.echo = s.Factory.IO.Err // The prompt must be visible even if notes are turned off.
	}

	if owned || s.Guarded {
		release, spare, err := guard(cmd)
		if err != nil {
			return err
		}
		if owned {
			*s.Leftovers = append(*s.Leftovers, release)
		} else {
			defer spare()
		}
	}
	err := commandError(cmd.Run(), said)
	killRest() // A process that has survived the end of its step could cause a fault after the undo commands.
	if failed, ok := errors.AsType[*runbooks.CommandError](err); ok && s.Dir != "" && isForeign(line, failed.Exit) {
		failed.Exit = exitcode.DrillFailed
	}
	return err
}

// isForeign reports whether line's exit code came from a program other than the shell or tidalctl, and so has
// its own meaning.
func isForeign(line string, exit int) bool {
	line = strings.TrimSpace(line)
	return exit < 126 && (!strings.HasPrefix(line, "tidalctl ") || strings.ContainsAny(line, "|&;\n"))
}

// besideGrace is how long the processes of a load or a probe have between SIGTERM and SIGKILL.
const besideGrace = 2 * time.Second

// Beside implements runbooks.Run.Beside, running a load command or one probe attempt. It shows no output, and
// leaves no processes behind.
func (s Shell) Beside(ctx context.Context, line, dir string) error {
	said := &Tail{}
	cmd := s.command(ctx, line, dir, said)
	terminateOnCancel(cmd, true) // Ctrl-C must reach only the drill, which would otherwise treat the load's exit as a failure.
	cmd.WaitDelay = besideGrace
	if _, brief := ctx.Deadline(); !brief {
		if s.LoadOutput != nil {
			said.echo = s.LoadOutput
		}
		release, _, err := guard(cmd)
		if err != nil {
			return err
		}
		defer release()
	}
	err := cmd.Run()
	killGroup(cmd)
	return commandError(err, said)
}

// command prepares a shell for a line, with the environment in which tidalctl finds the cluster.
func (s Shell) command(ctx context.Context, line, dir string, out io.Writer) *exec.Cmd {
	flag := "-c"
	if strings.Contains(strings.TrimSpace(line), "\n") { // A failing line aborts a script, as in a CI job.
		flag = "-ec"
	}
	cmd := exec.CommandContext(ctx, "sh", flag, line)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	cmd.Env = append(cmd.Environ(), s.Factory.Selection().Environ(s.Endpoints)...)
	for name, value := range s.drillEnv() {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if exe, err := os.Executable(); err == nil { // let scripts fall back to this tidalctl
		cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Dir(exe))
	}
	return cmd
}

// drillEnv returns the environment variables that tell tidalctl which drill it is part of.
func (s Shell) drillEnv() map[string]string {
	env := map[string]string{}
	if s.Control != "" {
		env[local.EnvControl] = s.Control
	}
	if s.Owner.Tag != "" {
		env[faults.EnvOwner] = s.Owner.String()
	}
	return env
}

func commandError(err error, said *Tail) error {
	if errors.Is(err, exec.ErrWaitDelay) { // It exited with 0, but a child kept its output open.
		return nil
	}
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return &runbooks.CommandError{Exit: ended.ExitCode(), Why: strings.TrimSuffix("the command failed with "+ended.String()+": "+said.String(), ": ")}
	}
	return err
}

// Own runs a tidalctl command in this process.
func (s Shell) Own(ctx context.Context, args []string) error {
	_, err := s.Output(ctx, args)
	return err
}

// Output is like Own, but also returns what the command printed.
func (s Shell) Output(ctx context.Context, args []string) (string, error) {
	streams, out, errs := iostreams.Test()
	ctx = kit.WithAsked(ctx, new(string)) // A step's confirmation is separate from the drill's.
	f := s.Factory.On(s.Endpoints, streams)
	inherited := f.Env
	own := s.drillEnv()
	f.Env = func(name string) string { return cmp.Or(own[name], inherited(name)) }

	exit := ctl.Run(ctx, f, s.Factory.Tree, append(args, "-o", "json"))
	if exit == exitcode.OK {
		return out.String(), nil
	}
	failed := &runbooks.CommandError{Exit: exit}
	var fault struct {
		Message string `json:"message"`
		Why     string `json:"why"`
		Details struct {
			Until *time.Time `json:"faults_until"`
		} `json:"details"`
	}
	if json.Unmarshal(errs.Bytes(), &fault) == nil {
		failed.Why, failed.Until = strings.ReplaceAll(fault.Message+": "+fault.Why, "\n", "; "), fault.Details.Until
		return "", failed
	}
	var partial struct { // the command's output contains the reason
		Errors []api.MemberError
		Checks []api.Check
	}
	if json.Unmarshal(out.Bytes(), &partial) == nil {
		why := NotTaken(partial.Errors)
		for _, c := range partial.Checks {
			if !c.OK && len(partial.Errors) == 0 {
				why = append(why, c.Detail)
			}
		}
		failed.Why = strings.Join(why, "; ")
	}
	return "", failed
}
