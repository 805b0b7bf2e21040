// Package bootstrap is how a process gets into a cluster: it finds the cluster that it belongs to, makes it together
// with the other declared members, or joins one that exists.
//
//	declared, all of them fresh → one genesis record, the same first data everywhere
//	declared, all of them empty, one has a backup → it restores and makes the genesis record, the others fetch its data
//	declared, the others belong to a cluster → joins it, like one that no file declares
//	declared, called by a member of a cluster or configured with its id → joins it or waits, and never makes one
//	declared, with a manual bootstrap and no permission in its directory → likewise
//	declared as a non-voter → joins through the other declared members, once they have a cluster
//	not declared → asks the seeds, receives a snapshot
//
// Package membership decides by what the others respond (DecideBootstrap). Every step here is durable before the next, and a
// crash between any two continues at the next start.
package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/wal"
)

const (
	// Declared members usually start within seconds of each other: ask often at first, seldom if one stays away.
	probeEvery    = 50 * time.Millisecond
	probeEveryMax = 500 * time.Millisecond
	// restoreEveryMax applies during a restore, when clients are waiting for the cluster.
	restoreEveryMax = 100 * time.Millisecond
)

// Options configures New. Every field without a remark is required.
type Options struct {
	Dir      *datadir.Dir
	DataDir  string // its path, for messages
	FS       vfs.FS
	Name     string
	GRPCAddr string // advertised
	HTTPAddr string // advertised
	// Capabilities are those that this member reports.
	Capabilities ident.Capabilities

	// Declared are the members of the topology file, in its order; empty: no file declares this one.
	Declared []membership.Declared
	Topology [32]byte       // digest of that file
	Restore  RestoreOptions // may be zero

	// Cluster is the setting cluster_id; zero: it is not set.
	Cluster ident.ClusterID
	// Manual keeps the member from creating a cluster unless its directory permits that.
	Manual bool
	// Marker returns the name of a record outside the data directory which shows that the cluster has been created, or "". Such a
	// record has the effect of Manual. Marker must not block, and may be nil.
	Marker func() string
	// AwaitCalls returns when the members of an existing cluster have had time to call this one. It may be nil.
	AwaitCalls func(context.Context)

	Seeds  []string // URLs of members of a cluster to join; may be empty
	Rejoin bool     // join although a member of this name was removed
	// NonVoter asks for the role of a non-voter, and HoldShards for copies of shards in that role. A declared member must be
	// declared as a non-voter for that.
	NonVoter, HoldShards bool
	Remote               Remote // nil: this member can make a cluster, and not join one

	// Probe asks the member at addr what it is, with the patience of the dialer.
	Probe func(ctx context.Context, addr string) (peer.ProbeReply, error)
	// AskErasures is Probe for the user deletions in that member's old data, from the given offset on.
	AskErasures func(ctx context.Context, addr string, offset uint64) (peer.ProbeReply, error)
	// FetchShard durably stores a copy of a shard from another member, before the replica is opened.
	FetchShard func(ctx context.Context, from lifecycle.Source, number int) error
	// Others lists the other members, of one that was admitted before.
	Others func() []membership.Member
	// Opened informs a peer that the replica was opened.
	Opened func(to ident.MemberID, at []peer.GroupPosition)
	// Maintainer returns the maintainer of the data. REQUIRES: this member has an id in its cluster.
	Maintainer func() *lifecycle.Maintainer
	// LogOptions returns the options for a log of this member in dir.
	LogOptions func(dir string) wal.Options
	// Serve opens the replica, whose state must satisfy verify; nil: any does. createdNow: its data was made in this boot.
	Serve func(ctx context.Context, id datadir.Member, createdNow bool, verify func(*state.Store) error)
	// Leave stores that this member was removed, and Gone reports whether it was.
	Leave func(datadir.Removed) error
	Gone  func() bool
	// Fatal is called with an error of the disk, after which only another process can continue.
	Fatal func(error)

	Foreground bool         // nothing runs beside the caller, who calls Seek
	Go         func(func()) // runs a function beside the caller, and has its end waited for
	Now        func() time.Time
	Logger     *slog.Logger
	Journal    *journal.Journal
}

// Seeker finds, makes or joins the cluster of a member.
type Seeker struct {
	opts    Options
	log     *slog.Logger
	invited chan struct{} // capacity 1: the seeds have changed
	turn    int           // which seed is asked first: the one after those that were of no use
	stuck   int           // attempts in a row that brought no data

	permitted atomic.Bool // see readPermission
	restore   restoreState

	mu struct {
		sync.Mutex
		invitation api.SeedRequest
		joining    bool                 // a cluster that exists
		waiting    []membership.Waiting // empty: for no one
		waitLog    waitLog
		calledBy   ident.ClusterID // see Called
		caller     []string
		restorer   string // see api.Identity
		stage      string
	}
}

