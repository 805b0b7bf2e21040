package daemon

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/base/aside"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/reach"
	"github.com/tidaldb/tidal/daemon/cluster/bootstrap"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/datadir/history"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/httpd"
	"github.com/tidaldb/tidal/daemon/server/logqueue"
	"github.com/tidaldb/tidal/daemon/server/ops"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
	"github.com/tidaldb/tidal/daemon/server/throttle"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/scan"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
	"github.com/tidaldb/tidal/daemon/stream/eventhub/mysql"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// New opens a member. When it returns nil, the data directory is locked and the ports are taken, but the member does
// not serve before Start. After an error everything is released, and the disk is as before.
func New(o Options) (*Daemon, error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	d := &Daemon{opts: o, log: o.Logger, beat: beat.New(), registry: prometheus.NewRegistry(), failed: make(chan error, 1)}
	d.readingFiles = make(chan struct{}, 1)
	d.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	d.registry.MustRegister(logqueue.DroppedMetric(o.LogDropped))
	for _, step := range []func() error{
		d.readSecrets,
		d.makeThrottle,
		d.listen,
		d.openDirectory,
		d.makeFaults,
		d.makeClient,
		d.makeMember,
		d.makeSurface,
	} {
		if err := step(); err != nil {
			return nil, errors.Join(err, d.Stop(context.Background()))
		}
	}
	return d, nil
}

// Start starts the member, then lets peers reach it, then clients. Until then, their connections wait at the
// ports: nothing is reachable before it is complete.
func (d *Daemon) Start() error {
	d.runUntilStopped("event history", d.history.Run) // It stops after the member, to store its last checkpoint.
	d.onStop("member", func(context.Context) error { return d.member.Stop() })
	d.onStop("peer connections", d.disconnect)
	if err := d.member.Start(); err != nil {
		return err
	}
	d.servePeers()
	if d.metricsListener != nil {
		d.serveMetrics()
	}
	d.runUntilStopped("reload", d.reloader.Run)
	d.runUntilStopped("event hub", d.runHub)
	d.runUntilStopped("vitals", d.self.SampleVitals)
	d.followMarker()
	d.sampleUpkeep()
	d.keepBackupRecord()
	d.advanceIdleFeeds()
	d.runUntilStopped("freshness", d.data.KeepFresh)
	d.runFeedRounds()
	d.runUntilStopped("outbox handover", func(ctx context.Context) { d.ops.RunHandover(ctx, d.beat, d.member.Others) })
	d.run("HTTP", func() error { return d.http.Serve(d.httpListener) }, d.http.Stop)
	d.onStop("leadership", func(ctx context.Context) error { // first, while requests can still be forwarded
		d.member.Resign(ctx)
		return nil
	})
	d.onStop("journal", func(context.Context) error { // first: followers read the last event, and end
		d.audit.Close()
		d.member.Monitor().Flush()
		d.self.Failures().Flush()
		d.journal.Close(journal.Stopping{})
		return nil
	})
	d.log.Info("listening", slog.String("http", d.httpListener.Addr().String()), slog.String("grpc", d.grpcListener.Addr().String()))
	return nil
}

// servePeers lets peers reach the member. Only the first call has an effect.
func (d *Daemon) servePeers() {
	d.peersServed.Do(func() {
		d.run("peer network", func() error { return d.network.Serve(d.grpcListener) }, d.disconnect)
	})
}

// awaitCalls gives the members of an existing cluster time to call this one. The only declared member needs that before
// its Start has returned.
func (d *Daemon) awaitCalls(ctx context.Context) {
	d.servePeers()
	beat.Sleep(ctx, peer.CallWait)
}

// listen takes the ports before anything on the disk is touched: a port that is taken is the
// commonest mistake there is.
func (d *Daemon) listen() (err error) {
	into := []*net.Listener{&d.httpListener, &d.grpcListener, &d.metricsListener}
	for i, l := range listeners(d.opts.Config) {
		if d.opts.Listen != nil {
			*into[i], err = d.opts.Listen(l.addr)
		} else {
			*into[i], err = reach.Listen(l.what, l.addr, l.where)
		}
		if err != nil {
			return err
		}
		d.onStop(l.what+" listener", func(context.Context) error {
			if err := (*into[i]).Close(); !errors.Is(err, net.ErrClosed) { // a server closes its own
				return err
			}
			return nil
		})
	}
	return nil
}

