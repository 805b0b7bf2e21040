package kit

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// UsageSetupDir is the help text for the --dir flag, whose value is passed to SetupDir.
const UsageSetupDir = "the cluster `directory` created by init (default: from the context)"

// SetupDir opens the cluster directory at path. If path is empty, it opens the directory that contains the
// current context's CA file.
func (f *Factory) SetupDir(path string) (*setup.Dir, error) {
	tx, err := f.SetupTx(path)
	if err != nil {
		return nil, err
	}
	return tx.Dir, nil
}

// SetupTx is like SetupDir, but begins a transaction on the directory.
func (f *Factory) SetupTx(path string) (*setup.Tx, error) {
	if path != "" {
		tx, err := setup.Begin(path)
		if err != nil {
			return nil, &ctl.ConfigError{Where: "--dir", Err: err}
		}
		return tx, nil
	}

	authorities, err := f.AuthorityFile()
	if err != nil {
		return nil, err
	}
	const hint = "run the command where you ran init, using the context it created; bundle and rotate also accept the cluster directory as --dir"
	fetch := "tidalctl hosts fetch " + words.Quote(cmp.Or(f.Context(), "NAME")) + " HOST  # if it is lost, or the cluster was set up by hand"
	if authorities == "" {
		return nil, BadArgument("no context created by tidalctl init is in use; "+hint, "tidalctl context list", fetch)
	}

	tx, err := setup.Begin(filepath.Dir(authorities))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, BadArgument(authorities+" is not in a cluster directory; "+hint, "tidalctl context list", fetch)
	}
	if err != nil {
		return nil, &ctl.ConfigError{Where: filepath.Dir(authorities), Err: err}
	}
	return tx, nil
}

// ForDir returns a factory whose suggested commands target d's cluster. Suggestions normally use the current
// context, which may belong to a different cluster if d was given with --dir or has just been created.
func (f *Factory) ForDir(d *setup.Dir) *Factory {
	if f.Context() == "" || f.FindsDir(d) {
		return f
	}

	contexts, _ := f.Contexts() // A context is in use, so the file is readable.
	for _, c := range contexts.Contexts {
		if c.CAFile == d.File(bundle.Authorities) {
			return f.InContext(c.Name)
		}
	}

	// On the hosts, the context is named after the cluster.
	return f.InContext(d.Name)
}

// FindsDir reports whether a command would find d without --dir, which all the hosts subcommands rely on.
func (f *Factory) FindsDir(d *setup.Dir) bool {
	authorities, _ := f.AuthorityFile() // An unreadable context has no cluster directory.
	found, errFound := os.Stat(filepath.Dir(authorities))
	wanted, errWanted := os.Stat(d.Path)
	return authorities != "" && errFound == nil && errWanted == nil && os.SameFile(found, wanted)
}

// CodeStaleDirectory is the error code for a cluster directory that is missing the cluster's latest change.
const CodeStaleDirectory = "stale_directory"

// RefreshFrom returns a shell command that rebuilds the cluster directory from a host's files. An empty host
// or cluster becomes a placeholder.
func RefreshFrom(host, cluster string) string {
	host = cmp.Or(host, "HOST")
	return packCommand(host) + " && " + collectCommand(host) + " | tidalctl init " + words.Quote(cmp.Or(cluster, "NAME")) + " --from -"
}

// packCommand returns a shell command that archives a host's files in the operator's home directory there.
// The archive cannot go to stdout, because sudo needs a terminal to ask for a password.
func packCommand(host string) string {
	return "ssh -t " + words.Quote(host) + " 'umask 077; sudo tar -chC " + bundle.SystemDir + " . > " + archiveOf(host) + "'"
}

// collectCommand returns a shell command that prints and deletes the archive that packCommand creates.
func collectCommand(host string) string {
	return fmt.Sprintf("ssh %s 'cat %s && rm %[2]s'", words.Quote(host), archiveOf(host))
}

// archiveOf returns a file name that needs no quoting. It differs between hosts, which may share a home
// directory.
func archiveOf(host string) string { return "tidal-" + url.QueryEscape(host) + ".tar" }

// RefreshFromAll is like RefreshFrom, but combines the files from several hosts.
func RefreshFromAll(hosts []string, cluster string) []string {
	if len(hosts) < 2 {
		return []string{RefreshFrom(cmp.Or(hosts...), cluster)}
	}

	var pack string
	line := "tidalctl init " + words.Quote(cluster)
	for _, host := range hosts {
		pack += packCommand(host) + " && "
		line += fmt.Sprintf(" --from <(%s)", collectCommand(host))
	}
	return []string{pack + line + "  # in bash or zsh"}
}

// RefreshCommand is like RefreshFrom for the existing directory d. host defaults to the first member's host.
func RefreshCommand(d *setup.Dir, host string) string {
	if host == "" && len(d.Members) > 0 {
		host = d.Members[0].Host()
	}
	return RefreshFrom(host, d.Name) + " --dir " + words.Quote(d.Path)
}

// Outdated returns the error for a command that would write bundles from a stale cluster directory.
func Outdated(d *setup.Dir, stale *judge.Refusal) error {
	return &ctl.RefusedError{
		Code: CodeStaleDirectory, Detail: stale.Error(),
		Try: []string{"tidalctl hosts sync  # then redo your change", RefreshCommand(d, stale.Source()) + "  # or by hand"},
	}
}

// RotationRefusal converts a *rotation.RefusedError to a *ctl.RefusedError, and returns other errors
// unchanged.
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

// SharedNames validates the subject alternative names given with flag, and returns them normalized and
// deduplicated.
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
