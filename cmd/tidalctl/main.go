// Command tidalctl operates a Tidal cluster.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	_ "time/tzdata" // The image and Windows have no time zones.

	"github.com/tidaldb/tidal/cmd/internal/buildinfo"
	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
)

// version is set by the linker at a release.
var version = buildinfo.Unreleased

func main() { os.Exit(run()) }

func run() int {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT) // unhandled, SIGQUIT would leave the terminal of top as it is
	go func() {
		s := <-signals
		signal.Stop(signals) // a second one ends the process at once
		cancel(&ctl.InterruptedError{Signal: s})
	}()
	f := &ctl.Factory{IO: iostreams.System(), Env: getenv, IsEnvSet: isEnvSet, Build: buildinfo.Read(version), ReportWaits: true}
	return ctl.Run(ctx, f, verbs.All, os.Args[1:])
}

// getenv is os.Getenv, except that HOME and LANG fall back to what the system has, because Windows sets neither.
func getenv(name string) string {
	value := os.Getenv(name)
	if name == "HOME" && value == "" {
		value, _ = os.UserHomeDir() // Without a home directory, tidalctl has no default file of contexts.
	}
	if name == "LANG" && value == "" {
		value = iostreams.DefaultLocale(runtime.GOOS)
	}
	return value
}

func isEnvSet(name string) bool {
	_, set := os.LookupEnv(name)
	return set
}
