package main

import (
	"io"
	"log"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"

	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/server/logqueue"
)

// flushWithin limits how long the process waits at exit to flush its output. Together with stopWithin, it
// stays below Docker's 10 s grace period.
const flushWithin = time.Second

// newQueue returns a log queue in front of out, which reports dropped lines in the format configured in c.
func newQueue(c config.Log, out io.Writer) *logqueue.Queue {
	return logqueue.NewQueue(out, newHandler(c, out))
}

// queueStderr prevents a slow reader of standard error from blocking a long-running command. Output from the
// command and its libraries goes through the returned queue, which flushStderr closes. It must be called
// before gRPC is used.
func queueStderr(cmd *cobra.Command, c config.Log) *logqueue.Queue {
	// By default, a write to a closed pipe on descriptor 1 or 2 ends the process. Child processes would inherit signal.Ignore.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	queue := newQueue(c, os.Stderr)
	cmd.SetErr(queue)
	log.SetOutput(queue) // slog's default logger writes there too.
	grpclog.SetLoggerV2(newGRPCLogger(queue))
	return queue
}

// flushStderr writes the lines that are still queued, if cmd has called queueStderr.
func flushStderr(cmd *cobra.Command) {
	if queue, ok := cmd.ErrOrStderr().(*logqueue.Queue); ok {
		queue.Close(flushWithin)
	}
}

// newGRPCLogger returns a logger that writes to out, and honours the same environment variables as gRPC's
// default logger.
func newGRPCLogger(out io.Writer) grpclog.LoggerV2 {
	verbosity, _ := strconv.Atoi(os.Getenv("GRPC_GO_LOG_VERBOSITY_LEVEL")) // An invalid value means 0.

	// Each writer also gets the lines of the higher levels.
	switch strings.ToLower(os.Getenv("GRPC_GO_LOG_SEVERITY_LEVEL")) {
	case "info":
		return grpclog.NewLoggerV2WithVerbosity(out, io.Discard, io.Discard, verbosity)
	case "warning":
		return grpclog.NewLoggerV2WithVerbosity(io.Discard, out, io.Discard, verbosity)
	}
	return grpclog.NewLoggerV2WithVerbosity(io.Discard, io.Discard, out, verbosity)
}
