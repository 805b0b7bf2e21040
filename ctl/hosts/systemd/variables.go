package systemd

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

// Variables returns the environment with which the unit would start now, leaving out the environment files
// in except.
func (u Unit) Variables(except ...string) (map[string]string, error) {
	variables := map[string]string{}
	maps.Copy(variables, u.Environment)

	for _, path := range u.EnvironmentFiles {
		if slices.Contains(except, path) {
			continue
		}

		text, err := keyfile.Read(path, keyfile.MaxBytes)
		if err == nil {
			err = keyfile.AddVariables(text, variables)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return variables, nil
}

// Flag returns the value of a flag, such as --data-dir, in the unit's command, with variables expanded. It is
// empty if the command lacks the flag.
func (u Unit) Flag(flag string, variables map[string]string) (value string) {
	for i, word := range u.Command {
		if given, ok := strings.CutPrefix(word, flag+"="); ok {
			value = given
		} else if word == flag && i+1 < len(u.Command) {
			value = u.Command[i+1]
		}
	}
	return os.Expand(value, func(name string) string { return variables[name] })
}
