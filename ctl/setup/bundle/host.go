package bundle

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/setup/memberlist"
)

// SystemDir is the directory of the packages, which tidald.service reads.
const SystemDir = "/etc/tidal"

// The files that the host derives from the manifest.
const (
	// ContextFile is a file of contexts, with which tidalctl reaches the member on this machine.
	ContextFile = "tidalctl.yaml"
	// EnvFile has the variables that tell tidald which member it is.
	EnvFile = "member.env"
	// seedsFile has Manifest.Seeds, one in a line. Anybody may read it, because a shell completes the words after sudo as the operator.
	seedsFile = "seeds"
)

// Locate returns the directory of the member on this machine: that of TIDAL_CONFIG, or SystemDir for root, or else one in the user's
// configuration. It need not exist. It is empty if there is no home directory.
func Locate(env func(string) string, root bool) string {
	if config := env("TIDAL_CONFIG"); config != "" {
		return filepath.Dir(config)
	}
	if root {
		return SystemDir
	}
	return UserDir(env, "XDG_CONFIG_HOME", ".config")
}

// UserDir returns Tidal's directory below a base directory of the XDG specification, or below its default in the home directory.
// It is empty if neither is set.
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

// Env returns the variables of EnvFile.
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

// InstalledSeeds returns the endpoints of the other members that the bundle in dir knows; nil: there is no such bundle.
func InstalledSeeds(dir string) []string {
	if text, err := os.ReadFile(filepath.Join(dir, seedsFile)); err == nil {
		return strings.Fields(string(text))
	}
	m, _ := Installed(dir) // An earlier version may have unpacked the bundle.
	return m.Seeds
}

// derived returns the contents of the files that the host derives. moreTLS has further keys for the block tls of the context.
func (m Manifest) derived(moreTLS string) map[string][]byte {
	const (
		heading = "# tidalctl writes this file from the bundle. Do not edit it.\n"
		context = "version: 1\ncontexts:\n  - {name: %q, endpoints: [%q], token_file: %s, tls: {ca_file: %s%s}}\ncurrent_context: %[1]q\n"
	)
	return map[string][]byte{
		ContextFile: fmt.Appendf(nil, heading+context, m.Cluster, m.Member.URL(), OperatorKey, Authorities, moreTLS),
		seedsFile:   []byte(strings.Join(m.Seeds, "\n") + "\n"),
		EnvFile:     []byte(heading + strings.Join(m.Env(), "\n") + "\n"),
	}
}
