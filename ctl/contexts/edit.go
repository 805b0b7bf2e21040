package contexts

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/backup/place"
)

// Prepare validates a new context and returns it with absolute paths. It fails with a *cmderr.UsageError,
// *cmderr.RefusedError or *cmderr.ConfigError, which never quotes a value that may be a secret.
func (c List) Prepare(one Info) (Info, error) {
	refuse := func(format string, args ...any) (Info, error) {
		return one, &cmderr.UsageError{Code: "bad_argument", Detail: fmt.Sprintf(format, args...), Try: []string{"tidalctl context add --help"}}
	}
	for _, address := range append([]string{one.Name, one.Backup}, one.Endpoints...) {
		if hasCredentials(address) {
			return refuse("a URL contains a user name or password, but contexts do not store secrets; put the key in a file and pass it with --token-file")
		}
	}
	switch {
	case c.File == "":
		return one, &cmderr.ConfigError{Where: EnvConfig, Err: errors.New("is required, because there is no home directory for the contexts file")}
	case !contextName.MatchString(one.Name):
		return refuse("the name is %q; expected at most 64 letters, digits, dots, dashes and underscores, beginning with a letter or a digit", one.Name)
	case len(one.Endpoints) == 0:
		return refuse("the context needs the URL of at least one member, such as http://db1:9501")
	case (one.CertFile == "") != (one.KeyFile == ""):
		return refuse("--cert-file and --key-file must be used together")
	}
	if _, err := client.New(client.Options{Endpoints: one.Endpoints}); err != nil {
		return refuse("%v", err)
	}
	files := []struct {
		flag string
		path *string
	}{{"token-file", &one.TokenFile}, {"ca-file", &one.CAFile}, {"cert-file", &one.CertFile}, {"key-file", &one.KeyFile}}
	for _, file := range files {
		if *file.path == "" {
			continue
		}
		// A value that is not a file may be the key itself.
		path, err := filepath.Abs(*file.path)
		if info, missing := os.Stat(path); err != nil || missing != nil || !info.Mode().IsRegular() {
			return refuse("--%s is not an existing file; expected the file's path, not its contents", file.flag)
		}
		*file.path = path
	}
	if one.Backup != "" {
		// A URL with another scheme is never mistaken for a directory, so leave it to the commands that open
		// it to reject it.
		_, err := place.Here("").Parse(one.Backup)
		if _, isURL := errors.AsType[*place.SchemeError](err); err != nil && !isURL {
			return refuse("--backup: %v", err)
		}
		one.Backup = place.Here("").Resolve(one.Backup)
	}
	if _, err := c.Named(one.Name); err == nil {
		return one, contextExists(one.Name)
	}
	return one, nil
}

// hasCredentials reports whether address, with or without a scheme, contains a user name.
func hasCredentials(address string) bool {
	if u, err := url.Parse(address); err == nil && u.Opaque == "" {
		return u.User != nil
	}
	return strings.Contains(address, "@")
}

func contextExists(name string) error {
	return &cmderr.RefusedError{Code: "context_exists", Detail: "the context " + name + " already exists", Try: []string{"tidalctl context show " + name, "tidalctl context remove " + name}}
}

// Add appends a context returned by Prepare, and makes it current_context if use is set. It updates the file
// in the same way as Use, and a new file is readable only by its owner. It fails with a *cmderr.RefusedError or a
// *cmderr.ConfigError.
func (c List) Add(one Info, use bool) error {
	entry := Context{Name: one.Name, Endpoints: one.Endpoints, TokenFile: one.TokenFile, Backup: one.Backup, Protected: one.Protected}
	entry.TLS.CAFile, entry.TLS.CertFile, entry.TLS.KeyFile = one.CAFile, one.CertFile, one.KeyFile
	return c.edit(func(text []byte, _ contextsFile) ([]byte, error) {
		text, err := withContext(text, entry)
		if err != nil || !use {
			return text, err
		}
		return withCurrent(text, one.Name)
	})
}

// Remove removes the named context, and unsets current_context if it refers to that context. It updates the
// file in the same way as Use, and fails with a *cmderr.NotFoundError or a *cmderr.ConfigError.
func (c List) Remove(name string) error {
	return c.edit(func(text []byte, now contextsFile) ([]byte, error) {
		if !slices.Contains(now.names(), name) {
			return nil, noSuchContext(name, now.names())
		}
		text, err := withoutContext(text, name)
		if err != nil || now.Current != name {
			return text, err
		}
		return withCurrent(text, "")
	})
}

// edit updates the file. change receives its current text and parsed contents, which another command may have
// changed since c was read.
func (c List) edit(change func(text []byte, now contextsFile) ([]byte, error)) error {
	err := editFile(c.File, func(text []byte) ([]byte, error) {
		var now contextsFile
		if err := yaml.Unmarshal(text, &now); err != nil {
			return nil, err
		}
		return change(text, now)
	})

	_, exists := errors.AsType[*cmderr.RefusedError](err)
	_, missing := errors.AsType[*cmderr.NotFoundError](err)
	if err == nil || exists || missing {
		return err
	}
	return &cmderr.ConfigError{Where: c.File, Err: err}
}