// openDirectory opens the data directory. It refuses an empty one if the topology file does not declare this member
// and there are no seeds.
func (d *Daemon) openDirectory() (err error) {
	c := d.opts.Config
	d.dir, err = datadir.Open(datadir.Options{Path: c.DataDir, Name: c.Name, Cluster: c.ClusterID, FS: d.opts.FS, Logger: d.log})
	if err != nil {
		return fmt.Errorf("data directory (%s): %w", dataDirKeys, err)
	}
	d.onStop("data directory", func(context.Context) error { return d.dir.Close() })
	if err := d.dir.DiscardUnfinished(); err != nil {
		return err
	}
	return canJoin(c, d.dir.Member().ID != 0 || len(d.dir.Seeds()) > 0)
}

// NothingToJoinError refuses to start a member that could only wait forever.
type NothingToJoinError struct{ Name, File, DataDir string }

func (e *NothingToJoinError) Error() string {
	return fmt.Sprintf("%s is empty and %s declares no member %q: point it at a member of the cluster to join with --seed http://HOST:PORT, or let it wait for seeds with --await-join", e.DataDir, e.File, e.Name)
}

// findAsides returns the directories that restores have left on this host.
func (d *Daemon) findAsides() []aside.Dir { return aside.Find(d.opts.Config.DataDir) }

func (d *Daemon) makeMember() error {
	c := d.opts.Config
	d.journal = journal.New(journal.Options{Boot: d.dir.Member().BootEpoch, Now: d.opts.Now, Logger: d.log, Metrics: d.registry})
	d.history = history.New(history.Options{
		FS: d.opts.FS, Dir: c.DataDir, Member: c.Name, Journal: d.journal, Beat: d.beat, Logger: d.log,
		Names:      history.Names{Events: datadir.EventsName, OldEvents: datadir.OldEventsName, Checkpoint: datadir.CheckpointName},
		Checkpoint: func() []byte { return d.member.Checkpoint() },
	})
	self := c.Self()
	d.reads = data.NewPool()
	d.member = member.New(member.Options{
		Reads: d.reads, Dir: d.dir, DataDir: c.DataDir, FS: d.opts.FS, Connect: d.connect,
		Name: c.Name, GRPCAddr: self.GRPCAddr, HTTPAddr: self.HTTPAddr,
		Declared: declared(c), Topology: c.Topology, Restore: d.restoreOptions(), Asides: d.findAsides, Cluster: c.ClusterID, AwaitCalls: d.awaitCalls,
		ManualBootstrap: c.Membership.Bootstrap == "manual", Marker: d.marker.open(c.MarkerFile),
		ReservedIndexes: cmp.Or(d.opts.ReservedIndexes, recovery.DefaultReservedIndexes),
		Join: member.JoinOptions{
			Seeds: c.Join.Seeds, Rejoin: c.Join.Rejoin, NonVoter: c.Join.NonVoter, HoldShards: c.Join.HoldShards, Remote: bootstrap.NewReportingRemote(d.proxy, d.foundSeed),
		},
		Tick: c.Election.Tick, Beat: d.beat, HeartbeatTicks: c.Election.HeartbeatTicks, ElectionTicks: c.Election.ElectionTicks,
		StaysWhenSlow: c.Election.StaysWhenSlow, Probes: d.probes(), StoredCheckpoint: d.history.StoredCheckpoint,
		Distance:     d.distance,
		OnFatal:      func(err error) { d.fail("member", err) },
		OnRemoved:    func() { d.http.Dismiss(member.ErrRemoved) },
		SegmentBytes: c.Replication.LogSegment, CacheBytes: c.State.Cache, DerivedBytes: c.State.Columns,
		OutboxBytes: c.Outbox.MaxBytes, OutboxRetention: c.Outbox.Retention, QuorumTimeout: c.Replication.QuorumTimeout,
		Retention: lifecycle.Retention{
			LogBytes: c.Replication.LogKeep, PinBytes: c.Replication.PinCap, PinAge: c.Replication.PinAge, FeedBytes: c.Feeds.RetainBytes,
			ArtifactTTL: c.Replication.ArtifactTTL, Rate: c.Replication.SnapshotRate, EraseWithin: c.Replication.EraseWithin,
		},
		Policy: membership.Policy{
			PromoteLag: uint64(c.Replication.PromoteLag), PromoteRounds: c.Replication.PromoteRounds,
			Round:      time.Duration(c.Election.ElectionTicks) * c.Election.Tick,
			LearnerTTL: c.Membership.LearnerTTL, ReplaceGrace: c.Membership.ReplaceGrace,
			ReplaceManual: c.Membership.ReplaceLost == "manual", RemovalGiveup: c.Membership.RemovalGiveup,
			RecopyAfter: c.Shards.RecopyAfter, ShardCopies: c.Shards.Copies,
		},
		Scrub:        scrub(c.Replication),
		ManualReseed: c.Replication.Reseed == "manual", ReseedWindow: c.Replication.ReseedWindow, HoldUpgrade: c.HoldUpgrade,
		Version: d.opts.Version, Now: d.opts.Now, MaxDrift: c.Clock.MaxDrift, Logger: d.log, Metrics: d.registry, Journal: d.journal,
	})
	return nil
}

