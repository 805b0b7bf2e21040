package install

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/systemd"
)

// changedSince returns what has changed since a process of the member was started; empty: nothing that counts only at a start.
func (l *launch) changedSince(pid int, started time.Time) string {
	if l.Reconfigures {
		return bundle.Settings
	}

	// The unit of the package is left out: after an upgrade, the operator decides when each member restarts.
	files := []string{filepath.Join(l.Dir, bundle.Settings)}
	if l.unit != nil {
		files = append(files, l.unit.DropIns...)
	}

	// A script can start tidald in any way, so its process says nothing about the unit. Only the times of the files do.
	scripted := l.unit != nil && len(l.unit.Command) > 0 && l.unit.Command[0] != l.tidald
	if scripted {
		files = append(files, slices.DeleteFunc(slices.Clone(l.unit.EnvironmentFiles), func(path string) bool { return filepath.Base(path) == bundle.EnvFile })...)
	}
	for _, path := range files {
		if info, err := os.Stat(path); err == nil && info.ModTime().After(started) {
			return path
		}
	}

	// A file that was removed has no time, so the process itself is compared too.
	p, visible := systemd.ProcessOf(pid)
	if l.hadData { // They are ignored then. A restore ends by removing the first, and the next bundle after it brings back the second.
		p.Environment[envRestore] = l.env[envRestore]
		p.Environment[envAwaitJoin] = l.env[envAwaitJoin]
	}
	switch {
	case !visible, scripted:
		return ""
	case l.unit != nil:
		return l.differsFromUnit(p)
	case p.Environment[envConfig] == "": // It was started by hand, with flags.
		return ""
	}
	return changedVariable(p.Environment, l.env)
}

// changedVariable returns the name of a variable in want that has lacks; empty: there is none.
func changedVariable(has, want map[string]string) string {
	for name, value := range want {
		if has[name] != value {
			return name
		}
	}
	return ""
}

// differsFromUnit returns in what the main process of the service differs from one that systemd would start now; empty: in nothing.
func (l *launch) differsFromUnit(p systemd.Process) string {
	if uid, gid, known := idsOf(l.unit); known && (p.User != uid || p.Group != gid) {
		return "the user or the group of the service"
	}

	// systemd sets variables of its own, so only those of Tidal and of the Go runtime count as removed.
	for name, value := range p.Environment {
		if l.env[name] != value && (strings.HasPrefix(name, "TIDAL_") || strings.HasPrefix(name, "GO")) {
			return name
		}
	}

	// systemd replaces a word with a variable or an escape.
	command := l.unit.Command
	literal := len(command) > 0 && !strings.ContainsAny(strings.Join(command, ""), `$%\`)
	if literal && !slices.Equal(p.Command, command) {
		return "the command of the service"
	}
	return changedVariable(p.Environment, l.env)
}
