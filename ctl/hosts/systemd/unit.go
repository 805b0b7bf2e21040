// Package systemd inspects, starts and stops systemd units. It relies on what systemd reports instead of
// reading unit files, because drop-ins can override anything in them.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/waits"
)

// Runs reports whether this machine was booted with systemd, like sd_booted(3).
func Runs() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// Unit is a snapshot of a service's configuration and state.
type Unit struct {
	Name string
	// Loaded is false if the unit is not installed.
	Loaded      bool
	Masked      bool
	User, Group string

	// Environment holds the variables from Environment=. Environment files override them, and later files
	// take precedence.
	Environment      map[string]string
	EnvironmentFiles []string
	// DropIns lists the paths of the unit's drop-in files, such as the ones that systemctl edit creates.
	DropIns []string
	// Command is the ExecStart= command line. It is split at spaces, because systemd does not report its
	// quoting.
	Command []string

	PID int // the main process, or 0 if there is none
	// Ended is set if the unit is inactive, has failed, or is waiting for systemd to restart it.
	Ended bool
	// started is the main process's start time on the monotonic clock, or 0 if it is unknown.
	started time.Duration
}

const properties = "LoadState,User,Group,Environment,EnvironmentFiles,DropInPaths,ExecStart," +
	"MainPID,SubState,ExecMainStartTimestampMonotonic"

// Show returns the named unit's current state.
func Show(ctx context.Context, name string) (Unit, error) {
	text, err := systemctl(ctx, "show", "--property="+properties, name)
	if err != nil {
		return Unit{Name: name}, err
	}

	u := parse(name, text)
	patterns := u.EnvironmentFiles
	u.EnvironmentFiles = nil
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(pattern) // An invalid pattern matches nothing.
		if len(matches) == 0 {               // The file may be about to be written.
			matches = []string{pattern}
		}
		u.EnvironmentFiles = append(u.EnvironmentFiles, matches...)
	}
	return u, nil
}

// parse reads the output of systemctl show. A property that is missing keeps its zero value.
func parse(name, text string) Unit {
	u := Unit{Name: name, Environment: map[string]string{}}
	for line := range strings.Lines(text) {
		property, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		switch property {
		case "LoadState":
			u.Loaded = value != "not-found" // For an invalid unit, starting it gives a better error.
			u.Masked = value == "masked"
		case "DropInPaths":
			u.DropIns = unquotedWords(value)
		case "User":
			u.User = value
		case "Group":
			u.Group = value
		case "Environment":
			for _, assignment := range unquotedWords(value) {
				variable, content, _ := strings.Cut(assignment, "=")
				u.Environment[variable] = content
			}
		case "EnvironmentFiles":
			if path, _, _ := strings.Cut(value, " (ignore_errors="); path != "" {
				u.EnvironmentFiles = append(u.EnvironmentFiles, path)
			}
		case "ExecStart":
			_, command, _ := strings.Cut(value, "argv[]=")
			command, _, _ = strings.Cut(command, " ; ignore_errors=")
			u.Command = strings.Fields(command)
		case "MainPID":
			u.PID, _ = strconv.Atoi(value) // Anything but a number means that there is no process.
		case "SubState":
			u.Ended = value == "failed" || value == "dead" || strings.HasPrefix(value, "auto-restart")
		case "ExecMainStartTimestampMonotonic":
			micros, _ := strconv.ParseInt(value, 10, 64) // Anything but a number means that it is unknown.
			u.started = time.Duration(micros) * time.Microsecond
		}
	}
	return u
}

var (
	word   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)
	escape = regexp.MustCompile(`\\([0-7]{3}|.)`)
)

// unquotedWords splits a space-separated list from systemctl, and unquotes any quoted words.
func unquotedWords(list string) []string {
	words := word.FindAllString(list, -1)
	for i, w := range words {
		if len(w) < len(`""`) || w[0] != '"' || w[len(w)-1] != '"' {
			continue
		}
		words[i] = escape.ReplaceAllStringFunc(w[1:len(w)-1], func(sequence string) string {
			if text, err := strconv.Unquote(`"` + sequence + `"`); err == nil {
				return text
			}
			return sequence[1:] // $ and ` are escaped too.
		})
	}
	return words
}

// StartedAt returns when the main process started, or false if that is unknown.
func (u Unit) StartedAt() (time.Time, bool) {
	now, ok := monotonicNow()
	return time.Now().Add(u.started - now), ok && u.started > 0
}

// Reload makes systemd reread all unit files.
func Reload(ctx context.Context) error {
	_, err := systemctl(ctx, "daemon-reload")
	return err
}

// Do runs a systemctl command, such as "stop", on the named unit.
func Do(ctx context.Context, name string, verb ...string) error {
	_, err := systemctl(ctx, append(verb, name)...)
	return err
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	end := waits.Begin(ctx, "systemctl "+strings.Join(args, " "))
	defer end()
	out, err := exec.CommandContext(ctx, "systemctl", args...).Output()
	if exit, ran := errors.AsType[*exec.ExitError](err); ran {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
	}
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}

// LastWords returns the end of the named unit's output since the given time, as a single line. It is empty if
// the journal has none.
func LastWords(ctx context.Context, name string, since time.Time) string {
	// The journal may still be reading the output of a process that has just exited. If either call fails,
	// the caller merely has less to show.
	_ = exec.CommandContext(ctx, "journalctl", "--sync").Run()

	// Don't pass --lines: together with --since, systemd 252 returns the first lines instead of the last ones.
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=cat",
		fmt.Sprintf("--since=@%d.%06d", since.Unix(), since.Nanosecond()/1000), "_SYSTEMD_UNIT="+name).Output()
	return endOf(string(out))
}

// endOf returns the last few lines of a unit's output, joined into one.
func endOf(output string) string {
	const maxLines = 5

	lines := strings.Split(strings.TrimSpace(output), "\n")
	lines = lines[max(len(lines)-maxLines, 0):]

	// Log lines before a final error would only distract from it.
	said := "\n" + strings.Join(lines, "\n")
	said = said[max(strings.LastIndex(said, "\nerror: "), 0):]
	return strings.ReplaceAll(said[1:], "\n", "; ")
}
