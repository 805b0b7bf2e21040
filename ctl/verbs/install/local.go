package install

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
)

// localClient returns a client for the member's local listen address. Its advertised name could lead to a
// gateway or a proxy or, if the bundle is on the wrong machine, to another host.
func (o *startOptions) localClient(l *launch) (*client.Client, error) {
	host := o.f.AtHost(l.Dir)
	credentials, err := host.Selection().Credentials()
	if err != nil {
		return nil, err
	}

	address := l.Bundle.Member.HTTPAddr
	getenv := func(name string) string {
		if value := l.setting(name); value != "" || l.unit != nil {
			return value
		}
		return o.f.Env(name)
	}
	if c, err := config.Load(config.Flags{}, getenv); err == nil { // tidald has validated the settings, and may be a newer version.
		address = c.HTTPBind
	}

	if host.Transport == nil {
		host.Transport = &http.Transport{
			TLSClientConfig: credentials.TLS.Clone(), DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, address)
			},
		}
	}
	return host.Client(client.ReadTimeout)
}

func (o *startOptions) localStatus(ctx context.Context, l *launch) (api.LocalStatus, error) {
	c, err := o.localClient(l)
	if err != nil {
		return api.LocalStatus{}, err
	}
	s, _, err := c.LocalStatus(ctx)
	return s, err
}

// runningMember returns the status of the member, or false if it does not respond on this machine.
func (o *startOptions) runningMember(ctx context.Context, l *launch) (api.LocalStatus, bool) {
	s, err := o.localStatus(ctx, l)
	return s, err == nil && s.Name == l.Bundle.Member.Name
}

// checkWithTidald returns the reasons for which tidald would not start. Under systemd, they would be only in the journal.
func (l *launch) checkWithTidald(ctx context.Context) error {
	check := exec.CommandContext(ctx, l.tidald, "config", "check", filepath.Join(l.Dir, bundle.Settings), "--name="+l.setting(envName), "--data-dir="+l.dataDir)
	check.Env = l.environ()
	out, err := check.CombinedOutput()
	if _, ran := errors.AsType[*exec.ExitError](err); ran {
		return &cmderr.ConfigError{Where: "tidald config check", Err: errors.New(strings.Join(strings.Fields(string(out)), " "))}
	}
	return err
}
