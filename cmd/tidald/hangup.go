package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
)

// catchHangups stops SIGHUP from terminating the process, and returns a channel that receives it instead. The
// handler is never removed, so SIGHUP cannot kill a member during shutdown either.
func catchHangups() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups
}

// logHangups logs each SIGHUP until ctx ends. The sender usually expects a reload, so the message explains
// how changes take effect.
func logHangups(ctx context.Context, hangups <-chan os.Signal, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			log.Warn("received SIGHUP, and keeps running: changed keys and certificates are used within 5s, other settings need a restart, " +
				"and SIGTERM stops the member")
		}
	}
}

// endAtHangup returns a context that also ends when the terminal is closed, unless the process was started with nohup.
func endAtHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
