package site

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/base/supervise"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/process"
)

// chartMemory is the chart's memory limit per member, in MiB. The chart sets GOMEMLIMIT to 90% of it.
const chartMemory = 2048

// buildPrograms builds both binaries. It ignores $TIDALD and $TIDALCTL, because the plan specifies the source
// tree and may need the adjustable clock.
func (s *site) buildPrograms() {
	s.programs = s.t.TempDir()

	var flags []string
	if s.plan.Ages {
		flags = s.shareClock()
	}
	for _, name := range []string{"tidald", "tidalctl"} {
		_, err := testenv.Build(s.plan.Source, s.programs, name, flags...)
		s.must(err)
	}
}

func (s *site) program(name string) string { return filepath.Join(s.programs, name) }

// command returns a command for program that is isolated from the user's own contexts and environment.
func (s *site) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.program(program), args...)
	cmd.Dir = s.dir
	cmd.SysProcAttr = supervise.Attr()
	cmd.Env = []string{
		"PATH=" + s.programs + ":" + os.Getenv("PATH"),
		"HOME=" + s.dir,
		"TMPDIR=" + os.TempDir(),
		fmt.Sprintf("GOMEMLIMIT=%dMiB", s.plan.Memory*9/10),
	}
	return cmd
}

// tryCtl runs tidalctl, and returns its standard output even if it fails.
func (s *site) tryCtl(ctx context.Context, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := s.command(ctx, "tidalctl", args...)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("tidalctl %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// ctl runs a tidalctl command that must succeed. Like send, it only retries if the cluster was unavailable.
func (s *site) ctl(args ...string) (out string) {
	s.t.Helper()
	args = append(args, "--timeout", (2 * s.patience()).String())
	s.requests.Add(1)

	s.until("the cluster to be available", func(context.Context) (err error) {
		out, err = s.tryCtl(s.t.Context(), args...)
		exit, exited := errors.AsType[*exec.ExitError](err)
		if exited && (exit.ExitCode() == exitcode.Unreachable || exit.ExitCode() == exitcode.NoLeader) {
			s.countRetry(err)
			return err
		}
		s.must(err)
		return nil
	})
	return out
}

// startService runs program until kill is called or the test finishes, and writes its PID to NAME.pid. Like a
// service manager, it restarts the program after a clean exit. Any other exit fails the test.
func (s *site) startService(name, program string, args ...string) (kill func()) {
	log, err := os.OpenFile(filepath.Join(s.logs, name+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	s.must(err)
	s.t.Cleanup(func() { _ = log.Close() }) // Only the program has written to it.

	kill = process.Supervise(s.t.Context(), process.Service{
		PIDFile: s.path(name + ".pid"),
		Command: func(ctx context.Context) *exec.Cmd {
			cmd := s.command(ctx, program, args...)
			cmd.Stdout = log
			cmd.Stderr = log
			return cmd
		},
		Failed: func(err error) { s.t.Errorf("%s has ended: %v", name, err) },
	})
	s.t.Cleanup(kill)
	return kill
}

// showLogs prints the tail of each service's log if the test has failed.
func (s *site) showLogs() {
	if !s.t.Failed() {
		return
	}

	const shown = 12
	paths, err := filepath.Glob(filepath.Join(s.logs, "*.log"))
	s.must(err)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		s.must(err)
		lines := strings.SplitAfter(string(text), "\n")
		s.t.Logf("the end of %s:\n%s", filepath.Base(path), strings.Join(lines[max(0, len(lines)-shown):], ""))
	}

	// CI systems often show only the end of the output.
	if s.failure != "" {
		s.t.Log("the run failed on", s.failure)
	}
}
