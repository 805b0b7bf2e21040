package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

const (
	// OwnEnvFile contains the environment variables that the operator sets on a host. Bundles never change
	// it.
	OwnEnvFile = keyfile.VariablesFile
	// startedFile records that the member was started on this host, and contains the path of its data
	// directory.
	startedFile = "started"
)

// MayCreate reports whether a member that starts without data may bootstrap the cluster. If it was started on
// this host before, it must have lost its disk. A new host has no such record, so an old bundle is assumed to
// be replacing a lost machine.
func (m Manifest) MayCreate(startedBefore bool, now time.Time) bool {
	return !m.Joins && !startedBefore && now.Before(m.CreateUntil)
}

// StartedWith returns the data directory that the member in dir was last started with, or an empty string if
// it was never started.
func StartedWith(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, startedFile)) // MarkStarted reports a directory that cannot be used.
	return strings.TrimSuffix(string(text), "\n")
}

// MarkStarted records that the member in dir was started with dataDir.
func MarkStarted(dir, dataDir string) error {
	if StartedWith(dir) == dataDir { // The directory may have become read-only.
		return nil
	}
	return WriteFile(filepath.Join(dir, startedFile), []byte(dataDir+"\n"), 0o644, NoGroup)
}

// HasData reports whether dataDir contains cluster data.
func HasData(dataDir string) bool {
	groups, _ := os.ReadDir(filepath.Join(dataDir, "groups")) // tidald reports a directory that cannot be read.
	return len(groups) > 0
}

// MakeDataDir creates dataDir, accessible only to its owner. Any parent directories that it creates are
// accessible to everyone.
func MakeDataDir(dataDir string) error {
	if err := makeDir(filepath.Dir(dataDir)); err != nil {
		return err
	}
	return owner.MkdirAll(dataDir, 0o700)
}

// PermitNewCluster allows the member that uses dataDir to bootstrap a cluster. The permission lasts until it
// belongs to one.
func PermitNewCluster(dataDir string) error {
	if err := MakeDataDir(dataDir); err != nil {
		return err
	}

	// Avoid WriteFile: a crash could leave its temporary file behind, and tidald would then reject the
	// directory.
	permit, err := os.OpenFile(filepath.Join(dataDir, api.NewClusterFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = errors.Join(owner.Inherit(permit), permit.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return atomicfile.SyncDir(dataDir)
}

// Environment returns the variables that tidald.service would give to the member in dir.
func (m Manifest) Environment(dir string) (map[string]string, error) {
	own, err := keyfile.Read(filepath.Join(dir, OwnEnvFile), keyfile.MaxBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	env := map[string]string{"TIDAL_CONFIG": filepath.Join(dir, Settings)}
	return env, errors.Join(keyfile.AddVariables([]byte(strings.Join(m.Env(), "\n")), env), keyfile.AddVariables(own, env))
}
