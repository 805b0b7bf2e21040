package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/daemon/durable/owner"
)

// Apply writes the files. The members of group may read those that tidald needs; with NoGroup, only the owner may. A member that
// runs takes the credentials within seconds. After an error, Plan and Apply can be repeated.
func (in *Installation) Apply(group int) error {
	if err := makeDir(in.Dir); err != nil {
		return err
	}

	// Only an archive can lack its certificate, so every version of tidalctl can read the manifest of a host.
	in.Bundle.Version = versionWhole
	manifest, err := in.Bundle.encode()
	if err != nil {
		return err
	}

	files := in.Bundle.derived(in.clientCertificate())
	names := slices.Concat(in.Changed, slices.Sorted(maps.Keys(files)), []string{manifestFile})
	maps.Copy(files, in.Bundle.Files)
	files[manifestFile] = manifest

	// The context of the host names the authorities by their usual path, which a host that was set up by hand may lack.
	usual := filepath.Join(in.Dir, Authorities)
	if _, err := os.Stat(usual); err != nil && files[Authorities] != nil {
		if err := WriteFile(usual, files[Authorities], modeOf(Authorities, group), group); err != nil {
			return err
		}
	}

	// The manifest is last, because it says which versions of the other files the host has.
	for _, name := range names {
		for _, path := range in.targets(name) {
			if err := errors.Join(makeDir(filepath.Dir(path)), WriteFile(path, files[name], modeOf(name, group), group)); err != nil {
				return err
			}
		}
	}
	return nil
}

// clientCertificate returns the keys with which the context of the host shows the member's certificate, if the settings ask every client
// for one. Otherwise it is empty.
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
