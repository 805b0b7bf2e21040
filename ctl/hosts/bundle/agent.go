package bundle

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// The backup agent's unit, and its files in the member's directory.
const (
	AgentUnit = "tidal-backup.service"
	// AgentKey holds the only API key that the agent can read.
	AgentKey = "backup.key"
	// AgentEnvFile holds the variables with which the agent connects to the cluster.
	AgentEnvFile = "backup-agent.env"
	// AgentOwnEnvFile belongs to the operator, and holds any bucket credentials.
	AgentOwnEnvFile = "backup.env"
)

// WriteAgentFiles derives the backup agent's files from the bundle that is installed in dir. It leaves a file untouched if
// that is current, and reports whether the agent's variables have changed, which requires a restart.
func WriteAgentFiles(dir string, group int) (needsRestart bool, _ error) {
	manifest, err := Installed(dir)
	if err != nil {
		return false, err
	}
	in := &Installation{Dir: dir, Bundle: &Bundle{Manifest: manifest}}
	files, err := in.readCurrent()
	if err != nil {
		return false, err
	}

	needsRestart, err = updateFile(filepath.Join(dir, AgentEnvFile), in.agentVariables(files[Settings]), group)
	return needsRestart, errors.Join(err, writeAgentKey(filepath.Join(dir, AgentKey), files[APIKeys], group))
}

// ChangesAgentKey reports whether WriteAgentFiles would give the agent in dir a new key.
func ChangesAgentKey(dir string) bool {
	installed, err := InUse(dir)
	if err != nil {
		return false
	}

	current, _ := os.ReadFile(filepath.Join(dir, AgentKey)) // A missing file has no key.
	secret := BackupKey(installed.Files[APIKeys])
	return secret != "" && secret != keyfile.ClientKey(current)
}

// agentVariables returns the contents of AgentEnvFile. It lists every member, so that backups continue while the local one
// is down, and refers to the member's own TLS files, which rotations keep current.
func (in *Installation) agentVariables(settings []byte) []byte {
	endpoints := slices.Concat([]string{in.Bundle.Member.URL()}, in.Bundle.Seeds)
	text := fmt.Appendf(nil, "%sTIDALCTL_ENDPOINTS=%s\n", derivedHeading, strings.Join(endpoints, ","))
	if !in.Bundle.Member.Plain {
		text = fmt.Appendf(text, "TIDALCTL_CA_FILE=%q\n", filepath.Join(in.Dir, Authorities))
	}
	if RequiresClientCertificates(settings) {
		text = fmt.Appendf(text, "TIDALCTL_CERT_FILE=%q\nTIDALCTL_KEY_FILE=%q\n", in.path(Certificate), in.path(PrivateKey))
	}
	return text
}

// writeAgentKey stores the backup key from keys at path. If there is none, it keeps a key that the operator has put there,
// but removes a revoked one, because the members would report each of the agent's requests as a security event.
func writeAgentKey(path string, keys []byte, group int) error {
	if secret := BackupKey(keys); secret != "" {
		_, err := updateFile(path, []byte(secret+"\n"), group)
		return err
	}

	current, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	for _, line := range keyfile.Lines(keys) {
		if slices.Contains(strings.Fields(line), keyfile.ClientKey(current)) {
			return nil
		}
	}
	return os.Remove(path)
}

// updateFile writes content to path unless the file already has it, and reports whether it did.
func updateFile(path string, content []byte, group int) (bool, error) {
	if current, err := os.ReadFile(path); err == nil && bytes.Equal(current, content) {
		return false, nil
	}
	return true, WriteFile(path, content, modeOf(filepath.Base(path), group), group)
}

// BackupKey returns a secret from keys that has the backup role but cannot change the cluster. During a rotation it
// returns the new secret. The result is empty if there is no such key.
func BackupKey(keys []byte) string {
	var name, secret string
	for _, line := range keyfile.Lines(keys) {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			continue
		}

		roles := strings.Split(fields[1], ",")
		changes := slices.Contains(roles, string(auth.Write)) || slices.Contains(roles, string(auth.Operate))
		plain, suffix := auth.CutKeySuffix(fields[0])
		if changes || !slices.Contains(roles, string(auth.Backup)) || suffix == auth.OldSuffix {
			continue
		}

		succeeds := plain == name && suffix == auth.NextSuffix
		preferred := plain == "backup" && name != "backup"
		if secret == "" || succeeds || preferred {
			name = plain
			secret = fields[2]
		}
	}
	return secret
}