// New makes a Seeker. It starts nothing.
func New(opts Options) *Seeker {
	s := &Seeker{opts: opts, log: opts.Logger, invited: make(chan struct{}, 1)}
	s.mu.calledBy = opts.Dir.Awaited()
	if opts.Dir.Member().ID == 0 {
		s.restore.id = opts.Dir.RestoreID()
	}
	s.readPermission()
	s.loadRestoreRecord()
	stored := opts.Dir.Invitation()
	s.mu.invitation = api.SeedRequest{Seeds: stored.Seeds, NonVoter: stored.NonVoter, HoldShards: stored.HoldShards}
	s.accept(api.SeedRequest{Seeds: opts.Seeds, Rejoin: opts.Rejoin, NonVoter: opts.NonVoter, HoldShards: opts.HoldShards})
	return s
}

// Start begins to look for the cluster of a member that has none, and returns.
func (s *Seeker) Start(ctx context.Context) error {
	seeds := s.invitation().Seeds
	isAlone := len(s.opts.Declared) == 1 && len(seeds) == 0 && s.Awaited().IsZero()
	if isAlone && !s.hasBackup() { // It serves when Start returns. A restore takes too long for that.
		if serves, err := s.Seek(ctx); serves || err != nil {
			return err
		}
	}
	if s.joins() && len(seeds) == 0 && !s.declaredNonVoter() {
		s.waitForInvitation() // before anyone can ask what it waits for
	}
	s.opts.Go(func() { s.run(ctx) })
	return nil
}

// run asks the declared members, or the seeds, until a cluster is made, found or joined, then
// serves. It returns when that is done, when it has become impossible, or when ctx ends.
func (s *Seeker) run(ctx context.Context) {
	for wait := probeEvery; ; {
		if s.opts.Gone() {
			return
		}
		serves, err := s.Seek(ctx)
		if err != nil && ctx.Err() == nil {
			s.opts.Fatal(err)
		}
		if serves || err != nil {
			return
		}
		most := probeEveryMax
		if s.Joining() {
			most = joinEveryMax
		}
		if _, stage := s.RestoreStatus(); stage != "" {
			most = restoreEveryMax
		}
		wait = min(wait*5/4, most)
		select {
		case <-ctx.Done():
			return
		case <-s.invited:
			s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: "no seed has responded yet"}})
			wait = probeEvery
		case <-time.After(wait/2 + rand.N(wait)):
		}
	}
}

// Seek asks every declared member once and does what the bootstrap table says, or makes one attempt
// to join. It reports whether this member serves now; if not, setWaiting has said why. After an error,
// which is one of the disk, the directory refuses all writes: only another process, which opens it
// again, can continue.
func (s *Seeker) Seek(ctx context.Context) (serves bool, err error) {
	waits := func(why string) { s.setWaiting([]membership.Waiting{{Name: s.opts.Name, Reason: why}}) }

	// Every attempt would fail without the directory, and only a new process creates another one.
	if err := s.opts.Dir.CheckPresent(); errors.Is(err, fs.ErrNotExist) {
		const cause = "the data directory was deleted or moved before this member had any data; start tidald again"
		waits(cause)
		return false, fmt.Errorf("%s: %w", cause, err)
	}

	if err := s.storeSeeds(); err != nil {
		waits(err.Error())
		return false, nil
	}
	if genesis, ok := s.adoptedRestore(); ok {
		return s.fetchRestored(ctx, genesis)
	}
	if s.joins() {
		return s.join(ctx, s.declaredSeeds())
	}
	s.readPermission()
	b, d := s.decide(ctx)
	if d.Act == membership.BootstrapMake && d.Genesis.IsRestore() {
		return s.restoreCluster(ctx)
	}
	if d.Act == membership.BootstrapMake && s.JoinsOnly() && s.Awaited().IsZero() {
		s.setJoining(false)
		waits("the other members are empty too")
		return false, nil
	}
	if d.Act == membership.BootstrapMake && s.opts.AwaitCalls != nil && s.Awaited().IsZero() {
		// All declared members listen now, but the last one may have started too recently to be called.
		s.opts.AwaitCalls(ctx)
		if ctx.Err() != nil || !s.Awaited().IsZero() {
			return false, nil
		}
		b, d = s.decide(ctx)
		if d.Restorer != "" {
			return false, nil
		}
	}
	switch d.Act {
	case membership.BootstrapMake, membership.BootstrapAdopt:
		if awaited := s.Awaited(); !awaited.IsZero() && awaited != d.Genesis.ClusterID() {
			return s.join(ctx, s.Caller())
		}
		if d.Genesis.IsRestore() {
			return s.adoptRestore(ctx, d.Genesis, d.ID)
		}
		id, err := s.makeCluster(d.Genesis, d.ID)
		if err != nil {
			waits(err.Error())
			return false, fmt.Errorf("make the first data of cluster %s: %w", d.Genesis.ClusterID(), err)
		}
		s.opts.Journal.Add(journal.Initialized{Cluster: id.Cluster.String(), ID: id.ID, Made: d.Act == membership.BootstrapMake})
		s.opts.Serve(ctx, id, true, nil)
		return true, nil
	case membership.BootstrapRefuse:
		if s.opts.Remote != nil && d.Refusal.JoinInstead() {
			return s.join(ctx, append(s.initializedMembers(b.Answers), s.Caller()...))
		}
		waits(d.Refusal.Error())
	default:
		s.setJoining(false)
		s.setWaiting(d.Waiting)
	}
	return false, nil
}

