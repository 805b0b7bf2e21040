package contexts

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// HostDir returns the directory into which a bundle is unpacked on this machine. It is empty if there is no home directory.
func HostDir(env func(string) string) string { return bundle.Locate(env, os.Geteuid() == 0) }

// PreferHost makes the local member's context take precedence over current_context. It must be called before
// the command connects.
func (s *Selection) PreferHost() { s.prefersHost = true }

// HostEnv returns an environment that selects the member whose bundle is in dir, and sets nothing else.
func HostEnv(dir string) func(string) string {
	return func(name string) string {
		if name == EnvConfig {
			return filepath.Join(dir, bundle.ContextFile)
		}
		return ""
	}
}

// hostContextFor returns the local member's context if the command should use it, and otherwise nil. name is
// the context requested by the command line or the environment, if any.
func (s *Selection) hostContextFor(name string, file contextsFile) (*Context, error) {
	named := slices.Contains(file.names(), name)
	hasDefault := name == "" && file.Current != ""
	if (named || hasDefault) && !s.prefersHost {
		return nil, nil
	}

	host, err := Installed(s.env)
	if err != nil && (named || !s.prefersHost) { // An unprivileged user on a server can still reach other clusters.
		return nil, nil
	}
	if host == nil || name != "" && name != host.Name {
		return nil, err
	}

	host.TokenFile = cmp.Or(s.env(EnvTokenFile), host.TokenFile)
	host.Protected = slices.ContainsFunc(file.Contexts, func(c Context) bool { return c.Name == host.Name && c.Protected })
	return host, nil
}

// Installed reads the context that was installed with this machine's bundle, or returns nil if there is
// none.
func Installed(env func(string) string) (*Context, error) {
	dirs := []string{HostDir(env)}
	if env("TIDAL_CONFIG") == "" {
		dirs = append(dirs, bundle.SystemDir)
	}

	for _, dir := range dirs {
		if dir == "" {
			continue
		}

		path := filepath.Join(dir, bundle.ContextFile)
		file, err := readContexts(path)
		if errors.Is(err, fs.ErrPermission) {
			return nil, &cmderr.ConfigError{Where: path, Err: fmt.Errorf("%w; the member on this machine belongs to another user, so run the command with sudo", fs.ErrPermission)}
		}
		if err != nil {
			return nil, err
		}
		if len(file.Contexts) > 0 {
			return &file.Contexts[0], nil
		}
	}
	return nil, nil
}

// hostEndpoints returns the endpoint of the member whose bundle is installed on this machine, if there is one.
func hostEndpoints(env func(string) string) []string {
	host, _ := Installed(env) // The command then tries the default address.
	if host == nil {
		return nil
	}
	return host.Endpoints
}