// scrub says in member's words what the file says: there 0 is "as usual", here it is "never" or "as fast as
// it goes".
func scrub(r config.Replication) integrity.Pace {
	s := integrity.Pace{Every: r.ScrubEvery, After: min(r.ScrubEvery, time.Minute), Rate: r.ScrubRate}
	if s.Every == 0 {
		s.Every = -1
	}
	if s.Rate == 0 {
		s.Rate = -1
	}
	return s
}

// declared are the members of the file; none for a member that it does not declare.
func declared(c *config.Config) []membership.Declared {
	var all []membership.Declared
	if !c.Declared {
		return all
	}
	for _, m := range c.Members {
		all = append(all, membership.Declared{Name: m.Name, GRPCAddr: m.GRPCAddr, HTTPAddr: m.HTTPAddr, NonVoter: m.NonVoter})
	}
	return all
}

// makeThrottle lets a local drill slow the disk and the links, if the member is to take part in drills.
func (d *Daemon) makeThrottle() (err error) {
	drills := d.opts.Config.Drills
	if !drills.Enabled || drills.ThrottleFile == "" {
		return nil
	}

	d.throttle, err = throttle.Open(drills.ThrottleFile)
	if err != nil {
		return err
	}
	d.opts.FS = d.throttle.FS(d.opts.FS)
	d.opts.Dial = d.throttle.Dial(d.opts.Dial)
	return nil
}

// makeFaults gives the member a fault table, if it is to take part in drills.
func (d *Daemon) makeFaults() error {
	if !d.opts.Config.Drills.Enabled {
		return nil
	}
	d.faults = peer.NewFaults(peer.FaultOptions{Metrics: d.registry, OnEnd: func(l peer.Lease, early bool) {
		d.journal.Add(ops.FaultEnded(l, early)) // there is one by the time that a fault ends
	}})
	d.onStop("faults", func(context.Context) error {
		d.faults.Close()
		return nil
	})
	return nil
}

// connect makes the connections between m and its peers.
func (d *Daemon) connect(m *member.Member) member.Network {
	d.requests = proxy.NewServer(proxy.ServerOptions{
		Faults:  d.faults,
		Handler: func(w http.ResponseWriter, r *http.Request) error { return d.http.ServeMember(w, r) },
		Write: func(ctx context.Context, cluster string, writes []proxy.Write) ([]proxy.Result, error) {
			return d.http.WriteForMember(ctx, cluster, writes)
		},
	})
	h := m.Handler()
	o := peer.Options{
		Beat: d.beat, Dial: d.opts.Dial, Resolve: d.resolver.Resolve, OnMoved: d.resolver.Move, Paths: &d.paths,
		Self: h.SelfHello, Handler: h, Keys: d.peerKeys,
		Snapshots: h, Pins: h.Pins, Digests: h.Digests, Copies: m.Copies().Reports, Members: h, Faults: d.faults,
		Outboxes: h, Progress: m.Monitor(), Bypasses: m.Leadership(), Services: d.requests.Register,
		OnStatus: h.PeerChanged, OnRefusedConnection: m.Leadership().PeerGone,
		Introduce: h.Introduce, OnOtherCluster: h.OtherCluster,
		OnDuplicate: h.PeerDuplicated, OnClock: m.PeerClock, Now: d.opts.Now,
		Logger: d.log, Metrics: d.registry,
	}
	if d.tls != nil {
		o.TLS, o.DialTLS = d.tls.ForPeers(), d.tls.Dial
	}
	d.network = peer.New(o)
	d.onStop("peer server", d.disconnect) // it has goroutines before Start, too
	return d.network
}

