package install

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
)

func (l *launch) settingsPath() string { return filepath.Join(l.Dir, bundle.Settings) }

// isScripted reports whether the unit runs a wrapper script. A script can start tidald in any way, so the
// process cannot be compared with the unit.
func (l *launch) isScripted() bool {
	return l.unit != nil && len(l.unit.Command) > 0 && l.unit.Command[0] != l.tidald
}

// filesOfStart returns the startup files whose changes cannot be detected by inspecting the member's process.
// It excludes the packaged unit file, because after an upgrade the operator decides when each member
// restarts.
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

// changedSince describes a change that requires restarting the process pid, or returns an empty string if
// there is none. shown is false if the change is unconfirmed: a file was written after started, but its
// previous content is unknown.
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

// changedInProcess describes how the process pid differs from one that would be started now. It returns an
// empty string if there is no visible difference.
func (l *launch) changedInProcess(pid int) string {
	p, visible := systemd.ProcessOf(pid)
	if l.hadData { // Both variables are ignored once there is data. A restore ends by removing the first, and the next bundle brings back the second.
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

// changedVariable returns the name of a variable whose value in want is missing from has, or an empty string
// if there is none.
func changedVariable(has, want map[string]string) string {
	for name, value := range want {
		if has[name] != value {
			return name
		}
	}
	return ""
}

// differsFromUnit describes how the service's main process p differs from one that systemd would start now,
// or returns an empty string if it does not.
func (l *launch) differsFromUnit(p systemd.Process) string {
	if uid, gid, known := idsOf(l.unit); known && (p.User != uid || p.Group != gid) {
		return "the service's user or group"
	}

	// systemd sets its own variables, so only Tidal's and the Go runtime's can count as removed.
	for name, value := range p.Environment {
		if l.env[name] != value && (strings.HasPrefix(name, "TIDAL_") || strings.HasPrefix(name, "GO")) {
			return name
		}
	}

	// systemd expands variables and escapes, so such a command cannot be compared literally.
	command := l.unit.Command
	literal := len(command) > 0 && !strings.ContainsAny(strings.Join(command, ""), `$%\`)
	if literal && !slices.Equal(p.Command, command) {
		return "the service's command"
	}
	return changedVariable(p.Environment, l.env)
}
