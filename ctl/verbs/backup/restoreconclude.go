package backup

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
)

const (
	// concludeWithin is how long a host waits for the restored cluster.
	concludeWithin = 24 * time.Hour
	// concludePoll is the interval between looks at the member, and concludeRetry the pause after a failure.
	concludePoll  = 2 * time.Second
	concludeRetry = 30 * time.Second
)

// concludeInBackground starts the step Conclude in a process that outlives the operator's SSH session.
func concludeInBackground(request restoration.Request) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}

	// The process gets no bundle, and therefore no secret.
	cmd := exec.Command(program, "backup", "restore-step", string(restoration.Conclude)) //nolint:noctx // It must outlive this command.
	local.Detach(cmd)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}

	err = json.NewEncoder(stdin).Encode(restoration.Request{Member: request.Member, Plan: request.Plan})
	return errors.Join(err, stdin.Close(), cmd.Process.Release())
}

// keepConcluding repeats the step Conclude until it succeeds.
func keepConcluding(ctx context.Context, host onhost.Host, request restoration.Request) error {
	ctx, cancel := context.WithTimeout(ctx, concludeWithin)
	defer cancel()

	for {
		_, err := host.Do(ctx, restoration.Conclude, request)
		if err == nil {
			return nil
		}

		pause := concludeRetry
		if errors.Is(err, onhost.ErrNotReady) {
			pause = concludePoll
		}
		if client.Sleep(ctx, pause) != nil {
			return err
		}
	}
}