// contextsDraft is a contexts file that is being edited. Re-encoding would lose its blank lines and
// alignment, so each change is first tried as a text edit. The YAML nodes, with their comments, are
// re-encoded only if that gives the wrong result.
type contextsDraft struct {
	lines    []string // each with its line break
	document yaml.Node
	want     contextsFile
}

func newDraft(text []byte) (*contextsDraft, error) {
	d := &contextsDraft{lines: slices.Collect(strings.Lines(string(text)))}
	return d, errors.Join(yaml.Unmarshal(text, &d.document), yaml.Unmarshal(text, &d.want))
}

// top returns the file's top-level keys and values, alternating.
func (d *contextsDraft) top() []*yaml.Node {
	if len(d.document.Content) == 0 {
		return nil
	}
	return d.document.Content[0].Content
}

// find returns the position of a key in top, or -1.
func (d *contextsDraft) find(key string) int {
	for i := 0; i < len(d.top()); i += 2 {
		if d.top()[i].Value == key {
			return i
		}
	}
	return -1
}

// end returns the number of the last line of a value that begins in line first, and is followed by the nodes next. The blank lines
// and the comments after it belong to what follows.
func (d *contextsDraft) end(first int, next []*yaml.Node) int {
	last := len(d.lines)
	if len(next) > 0 {
		last = min(last, next[0].Line-1)
	}
	for last > first {
		if line := strings.TrimSpace(d.lines[last-1]); line != "" && line[0] != '#' {
			break
		}
		last--
	}
	return last
}

// isRight reports whether text parses to the expected contents.
func (d *contextsDraft) isRight(text []byte) bool {
	var got contextsFile
	if yaml.Unmarshal(text, &got) != nil {
		return false
	}
	if len(got.Contexts)+len(d.want.Contexts) == 0 { // One may be nil, and the other empty.
		got.Contexts = d.want.Contexts
	}
	return reflect.DeepEqual(got, d.want)
}

// finish returns edited if it is correct. Otherwise it calls changeNodes and re-encodes the document.
func (d *contextsDraft) finish(edited []byte, changeNodes func()) ([]byte, error) {
	if d.isRight(edited) {
		return edited, nil
	}
	if len(d.top()) > 0 {
		changeNodes()
		if text, err := encodeYAML(&d.document); err == nil && d.isRight(text) {
			return text, nil
		}
	}
	return nil, errors.New("the file cannot be updated without affecting other values; edit it by hand")
}

func encodeYAML(value any) ([]byte, error) {
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	err := enc.Encode(value)
	return b.Bytes(), err
}

// withContext returns text with entry appended to its contexts.
func withContext(text []byte, entry Context) ([]byte, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		text = fmt.Appendf(nil, "version: %d\n", contextsVersion)
	}
	d, err := newDraft(text)
	if err != nil {
		return nil, err
	}
	if slices.Contains(d.want.names(), entry.Name) {
		return nil, contextExists(entry.Name)
	}
	d.want.Contexts = append(d.want.Contexts, entry)
	var node yaml.Node
	item, err := encodeYAML([]Context{entry})
	if err := errors.Join(err, node.Encode(entry)); err != nil {
		return nil, err
	}

	at, after, indent, added := d.find("contexts"), len(d.lines), "  ", "contexts:\n"
	if at >= 0 {
		after, added = d.end(d.top()[at].Line, d.top()[at+2:]), ""
		if list := d.top()[at+1]; len(list.Content) > 0 {
			indent = strings.Repeat(" ", list.Column-1)
		}
	}
	for line := range strings.Lines(string(item)) {
		added += indent + line
	}
	before := strings.Join(d.lines[:after], "")
	if !strings.HasSuffix(before, "\n") {
		added = "\n" + added
	}
	if bytes.Contains(text, []byte("\r\n")) {
		added = strings.ReplaceAll(added, "\n", "\r\n")
	}
	return d.finish([]byte(before+added+strings.Join(d.lines[after:], "")), func() {
		if at < 0 {
			at = len(d.top())
			d.document.Content[0].Content = append(d.top(), &yaml.Node{Kind: yaml.ScalarNode, Value: "contexts"}, &yaml.Node{})
		}
		list := d.top()[at+1]
		if len(list.Content) == 0 {
			d.top()[at].LineComment += list.LineComment // A block sequence cannot have a line comment.
			*list = yaml.Node{Kind: yaml.SequenceNode, FootComment: list.FootComment}
		}
		list.Content = append(list.Content, &node)
	})
}

// withoutContext returns text without the named context.
func withoutContext(text []byte, name string) ([]byte, error) {
	d, err := newDraft(text)
	if err != nil {
		return nil, err
	}
	at, i := d.find("contexts"), slices.Index(d.want.names(), name)
	if at < 0 || i < 0 || len(d.top()[at+1].Content) != len(d.want.Contexts) {
		return nil, fmt.Errorf("the context %q is not in the list of contexts; edit the file", name)
	}
	d.want.Contexts = slices.Delete(d.want.Contexts, i, i+1)
	list := d.top()[at+1]
	first := min(list.Content[i].Line, len(d.lines))
	last := max(first, d.end(first, slices.Concat(list.Content[i+1:], d.top()[at+2:])))
	edited := strings.Join(d.lines[:first-1], "") + strings.Join(d.lines[last:], "")
	return d.finish([]byte(edited), func() { list.Content = slices.Delete(list.Content, i, i+1) })
}
