package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/durable/owner"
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

	m, err := decodeManifest(text)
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

// InstalledSeeds returns the endpoints of the other members that the bundle in dir knows; nil: there is no such bundle.
func InstalledSeeds(dir string) []string {
	if text, err := os.ReadFile(filepath.Join(dir, seedsFile)); err == nil {
		return strings.Fields(string(text))
	}
	m, _ := Installed(dir) // An earlier version may have unpacked the bundle.
	return m.seeds()
}

// seeds returns Seeds, also for a bundle of an earlier version.
func (m Manifest) seeds() []string {
	if len(m.Seeds) > 0 {
		return m.Seeds
	}
	return strings.Fields(m.Seed)
}

// derived returns the contents of the files that the host derives.
func (m Manifest) derived() map[string][]byte {
	const (
		heading = "# tidalctl writes this file from the bundle. Do not edit it.\n"
		context = "version: 1\ncontexts:\n  - {name: %q, endpoints: [%q], token_file: %s, tls: {ca_file: %s}}\ncurrent_context: %[1]q\n"
	)
	return map[string][]byte{
		ContextFile: fmt.Appendf(nil, heading+context, m.Cluster, m.Member.URL(), OperatorKey, Authorities),
		seedsFile:   []byte(strings.Join(m.seeds(), "\n") + "\n"),
		EnvFile:     []byte(heading + strings.Join(m.Env(), "\n") + "\n"),
	}
}

// The codes of a ConflictError.
const (
	CodeOtherMember = "other_member"
	CodeOlderBundle = "older_bundle"
	CodeEditedFile  = "edited_file"
)

// ConflictError refuses a bundle that would overwrite something of value.
type ConflictError struct{ Code, Detail string }

func (e *ConflictError) Error() string { return e.Detail }

// Installation is the effect of a bundle on a directory.
type Installation struct {
	Dir     string
	Bundle  *Bundle
	Changed []string // the files that get another content
	Kept    []string // the files that were edited on the host, and that the bundle does not change
}

// Plan compares a bundle with a directory, and changes nothing. With overwrite, the bundle replaces whatever is there. Without it,
// the error may be a *ConflictError.
func Plan(dir string, b *Bundle, overwrite bool) (*Installation, error) {
	previous, err := Installed(dir)
	switch {
	case overwrite, errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	default:
		if err := b.mayFollow(previous, dir); err != nil {
			return nil, err
		}
	}

	in := &Installation{Dir: dir, Bundle: b}
	for _, name := range Files() {
		path := filepath.Join(dir, name)
		content, err := os.ReadFile(path)
		missing := errors.Is(err, fs.ErrNotExist)
		if err != nil && !missing {
			return nil, err
		}

		switch current := sum(content); {
		case !missing && current == b.Sums[name]:
		case missing, overwrite, current == previous.Sums[name]:
			in.Changed = append(in.Changed, name)
		case b.Sums[name] == previous.Sums[name]:
			in.Kept = append(in.Kept, name)
		default:
			return nil, &ConflictError{CodeEditedFile, path + " was written or edited on this host, and the bundle has another version of it"}
		}
	}
	return in, nil
}

// mayFollow returns an error unless m is the same or a later bundle of the member that is installed.
func (m Manifest) mayFollow(installed Manifest, dir string) error {
	switch {
	case m.Origin != installed.Origin:
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s of the cluster %s, and this bundle is from another run of init, for %s of %s",
			dir, installed.Member.Name, installed.Cluster, m.Member.Name, m.Cluster)}
	case m.Member.Name != installed.Member.Name:
		return &ConflictError{CodeOtherMember, fmt.Sprintf("%s belongs to %s, and this is the bundle of %s", dir, installed.Member.Name, m.Member.Name)}
	case m.Serial < installed.Serial:
		return &ConflictError{CodeOlderBundle, fmt.Sprintf("%s has bundle number %d, and this one is older, number %d", dir, installed.Serial, m.Serial)}
	}
	return nil
}

// Apply writes the files. The members of group may read those that tidald needs; with NoGroup, only the owner may. A member that
// runs takes the credentials within seconds. After an error, Plan and Apply can be repeated.
func (in *Installation) Apply(group int) error {
	if err := makeDir(in.Dir); err != nil {
		return err
	}
	manifest, err := in.Bundle.encode()
	if err != nil {
		return err
	}

	files := in.Bundle.derived()
	names := slices.Concat(in.Changed, slices.Sorted(maps.Keys(files)), []string{manifestFile})
	maps.Copy(files, in.Bundle.Files)
	files[manifestFile] = manifest

	// The manifest is last, because it says which versions of the other files the host has.
	for _, name := range names {
		if err := WriteFile(filepath.Join(in.Dir, name), files[name], modeOf(name, group), group); err != nil {
			return err
		}
	}
	return nil
}

// makeDir creates a directory that the service can enter, whatever the umask is. It leaves one that exists as it is.
func makeDir(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := owner.MkdirAll(path, 0o755); err != nil {
		return err
	}
	return os.Chmod(path, 0o755)
}

func modeOf(name string, group int) fs.FileMode {
	switch {
	case name == Authorities, name == seedsFile:
		return 0o644
	case group == NoGroup, name == OperatorKey, name == ContextFile:
		return 0o600
	}
	return 0o640
}
