// Command apidiff prints the incompatible changes of Go packages between two copies of a module, one a line.
//
//	apidiff OLD_DIRECTORY NEW_DIRECTORY PACKAGE...
//
// A package is named by its directory in the module. Unlike the command of golang.org/x/exp, this one loads all packages at once
// and from the build cache. It is a module of its own so that users of Tidal's packages do not depend on its libraries.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"os"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: apidiff OLD_DIRECTORY NEW_DIRECTORY PACKAGE...")
		os.Exit(2)
	}
	names := os.Args[3:]
	before, errBefore := load(os.Args[1], names)
	after, errAfter := load(os.Args[2], names)
	if err := errors.Join(errBefore, errAfter); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	for _, name := range names {
		for _, change := range apidiff.Changes(before[name], after[name]).Changes {
			if !change.Compatible {
				fmt.Printf("%s: %s\n", name, change.Message)
			}
		}
	}
}

// load returns the named packages of the module in dir.
func load(dir string, names []string) (map[string]*types.Package, error) {
	var patterns []string
	for _, name := range names {
		patterns = append(patterns, "./"+name)
	}
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load the packages of %s: %w", dir, err)
	}
	byName := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("load %s of %s: %w", p.ID, dir, p.Errors[0])
		}
		byName[strings.TrimPrefix(p.PkgPath, p.Module.Path+"/")] = p.Types
	}
	return byName, nil
}
