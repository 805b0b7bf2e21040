package install

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// These environment variables determine a process's member identity and where its data comes from.
const (
	envConfig    = "TIDAL_CONFIG"
	envName      = "TIDAL_NAME"
	envDataDir   = "TIDAL_DATA_DIR"
	envRestore   = "TIDAL_RESTORE"
	envAwaitJoin = "TIDAL_AWAIT_JOIN"
)

// chooseEnvironment sets the variables and the data directory of l.
func (o *hostOptions) chooseEnvironment(l *launch) (err error) {
	l.env, err = l.Bundle.Environment(l.Dir)
	if err != nil {
		return &cmderr.ConfigError{Where: filepath.Join(l.Dir, bundle.OwnEnvFile), Err: err}
	}
	if l.unit != nil {
		return o.takeEnvironmentOfUnit(l)
	}

	l.dataDir, err = filepath.Abs(cmp.Or(o.DataDir, l.env[envDataDir], o.f.Env(envDataDir), bundle.StartedWith(l.Dir), o.defaultDataDir(l.Dir)))
	l.env[envDataDir] = l.dataDir
	return err
}

func (o *hostOptions) defaultDataDir(dir string) string {
	inside := filepath.Join(dir, "data")
	switch dir {
	case bundle.SystemDir:
		return systemDataDir
	case bundle.UserDir(o.f.Env, "XDG_CONFIG_HOME", ".config"):
		return cmp.Or(bundle.UserDir(o.f.Env, "XDG_STATE_HOME", ".local/state"), inside)
	}
	return inside
}

// takeEnvironmentOfUnit sets l's environment to the one that the service will have once the files are
// unpacked. It fails if the service would run a different member.
func (o *hostOptions) takeEnvironmentOfUnit(l *launch) error {
	if reported := len(l.unit.EnvironmentFiles)+len(l.unit.Environment) > 0; reported {
		l.env = maps.Clone(l.unit.Environment)
	} else {
		l.env[envDataDir] = cmp.Or(l.env[envDataDir], systemDataDir)
	}
	for _, path := range l.unit.EnvironmentFiles {
		text, err := keyfile.Read(path, keyfile.MaxBytes)
		if path == filepath.Join(l.Dir, bundle.EnvFile) {
			text, err = []byte(strings.Join(l.Bundle.Env(), "\n")), nil
		}
		if err == nil {
			err = keyfile.AddVariables(text, l.env)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // systemd refuses the start if it needs the file.
			return &cmderr.ConfigError{Where: path, Err: err}
		}
	}

	// A service's default working directory is /.
	l.dataDir = filepath.Join("/", cmp.Or(l.setting(envDataDir), systemDataDir))
	if o.DataDir != "" && filepath.Clean(o.DataDir) != l.dataDir {
		return kit.BadArgument(fmt.Sprintf("%s keeps its data in %s; for another directory, set %s in %s, and add ReadWritePaths= with systemctl edit tidald",
			serviceUnit, l.dataDir, envDataDir, filepath.Join(l.Dir, bundle.OwnEnvFile)))
	}

	settings := filepath.Join(l.Dir, bundle.Settings)
	if config, name := l.setting(envConfig), l.setting(envName); filepath.Clean(config) != settings || name != l.Bundle.Member.Name {
		return &cmderr.RefusedError{
			Code: codeOtherService,
			Detail: fmt.Sprintf("%s would run %q with %q, but the bundle is for %q with %q; correct %s and %s in the unit or in its files",
				serviceUnit, name, config, l.Bundle.Member.Name, settings, envName, envConfig),
			Try: []string{"systemctl cat tidald"},
		}
	}
	return nil
}

// setting returns the value that tidald will use for variable. A flag on the service's command line takes
// precedence.
func (l *launch) setting(variable string) string {
	value := l.env[variable]
	if l.unit == nil {
		return value
	}

	flag := "--" + strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(variable, "TIDAL_")), "_", "-")
	for i, word := range l.unit.Command {
		if given, ok := strings.CutPrefix(word, flag+"="); ok {
			value = l.expand(given)
		} else if word == flag && i+1 < len(l.unit.Command) {
			value = l.expand(l.unit.Command[i+1])
		}
	}
	return value
}

// expand expands the variables in one word of the service's command line.
func (l *launch) expand(word string) string {
	return os.Expand(word, func(name string) string { return l.env[name] })
}

// environ returns tidald's environment. A service does not inherit this process's environment.
func (l *launch) environ() (all []string) {
	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if _, replaced := l.env[name]; !replaced && l.unit == nil {
			all = append(all, pair)
		}
	}
	for name, value := range l.env {
		all = append(all, name+"="+value)
	}
	return all
}
