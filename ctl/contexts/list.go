package contexts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/base/atomicfile"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/filelock"
	"github.com/tidaldb/tidal/daemon/api"
)

// List describes the contexts file.
type List struct {
	File     string `json:"file"`
	Current  string `json:"current_context"` // as set in the file; may be empty
	Contexts []Info `json:"contexts"`
}

// Info describes a context. It holds the paths of keys, never their contents.
type Info struct {
	Name      string   `json:"name"`
	InUse     bool     `json:"in_use"` // used by this command, after applying flags and the environment
	Protected bool     `json:"protected"`
	Endpoints []string `json:"endpoints"`
	TokenFile string   `json:"token_file,omitempty"`
	CAFile    string   `json:"ca_file,omitempty"`
	CertFile  string   `json:"cert_file,omitempty"`
	KeyFile   string   `json:"key_file,omitempty"`
	Backup    string   `json:"backup,omitempty"`
}

// List reads the contexts file, treating a missing file as empty. Any error is a *cmderr.ConfigError.
func (s *Selection) List() (List, error) {
	path := contextsPath(s.env)
	file, err := readContexts(path)
	if err != nil {
		return List{}, err
	}
	all := List{File: path, Current: file.Current, Contexts: []Info{}}
	for _, c := range file.Contexts {
		all.Contexts = append(all.Contexts, Info{
			Name: c.Name, InUse: c.Name == s.Name(), Protected: c.Protected, Endpoints: c.Endpoints,
			TokenFile: c.TokenFile, CAFile: c.TLS.CAFile, CertFile: c.TLS.CertFile, KeyFile: c.TLS.KeyFile, Backup: c.Backup,
		})
	}
	return all, nil
}

// Named returns the named context, or a *cmderr.NotFoundError.
func (c List) Named(name string) (Info, error) {
	var names []string
	for _, one := range c.Contexts {
		if one.Name == name {
			return one, nil
		}
		names = append(names, one.Name)
	}
	return Info{}, noSuchContext(name, names)
}

func noSuchContext(name string, names []string) error {
	return &cmderr.NotFoundError{Kind: "context", Name: name, Nearest: api.Nearest(name, names), Try: []string{"tidalctl context list", "tidalctl help contexts"}}
}

// Use stores name as current_context. It replaces the file atomically, preserving its comments, its mode and
// any symlink to it. It fails with a *cmderr.NotFoundError or a *cmderr.ConfigError.
func (c List) Use(name string) error {
	if _, err := c.Named(name); err != nil || c.Current == name {
		return err
	}
	return c.edit(func(text []byte, now contextsFile) ([]byte, error) {
		if !slices.Contains(now.names(), name) {
			return nil, noSuchContext(name, now.names())
		}
		return withCurrent(text, name)
	})
}

const currentKey = "current_context"

var (
	// plainName matches names that need no quotes in YAML, in either block or flow style.
	plainName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)
	// contextName matches the names of new contexts, which need no quotes in a shell.
	contextName = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,63}$`)
	// currentEntry matches a leading current_context key, and its value if that is on the same line.
	currentEntry = regexp.MustCompile(`^(["']?` + currentKey + `["']?[ \t]*:)(?:([ \t]*)(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'|[^\s#,}](?:[ \t]*[^\s#,}])*))?`)
)

// withCurrent returns text with current_context set to name.
func withCurrent(text []byte, name string) ([]byte, error) {
	d, err := newDraft(text)
	if err != nil {
		return nil, err
	}
	if len(d.top()) == 0 {
		return nil, errors.New("the file has no contexts")
	}
	d.want.Current = name
	top, at := d.document.Content[0], d.find(currentKey)
	return d.finish(setInLine(text, top.Content[max(at, 0)], top.Style == yaml.FlowStyle, name), func() {
		if at < 0 {
			at, top.Content = 0, slices.Insert(top.Content, 0, &yaml.Node{Kind: yaml.ScalarNode, Value: currentKey}, &yaml.Node{})
		}
		top.Content[at+1].SetString(name)
	})
}

// setInLine replaces the value of key if that is current_context, and otherwise inserts current_context before it.
func setInLine(text []byte, key *yaml.Node, flow bool, name string) []byte {
	if !plainName.MatchString(name) {
		name = strconv.Quote(name)
	}
	lines := strings.SplitAfter(string(text), "\n")
	if key.Line > len(lines) { // YAML recognizes more kinds of line breaks
		return nil
	}
	line := []rune(lines[key.Line-1])
	column := min(key.Column-1, len(line))
	before, rest := string(line[:column]), string(line[column:])
	switch found := currentEntry.FindStringSubmatch(rest); {
	case found != nil && found[2] != "":
		rest = found[1] + found[2] + name + rest[len(found[0]):]
	case found != nil:
		rest = found[1] + " " + name + rest[len(found[0]):]
	case flow:
		rest = currentKey + ": " + name + ", " + rest
	case strings.HasSuffix(rest, "\r\n"):
		rest = currentKey + ": " + name + "\r\n" + before + rest
	default:
		rest = currentKey + ": " + name + "\n" + before + rest
	}
	lines[key.Line-1] = before + rest
	return []byte(strings.Join(lines, ""))
}

// editFile atomically creates or replaces the file at path, following symlinks. Concurrent edits are
// serialized, so edit must rely only on the text that it receives.
func editFile(path string, edit func([]byte) ([]byte, error)) error {
	target, mode, err := fileToEdit(path)
	if err != nil {
		return err
	}

	return filelock.Edit(target, func() error {
		text, err := os.ReadFile(target)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		text, err = edit(text)
		if err != nil {
			return err
		}
		return atomicfile.Write(target, text, mode)
	})
}

// fileToEdit resolves path and returns the target file and its mode. If the file does not exist, it creates
// the parent directory.
func fileToEdit(path string) (target string, mode fs.FileMode, err error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return path, 0o600, os.MkdirAll(filepath.Dir(path), 0o700)
	}
	target, err = filepath.EvalSymlinks(path)
	if err != nil {
		return "", 0, err
	}
	info, err := os.Stat(target)
	if err != nil {
		return "", 0, err
	}
	if !info.Mode().IsRegular() { // such as /dev/null, which a rename would replace
		return "", 0, errors.New("is not a regular file")
	}
	return target, info.Mode().Perm(), nil
}
