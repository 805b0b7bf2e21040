package bundle

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// SystemDir is the configuration directory that the OS packages create and tidald.service reads.
const SystemDir = "/etc/tidal"

// The files that the host derives from the manifest.
const (
	// ContextFile is the contexts file that tidalctl uses to connect to the local member.
	ContextFile = "tidalctl.yaml"
	// EnvFile contains the environment variables that set tidald's member identity.
	EnvFile = "member.env"
	// seedsFile contains Manifest.Seeds, one per line. It is world-readable, because shell completion runs as
	// the operator even after sudo.
	seedsFile = "seeds"
)

// Locate returns the local member's configuration directory, which need not exist. This is the directory
// containing TIDAL_CONFIG if that is set, SystemDir for root, and otherwise a per-user directory. It is empty
// if there is no home directory.
func Locate(env func(string) string, root bool) string {
	if config := env("TIDAL_CONFIG"); config != "" {
		return filepath.Dir(config)
	}
	if root {
		return SystemDir
	}
	return UserDir(env, "XDG_CONFIG_HOME", ".config")
}

// UserDir returns Tidal's directory under the XDG base directory in variable, or else under fallback in the
// home directory. It returns an empty string if neither is available.
func UserDir(env func(string) string, variable, fallback string) string {
	if base := env(variable); filepath.IsAbs(base) {
		return filepath.Join(base, "tidal")
	}
	if home := env("HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, fallback, "tidal")
	}
	return ""
}

// Installed returns the manifest of the bundle that was last unpacked into dir. The error wraps fs.ErrNotExist if there is none.
func Installed(dir string) (Manifest, error) {
	text, err := os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil {
		return Manifest{}, err
	}

	m, err := DecodeManifest(text)
	if err != nil {
		return m, fmt.Errorf("%s: %w", dir, err)
	}
	return m, nil
}

// Env returns the NAME=value assignments for EnvFile.
func (m Manifest) Env() []string {
	env := []string{
		"TIDAL_NAME=" + m.Member.Name,
		"TIDAL_ADVERTISE_HTTP=" + m.Member.HTTPAddr,
		"TIDAL_ADVERTISE_GRPC=" + m.Member.GRPCAddr,
	}
	if m.Joins {
		env = append(env, "TIDAL_AWAIT_JOIN=true")
	}
	return env
}

// JoinsAsNonVoter reports whether the member was added later, and is listed as a non-voter.
func (m Manifest) JoinsAsNonVoter() bool {
	entry, _ := memberlist.Find([]byte(m.List), m.Member.Name)
	return m.Joins && entry.NonVoter
}

// InstalledSeeds returns the other members' endpoints from the bundle installed in dir, or nil if there is no
// bundle.
func InstalledSeeds(dir string) []string {
	if text, err := os.ReadFile(filepath.Join(dir, seedsFile)); err == nil {
		return strings.Fields(string(text))
	}
	m, _ := Installed(dir) // An earlier version may have unpacked the bundle.
	return m.Seeds
}

const derivedHeading = "# tidalctl writes this file from the bundle. Do not edit it.\n"

// derived returns the contents of the files that a host generates from m. moreTLS holds extra fields for the
// context's tls block.
func (m Manifest) derived(moreTLS string) map[string][]byte {
	const context = "version: 1\ncontexts:\n  - {name: %q, endpoints: [%q], token_file: %s, tls: {ca_file: %s%s}}\ncurrent_context: %[1]q\n"
	return map[string][]byte{
		ContextFile: fmt.Appendf(nil, derivedHeading+context, m.Cluster, m.Member.URL(), OperatorKey, Authorities, moreTLS),
		seedsFile:   []byte(strings.Join(m.Seeds, "\n") + "\n"),
		EnvFile:     []byte(derivedHeading + strings.Join(m.Env(), "\n") + "\n"),
	}
}
