package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// replacedFlags maps flags that tidald does not accept to the flags that replace them.
var replacedFlags = map[string]string{"region": "name", "topology": "config", "listen": "http"}

// flagError makes a usage error of an error in the flags of cmd. It names the replacement of an unknown flag, if cmd has one.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if name, ok := replacedFlags[unknown.GetSpecifiedName()]; ok && cmd.Flags().Lookup(name) != nil {
			err = fmt.Errorf("%w; use --%s", err, name)
		}
	}
	return usage(err)
}
