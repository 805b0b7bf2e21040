package ssh

import (
	"context"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// This file contains all the commands that run on the hosts. During an upgrade, a host may still run the
// previous release's tidalctl, so they use only what that release has.

// Archive returns a tar archive of m's files. If tar fails on one file, such as a broken link, the archive
// still contains the others.
func (r *Runner) Archive(ctx context.Context, m bundle.Member) ([]byte, error) {
	command := []string{"tar", "-chf", "-", "-C", r.Ways.To(m.Name).Dir, "."}
	result, err := r.run(ctx, call{member: m, command: command, brief: true})
	return skipToArchive(result.Stdout), err
}

// Install installs the bundle in archive on m's host, and returns the host's warnings. With overwrite, it
// also replaces locally edited files.
func (r *Runner) Install(ctx context.Context, m bundle.Member, archive []byte, overwrite bool) (warnings []string, _ error) {
	args := []string{"bundle", "install", "-"}
	if overwrite {
		args = append(args, "--overwrite")
	}

	result, err := r.Run(ctx, m, archive, r.Ways.To(m.Name).Tidalctl(args...)...)
	return warningsIn(result), err
}

// Start installs the bundle in archive on m's host, starts the service, and returns the host's warnings.
func (r *Runner) Start(ctx context.Context, m bundle.Member, archive []byte) (warnings []string, _ error) {
	result, err := r.Run(ctx, m, archive, r.Ways.To(m.Name).Tidalctl("start", "-")...)
	return warningsIn(result), err
}

// Restart restarts the service. The host first checks that the member would start with its files.
func (r *Runner) Restart(ctx context.Context, m bundle.Member) error {
	_, err := r.Run(ctx, m, nil, r.restartCommand(m)...)
	return err
}

// RestartLine returns the command line that Restart runs, for display.
func (r *Runner) RestartLine(m bundle.Member) string {
	via := strings.NewReplacer("{name}", m.Name, "{host}", m.Host()).Replace(r.Ways.To(m.Name).Via)
	return via + " " + strings.Join(r.restartCommand(m), " ")
}

func (r *Runner) restartCommand(m bundle.Member) []string {
	return r.Ways.To(m.Name).Tidalctl("start", "--restart")
}

func warningsIn(result Result) (warnings []string) {
	for line := range strings.Lines(result.Stderr) {
		if warning, ok := strings.CutPrefix(line, "warning: "); ok {
			warnings = append(warnings, strings.TrimSpace(warning))
		}
	}
	return warnings
}
