package install

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// resolveWithin is the timeout for resolving the member's own host name. The result only affects a warning.
const resolveWithin = 2 * time.Second

// checkAddress detects a bundle that was copied to the wrong host, before it is unpacked. Another machine's
// IP address is an error, because the member cannot listen on it. A host name that resolves elsewhere may
// belong to a gateway, so it causes only a warning.
func (o *startOptions) checkAddress(ctx context.Context, l *launch) error {
	listensElsewhere := cmp.Or(l.env["TIDAL_HTTP"], o.f.Env("TIDAL_HTTP")) != ""
	// A member with data has been reached at its address before.
	if listensElsewhere || len(l.Changed) == 0 && bundle.HasData(l.dataDir) {
		return nil
	}

	m := l.Bundle.Member
	ctx, cancel := context.WithTimeout(ctx, resolveWithin)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, m.Host())

	switch {
	case slices.ContainsFunc(addresses, isLocal):
	case net.ParseIP(m.Host()) != nil:
		return &cmderr.RefusedError{Code: "other_host", Detail: fmt.Sprintf("the bundle is for %s at %s, which is not an address of this machine; "+
			"if a gateway forwards that address, set TIDAL_HTTP and TIDAL_GRPC in tidald.env", m.Name, m.Host())}
	case err != nil:
		o.f.Note(fmt.Sprintf("warning: the bundle is for %s, and this machine cannot resolve that name: %v", m.Host(), err))
	default:
		o.f.Note(fmt.Sprintf("warning: the bundle is for %s, whose address %s does not belong to this machine", m.Host(), addresses[0]))
	}
	return nil
}

// isLocal reports whether a process on this machine can listen at an IP address.
func isLocal(ip string) bool {
	listener, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	return err == nil && listener.Close() == nil
}

// addressWarnings returns the reasons why members may not reach each other.
func addressWarnings(members []bundle.Member) []string {
	return reach.LoopbackWarnings(kit.NamesOf(members, func(m bundle.Member) string { return m.GRPCAddr }))
}

// addressChecks is addressWarnings for a dry run.
func addressChecks(members []bundle.Member) (checks []api.Check) {
	for _, warning := range addressWarnings(members) {
		checks = append(checks, api.Check{Code: "addresses", OK: true, Warning: true, Detail: warning})
	}
	return checks
}
