package drill

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// shell runs steps' command lines against one cluster, as an operator would but without prompts.
type shell struct {
	f         *kit.Factory
	endpoints []string
	control   string // a local cluster's control socket; defaults to the one in the environment, if any
	dir       string // the steps' working directory; defaults to this process's
	// leftovers tracks the processes that a drill file's steps leave running. If it is nil, they outlive the
	// drill, which is necessary when a step starts a member of the operator's cluster.
	leftovers *leftovers
	// grace is how long the command of a step has between SIGTERM and SIGKILL; 0 means stepGrace.
	grace time.Duration
	// guarded makes a running command die if tidalctl is killed.
	guarded bool
	// loadOutput receives the output of the load. It may be nil.
	loadOutput *tail
}

// stepGrace gives a script time to clean up in a trap.
const stepGrace = 5 * time.Second

// leftovers holds one function per step, which kills that step's remaining processes.
type leftovers []func()

func (l *leftovers) kill() {
	for _, release := range *l {
		release()
	}
	*l = nil
}

// tidalctlArgs returns line's arguments if it is a single tidalctl command that needs no shell features
// beyond word splitting.
func tidalctlArgs(line string) (args []string, plain bool) {
	args = strings.Fields(line)
	if len(args) < 2 || args[0] != "tidalctl" || slices.Contains(args, "--") || strings.ContainsAny(strings.TrimSpace(line), "|&;<>()$`\\\"'*?[#~{\n") {
		return nil, false
	}
	return args[1:], true
}

// run runs one command line. It returns a *runbooks.CommandError if the command fails, and another error if
// it could not be run.
func (s shell) run(ctx context.Context, line string) error {
	// This process cannot change its directory, so for a file it runs only the commands that take no paths.
	args, plain := tidalctlArgs(line)
	if plain && (s.dir == "" || slices.Contains([]string{"faults", "partition", "heal", "reseed", "promote", "members", "wait", "verify"}, args[0])) {
		return s.own(ctx, args)
	}
	said := &tail{echo: s.f.IO.Notes}
	cmd := s.command(ctx, line, s.dir, said)
	// On a terminal, only the foreground process group receives Ctrl-C and can prompt for a password.
	// Elsewhere, the command gets its own process group, so that its children are terminated with it.
	owned := s.leftovers != nil && s.dir != ""
	killRest := terminateOnCancel(cmd, owned || !s.f.IO.InTTY)
	cmd.WaitDelay = cmp.Or(s.grace, stepGrace)
	if owned || s.guarded {
		release, spare, err := guard(cmd)
		if err != nil {
			return err
		}
		if owned {
			*s.leftovers = append(*s.leftovers, release)
		} else {
			defer spare()
		}
	}
	err := commandError(cmd.Run(), said)
	killRest() // A process that has survived the end of its step could cause a fault after the undo commands.
	if failed, ok := errors.AsType[*runbooks.CommandError](err); ok && s.dir != "" && isForeign(line, failed.Exit) {
		failed.Exit = ctl.ExitDrillFailed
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

// beside implements runbooks.Run.Beside, running a load command or one probe attempt. It shows no output, and
// leaves no processes behind.
func (s shell) beside(ctx context.Context, line, dir string) error {
	said := &tail{}
	cmd := s.command(ctx, line, dir, said)
	terminateOnCancel(cmd, true) // Ctrl-C must reach only the drill, which would otherwise treat the load's exit as a failure.
	cmd.WaitDelay = besideGrace
	if _, brief := ctx.Deadline(); !brief {
		if s.loadOutput != nil {
			said.echo = s.loadOutput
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
func (s shell) command(ctx context.Context, line, dir string, out io.Writer) *exec.Cmd {
	flag := "-c"
	if strings.Contains(strings.TrimSpace(line), "\n") { // A failing line aborts a script, as in a CI job.
		flag = "-ec"
	}
	cmd := exec.CommandContext(ctx, "sh", flag, line)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	cmd.Env = append(cmd.Environ(), s.f.Connection(s.endpoints)...)
	if s.control != "" {
		cmd.Env = append(cmd.Env, local.EnvControl+"="+s.control)
	}
	if exe, err := os.Executable(); err == nil { // let scripts fall back to this tidalctl
		cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Dir(exe))
	}
	return cmd
}

func commandError(err error, said *tail) error {
	if errors.Is(err, exec.ErrWaitDelay) { // It exited with 0, but a child kept its output open.
		return nil
	}
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return &runbooks.CommandError{Exit: ended.ExitCode(), Why: strings.TrimSuffix("the command failed with "+ended.String()+": "+said.String(), ": ")}
	}
	return err
}

// own runs a tidalctl command in this process.
func (s shell) own(ctx context.Context, args []string) error {
	_, err := s.output(ctx, args)
	return err
}

// output is like own, but also returns what the command printed.
func (s shell) output(ctx context.Context, args []string) (string, error) {
	streams, out, errs := iostreams.Test()
	ctx = kit.WithAsked(ctx, new(string)) // A step's confirmation is separate from the drill's.
	f := s.f.On(s.endpoints, streams)
	if env := f.Env; s.control != "" {
		f.Env = func(name string) string {
			if name == local.EnvControl {
				return s.control
			}
			return env(name)
		}
	}
	exit := ctl.Run(ctx, f, s.f.Tree, append(args, "-o", "json"))
	if exit == ctl.ExitOK {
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
		why := notTaken(partial.Errors)
		for _, c := range partial.Checks {
			if !c.OK && len(partial.Errors) == 0 {
				why = append(why, c.Detail)
			}
		}
		failed.Why = strings.Join(why, "; ")
	}
	return "", failed
}
