package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/daemon/auth/keyfile"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/config"
)

// readyWithin is the request timeout. It is shorter than the image's health check timeout, so that this
// command gets to report the error.
const readyWithin = 4 * time.Second

func newReady() *cobra.Command {
	return &cobra.Command{
		Use:   "ready PID",
		Short: "Check whether a member on this machine is ready",
		Long: `Send GET /readyz to the member running as process PID, and print the response. The container image uses this as
its health check, because it has neither a shell nor curl. The command finds the address in the process's flags,
environment and topology file, and prefers the metrics listener if there is one. It needs no API key, and works on Linux only.

The exit code is 0 if the member is ready, and 1 if it is not ready or does not respond.`,
		Example: "  tidald ready 1    # in a container",
		Args:    func(cmd *cobra.Command, args []string) error { return usage(cobra.ExactArgs(1)(cmd, args)) },
		RunE: func(cmd *cobra.Command, args []string) error {
			pid, err := strconv.Atoi(args[0])
			if err != nil || pid < 1 {
				return usage(fmt.Errorf("PID %q: expected a process id", args[0]))
			}
			c, err := configOfProcess(pid)
			if err != nil {
				return fmt.Errorf("process %d: %w", pid, err)
			}
			return askReady(cmd.Context(), c, cmd.OutOrStdout())
		},
	}
}

// configOfProcess loads the same configuration as process pid. As a side effect, it changes to that process's
// working directory.
func configOfProcess(pid int) (*config.Config, error) {
	dir := "/proc/" + strconv.Itoa(pid)
	line, err := os.ReadFile(dir + "/cmdline")
	if err != nil {
		return nil, err
	}
	flags, err := serveFlags(strings.Split(string(line), "\x00"))
	if err != nil {
		return nil, err
	}
	environ, err := os.ReadFile(dir + "/environ")
	if err != nil {
		return nil, err
	}
	env := map[string]string{}
	for variable := range strings.SplitSeq(string(environ), "\x00") {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	if err := os.Chdir(dir + "/cwd"); err != nil {
		return nil, err
	}
	return config.Load(flags, func(name string) string { return env[name] })
}

// serveFlags parses the flags in a "tidald serve" command line. args may start with a wrapper, as with docker
// run --init.
func serveFlags(args []string) (flags config.Flags, err error) {
	at := slices.Index(args, "serve")
	if at < 0 {
		return flags, fmt.Errorf("it runs %q, not tidald serve", args[0])
	}
	set := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	set.StringVar(&flags.Config, "config", "", "")
	addFlags(set, &flags)
	err = set.Parse(args[at+1:])
	return flags, err
}

// askReady copies the /readyz response to out, and returns an error unless the member configured by c is
// ready.
func askReady(ctx context.Context, c *config.Config, out io.Writer) error {
	host, port, err := net.SplitHostPort(cmp.Or(c.MetricsBind, c.HTTPBind))
	if err != nil {
		return err
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	scheme, transport := "http://", &http.Transport{DisableKeepAlives: true}
	if c.MetricsBind == "" && c.TLS.Enabled() {
		// The certificate is for the advertised host, not for this address. The request has no secret to protect.
		scheme, transport.TLSClientConfig = "https://", &tls.Config{InsecureSkipVerify: true}
		if c.TLS.RequireClientCert {
			own, err := keyfile.ReadPair(c.TLS.CertFile, c.TLS.KeyFile)
			if err != nil {
				return err
			}
			transport.TLSClientConfig.Certificates = []tls.Certificate{own}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	url := scheme + net.JoinHostPort(host, port) + "/readyz"
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("%s: %w", url, reach.Worded(err))
	}
	defer func() { _ = resp.Body.Close() }()
	if _, err := io.Copy(out, resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return nil
}
