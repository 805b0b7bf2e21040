package install

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/systemd"
)

func (l *launch) settingsPath() string { return filepath.Join(l.Dir, bundle.Settings) }

// isScripted reports whether the unit runs a script. That can start tidald in any way, so its process says nothing about the unit.
func (l *launch) isScripted() bool {
	return l.unit != nil && len(l.unit.Command) > 0 && l.unit.Command[0] != l.tidald
}

// filesOfStart returns the files whose changes the process of the member does not show. The unit of the package is left out: after an
// upgrade, the operator decides when each member restarts.
func (l *launch) filesOfStart() []string {
	files := []string{l.settingsPath()}
	if l.unit != nil {
		files = append(files, l.unit.DropIns...)
	}
	if l.isScripted() {
		files = append(files, slices.DeleteFunc(slices.Clone(l.unit.EnvironmentFiles), func(path string) bool { return filepath.Base(path) == bundle.EnvFile })...)
	}
	return files
}

// changedSince returns what has changed since a process of the member was started; empty: nothing that counts only at a start.
// shown is false if that is a file which was written since, and whose former content is unknown.
func (o *startOptions) changedSince(ctx context.Context, l *launch, pid int, started time.Time) (what string, shown bool) {
	if l.Reconfigures {
		return bundle.Settings, true
	}

	written := ""
	for _, path := range l.filesOfStart() {
		switch l.compareFile(path, started, func() finding { return o.askAboutSettings(ctx, l) }) {
		case different:
			return path, true
		case unknown:
			written = path
		}
	}

	if changed := l.changedInProcess(pid); changed != "" {
		return changed, true
	}
	return written, false
}

// changedInProcess returns in what a process of the member differs from one that would be started now; empty: in nothing that is visible.
func (l *launch) changedInProcess(pid int) string {
	p, visible := systemd.ProcessOf(pid)
	if l.hadData { // They are ignored then. A restore ends by removing the first, and the next bundle after it brings back the second.
		p.Environment[envRestore] = l.env[envRestore]
		p.Environment[envAwaitJoin] = l.env[envAwaitJoin]
	}
	switch {
	case !visible, l.isScripted():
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
		return "the service's user or group"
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
		return "the service's command"
	}
	return changedVariable(p.Environment, l.env)
}
