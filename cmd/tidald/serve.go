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
	"github.com/tidaldb/tidal/daemon/base/durable"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/cluster/restore"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
)

// stopWithin bounds a stop: requests that run on are cut short then.
const stopWithin = 8 * time.Second

func newServe() *cobra.Command {
	var flags config.Flags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run one member",
		Long: `Run one member of the cluster described in the topology file. Without a file, run a single-member cluster on loopback.

A member that is not listed in the file joins a running cluster. It asks a seed (any existing member) to admit it,
downloads the data, and automatically becomes a voter once it has caught up. It uses the file's keys, timing and TLS
settings, and ignores its member list. Use --advertise-grpc and --advertise-http to set the addresses at which others
can reach it. It needs these flags on every start, but it only needs a seed the first time. If the join is slow, the log
and GET /readyz show what the member is waiting for.

With --non-voter, the member joins as a read replica. It serves reads and change feeds and forwards writes, but it
never votes, and writes never wait for it.

By default a member listens on its advertised address, or on all interfaces if that address is a host name. Use
--grpc and --http to listen elsewhere.

Every flag has a matching environment variable. Flags override the environment, which overrides the file.

SIGTERM or Ctrl-C stops the member. SIGHUP does not, so it keeps running when its terminal closes.

Exit code 78 means that you need to fix the configuration, an address, a key or the data directory. Exit code 1
means that the member failed, or that another process is using its port or directory.`,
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
	f.StringVar(&flags.Name, "name", "", "name of this member (TIDAL_NAME, TIDAL_REGION)")
	f.StringVar(&flags.DataDir, "data-dir", "", "data directory (TIDAL_DATA_DIR; default tidal-data)")
	f.StringVar(&flags.HTTP, "http", "", "listen address for HTTP (TIDAL_HTTP)")
	f.StringVar(&flags.GRPC, "grpc", "", "listen address for other members (TIDAL_GRPC)")
	f.StringVar(&flags.Metrics, "metrics", "", "listen address for GET /metrics (TIDAL_METRICS)")
	f.StringArrayVar(&flags.Seeds, "seed", nil, "`URL` of any member of the cluster to join; may be repeated (TIDAL_SEED, separated by commas)")
	f.StringVar(&flags.AdvertiseGRPC, "advertise-grpc", "", "`HOST:PORT` where other members reach this one (TIDAL_ADVERTISE_GRPC)")
	f.StringVar(&flags.AdvertiseHTTP, "advertise-http", "", "`HOST:PORT` where HTTP clients reach this member (TIDAL_ADVERTISE_HTTP)")
	f.BoolVar(&flags.AwaitJoin, "await-join", false, "start listening, then wait for \"tidalctl join\" to supply a seed (TIDAL_AWAIT_JOIN)")
	f.StringVar(&flags.Restore, "restore", "", "create a new cluster from the newest backup and the archived log in `DIRECTORY`, or from DIRECTORY@ID, @TIME or @index=N; ignored if the member already has data (TIDAL_RESTORE)")
	f.BoolVar(&flags.Rejoin, "rejoin", false, "join even if a member with this name was removed (TIDAL_REJOIN)")
	f.BoolVar(&flags.NonVoter, "non-voter", false, "join as a non-voter (read replica); after the join, the role in the roster applies (TIDAL_NON_VOTER)")
	f.BoolVar(&flags.HoldShards, "hold-shards", false, "let this non-voter hold shard replicas (TIDAL_HOLD_SHARDS)")
	f.StringVar(&flags.LogFormat, "log-format", "", "log `FORMAT`: text or json (TIDAL_LOG_FORMAT; default text)")
	f.StringVar(&flags.LogLevel, "log-level", "", "minimum log `LEVEL`: debug (logs every request), info, warn or error (TIDAL_LOG_LEVEL; default info)")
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
			err = withRestoreCode(err)
		case <-ctx.Done():
			drain(d, c.HTTP.Drain)
		}
	}
	stopCtx, cancel := context.WithTimeout(context.Background(), stopWithin)
	defer cancel()
	return errors.Join(err, d.Stop(stopCtx))
}

// withRestoreCode marks the failure of a running member as one that an operator must resolve, if its backup is the cause.
func withRestoreCode(err error) error {
	if unreadable, ok := errors.AsType[*daemon.RestoreError](err); ok {
		return &exitError{exitConfig, unreadable}
	}
	if tooNew, ok := errors.AsType[*restore.TooNewError](err); ok {
		return &exitError{exitConfig, tooNew}
	}
	return err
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
	listen, ok := errors.AsType[*reach.ListenError](err)
	address := ok && !listen.Taken()
	if invalid || file || errors.Is(err, fs.ErrPermission) || address || nothing || foreign || named || cluster || copied || corrupt || newer || lost || secret {
		return &exitError{exitConfig, err}
	}
	return err
}
