package onhost

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// AgentBackups implements Backups with the credentials, proxy and CA settings of the host's backup agent.
type AgentBackups struct{}

// Locate implements Backups.
func (AgentBackups) Locate(ctx context.Context, source string, identity []string) (staging.Point, []string, error) {
	if err := adoptAgentVariables(ctx, source); err != nil {
		return staging.Point{}, nil, err
	}
	return staging.Locate(ctx, source, identity)
}

// Voters implements Backups. It relies on an earlier call of Locate for the agent's environment.
func (AgentBackups) Voters(ctx context.Context, store string, identity []string) map[string]string {
	return staging.Voters(ctx, store, identity)
}

// Copy implements Backups.
func (AgentBackups) Copy(ctx context.Context, store string, identity []string, p staging.Point, dir string) (warnings []string, _ error) {
	if err := adoptAgentVariables(ctx, store); err != nil {
		return nil, err
	}

	copier := staging.Copier{Progress: func(backup.Progress) {}}
	copier.Note = func(note string) { warnings = append(warnings, strings.TrimPrefix(note, "warning: ")) }
	err := copier.Copy(ctx, store, identity, p, dir)
	return warnings, err
}

// adoptAgentVariables gives this process the backup agent's environment if store is a bucket.
func adoptAgentVariables(ctx context.Context, store string) error {
	if !place.IsBucket(store) {
		return nil
	}
	unit, err := systemd.Show(ctx, bundle.AgentUnit)
	if err != nil {
		return err
	}

	variables, err := unit.Variables()
	for name, value := range variables {
		if name != "HOME" { // The agent has no home directory, but root may keep credentials in its own.
			err = errors.Join(err, os.Setenv(name, value))
		}
	}
	return err
}
