package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// replacedFlags maps flags that tidald does not accept to the flags that replace them.
var replacedFlags = map[string]string{"region": "name", "topology": "config", "listen": "http"}

// flagError wraps a flag parsing error as a usage error. For a renamed flag, it suggests the replacement if
// cmd has it.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if name, ok := replacedFlags[unknown.GetSpecifiedName()]; ok && cmd.Flags().Lookup(name) != nil {
			err = fmt.Errorf("%w; use --%s", err, name)
		}
	}
	return usage(err)
}
