package restoration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
)

const (
	// transferTimeout limits a step whose duration depends on the amount of data. ssh's keepalives detect a
	// dead host much sooner.
	transferTimeout = 24 * time.Hour
	// exitUsage is the exit code of a tidalctl that lacks the command.
	exitUsage = 64
)

// ErrTooOld is returned for a host whose release has none of the steps.
var ErrTooOld = errors.New("its tidalctl is too old; upgrade the package there, or follow the steps that tidalctl backup restore prints")

type remoteHosts struct{ runner *ssh.Runner }

// Over returns Hosts that run each step as "tidalctl backup restore-step". runner must not be used for
// anything else during a step.
func Over(runner *ssh.Runner) Hosts { return remoteHosts{runner} }

func (h remoteHosts) Each(step Step, members []bundle.Member, do func(int, bundle.Member)) {
	usual := h.runner.Timeout
	defer func() { h.runner.Timeout = usual }()

	if slices.Contains([]Step{Locate, Copy, Send, Receive, Finish}, step) {
		h.runner.Timeout = max(usual, transferTimeout)
	}
	h.runner.Each(members, do)
}

func (h remoteHosts) Do(ctx context.Context, m bundle.Member, step Step, request Request) (response Response, _ error) {
	if dir := h.runner.Ways.To(m.Name).Dir; dir != bundle.SystemDir {
		return response, fmt.Errorf("its files are in %s, but only a service in %s can be restored; follow the steps that tidalctl backup restore prints", dir, bundle.SystemDir)
	}
	input, err := json.Marshal(request)
	if err != nil {
		return response, err
	}

	result, err := h.runner.Run(ctx, m, input, "tidalctl", "backup", "restore-step", string(step), "-o", "json")
	if result.Exit == exitUsage {
		return response, ErrTooOld
	}
	if err != nil {
		return response, err
	}

	if err := json.Unmarshal(result.Stdout, &response); err != nil {
		return response, fmt.Errorf("invalid response to the step %s: %w", step, err)
	}
	if response.Error != "" {
		return response, errors.New(response.Error)
	}
	return response, nil
}
