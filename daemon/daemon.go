// Package daemon wires one member together: data directory, groups, peers, HTTP surface. It decides
// nothing; open.go is the boot sequence, one line a step.
//
// Start returns once the member listens; readiness says when it may serve. Stop ends everything in
// the opposite order of its beginning and returns when no goroutine is left. Lock order, where more
// than one lock is held: member.Member -> replica.Replica.
//
// README.md explains how the packages in this directory are organized, and in which order to read them.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/history"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/backups"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/httpd"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
	"github.com/tidaldb/tidal/daemon/server/throttle"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/mysql"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Options configures New.
type Options struct {
	Config  *config.Config
	Version string
	// Reload reads the configuration again, as the next start would. nil: Config does not come from a file.
	Reload func() (*config.Config, error)
	// Logs returns the lines that Logger has written after the line with a number, as far as they are kept. nil: none are.
	Logs func(after uint64) api.Logs
	// LogDropped returns how many lines of Logger have not reached its output. nil: all do.
	LogDropped func() uint64

	// The seams; nil means the real thing.
	FS     vfs.FS
	Now    func() time.Time
	Logger *slog.Logger
	// Listen and Dial are the network between members and to their clients.
	Listen func(addr string) (net.Listener, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	// LookupHost finds the addresses of other members.
	LookupHost func(ctx context.Context, host string) ([]string, error)

	// MaxConnections bounds the connections of clients. 0: half of the files that the process may open.
	MaxConnections int
	// ReservedIndexes is how many log indexes a recovery reserves for lost writes. 0: recovery.DefaultReservedIndexes.
	ReservedIndexes uint64
}

// Daemon is one member. New opens its data directory and its listeners, Start lets it serve, Stop
// ends it.
type Daemon struct {
	opts     Options
	log      *slog.Logger
	registry *prometheus.Registry
	beat     beat.Beat // of everything that is done again and again

	reads *budget.Pool // the cores that reads share, and that work in the background leaves to them

	feeds      *changefeed.Source
	feedRounds *round.Monitor

	reloader *auth.Reloader
	peerKeys *auth.PeerKeys // nil: members have none
	apiKeys  *auth.KeySet   // nil: everyone may
	tls      *auth.TLS      // nil: plain text
	dir      *datadir.Dir
	marker   clusterMarker
	journal  *journal.Journal
	audit    *journal.Audit
	history  *history.Store
	member   *member.Member
	faults   *peer.Faults       // nil: there are no drills
	throttle *throttle.Throttle // nil: no local drill has started the member
	network  *peer.Network
	resolver *peer.Resolver // for all connections to other members
	paths    peer.Paths
	proxy    *proxy.Client
	padded   *proxy.Client // for large probes
	requests *proxy.Server // of other members
	self     *status.Self
	upkeep   upkeep.Monitor
	backups  *upkeep.Backups
	policies *backups.Service
	replaced []string // see replacedClusters
	cluster  *status.Cluster
	data     *data.Data
	ops      *ops.Ops
	hub      *eventhub.Hub
	source   *mysql.Source // of the hub; nil: clusters publish their events
	http     *httpd.Server

	httpListener, grpcListener, metricsListener net.Listener
	peersServed                                 sync.Once

	// readingFiles holds a token while checkRestart reads the files.
	readingFiles chan struct{}

	// failed gets the first error of a part that should run until Stop.
	failed chan error

	mu       sync.Mutex // guards cleanups
	cleanups []cleanup

	seedAddrs atomic.Pointer[[]string] // see foundSeed
}

// cleanup is one named step of the teardown stack.
type cleanup struct {
	name string
	stop func(context.Context) error
}

// onStop registers a teardown right after the thing it tears down exists, so that a later failure
// unwinds it.
func (d *Daemon) onStop(name string, stop func(context.Context) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cleanups = append(d.cleanups, cleanup{name, stop})
}

// run starts a part that runs until its teardown, which must make it return; Stop waits for it.
func (d *Daemon) run(name string, serve func() error, stop func(context.Context) error) {
	done := make(chan error, 1)
	go func() { done <- serve() }()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := <-done; err != nil {
			d.fail(name, err)
		}
	}()
	d.onStop(name, func(ctx context.Context) error {
		err := stop(ctx)
		<-ended
		return err
	})
}

// runUntilStopped is run for a loop that returns when its context ends.
func (d *Daemon) runUntilStopped(name string, loop func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	d.run(name, func() error {
		loop(ctx)
		return nil
	}, func(context.Context) error {
		cancel()
		return nil
	})
}

// fail reports that a part of the daemon has ended unexpectedly; the first report is enough.
func (d *Daemon) fail(name string, err error) {
	select {
	case d.failed <- fmt.Errorf("%s: %w", name, err):
	default:
	}
}

// Failed delivers the first error of a part that ended unexpectedly. The caller then has to stop the daemon.
func (d *Daemon) Failed() <-chan error { return d.failed }

// HTTPAddr is where the surface listens.
func (d *Daemon) HTTPAddr() net.Addr { return d.httpListener.Addr() }

// Drain lets the clients leave before Stop, for at most limit: the probes fail, each response closes its connection, and the cluster
// no longer counts on the member. REQUIRES: Start has succeeded.
func (d *Daemon) Drain(ctx context.Context, limit time.Duration) {
	d.member.Monitor().Draining()
	d.http.Drain(ctx, limit)
}

// Stop runs the teardowns, last in first out, and joins their errors. When it returns, nothing the
// Daemon started is left. It is idempotent.
func (d *Daemon) Stop(ctx context.Context) error {
	d.throttle.Release()
	d.mu.Lock()
	cleanups := d.cleanups
	d.cleanups = nil
	d.mu.Unlock()
	var errs []error
	for _, c := range slices.Backward(cleanups) {
		if err := c.stop(ctx); err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", c.name, err))
		}
	}
	return errors.Join(errs...)
}
