package ctl

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// HostDir returns the directory into which a bundle is unpacked on this machine. It is empty if there is no home directory.
func (f *Factory) HostDir() string { return bundle.Locate(f.Env, os.Geteuid() == 0) }

// UnderSudo reports whether an operator runs the command with sudo.
func (f *Factory) UnderSudo() bool { return f.Env("SUDO_USER") != "" }

// PreferHost makes the local member's context take precedence over current_context. It must be called before
// the command connects.
func (f *Factory) PreferHost() { f.prefersHost = true }

// AtHost returns a factory for the member whose bundle is in dir, regardless of flags and the environment.
func (f *Factory) AtHost(dir string) *Factory {
	other := f.Fork(f.IO)
	other.Env = func(name string) string {
		if name == envConfig {
			return filepath.Join(dir, bundle.ContextFile)
		}
		return ""
	}
	return other
}

// hostContextFor returns the local member's context if the command should use it, and otherwise nil. name is
// the context requested by the command line or the environment, if any.
func (f *Factory) hostContextFor(name string, file contextsFile) (*clusterContext, error) {
	named := slices.Contains(file.names(), name)
	hasDefault := name == "" && file.Current != ""
	if (named || hasDefault) && !f.prefersHost {
		return nil, nil
	}

	host, err := f.hostContext()
	if err != nil && (named || !f.prefersHost) { // An unprivileged user on a server can still reach other clusters.
		return nil, nil
	}
	if host == nil || name != "" && name != host.Name {
		return nil, err
	}

	host.TokenFile = cmp.Or(f.Env(envTokenFile), host.TokenFile)
	host.Protected = slices.ContainsFunc(file.Contexts, func(c clusterContext) bool { return c.Name == host.Name && c.Protected })
	return host, nil
}

// hostContext reads the context that was installed with this machine's bundle, or returns nil if there is
// none.
func (f *Factory) hostContext() (*clusterContext, error) {
	dirs := []string{f.HostDir()}
	if f.Env("TIDAL_CONFIG") == "" {
		dirs = append(dirs, bundle.SystemDir)
	}

	for _, dir := range dirs {
		if dir == "" {
			continue
		}

		path := filepath.Join(dir, bundle.ContextFile)
		file, err := readContexts(path)
		if errors.Is(err, fs.ErrPermission) {
			return nil, &ConfigError{path, fmt.Errorf("%w; the member on this machine belongs to another user, so run the command with sudo", fs.ErrPermission)}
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
func (f *Factory) hostEndpoints() []string {
	host, _ := f.hostContext() // The command then tries the default address.
	if host == nil {
		return nil
	}
	return host.Endpoints
}

// LocalLike returns a loopback client that uses the same scheme and port as the remote endpoint. It returns
// nil if Local has an explicitly configured address, or if endpoint is on this machine.
func (f *Factory) LocalLike(endpoint string, timeout time.Duration) *client.Client {
	endpoints, fromEnv := f.endpoints()
	setHere := fromEnv && slices.ContainsFunc(endpoints, func(e string) bool { return !elsewhere(e) })
	if len(f.flags.endpoints) > 0 || setHere || len(f.hostEndpoints()) > 0 || !elsewhere(endpoint) {
		return nil
	}

	u, err := url.Parse(endpoint)
	if err != nil || u.Port() == "" {
		return nil
	}
	c, _ := f.At(u.Scheme+"://127.0.0.1:"+u.Port(), timeout) // The command reports a wrong scheme when it uses endpoint.
	return c
}

// AuthorityFile returns the path of the command's CA file, or an empty string if it uses the system trust
// store.
func (f *Factory) AuthorityFile() (string, error) {
	_, err := f.context()
	return f.setting(envCAFile), err
}
