package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/cmd/internal/buildinfo"
	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/durable"
	"github.com/tidaldb/tidal/daemon/reach"
)

// stopWithin bounds a stop: requests that run on are cut short then.
const stopWithin = 8 * time.Second

func newServe() *cobra.Command {
	var flags config.Flags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one member",
		Long: `Run one member of the cluster that the topology file declares; without a file, a cluster of one on loopback.

A member that the file does not declare joins a cluster that runs: it asks a seed, any member, to be
admitted, installs the data and becomes a voter automatically once it has caught up. It takes keys, timings
and TLS from the file and ignores the members that it lists. It says where the others reach it with
--advertise-grpc and --advertise-http, at later starts too, which need no seed. What it waits for is in
the log and in GET /readyz. With --non-voter it never becomes a voter: it serves reads and change feeds
and forwards writes, and no write waits for it.

It listens where it advertises: at an IP itself, at a host name on all interfaces; --grpc and --http say
otherwise.

Every flag has a twin in the environment; a flag goes before it, and it goes before the file.

SIGTERM or Ctrl-C stops the member. SIGHUP does not, so it outlives its terminal.

Exit code 78: something has to be set right first, the configuration, an address, a key or the data
directory. 1: it failed, or another process has the port or the directory.`,
		Example: `  tidald serve    # alone, on 127.0.0.1:9501
  tidald serve --config tidal.yaml --name us-east --data-dir /var/lib/tidal
  tidald serve --config tidal.yaml --name eu-west --data-dir /var/lib/tidal \
    --seed http://10.0.0.1:9501 \
    --advertise-grpc 10.0.0.4:9601 --advertise-http 10.0.0.4:9501`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return serve(cmd, flags) },
	}
	cmd.Flags().StringVar(&flags.Config, "config", "", "topology file (TIDAL_CONFIG)")
	addFlags(cmd.Flags(), &flags)
	return cmd
}

// addFlags defines the flags that describe a member, beside its topology file.
func addFlags(f *pflag.FlagSet, flags *config.Flags) {
	f.StringVar(&flags.Name, "name", "", "which of its members this is (TIDAL_NAME, TIDAL_REGION)")
	f.StringVar(&flags.DataDir, "data-dir", "", "where its data is (TIDAL_DATA_DIR; default tidal-data)")
	f.StringVar(&flags.HTTP, "http", "", "listen here for HTTP (TIDAL_HTTP)")
	f.StringVar(&flags.GRPC, "grpc", "", "listen here for other members (TIDAL_GRPC)")
	f.StringVar(&flags.Metrics, "metrics", "", "listen here for GET /metrics (TIDAL_METRICS)")
	f.StringArrayVar(&flags.Seeds, "seed", nil, "`URL` of any member of the cluster to join; may be repeated (TIDAL_SEED, separated by commas)")
	f.StringVar(&flags.AdvertiseGRPC, "advertise-grpc", "", "`HOST:PORT` where other members reach this one (TIDAL_ADVERTISE_GRPC)")
	f.StringVar(&flags.AdvertiseHTTP, "advertise-http", "", "`HOST:PORT` where it is reached for HTTP (TIDAL_ADVERTISE_HTTP)")
	f.BoolVar(&flags.AwaitJoin, "await-join", false, "only listen until \"tidalctl join\" names a seed (TIDAL_AWAIT_JOIN)")
	f.StringVar(&flags.Restore, "restore", "", "begin a new cluster with the newest full backup in `DIRECTORY`, or with DIRECTORY@ID, @TIME, @index=N or @latest; a member that has data ignores it (TIDAL_RESTORE)")
	f.BoolVar(&flags.Rejoin, "rejoin", false, "join although a member of this name was removed (TIDAL_REJOIN)")
	f.BoolVar(&flags.NonVoter, "non-voter", false, "join as a member that serves clients but never votes; once it has joined, the roster decides (TIDAL_NON_VOTER)")
	f.BoolVar(&flags.HoldShards, "hold-shards", false, "let this non-voter hold copies of shards (TIDAL_HOLD_SHARDS)")
	f.StringVar(&flags.LogFormat, "log-format", "", "`FORMAT` of the log: text or json (TIDAL_LOG_FORMAT; default text)")
	f.StringVar(&flags.LogLevel, "log-level", "", "lowest `LEVEL` that is logged: debug, which has every request, info, warn or error (TIDAL_LOG_LEVEL; default info)")
	f.StringVar(&flags.LogSlow, "log-slow", "", "log requests that take this `DURATION` or longer (TIDAL_LOG_SLOW; default 1s)")
}