// disconnect ends every connection to and from peers.
func (d *Daemon) disconnect(context.Context) error {
	d.network.Stop()
	d.requests.Wait()
	return nil
}

// makeClient makes what sends requests to other members, and to the seeds of a member that joins.
func (d *Daemon) makeClient() error {
	d.resolver = peer.NewResolver(d.opts.LookupHost)
	d.onStop("look-ups", func(context.Context) error {
		d.resolver.Close()
		return nil
	})

	d.proxy = newClient(d, d.resolver.Resolve)
	d.padded = newClient(d, d.resolver.Resolve)
	d.onStop("requests to members", func(context.Context) error {
		d.proxy.Close()
		d.padded.Close()
		return nil
	})
	return nil
}

// newClient returns a client of the other members that looks their names up with resolve; nil: at the name server, for each connection.
func newClient(d *Daemon, resolve peer.LookupFunc) *proxy.Client {
	c := d.opts.Config
	dial := peer.DialOptions{Name: func() string { return c.Name }, Keys: d.peerKeys, Faults: d.faults, Idle: time.Minute, Resolve: resolve, Dial: d.opts.Dial}
	dial.Paths = &d.paths
	web := proxy.WebOptions{Keys: d.peerKeys}
	if d.tls != nil {
		dial.TLS, web.TLS = d.tls.Dial, d.tls.Dial
	}
	return proxy.New(proxy.Options{Dialer: peer.NewDialer(dial), ConnectTimeout: c.Forward.Connect, Distance: d.distance, Web: web})
}

// distance returns that of the member at addr. It can be passed on before the network exists.
func (d *Daemon) distance(addr string) peer.Distance { return d.network.Distance(addr) }

