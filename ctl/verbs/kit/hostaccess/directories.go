package hostaccess

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// UsageDir is the help text for the --dir flag, whose value is passed to Open.
const UsageDir = "the cluster `directory` created by init (default: from the context)"

// Directories finds cluster directories, and keeps them and the contexts that use them consistent with the cluster's
// membership. All fields are required.
type Directories struct {
	// Selection is the command's cluster. Its CA file locates the default directory.
	Selection *contexts.Selection
	// Client returns a client for that cluster, whose reads time out after timeout.
	Client func(timeout time.Duration) (*client.Client, error)
	// Note prints a remark for the operator.
	Note func(line string)
}

// Open opens the cluster directory at path. If path is empty, it opens the directory that contains the
// current context's CA file.
func (dirs Directories) Open(path string) (*setup.Dir, error) {
	tx, err := dirs.Begin(path)
	if err != nil {
		return nil, err
	}
	return tx.Dir, nil
}

// Begin is like Open, but begins a transaction on the directory.
func (dirs Directories) Begin(path string) (*setup.Tx, error) {
	if path != "" {
		tx, err := setup.Begin(path)
		if err != nil {
			return nil, &cmderr.ConfigError{Where: "--dir", Err: err}
		}
		return tx, nil
	}

	authorities, err := dirs.Selection.AuthorityFile()
	if err != nil {
		return nil, err
	}
	if authorities == "" {
		return nil, dirs.notFound("no context created by tidalctl init is in use")
	}

	tx, err := setup.Begin(filepath.Dir(authorities))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, dirs.notFound(authorities + " is not in a cluster directory")
	}
	if err != nil {
		return nil, &cmderr.ConfigError{Where: filepath.Dir(authorities), Err: err}
	}
	return tx, nil
}

// notFound returns the error for a command that has no default directory.
func (dirs Directories) notFound(reason string) error {
	const hint = "run the command where you ran init, using the context it created; bundle and rotate also accept the cluster directory as --dir"
	fetch := "tidalctl hosts fetch " + words.Quote(cmp.Or(dirs.Selection.Name(), "NAME")) + " HOST  # if it is lost, or the cluster was set up by hand"
	return &cmderr.UsageError{Code: "bad_argument", Detail: reason + "; " + hint, Try: []string{"tidalctl context list", fetch}}
}

// OtherContext returns the name of the context for d's cluster. It returns an empty string if that is the context in
// use, or if no context is in use.
func (dirs Directories) OtherContext(d *setup.Dir) string {
	if dirs.Selection.Name() == "" || dirs.IsDefault(d) {
		return ""
	}

	list, _ := dirs.Selection.List() // A context is in use, so the file is readable.
	for _, c := range list.Contexts {
		if c.CAFile == d.File(bundle.Authorities) {
			return c.Name
		}
	}

	// On the hosts, the context is named after the cluster.
	return d.Name
}

// IsDefault reports whether a command would find d without --dir, which all the hosts subcommands rely on.
func (dirs Directories) IsDefault(d *setup.Dir) bool {
	authorities, _ := dirs.Selection.AuthorityFile() // An unreadable context has no cluster directory.
	found, errFound := os.Stat(filepath.Dir(authorities))
	wanted, errWanted := os.Stat(d.Path)
	return authorities != "" && errFound == nil && errWanted == nil && os.SameFile(found, wanted)
}
