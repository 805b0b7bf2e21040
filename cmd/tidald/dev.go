package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/dev"
)

func newDev() *cobra.Command {
	var o dev.Options
	restart, output := "on", "text"
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local development cluster with sample data",
		Example: `  tidald dev                            # three members, 3,200 films
  tidald dev --load                     # with traffic to watch in tidalctl top
  tidald dev --metrics-base 9700        # metrics on ports 9701 to 9703
  tidald dev --nodes 5 --dir ./data     # keep the data between runs
  tidald dev --empty -o json --for 10m  # for scripts`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Err = queueStderr(cmd, config.Log{})
			stdout := newQueue(config.Log{}, os.Stdout)
			defer stdout.Close(flushWithin)
			o.Out = stdout

			switch restart {
			case "on":
				o.Restart = true
			case "off":
			default:
				return usage(fmt.Errorf("--restart=%s: expected on or off", restart))
			}
			switch output {
			case "text":
			case "json":
				o.JSON = true
			default:
				return usage(fmt.Errorf("-o %s: expected text or json", output))
			}
			exe, err := os.Executable()
			if err != nil {
				return fmt.Errorf("find this binary: %w", err)
			}
			o.Empty = o.Empty || o.Restore != ""
			if err := prepareFiles(o.Set); err != nil {
				return err
			}
			if err := shareMemory(o.Nodes); err != nil {
				return err
			}
			o.Exe, o.APIKey = exe, os.Getenv(auth.EnvKey)
			o.InContainer = os.Getenv(config.EnvDefaultHTTP) != "" // The image sets this variable.

			// A member outlives its terminal, but a forgotten cluster for trying things out would only hold its ports.
			ctx, stop := endAtHangup(cmd.Context())
			defer stop()

			err = dev.Run(ctx, o)
			if _, ok := errors.AsType[*dev.UsageError](err); ok {
				return usage(err)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.Nodes, "nodes", 3, "number of members, 1 to 7")
	f.IntVar(&o.HTTPBase, "http-base", 9500, "member i serves HTTP on this port + i")
	f.IntVar(&o.GRPCBase, "grpc-base", 9600, "member i listens for its peers on this port + i")
	f.IntVar(&o.MetricsBase, "metrics-base", 0, "member i serves /metrics on this port + i (default: no metrics)")
	f.StringVar(&o.Dir, "dir", "", "directory that keeps the data between runs (default: a temporary directory, removed on exit)")
	f.BoolVar(&o.Empty, "empty", false, "do not load the sample data")
	f.BoolVar(&o.Load, "load", false, "generate continuous reads and writes, including a sharded collection and a change feed consumer")
	f.StringVar(&o.Restore, "restore", "", "instead of loading the sample data, restore the newest backup and the archived log in `DIRECTORY`, or DIRECTORY@ID, @TIME or @index=N")
	f.DurationVar(&o.For, "for", 0, "stop after this long (default: run until Ctrl-C)")
	f.StringArrayVar(&o.Set, "set", nil, "set a configuration value, as block.key=value; may be repeated")
	f.StringVar(&restart, "restart", restart, "whether to restart a member 2s after it exits: on or off")
	f.StringVarP(&output, "output", "o", output, "output format: text, or json to print one line on stdout once all members are ready")
	return cmd
}

// prepareFiles makes the paths in settings absolute, because the members read them relative to dev's own directory. With a key
// file, dev needs a key too. Unless the environment has one, it sets a random one there, which the members inherit.
func prepareFiles(settings []string) error {
	for i, s := range settings {
		name, path, _ := strings.Cut(s, "=")
		if !strings.HasSuffix(name, "_file") || path == "" {
			continue
		}
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if _, err := os.Stat(absolute); err == nil { // Any other path may be meant for the directory of --dir.
			settings[i] = name + "=" + absolute
		}
		if name == "auth.key_file" && os.Getenv(auth.EnvKey) == "" {
			if err := os.Setenv(auth.EnvKey, rand.Text()+rand.Text()); err != nil {
				return err
			}
		}
	}
	return nil
}
