package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/cmd/internal/buildinfo"
)

func newVersion() *cobra.Command {
	output := "text"
	cmd := &cobra.Command{
		Use: "version", Short: "Print the version", Args: noArgs,
		RunE: func(*cobra.Command, []string) error {
			v := buildinfo.Read(version)
			v.Commit = cmp.Or(v.Commit, "unknown")
			switch output {
			case "text":
				_, err := fmt.Printf("tidald %s (%s, %s)\n", v.Version, v.Commit, v.Go)
				return err
			case "json":
				return json.NewEncoder(os.Stdout).Encode(v)
			}
			return usage(fmt.Errorf("-o %s: expected text or json", output))
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", output, "output format: text or json")
	return cmd
}
