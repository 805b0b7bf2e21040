package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/config"
)

// reloader returns a function that loads the configuration as the next start would. It rereads tidald.env,
// unless this process's environment evidently did not come from that file.
func reloader(flags config.Flags, topology string, getenv func(string) string) func() (*config.Config, error) {
	path := filepath.Join(filepath.Dir(topology), keyfile.VariablesFile)
	first, err := readVariables(path)
	inEffect := topology != "" && err == nil
	for name, value := range first {
		inEffect = inEffect && getenv(name) == value
	}
	if !inEffect {
		return func() (*config.Config, error) { return config.Load(flags, getenv) }
	}

	return func() (*config.Config, error) {
		next, err := readVariables(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return config.Load(flags, func(name string) string {
			// This process still has the variables that have been deleted from the file, but the next one will not.
			value, isSet := next[name]
			_, wasSet := first[name]
			if isSet || wasSet {
				return value
			}
			return getenv(name)
		})
	}
}

// readVariables returns no variables for a file that does not exist.
func readVariables(path string) (map[string]string, error) {
	text, err := keyfile.Read(path, keyfile.MaxBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	variables := map[string]string{}
	return variables, keyfile.AddVariables(text, variables)
}
