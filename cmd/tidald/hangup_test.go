//go:build unix

package main

import (
	"bufio"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

func TestServe_SurvivesAHangupAndSaysSo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	_, cmd := tidald(t, "serve", "--data-dir", filepath.Join(t.TempDir(), "data"), "--http", ports.Addr(t), "--grpc", ports.Addr(t))
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	log := bufio.NewScanner(stderr)
	signalAfter := func(text string, s syscall.Signal) {
		t.Helper()
		for log.Scan() && !strings.Contains(log.Text(), text) {
		}
		if !strings.Contains(log.Text(), text) {
			t.Fatalf("the log has no %q; the member ended with %v", text, cmd.Wait())
		}
		if err := cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	signalAfter("listening", syscall.SIGHUP)
	signalAfter("received SIGHUP", syscall.SIGHUP)
	signalAfter("received SIGHUP", syscall.SIGTERM)

	if err := cmd.Wait(); err != nil {
		t.Errorf("after SIGTERM, the member ended with %v", err)
	}
}

func TestEndAtHangup(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the tests run under nohup")
	}
	ctx, stop := endAtHangup(t.Context())
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	stop()

	signal.Ignore(syscall.SIGHUP)
	defer catchHangups() // Later child processes must not inherit an ignored signal.

	_, stop = endAtHangup(t.Context())
	defer stop()
	if !signal.Ignored(syscall.SIGHUP) {
		t.Error("under nohup, SIGHUP is no longer ignored")
	}
}
