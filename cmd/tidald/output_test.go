//go:build unix

package main

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

// envRunMain makes the test binary run as tidald.
const envRunMain = "TIDALD_TEST_RUN_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(envRunMain) != "" {
		main()
		return
	}
	m.Run()
}

// tidald returns a command that is killed if it hangs.
func tidald(t *testing.T, args ...string) (context.Context, *exec.Cmd) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)

	cmd := exec.CommandContext(ctx, os.Args[0], args...)
	cmd.Env = append(os.Environ(), envRunMain+"=1")
	return ctx, cmd
}

// unreadPipe returns the writing end of a pipe that is either closed or full.
func unreadPipe(t *testing.T, closed bool) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	if closed {
		_ = r.Close()
		return w
	}

	fd := int(w.Fd())
	if err := syscall.SetNonblock(fd, true); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		_, err = syscall.Write(fd, []byte{'\n'})
	}
	if err := syscall.SetNonblock(fd, false); err != nil {
		t.Fatal(err)
	}
	return w
}

func acceptsWrite(ctx context.Context, addr string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+"/items", strings.NewReader(`{"id":"a"}`))
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode < http.StatusMultipleChoices
}

func TestServe_DoesNotDependOnTheReaderOfItsLog(t *testing.T) {
	testenv.Slow(t)
	for name, closed := range map[string]bool{"full pipe": false, "closed pipe": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := ports.Addr(t)
			ctx, cmd := tidald(t, "serve", "--data-dir", filepath.Join(t.TempDir(), "data"), "--http", addr, "--grpc", ports.Addr(t))
			cmd.Stderr = unreadPipe(t, closed)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}

			for !acceptsWrite(ctx, addr) {
				if !beat.Sleep(ctx, 20*time.Millisecond) {
					t.Fatalf("the member accepts no write; it ended with %v", cmd.Wait())
				}
			}

			if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
				t.Error(err)
			}
			if err := cmd.Wait(); err != nil {
				t.Errorf("after SIGTERM, the member ended with %v", err)
			}
		})
	}
}

func TestFinalError_IsWrittenButNeverBlocksTheExit(t *testing.T) {
	testenv.Slow(t)
	for code, args := range map[int][]string{exitConfig: {"serve", "--log-level=loud"}, exitUsage: {"dev", "--restart=maybe"}} {
		t.Run(args[0], func(t *testing.T) {
			t.Parallel()
			var stderr bytes.Buffer
			_, cmd := tidald(t, args...)
			cmd.Stderr = &stderr
			if err := cmd.Run(); !strings.HasPrefix(stderr.String(), "error: ") {
				t.Errorf("the command ended with %v and wrote %q, want the error message", err, stderr.String())
			}

			for _, closed := range []bool{false, true} {
				_, cmd := tidald(t, args...)
				cmd.Stderr = unreadPipe(t, closed)
				if err := cmd.Run(); cmd.ProcessState.ExitCode() != code {
					t.Errorf("with a pipe that is closed: %t, the command ended with %v, want exit code %d", closed, err, code)
				}
			}
		})
	}
}
