package kit

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
)

// UsageSetupDir is the help of the flag whose value SetupDir takes.
const UsageSetupDir = "the `directory` that init has written; default: that of the context"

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
	const hint = "run the command where init was run, or name its directory with --dir"
	if authorities == "" {
		return nil, BadArgument("no context of tidalctl init is in use; "+hint, "tidalctl context list")
	}

	d, err := setup.Open(filepath.Dir(authorities))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, BadArgument(authorities+" is not in a directory of tidalctl init; "+hint, "tidalctl context list")
	}
	if err != nil {
		return nil, &ctl.ConfigError{Where: filepath.Dir(authorities), Err: err}
	}
	return d, nil
}
