package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/daemon/base/durable/owner"
)

// Apply writes the files. The ones that tidald needs are readable by group or, with NoGroup, only by their
// owner. A running member reloads its credentials within seconds. After an error, it is safe to retry Plan
// and Apply.
func (in *Installation) Apply(group int) error {
	if err := makeDir(in.Dir); err != nil {
		return err
	}

	in.Bundle.Version = version
	manifest, err := in.Bundle.encode()
	if err != nil {
		return err
	}

	files := in.Bundle.derived(in.clientCertificate())
	names := slices.Concat(in.Changed, slices.Sorted(maps.Keys(files)), []string{manifestFile})
	maps.Copy(files, in.Bundle.Files)
	files[manifestFile] = manifest

	// The host's context refers to the CA file by its standard path, which may not exist on a host that was
	// set up by hand.
	usual := filepath.Join(in.Dir, Authorities)
	if _, err := os.Stat(usual); err != nil && files[Authorities] != nil {
		if err := WriteFile(usual, files[Authorities], modeOf(Authorities, group), group); err != nil {
			return err
		}
	}

	// Write the manifest last, because it records which versions of the other files the host has.
	for _, name := range names {
		for _, path := range in.targets(name) {
			if err := makeDir(filepath.Dir(path)); err != nil {
				return err
			}
			if err := WriteFile(path, files[name], modeOf(name, group), group); err != nil {
				return err
			}
		}
	}
	return nil
}

// clientCertificate returns the YAML fields that make the host's context present the member's certificate. It
// returns an empty string unless the settings require client certificates.
func (in *Installation) clientCertificate() string {
	settings := in.Bundle.Files[Settings]
	if !slices.Contains(in.Changed, Settings) {
		settings, _ = os.ReadFile(in.path(Settings)) // Without settings, the member does not start.
	}

	if !RequiresClientCertificates(settings) {
		return ""
	}
	return fmt.Sprintf(", cert_file: %q, key_file: %q", in.path(Certificate), in.path(PrivateKey))
}

// makeDir creates a directory that the service can enter, regardless of the umask. An existing directory is
// left unchanged.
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
