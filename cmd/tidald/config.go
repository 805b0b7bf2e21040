package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/config"
)

func newConfig() *cobra.Command {
	parent := group("config", "Work with topology files")
	var flags config.Flags
	var settingsOnly bool
	check := &cobra.Command{
		Use:   "check FILE",
		Short: "Validate a topology file without starting a member",
		Long: `Check whether "tidald serve" would start on this machine with the given topology file. Like serve, it reads
every file that FILE refers to, and checks the data directory and the addresses. It changes nothing, so you can run it
while the member is up. Unnamed API keys, fractions where an integer is expected, and localhost mixed with
other hosts only produce a warning, and the exit code stays 0.

Use --name to check one member. Without it, the settings must be valid for every member, and at least one of them
must be able to start on this machine. The other flags and their environment variables are the same as for serve.`,
		Example: `  tidald config check tidal.yaml
  tidald config check tidal.yaml --name us-east --data-dir /var/lib/tidal`,
		Args: func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(1)(cmd, args)) },
		RunE: func(cmd *cobra.Command, args []string) error {
			flags.Config = args[0]
			n, warnings, err := checkFile(flags, settingsOnly, os.Getenv)
			if err != nil {
				return &exitError{exitConfig, err}
			}
			for _, w := range warnings {
				cmd.PrintErrln("warning:", w)
			}
			members := "members"
			if n == 1 {
				members = "member"
			}
			_, err = fmt.Printf("%s: ok, %d %s\n", args[0], n, members)
			return err
		},
	}
	addFlags(check.Flags(), &flags)
	check.Flags().BoolVar(&settingsOnly, "settings-only", false, "check only the settings, not this machine's files, directories or addresses")
	parent.AddCommand(check)
	return parent
}

// checkFile checks the topology file for the member that flags or the environment name, or for each of its
// members. It returns how many members the file declares, and the warnings for the member that can start.
func checkFile(flags config.Flags, settingsOnly bool, getenv func(string) string) (members int, warnings []string, err error) {
	names, err := config.Names(flags.Config)
	asked := names

	// For one member, only the code that serve runs decides. A member that joins ignores the file's list, which
	// is empty once all the initial members have left.
	if name := cmp.Or(flags.Name, getenv("TIDAL_NAME"), getenv("TIDAL_REGION")); name != "" {
		asked = []string{name}
		err = nil
	}
	if err != nil {
		return 0, nil, err
	}

	var all []*config.Config
	for _, name := range asked {
		flags.Name = name
		c, err := config.Load(flags, getenv)
		if err != nil {
			return 0, nil, err
		}
		all = append(all, c)
	}
	if settingsOnly {
		return len(names), settingsWarnings(all[0]), nil
	}

	// Certificates, addresses and data belong to the member on this machine: one must suit.
	for _, c := range all {
		if failed := daemon.Check(c); failed == nil {
			return len(names), append(settingsWarnings(c), daemon.Warnings(c)...), nil
		} else if err == nil {
			err = failed
		}
	}
	if len(all) > 1 {
		err = fmt.Errorf("%w\nno member in the file could start on this machine; these are the reasons for %s (use --name to check another member)", err, all[0].Name)
	}
	return 0, nil, err
}

// settingsWarnings returns the warnings that need nothing but the topology file.
func settingsWarnings(c *config.Config) []string {
	var peerAddrs []string
	for _, m := range c.Members {
		peerAddrs = append(peerAddrs, m.GRPCAddr)
	}
	return slices.Concat(c.Warnings, reach.LoopbackWarnings(peerAddrs))
}
