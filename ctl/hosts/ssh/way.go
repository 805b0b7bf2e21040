// Package ssh runs commands as root on a cluster's hosts, usually over SSH.
//
// The operator configures a command prefix, such as "ssh {host} sudo", to which the remote command is
// appended. No shell runs locally, but one may run on the host, so the appended words never need quoting, and
// files are passed on stdin and stdout.
package ssh

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

const (
	// File stores the Ways in the cluster directory. It is not included in bundles, because each operator has
	// their own login.
	File = "hosts.json"
	// DefaultVia is the default command prefix.
	DefaultVia = "ssh {host} sudo"

	// fileVersion is the newest version of File that this program reads.
	fileVersion = 1
)

// plainPath matches an absolute path that needs no shell quoting.
var plainPath = regexp.MustCompile(`^/[\w./+-]*$`)

// Way holds the connection settings for a host. Empty fields use their defaults.
type Way struct {
	// Via is a command prefix that runs its arguments on the host. {name} is replaced with the member's name,
	// and {host} with its host.
	Via string `json:"via,omitempty"`
	// Dir is the member's configuration directory on the host.
	Dir string `json:"dir,omitempty"`
}

// Ways holds the connection settings for all hosts, and any per-member overrides.
type Ways struct {
	Version int `json:"version"`
	Way
	// Members holds the overrides, by member name.
	Members map[string]Way `json:"members,omitempty"`
}

// Load reads d's connection settings. If File does not exist, it returns the defaults.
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

// Update saves and returns the result of change. Concurrent updates are serialized, so change must call Load
// itself to see the latest settings.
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

// Save stores w in d, replacing any existing connection settings.
func (w Ways) Save(d *setup.Dir) error {
	w.Version = fileVersion
	text, err := json.MarshalIndent(w, "", "  ")
	if err != nil {
		return err
	}
	return d.Write(File, append(text, '\n'))
}

// To returns the connection settings for member's host, with defaults filled in.
func (w Ways) To(member string) Way {
	own := w.Members[member]
	return Way{Via: cmp.Or(own.Via, w.Via, DefaultVia), Dir: cmp.Or(own.Dir, w.Dir, bundle.SystemDir)}
}

// Check returns an error if w is invalid.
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

// NamesHost reports whether w.Via contains a {host} or {name} placeholder.
func (w Way) NamesHost() bool {
	return strings.Contains(w.Via, "{host}") || strings.Contains(w.Via, "{name}")
}

// Words returns the command prefix for m. Placeholders are replaced after splitting, so a value cannot add
// arguments.
func (w Way) Words(m bundle.Member) ([]string, error) {
	// A name may come from a member or a host's files, so it must not be able to inject ssh options or shell
	// syntax.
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

// Tidalctl returns the remote command that runs tidalctl with args for the member in w.Dir.
func (w Way) Tidalctl(args ...string) []string {
	command := append([]string{"tidalctl"}, args...)
	if w.Dir != bundle.SystemDir {
		command = append(command, "--dir", w.Dir)
	}
	return command
}