func (d *Daemon) makeSurface() error {
	c := d.opts.Config
	d.backups = upkeep.NewBackups(d.dir, d.opts.Now, d.log)
	d.policies = d.newBackupPolicies()
	d.replaced = d.replacedClusters()
	d.self = status.NewSelf(status.Options{
		Member: d.member, Replica: func() (status.Replica, error) { return d.member.Replica() }, Changes: d.member.Changes(), Copies: d.member.Copies(),
		Placement: func() (shard.Placement, error) { return d.data.Shards.Placement() }, UnnamedKeys: d.apiKeys.Bare, Upkeep: d.reportUpkeep,
		Progress: d.member.Monitor(),
		Upgrade:  d.member.Upgrade, ShardCopies: c.Shards.Copies, Peers: d.network.Peers, Faults: d.faults, Journal: d.journal, Now: d.opts.Now, Metrics: d.registry,
		History: d.history,
	})
	cluster := status.NewCluster(d.self, status.ClusterOptions{
		Remote: d.proxy, StatusTimeout: c.Status.Member, FanOut: c.Forward.FanOut, Distance: d.distance,
		MeasureFeeds: func() (round.Report, error) { return d.feeds.Report() },
	})
	d.cluster = cluster
	d.data = data.New(data.Options{
		Member: d.member, Replica: func() (data.Replica, error) { return d.member.Replica() },
		Shards:        data.ShardOptions{Count: c.Shards.Count, Deadline: c.Shards.Deadline, Copies: d.member.Copies(), Place: d.member.Changes().Place, Remote: d.proxy, Progress: d.member.ProgressOf, Distance: d.network.DistanceOf},
		Backups:       copies.Backups{Of: d.member.Copies()},
		Disk:          d.member.Disk,
		Reads:         d.reads,
		KeepLog:       d.member.KeepLog,
		CheckFormed:   d.member.CheckFormed,
		QuorumTimeout: c.Replication.QuorumTimeout, MaxDrift: c.Clock.MaxDrift, AwaitCapabilities: d.member.AwaitCapabilities,
		Now: d.opts.Now, LogTime: func() time.Time { return d.member.LogTime(0) }, TimeReached: d.member.TimeReached, Metrics: d.registry,
	})
	d.ops = ops.New(ops.Options{
		Self: d.self, Cluster: cluster, Member: d.member, Changes: d.member.Changes(),
		Replica: func() (ops.Replica, error) { return d.member.Replica() }, Remote: d.proxy,
		Copies: d.member.Copies(), Disk: d.lost, Memory: d.dir, Journal: d.journal,
		Faults: d.faults, MaxFault: c.Drills.MaxDuration, JoinWait: c.Membership.JoinWait,
		TrySeeds: d.member.TrySeeds, Reach: d.member.Reach,
		Now: d.opts.Now, Logger: d.log,
	})
	d.onStop("operations", func(context.Context) error {
		d.ops.Close()
		return nil
	})
	feeds := &changefeed.Source{Replica: func() (changefeed.Replica, error) { return d.member.Replica() }, Cluster: d.self.Cluster}
	feeds.AdvanceInterval, feeds.Logger = c.Feeds.AdvanceInterval, d.log
	feeds.Scans = scan.New(scan.Limits{
		Workers: cmp.Or(c.Feeds.ScanWorkers, max(runtime.GOMAXPROCS(0)/2, 1)), CatchUpPercent: cmp.Or(c.Feeds.CatchUpPercent, 10),
	}, d.registry)
	d.makeFeedRounds(feeds, cluster)
	feeds.Snapshots = changefeed.Snapshots{KeepLog: d.member.KeepLogForFeed, Shards: d.data.Shards.Pages}
	if err := d.makeHub(cluster); err != nil {
		return err
	}
	h := httpd.Options{
		Self: d.self, Cluster: cluster, Data: d.data, Ops: d.ops, Client: d.proxy,
		Request: c.Forward.Request, Feeds: feeds, Election: time.Duration(c.Election.ElectionTicks) * c.Election.Tick, Events: d.hub, Access: httpd.Access{PeerKeys: d.peerKeys, Origins: c.HTTP.CORSOrigins}, Ack: c.Replication.Ack, Logger: d.log, Metrics: d.registry,
	}
	h.AwaitBaseline = func(ctx context.Context) error { return d.member.AwaitBaseline(ctx, c.Replication.QuorumTimeout) }
	h.InChart = c.MarkerFile != ""
	h.Backups = d.backups
	h.Policies = d.policies
	h.KeepAlive = c.HTTP.IdleTimeout
	h.MaxConnections = d.opts.MaxConnections
	h.Rates, h.Slow, h.Logs = c.HTTP.Rates, c.Log.Slow, d.opts.Logs
	h.Serves = func() bool { return d.member.Progress().Serves }
	h.Setup = func(ctx context.Context, check bool) (r api.SetupReport, err error) {
		if check {
			r.Restart, err = d.checkRestart(ctx, cluster)
		}
		r.Setup = d.setup()
		return r, err
	}
	d.audit = journal.NewAudit(d.journal)
	h.Audit, h.Activate, h.Finalize = d.audit, d.member.Changes().Activate, d.member.Changes().Finalize
	if d.apiKeys != nil {
		h.Key, h.Token = d.apiKeys.Find, d.apiKeys.Verify
		h.OtherSecrets = d.apiKeys.OtherSecrets
	} else if !c.TLS.RequireClientCert {
		h.Hosts = d.hosts
	}
	if d.tls != nil {
		h.TLS, h.ClientCert = d.tls.ForClients(), d.tls.StillValid
		if d.tls.Mutual() {
			h.PeerCert = d.tls.IsPeer
			h.MemberCert = func(s *tls.ConnectionState) bool {
				return auth.NamesOneOf(s, d.hosts()) || auth.NamesOneOf(s, d.newHosts())
			}
		}
	}
	d.http = httpd.New(h)
	return nil
}

