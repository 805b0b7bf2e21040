// Package ops carries out the operator's commands on one member: for each one its preconditions, what it does, and its
// result. It knows no HTTP.
//
// A command that changes something is an operation: it has an id, runs on its own goroutine, and does not end with its
// caller, who can ask for it again, on any member and after a restart. No command outlives its deadline.
//
// Callers: httpd, daemon (wiring).
package ops

import (
	"context"
	"log/slog"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Member is this member. *member.Member implements it.
type Member interface {
	Status() member.Status     // never blocks
	Roster() membership.Roster // zero until the cluster is initialized
	// Invite gives a member that belongs to no cluster the members to ask.
	Invite(req api.SeedRequest) (accepted bool, err error)

	// ProbeVoters has the voters and the members named in also store an entry, and returns those that do not in time. It
	// runs on the leader.
	ProbeVoters(ctx context.Context, also ...string) (unconfirmed []string, err error)

	// Outbox returns what this member has accepted without a leader.
	Outbox() (*outbox.Box, error)

	// Reseed has the data of this member replaced with that of another one, from if it is not 0. It does not wait.
	Reseed(from ident.MemberID) error
	// ClearKept removes the old data of quarantines and restores, and returns what it was.
	ClearKept() ([]datadir.Kept, error)
	// Check has the members compare their states, and returns the index at which they do. It runs on the leader.
	Check(ctx context.Context, trusted ident.MemberID) (uint64, error)
	// Verdict returns what this member knows about the state of another one.
	Verdict(id ident.MemberID) (integrity.Status, bool)

	// Extent returns how far the disk of this member goes, and Recover recovers a cluster that has lost its majority from it.
	Extent() (recovery.Extent, error)
	Recover(ctx context.Context, p recovery.Plan) (recovery.Result, error)
	// Tombstones returns the salt of the user hashes and the user deletions on this member's disk.
	Tombstones() (entity.Salt, entity.Erasures, error)
	// LogTail returns the entries after an index in the log on this member's disk.
	LogTail(after uint64) (inspect.Tail, error)
}

// Replica is one open replica. *replica.Replica implements it.
type Replica interface {
	View() *state.View
	Status() replica.Status // never blocks
	// TransferLeader transfers the leadership and returns the outcome.
	TransferLeader(ctx context.Context, to ident.MemberID, why api.Succession) (replica.Transferred, error)
	Campaign() // never blocks
	// WaitApplied returns once every View has the entries up to index.
	WaitApplied(ctx context.Context, index uint64) error
}

// Remote runs requests on other members, at the addresses at which their peers reach them. *proxy.Client implements it.
type Remote interface {
	proxy.Doer
	Open(ctx context.Context, addr string, r *proxy.Request) (*proxy.Stream, error)
}

// Options configures New. A duration of 0 means its default.
type Options struct {
	Self    *status.Self    // required
	Cluster *status.Cluster // required
	Member  Member          // required
	// TrySeeds and Reach are the methods of *member.Member. The dry run of a join requires them.
	TrySeeds func(context.Context, api.SeedRequest) []api.Check
	Reach    func(context.Context, membership.Candidate) error
	Changes  Changes                 // required
	Replica  func() (Replica, error) // required; the error says why none is open
	Remote   Remote                  // required

	// Copies compares and replaces the copies of shards; nil: there are none.
	Copies interface {
		Compared(index uint64) []copies.Compared
		Refetch(number int) (done func() bool)
	}
	// Disk says what is lost of the data directory of a replica that runs; a nil error, or nil: nothing.
	Disk func() error
	// Journal records what was done; nil: nothing does.
	Journal *journal.Journal
	// Memory stores operations across restarts; nil: they are forgotten.
	Memory Memory
	// Faults is this member's fault table; nil: there are no drills. MaxFault is how long a fault may last, 15 min.
	Faults   *peer.Faults
	MaxFault time.Duration
	// JoinWait is how long a candidate waits for its roster to be applied. 4 s.
	JoinWait time.Duration

	Now    func() time.Time // wall time; nil: time.Now
	Logger *slog.Logger     // nil: silent
}

func (o Options) withDefaults() Options {
	if o.MaxFault == 0 {
		o.MaxFault = 15 * time.Minute
	}
	if o.JoinWait == 0 {
		o.JoinWait = 4 * time.Second
	}
	if o.Journal == nil {
		o.Journal = journal.New(journal.Options{})
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// Ops has the commands of one member, by what they are about. It is safe for concurrent use. Its owner closes it.
type Ops struct {
	*shared
	Leadership
	Membership
	Drills
	Repair
	Outboxes
}

// shared is what all commands use.
type shared struct {
	opts       Options
	name       string // of this member; constant
	operations *operations
}

// New makes the commands of a member. Operations that an earlier process left behind continue.
func New(opts Options) *Ops {
	opts = opts.withDefaults()
	s := &shared{opts: opts, name: opts.Self.Name()}
	s.operations = newOperations(api.OperationsKept, opts.Now, &store{memory: opts.Memory, log: opts.Logger})
	o := &Ops{shared: s, Leadership: Leadership{s}, Membership: Membership{s}, Drills: Drills{s}, Repair: Repair{s}, Outboxes: Outboxes{s}}
	o.remember()
	return o
}

// Close ends the operations that run and waits for them; later ones are refused.
func (o *Ops) Close() { o.operations.close() }
