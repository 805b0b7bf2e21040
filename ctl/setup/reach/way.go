// Package reach runs commands as root on the hosts of a cluster.
//
// The operator names one command, such as "ssh {host} sudo", to which the words of a remote command are appended. No shell runs on this
// machine. A shell may run on the host, so every appended word is plain, and files travel on stdin and stdout.
//
// Callers: package job, and the commands that reach the hosts.
package reach

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/ctl/filelock"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
)

const (
	// File has the Ways in the operator's directory. It is in no bundle, because each operator has a login of their own.
	File = "hosts.json"
	// DefaultVia is the command for a host about which the operator has said nothing.
	DefaultVia = "ssh {host} sudo"

	// fileVersion is the newest version of File that this program reads.
	fileVersion = 1
)

// plainPath matches an absolute path that a remote shell leaves as it is.
var plainPath = regexp.MustCompile(`^/[\w./+-]*$`)

// Way says how a host is reached. An empty field has its default.
type Way struct {
	// Via runs the command that is appended to it, on the host. In it, {name} is the member and {host} its host.
	Via string `json:"via,omitempty"`
	// Dir is the directory of the member's files on the host.
	Dir string `json:"dir,omitempty"`
}

// Ways has the way to all hosts, and the exceptions.
type Ways struct {
	Version int `json:"version"`
	Way
	// Members has the exceptions, by the names of the members.
	Members map[string]Way `json:"members,omitempty"`
}

// Load reads the ways of a directory. Without the file, all hosts are reached in the default way.
func Load(d *setup.Dir) (Ways, error) {
	var w Ways
	text, err := d.Read(File)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil
	}
	if err != nil {
		return w, err
	}

	if err := json.Unmarshal(text, &w); err != nil {
		return w, err
	}
	if w.Version > fileVersion {
		return w, fmt.Errorf("it has version %d, but this tidalctl only supports up to %d; upgrade tidalctl", w.Version, fileVersion)
	}

	err = w.Check()
	for _, way := range w.Members {
		err = errors.Join(err, way.Check())
	}
	return w, err
}

// Update stores the ways that change returns, and returns them too. Commands that do so at once take turns, so change must Load
// the ways itself.
func Update(d *setup.Dir, change func() (Ways, error)) (w Ways, err error) {
	err = filelock.Edit(d.File(File), func() error {
		w, err = change()
		if err != nil {
			return err
		}
		return w.Save(d)
	})
	return w, err
}

// Save stores the ways in a directory, whichever ways it had.
func (w Ways) Save(d *setup.Dir) error {
	w.Version = fileVersion
	text, err := json.MarshalIndent(w, "", "  ")
	if err != nil {
		return err
	}
	return d.Write(File, append(text, '\n'))
}

// To returns the way to the host of a member, with the defaults filled in.
func (w Ways) To(member string) Way {
	own := w.Members[member]
	return Way{Via: cmp.Or(own.Via, w.Via, DefaultVia), Dir: cmp.Or(own.Dir, w.Dir, bundle.SystemDir)}
}

// Check returns an error if the way cannot be used.
func (w Way) Check() error {
	if w.Dir != "" && !plainPath.MatchString(w.Dir) {
		return fmt.Errorf("the directory on the host is %q; expected an absolute path of letters, digits and the characters . _ + -", w.Dir)
	}
	if w.Via == "" {
		return nil
	}

	if _, err := split(w.Via); err != nil {
		return fmt.Errorf("the command %q %w", w.Via, err)
	}
	for _, found := range regexp.MustCompile(`\{\w+\}`).FindAllString(w.Via, -1) {
		if found != "{host}" && found != "{name}" {
			return fmt.Errorf("the command %q contains %s; expected only {host} and {name}, as in: %s", w.Via, found, DefaultVia)
		}
	}
	return nil
}

// NamesHost reports whether the command differs from member to member.
func (w Way) NamesHost() bool {
	return strings.Contains(w.Via, "{host}") || strings.Contains(w.Via, "{name}")
}

// Words returns the command for one member. The names are filled in after the command was split, so each stays within its word.
func (w Way) Words(m bundle.Member) ([]string, error) {
	// A name may come from a member or from the files of a host, and must be neither an option of ssh nor syntax of a remote shell.
	if err := m.Check(); err != nil {
		return nil, err
	}
	words, err := split(w.Via)
	if err != nil {
		return nil, fmt.Errorf("the command %q %w", w.Via, err)
	}

	fill := strings.NewReplacer("{name}", m.Name, "{host}", m.Host())
	for i := range words {
		words[i] = fill.Replace(words[i])
	}
	return words, nil
}

// Tidalctl returns the remote command that runs a command of tidalctl for the member in the directory of the way.
func (w Way) Tidalctl(args ...string) []string {
	command := append([]string{"tidalctl"}, args...)
	if w.Dir != bundle.SystemDir {
		command = append(command, "--dir", w.Dir)
	}
	return command
}
