package daemon

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/replication/progress"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// probes returns the functions that the member uses to measure its links. They are only called after it has
// started.
func (d *Daemon) probes() progress.Probes {
	return progress.Probes{
		Streams: func(id ident.MemberID) progress.Streams {
			p := d.network.Peer(id)
			return progress.Streams{Open: p.Connected, LastReceived: p.LastReceived, Breaks: p.Breaks}
		},
		Forward: d.probeWrite,
		Connect: func(ctx context.Context, addr string, bytes int) (float64, string) {
			width, err := d.network.Check(ctx, addr, bytes)
			if failed, ok := errors.AsType[*peer.ConnectError](err); ok {
				return 0, string(failed.Failure)
			}
			return width, ""
		},
		Drilled: func() bool { return d.faults != nil && len(d.faults.Leases()) > 0 },
		Full:    func() bool { return d.http.Full() },
	}
}

// probeWrite sends an empty write with padding bytes to the member at addr. Padded probes use a separate
// connection, because on a link with a wrong MTU they would block the connection that small client writes
// still get through.
func (d *Daemon) probeWrite(ctx context.Context, addr string, padding int) error {
	client := d.proxy
	if padding > 0 {
		client = d.padded
	}

	err := client.ProbeWrite(ctx, d.dir.Member().Cluster.String(), addr, padding)
	if _, unreached := errors.AsType[*proxy.UnreachedError](err); unreached {
		return progress.ErrNotSent
	}
	return err
}
