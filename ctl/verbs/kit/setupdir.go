package kit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/judge"
	"github.com/tidaldb/tidal/ctl/setup/rotation"
	"github.com/tidaldb/tidal/tui/words"
)

// UsageSetupDir is the help of the flag whose value SetupDir takes.
const UsageSetupDir = "the cluster `directory` created by init (default: from the context)"

// SetupDir opens the directory that "tidalctl init" has written: path, or else the one that has the authorities of the context.
func (f *Factory) SetupDir(path string) (*setup.Dir, error) {
	if path != "" {
		d, err := setup.Open(path)
		if err != nil {
			return nil, &ctl.ConfigError{Where: "--dir", Err: err}
		}
		return d, nil
	}

	authorities, err := f.AuthorityFile()
	if err != nil {
		return nil, err
	}
	const hint = "run the command where you ran init, using the context it created; bundle and rotate also accept the cluster directory as --dir"
	const lost = "  # if it is lost, or the cluster was set up by hand"
	if authorities == "" {
		return nil, BadArgument("no context created by tidalctl init is in use; "+hint, "tidalctl context list", RefreshFrom("", f.Context())+lost)
	}

	d, err := setup.Open(filepath.Dir(authorities))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, BadArgument(authorities+" is not in a cluster directory; "+hint, "tidalctl context list", RefreshFrom("", f.Context())+lost)
	}
	if err != nil {
		return nil, &ctl.ConfigError{Where: filepath.Dir(authorities), Err: err}
	}
	return d, nil
}

// ForDir returns a factory whose notes are about the cluster of d. The commands in a note name the context in use, which belongs to
// another cluster if d was given as --dir, or has only just been made.
func (f *Factory) ForDir(d *setup.Dir) *Factory {
	if f.Context() == "" || f.FindsDir(d) {
		return f
	}

	contexts, _ := f.Contexts() // The context in use shows that they can be read.
	for _, c := range contexts.Contexts {
		if c.CAFile == d.File(bundle.Authorities) {
			return f.InContext(c.Name)
		}
	}

	// On the hosts, the context has the name of the cluster.
	return f.InContext(d.Name)
}

// FindsDir reports whether a command without --dir opens d, as all commands under hosts must.
func (f *Factory) FindsDir(d *setup.Dir) bool {
	authorities, _ := f.AuthorityFile() // A context that cannot be read leads to no directory.
	found, errFound := os.Stat(filepath.Dir(authorities))
	wanted, errWanted := os.Stat(d.Path)
	return authorities != "" && errFound == nil && errWanted == nil && os.SameFile(found, wanted)
}

// CodeStaleDirectory refuses a copy of the operator's files that does not know the last change of the cluster.
const CodeStaleDirectory = "stale_directory"

// RefreshFrom returns the command that makes the directory of a cluster from the files of a host. Either name may be empty.
func RefreshFrom(host, cluster string) string {
	return copyCommand(host) + " | tidalctl init " + words.Quote(cmp.Or(cluster, "NAME")) + " --from -"
}

func copyCommand(host string) string {
	return "ssh " + words.Quote(cmp.Or(host, "HOST")) + " sudo tar -chC " + bundle.SystemDir + " ."
}

// RefreshFromAll returns the commands that make the directory of a cluster from the files of several hosts.
func RefreshFromAll(hosts []string, cluster string) []string {
	if len(hosts) < 2 {
		return []string{RefreshFrom(cmp.Or(hosts...), cluster)}
	}

	line := "tidalctl init " + words.Quote(cluster)
	for _, host := range hosts {
		line += fmt.Sprintf(" --from <(%s)", copyCommand(host))
	}
	return []string{line + "  # in bash or zsh"}
}

// RefreshCommand is RefreshFrom for a directory that exists. Without a host, it names that of the first member.
func RefreshCommand(d *setup.Dir, host string) string {
	if host == "" && len(d.Members) > 0 {
		host = d.Members[0].Host()
	}
	return RefreshFrom(host, d.Name) + " --dir " + words.Quote(d.Path)
}

// Outdated is the refusal of a command that would write bundles from an old copy of the directory.
func Outdated(d *setup.Dir, stale *judge.Refusal) error {
	return &ctl.RefusedError{
		Code: CodeStaleDirectory, Detail: stale.Error(),
		Try: []string{"tidalctl hosts sync  # then redo your change", RefreshCommand(d, stale.Source()) + "  # or by hand"},
	}
}

// RotationRefusal gives a *rotation.RefusedError the exit code of a refusal, and returns other errors as they are.
func RotationRefusal(err error) error {
	refused, ok := errors.AsType[*rotation.RefusedError](err)
	if !ok {
		return err
	}

	e := &ctl.RefusedError{Code: refused.Code, Detail: refused.Detail}
	if refused.Code == rotation.CodeMembersDiffer {
		e.Try = []string{"tidalctl doctor"}
	}
	return e
}

// SharedNames checks the values of a flag with further names of certificates, and returns each once, in its usual spelling.
func SharedNames(flag string, values []string) (names []string, _ error) {
	for _, value := range values {
		name, err := bundle.ParseSharedName(strings.TrimSpace(value))
		if err != nil {
			return nil, BadArgument(flag + ": " + err.Error())
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names, nil
}
