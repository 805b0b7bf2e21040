package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// secretPoll is how often an agent rereads its mounted Secret.
const secretPoll = 2 * time.Second

// podOptions adapts an agent to a container, which has no lasting file system and a fixed environment.
type podOptions struct {
	bucketsOnly bool
	secretDir   string

	// secret holds the entries that secretDir had when the agent started.
	secret map[string]string
}

func (p *podOptions) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&p.bucketsOnly, "buckets-only", false, "refuse directory stores, which would be lost with a container")
	flags.StringVar(&p.secretDir, "secret-dir", "", "exit when the Kubernetes Secret in this `directory` changes, so that the container restarts with its new variables")
}

// load reads the Secret, if there is one to watch.
func (p *podOptions) load() (err error) {
	if p.secretDir == "" {
		return nil
	}

	p.secret, err = readSecret(p.secretDir)
	if err != nil {
		return fmt.Errorf("--secret-dir: %w", err)
	}
	return nil
}

// mayServe returns an error for a store that the container must not write to. A pod that declares a store starts only
// once its Secret exists, so an empty Secret is deliberate if declares is set.
func (p *podOptions) mayServe(policy api.BackupPolicy, declares bool) error {
	lacksSecret := p.secretDir != "" && len(p.secret) == 0 && !declares
	switch {
	case policy.IsDirectory() && p.bucketsOnly:
		return errors.New("a directory would be lost with the agent's container; use a bucket, such as s3://backups/orders")
	case !policy.IsDirectory() && lacksSecret:
		// The Secret may name another endpoint, so the default one could lead to a stranger's bucket of the same name.
		return backupagent.ErrNoSecret
	}
	return nil
}

// awaitNewSecret waits until the Secret differs from the one that load has read. It returns false if ctx ends first.
func (p *podOptions) awaitNewSecret(ctx context.Context) bool {
	for ctx.Err() == nil {
		// A read can fail while the kubelet replaces the files.
		if current, err := readSecret(p.secretDir); err == nil && !maps.Equal(current, p.secret) {
			return true
		}
		beat.Sleep(ctx, secretPoll)
	}
	return false
}

// readSecret returns the entries of the Secret that is mounted at dir.
func readSecret(dir string) (map[string]string, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	secret := map[string]string{}
	for _, file := range files {
		if strings.HasPrefix(file.Name(), "..") { // The kubelet uses these names for atomic updates.
			continue
		}

		value, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		secret[file.Name()] = string(value)
	}
	return secret, nil
}