// drain lets the clients leave, for at most limit or until a second signal.
func drain(d *daemon.Daemon, limit time.Duration) {
	if limit == 0 {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	d.Drain(ctx, limit)
}

func serve(cmd *cobra.Command, flags config.Flags) error {
	ctx := cmd.Context()
	hangups := catchHangups()
	limit, limitErr := limitMemory()
	flags.MemoryLimit = limit
	c, err := config.Load(flags, os.Getenv)
	if err != nil {
		queueStderr(cmd, config.Log{}) // After a restart, the pipe may still be full.
		return &exitError{exitConfig, err}
	}

	stderr := queueStderr(cmd, c.Log)
	log, tail := newLogger(c.Log, stderr)
	if addr := os.Getenv(config.EnvDefaultHTTP); addr != "" && c.File == "" && c.Auth.APIKey == "" {
		log.Warn("without a key, HTTP listens on loopback only, which a published port does not reach; set TIDAL_API_KEY to listen at " + addr)
	}
	if limitErr != nil {
		log.Warn("the memory limit of the container is unknown; if there is one, set GOMEMLIMIT to nine tenths of it", "err", limitErr)
	}
	for _, warning := range settingsWarnings(c) {
		log.Warn(warning)
	}

	logging, stopLogging := context.WithCancel(ctx)
	var logger sync.WaitGroup
	logger.Go(func() { logHangups(logging, hangups, log) })
	defer logger.Wait()
	defer stopLogging()

	load := reloader(flags, c.File, os.Getenv)
	d, err := daemon.New(daemon.Options{
		Config: c, Reload: load, Version: buildinfo.Read(version).Version, Logger: log, Logs: tail.after, LogDropped: stderr.Dropped,
		FS: dataFS(c.DataDir),
	})
	if err != nil {
		return withCode(err)
	}
	if os.Getenv("GOGC") == "" {
		pacing, stop := context.WithCancel(ctx)
		var pacer sync.WaitGroup
		pacer.Go(func() { paceCollections(pacing) })
		defer pacer.Wait()
		defer stop()
	}
	err = d.Start()
	if err == nil {
		select {
		case err = <-d.Failed():
		case <-ctx.Done():
			drain(d, c.HTTP.Drain)
		}
	}
	stopCtx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	return errors.Join(err, d.Stop(stopCtx))
}

// withCode separates the refusals that an operator must resolve, because of the disk, an address or a file with
// secrets, from other failures: a port or a directory that another process uses is free when that process ends.
func withCode(err error) error {
	_, invalid := errors.AsType[*config.InvalidError](err)
	_, file := errors.AsType[*datadir.NoDirectoryError](err)
	_, foreign := errors.AsType[*datadir.ForeignError](err)
	_, named := errors.AsType[*datadir.WrongNameError](err)
	_, cluster := errors.AsType[*datadir.WrongClusterError](err)
	_, copied := errors.AsType[*datadir.CopiedError](err)
	_, corrupt := errors.AsType[*durable.CorruptError](err)
	_, newer := errors.AsType[*durable.VersionError](err)
	_, lost := errors.AsType[*datadir.LostGroupError](err)
	_, secret := errors.AsType[*auth.FileError](err)
	_, nothing := errors.AsType[*daemon.NothingToJoinError](err)
	_, unrestored := errors.AsType[*daemon.RestoreError](err)
	listen, ok := errors.AsType[*reach.ListenError](err)
	address := ok && !listen.Taken()
	if invalid || file || errors.Is(err, fs.ErrPermission) || address || nothing || foreign || named || cluster || copied || corrupt || newer || lost || secret || unrestored {
		return &exitError{exitConfig, err}
	}
	return err
}