// decide asks the declared members, and the seeds if that is not enough.
func (s *Seeker) decide(ctx context.Context) (membership.Bootstrap, membership.BootstrapDecision) {
	b := membership.Bootstrap{
		Name: s.opts.Name, Incarnation: s.opts.Dir.Member().Incarnation,
		Declared: s.opts.Declared, Topology: s.opts.Topology, Answers: s.askAll(ctx), Capabilities: s.opts.Capabilities,
		Restore: s.restoreRole(),
	}
	d := membership.DecideBootstrap(b)
	undecided := d.Act == membership.BootstrapWait || d.Act == membership.BootstrapMake
	if undecided && s.opts.Remote != nil {
		b.Seeds = s.askSeeds(ctx)
		d = membership.DecideBootstrap(b)
	}

	s.noteRestorer(b, d)
	return b, d
}

// initializedMembers returns the addresses of the declared members that belong to a cluster.
func (s *Seeker) initializedMembers(answers map[string]membership.Answer) []string {
	var addrs []string
	for _, d := range s.opts.Declared {
		if answers[d.Name].Kind == membership.AnswerInitialised {
			addrs = append(addrs, d.HTTPAddr)
		}
	}
	return addrs
}

// Again begins to look for a cluster to join, after this member was removed from one.
func (s *Seeker) Again(ctx context.Context) {
	s.turn, s.stuck = 0, 0
	s.setJoining(true)
	if !s.opts.Foreground {
		s.opts.Go(func() { s.run(ctx) })
	}
}

// Joining reports whether it looks for a cluster that exists.
func (s *Seeker) Joining() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.joining
}

func (s *Seeker) setJoining(joining bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.joining = joining
}

// Waiting returns what it waits for.
func (s *Seeker) Waiting() []membership.Waiting {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.waiting
}

// Found ends what it waits for.
func (s *Seeker) Found() {
	s.setWaiting(nil)
	s.endRestore()
	if s.permitted.Swap(false) {
		_ = s.opts.Dir.DropPermission() // The file has no effect on a member of a cluster, and the next start tries again.
	}
}

// setWaiting publishes what it waits for, and logs it.
func (s *Seeker) setWaiting(w []membership.Waiting) {
	restorer, _ := s.RestoreStatus()
	if awaited := s.Awaited(); len(w) > 0 && !awaited.IsZero() && !s.joins() {
		w = append(slices.Clip(w), membership.Waiting{Name: s.opts.Name, Reason: fmt.Sprintf("cluster %s exists, so this member will not create one; "+
			"to start over or to use --restore, stop all members of that cluster, unset cluster_id, and empty %s and the other data directories", awaited, s.opts.DataDir)})
	} else if len(w) > 0 && s.JoinsOnly() && !s.Joining() && restorer == "" {
		w = append(slices.Clip(w), membership.Waiting{Name: s.opts.Name, Reason: s.whyJoinsOnly()})
	}
	s.mu.Lock()
	s.mu.waiting = w
	due := s.mu.waitLog.due(w, s.opts.Now())
	s.mu.Unlock()
	for _, x := range due {
		s.log.Info("waiting", slog.String("for", x.Name), slog.String("why", x.Reason))
	}
}
