package daemon

import (
	"context"
	"errors"

	"github.com/tidaldb/tidal/daemon/ident"
	"github.com/tidaldb/tidal/daemon/peer"
	"github.com/tidaldb/tidal/daemon/proxy"
	"github.com/tidaldb/tidal/daemon/replica/progress"
)

// probes returns what the member measures its links with. They are used only once it has started.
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

// probeWrite sends an empty write to the member at addr. One with padding has a connection of its own, because it blocks that
// connection on a link with a wrong MTU, where the small writes of clients still pass.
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
