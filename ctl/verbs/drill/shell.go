package drill

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// shell runs the command lines of steps as an operator would, on one cluster and without questions.
type shell struct {
	f         *kit.Factory
	endpoints []string
}

// run runs one command line. Errors: *runbooks.CommandError, or why it was not run.
func (s shell) run(ctx context.Context, line string) error {
	if args, ok := strings.CutPrefix(line, "tidalctl "); ok {
		return s.own(ctx, strings.Fields(args))
	}
	said := &tail{}
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Stdout = io.MultiWriter(s.f.IO.Notes, said)
	cmd.Stderr = cmd.Stdout
	cmd.Env = append(os.Environ(), s.f.Connection(s.endpoints)...)
	if exe, err := os.Executable(); err == nil { // scripts call tidalctl: this one, if they have no other
		cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH")+string(os.PathListSeparator)+filepath.Dir(exe))
	}
	// A terminal sends Ctrl-C to all that it runs, and lets only these ask for a password. Elsewhere, the command has
	// its own process group, so that processes that it started end with it.
	terminateOnCancel(cmd, !s.f.IO.InTTY)
	cmd.WaitDelay = 5 * time.Second
	err := cmd.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return &runbooks.CommandError{Exit: ended.ExitCode(), Why: strings.TrimSuffix("the command ended with "+ended.String()+": "+said.String(), ": ")}
	}
	return err
}

// own runs a command of tidalctl in this process.
func (s shell) own(ctx context.Context, args []string) error {
	streams, out, errs := iostreams.Test()
	ctx = kit.WithAsked(ctx, new(string)) // The confirmation of a step is not that of the drill.
	exit := ctl.Run(ctx, s.f.On(s.endpoints, streams), s.f.Tree, append(args, "-o", "json"))
	if exit == ctl.ExitOK {
		return nil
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
		return failed
	}
	var partial struct { // the command printed its data, which says why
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
	return failed
}

// tail keeps the end of what is written to it.
type tail struct{ b []byte }

func (t *tail) Write(p []byte) (int, error) {
	const most = 300
	t.b = append(t.b, p...)
	t.b = t.b[max(0, len(t.b)-most):]
	return len(p), nil
}

func (t *tail) String() string { return strings.TrimSpace(string(t.b)) }