// makeHub makes the event hub.
func (d *Daemon) makeHub(cluster *status.Cluster) error {
	c := d.opts.Config.Events
	var publish []eventhub.Target
	for _, h := range c.Publish {
		t := eventhub.Target{URL: h.URL}
		if h.KeyFile != "" {
			t.Key = func() (string, error) { return auth.ReadAPIKey(h.KeyFile) }
		}
		publish = append(publish, t)
	}
	o := eventhub.Options{
		State: func() (eventhub.State, error) {
			r, err := d.member.Replica()
			if err != nil {
				return nil, err
			}
			return eventhub.StateOf(r.View(), d.self.Cluster())
		},
		Wait: func(ctx context.Context, index uint64) error {
			r, err := d.member.Replica()
			if err != nil {
				return err
			}
			return r.WaitApplied(ctx, index)
		},
		Write: func(ctx context.Context, write []byte) ([]command.Refusal, error) {
			written, err := d.data.Write(ctx, proxy.Write{Data: write})
			return written.Refused, err
		},
		Activate: func(ctx context.Context) error { return d.member.Changes().Activate(ctx, ident.CapEvents) },
		Term: func() uint64 {
			if l, err := d.self.Leader(); err == nil && l.Self {
				return l.Term
			}
			return 0
		},
		Retain:  eventhub.Retain{Age: c.Retain, Bytes: uint64(c.RetainBytes)},
		Self:    eventhub.Self{Cluster: c.Cluster, Labels: c.Labels, Status: cluster.Status},
		Publish: publish, HTTP: d.hubClient(), Contact: d.leaderContact, Source: c.MySQL.Addr != "",
		Now: d.opts.Now, Logger: d.log, Metrics: d.registry,
	}
	if o.Source {
		o.SourceError = func() string { return d.source.Status().Error }
	}
	d.hub = eventhub.New(o)
	if !o.Source {
		return nil
	}
	password := func() (string, error) { return auth.ReadPassword(c.MySQL.PasswordFile) }
	var verify *mysql.Verify
	if c.MySQL.Verify {
		verify = &mysql.Verify{CAFile: c.MySQL.CAFile, ServerName: c.MySQL.ServerName}
	}
	var err error
	d.source, err = mysql.New(mysql.Options{
		Addr: c.MySQL.Addr, Database: c.MySQL.Database, User: c.MySQL.User, Password: password, Verify: verify, TimeZone: c.MySQL.TimeZone,
		Kubernetes: c.MySQL.Kubernetes, Poll: c.MySQL.Poll, Scan: c.MySQL.Scan, Hub: o,
	})
	if err != nil {
		return err
	}
	d.onStop("connections to MySQL", func(context.Context) error { return d.source.Close() })
	return nil
}

// lost is what of the data directory is lost under this process.
func (d *Daemon) lost() error {
	_, _, err := d.dir.Group(0).Current()
	return err
}

// runHub runs the timers of the event hub.
func (d *Daemon) runHub(ctx context.Context) {
	var source sync.WaitGroup
	if d.source != nil {
		source.Go(func() { d.source.Run(ctx) })
	}
	d.hub.Run(ctx)
	source.Wait()
}

// serveMetrics answers scrapes, probes and profilers on a listener of their own, away from clients.
func (d *Daemon) serveMetrics() {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", d.upkeep.Scrapes(httpd.MetricsHandler(d.registry)))
	mux.HandleFunc("GET /debug/pprof/{name}", profile)
	d.http.AddProbes(mux)
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	d.run("metrics", func() error {
		if err := s.Serve(d.metricsListener); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	}, s.Shutdown)
}

// readSecrets reads the keys that members show each other, the keys that clients show, and certificates.
func (d *Daemon) readSecrets() (err error) {
	c := d.opts.Config
	if err := invalid(checkFiles(c)); err != nil {
		return err
	}
	d.reloader = auth.NewReloader(d.log, d.registry)
	if d.peerKeys, err = d.reloader.PeerKeys(c.Auth.PeerKeyFile); err != nil {
		return err
	}
	if d.apiKeys, err = d.reloader.Keys(c.Auth.KeyFile, c.Auth.APIKey); err != nil {
		return err
	}
	if !c.TLS.Enabled() {
		return nil
	}
	d.tls, err = d.reloader.TLS(tlsFiles(c))
	return err
}

// hosts are the names of the members, for clients and for peers.
func (d *Daemon) hosts() []string {
	var all []string
	add := func(addr string) {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			all = append(all, host)
		}
	}
	for _, m := range d.opts.Config.Members {
		add(m.HTTPAddr)
		add(m.GRPCAddr)
	}
	for _, m := range d.member.Roster().Members {
		add(m.HTTPAddr)
		add(m.GRPCAddr)
	}
	return all
}
