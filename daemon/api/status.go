package api

import (
	"slices"
	"time"
)

// BehindEntries is how many entries of the log a member may lack and still count as caught up.
const BehindEntries = 1024

// Health levels, worst last.
const (
	HealthOK       = "ok"
	HealthDegraded = "degraded"
	HealthCritical = "critical"
	HealthUnknown  = "unknown"
)

// Roles of a member.
const (
	RoleVoter   = "voter"
	RoleLearner = "learner"
	RoleLeaving = "leaving" // is being replaced, and votes until that is done
	RoleRemoved = "removed"
	// RoleNonVoter receives the log and serves clients, but counts in no majority. Only an operator makes it a voter.
	RoleNonVoter = "non_voter"
)

// Status is the body of GET /cluster/status: the cluster as one member sees it, every roster member
// a row.
type Status struct {
	Leader    *string `json:"leader"` // null: none known
	Term      uint64  `json:"term"`
	ClusterID string  `json:"cluster_id"` // empty until the cluster is initialized
	// RelayLogLen is the leader's last index; null: no contact yet. RelayLogAgeMS is its age if the leader itself did
	// not respond.
	RelayLogLen   *uint64 `json:"relay_log_len"`
	RelayLogAgeMS *int64  `json:"relay_log_age_ms"`
	Observer      string  `json:"observer"`
	// Consistent is false when members that answered name different leaders.
	Consistent bool `json:"consistent"`
	// Views are the sides of a cluster that is split: one entry a leader named, newest term first, and last
	// the members that name none, where one is cut off from a leader that others name. Absent: one side.
	Views  []View    `json:"views,omitempty"`
	At     time.Time `json:"at"`
	Health Health    `json:"health"`
	Quorum Quorum    `json:"quorum"`
	// Settling is a change of the voters that is not finished, as the leader sees it; null: none is known.
	Settling *Settling `json:"settling"`
	// Tombstones are the members that were removed and do not know it yet, as far as is known here. While a recovery has
	// left fewer than three voters, they also include the others that it gave up.
	Tombstones []Tombstone `json:"tombstones"`
	Regions    []Region    `json:"regions"`
	// BadLinks are the links between running members that do not work as they should. Blamed is the member that all of them share
	// or, if that shows nothing, all their ends; links of non-voters count only while those between the voters work.
	BadLinks []BadLink `json:"bad_links,omitempty"`
	Blamed   []string  `json:"blamed,omitempty"`
	// Shards are the parts of the sharded collections; absent: there are none.
	Shards []Shard `json:"shards,omitempty"`
	// Vitals are those of the cluster in the last whole second; absent: no member reports any.
	Vitals *Vitals `json:"vitals,omitempty"`
	// ClockLimitMS is the setting clock.max_drift of the leader, or else of a member that responds. Observers of earlier
	// versions leave it out.
	ClockLimitMS int64 `json:"clock_limit_ms,omitempty"`
	// Outage is the ongoing outage. It is nil if there is none.
	Outage *Outage `json:"outage,omitempty"`
	// Drains lists the members that an operator is about to stop or is restarting.
	Drains []Drain `json:"drains,omitempty"`
	// Addresses is not part of the response. A client sets it if it has tested the client addresses.
	Addresses []AddressTest `json:"-"`
}

// Shard is a part of all sharded collections.
type Shard struct {
	Shard int `json:"shard"`
	// Slots are the first and the last slot: an item's slot is the first byte of a hash of its collection and id.
	Slots  [2]int      `json:"slots"`
	Copies []ShardCopy `json:"copies"` // one for each member that should hold the shard
	// InLog is set if the log of a member that responds has all writes of the shard, so that a lost copy is rebuilt automatically.
	InLog bool `json:"in_log,omitempty"`
}

// The states of a copy of a shard.
const (
	CopyReady       = "ready"       // it serves reads
	CopyFetching    = "fetching"    // it is on its way from another member
	CopyMissing     = "missing"     // there is none yet, and no member to fetch it from
	CopyFailed      = "failed"      // it cannot be read, see Error
	CopyUnreachable = "unreachable" // its member does not respond
)

// ShardCopy is a member's copy of a shard.
type ShardCopy struct {
	Member       string  `json:"member"`
	State        string  `json:"state"`         // ready, fetching, missing, failed, unreachable
	AppliedIndex uint64  `json:"applied_index"` // 0: not known
	DurableIndex uint64  `json:"durable_index"` // up to where it is on the disk
	LagEvents    *uint64 `json:"lag_events"`    // behind the leader's log; null: not known
	Error        string  `json:"error,omitempty"`
	DiskBytes    int64   `json:"disk_bytes,omitempty"`
	Differs      bool    `json:"differs,omitempty"` // from another copy, at the last check
	// Bytes have arrived of Total, while it is fetched.
	Bytes int64 `json:"bytes,omitempty"`
	Total int64 `json:"total,omitempty"`
}

// View is one side of a split: the members that name the same leader, or that name none.
type View struct {
	Leader  *string  `json:"leader"`
	Term    uint64   `json:"term"`
	Members []string `json:"members"`
}

// Health is the verdict, with its reasons, worst first.
type Health struct {
	Level   string   `json:"level"`
	Reasons []Reason `json:"reasons"`
}

// Has reports whether one of the reasons has this code.
func (h Health) Has(code string) bool {
	return slices.ContainsFunc(h.Reasons, func(r Reason) bool { return r.Code == code })
}

// Reason is one finding. Its code is one of the constants whose names begin with Reason.
type Reason struct {
	Code   string `json:"code"`
	Member string `json:"member,omitempty"`
	Detail string `json:"detail,omitempty"`
}

// The codes of reasons, worst first. The first five make the health critical.
const (
	ReasonNoLeader     = "no_leader"
	ReasonNoQuorum     = "no_quorum"
	ReasonOtherCluster = "other_cluster"
	ReasonSplitHistory = "split_history" // only clients detect it
	ReasonNoCopy       = "shard_unavailable"
	ReasonQuarantined  = "member_quarantined"
	ReasonUnreachable  = "member_unreachable"
	ReasonEmpty        = "member_empty"
	ReasonFormerDisk   = "former_disk"
	ReasonPartitioned  = "member_partitioned"
	ReasonLinkDown     = "link_down"
	ReasonUnresolved   = "divergence_unresolved"
	ReasonDiskFull     = "disk_full"
	ReasonDiskHangs    = "disk_hangs"
	ReasonStuck        = "member_stuck"
	ReasonSlow         = "member_slow"
	ReasonLinkSlow     = "link_slow"
	ReasonUnsteady     = "member_unsteady"
	ReasonNoClients    = "connections_full"
	ReasonOutbox       = "outbox_failed"
	ReasonDisagree     = "leaders_disagree"
	ReasonFault        = "fault_injected"
	ReasonClockSkew    = "clock_skew"
	ReasonNotReady     = "member_not_ready"
	ReasonCopyDiffers  = "shard_differs"
	ReasonFewCopies    = "shard_short"
	ReasonBehind       = "member_behind"
)

// ReasonUnfinalized accompanies ReasonNotReady if the member cannot become ready, because the upgrade to the last release was
// never finalized. The Go client adds it, since an observer that runs that release cannot.
const ReasonUnfinalized = "upgrade_unfinalized"

// Quorum counts voters. Up are those that can take a write now. Spare is how many more may be lost before writes stop, or a shard has no copy; see CanLose.
type Quorum struct {
	Voters int `json:"voters"`
	Up     int `json:"up"`
	Needed int `json:"needed"`
	Spare  int `json:"spare"`
}

// Region is one member's row.
type Region struct {
	Name     string `json:"name"`
	ID       string `json:"id"` // decimal; empty while it has none
	Role     string `json:"role"`
	IsLeader bool   `json:"is_leader"`
	// AppliedEvents, LagEvents and Partitioned have the worst case for a member that does not respond: 0, the
	// leader's last index, true. LagEvents is null if there was no contact with a leader.
	AppliedEvents uint64  `json:"applied_events"`
	LagEvents     *uint64 `json:"lag_events"`
	Partitioned   bool    `json:"partitioned"`
	Reachable     bool    `json:"reachable"`
	// Up is set for a voter that counts in Quorum.Up.
	Up    *bool     `json:"up,omitempty"`
	Error *RowError `json:"error,omitempty"`
	// Heard is set for a member that does not respond because of its link with the observer, while other members hear it.
	Heard bool `json:"heard,omitempty"`
	// Takes says what the member can do, whichever member leads.
	Takes *Takes `json:"takes,omitempty"`
	// LastSeen is the last contact of any responding member with this one; null: none since they started. For a
	// member that responds it is now.
	LastSeen *time.Time `json:"last_seen"`
	// OneWayMS is how long the voters have been unable to connect to a member that does not respond, although
	// it has contacted them within the last minute.
	OneWayMS int64 `json:"one_way_ms,omitempty"`

	GRPCAddr     string  `json:"grpc_addr"`
	HTTPAddr     string  `json:"http_addr"`
	Term         *uint64 `json:"term"`
	LastIndex    *uint64 `json:"last_index"`
	DurableIndex *uint64 `json:"durable_index"`
	CommitIndex  *uint64 `json:"commit_index"`
	AppliedIndex *uint64 `json:"applied_index"`
	// AppliedWrites counts the client writes that the member has applied since its replica was opened: one entry
	// of the log holds several.
	AppliedWrites *uint64 `json:"applied_writes,omitempty"`
	// AckedIndex is up to where the leader knows the log of another member to be durable, also of one that
	// does not answer.
	AckedIndex *uint64     `json:"acked_index,omitempty"`
	AgeMS      *int64      `json:"age_ms"` // since its last contact with the leader; 0 on the leader
	Ready      *bool       `json:"ready"`
	Quarantine *Quarantine `json:"quarantine"`
	// ReseedRequired is true while the replica waits to be installed again from another member, or is
	// being; Reseed says why, Install how far it is.
	ReseedRequired bool     `json:"reseed_required"`
	Reseed         *Reseed  `json:"reseed"`
	Install        *Install `json:"install"`
	Digest         *string  `json:"digest"` // hex, of the state at the newest check reported; null: none was
	Check          *Digest  `json:"check"`  // the result of comparing states; null: the replica is closed
	Scrub          *Scrub   `json:"scrub"`
	Kept           []Kept   `json:"kept"` // null: not known
	// PromotionPending is why a learner is no voter yet, as the leader sees it; null: it votes, or no leader
	// says.
	PromotionPending *Pending `json:"promotion_pending"`
	Disk             *Disk    `json:"disk"`
	// ClockSkewMS is how far its clock is ahead of most members' clocks, as the leader measured them;
	// null: not known.
	ClockSkewMS  *int64   `json:"clock_skew_ms"`
	Version      *string  `json:"version"`
	Capabilities []string `json:"capabilities"`
	BootEpoch    *uint64  `json:"boot_epoch"`
	Incarnation  *string  `json:"incarnation"`
	UptimeMS     *int64   `json:"uptime_ms"`
	Outbox       *Outbox  `json:"outbox"`
	// TookMS is how long the row's answer took.
	TookMS *int64 `json:"took_ms"`
	// Faults are those that the member keeps up for a drill; null: not known.
	Faults []Fault `json:"faults"`
	// Links are the member's connections to the other voters, as it sees them.
	Links []Link `json:"links,omitempty"`
	// UnnamedKeyLines are the lines of its file of API keys that have a key without a name, which permits everything.
	UnnamedKeyLines []int `json:"unnamed_key_lines,omitempty"`
	// Identity is absent if the member does not respond, or runs a version without it.
	Identity *Identity `json:"identity,omitempty"`
	// Upkeep is absent if the member does not respond, or runs a version without it.
	Upkeep *Upkeep `json:"upkeep,omitempty"`
	// Vitals are those of the last whole second; absent: the member does not respond, has just started, or runs a version
	// without vitals.
	Vitals *Vitals `json:"vitals,omitempty"`
	// Progress is absent if the member does not respond, is cut off, has no open replica, or runs a version that does not measure it.
	Progress *MemberProgress `json:"progress,omitempty"`
	// UnchangedMS is that of LocalStatus.
	UnchangedMS int64 `json:"unchanged_ms,omitempty"`
	// Warming is that of LocalStatus.
	Warming bool `json:"warming,omitempty"`
	// CatchUp is that of LocalStatus, judged beside the leader's log as it is now.
	CatchUp *CatchUp `json:"catch_up,omitempty"`
}

// Takes says what a member can do by itself.
type Takes struct {
	Part    bool `json:"part"`    // it has an open replica
	Entries bool `json:"entries"` // that would store an entry now
}

// Link is the connection of a member to another one.
type Link struct {
	Peer string `json:"peer"` // name
	// Up: the connection is open, and a message of the peer arrived within the last 3 s.
	Up    bool   `json:"up"`
	RTTMS *int64 `json:"rtt_ms"` // round trip of the last ping; null: none was answered
	// Failure says why the last attempt to connect has failed, mostly with a code of RowError; absent while connected.
	Failure string `json:"failure,omitempty"`
}

// RowError says why a row did not respond. Codes: timeout, refused, unresolved, wrong_member (another member responds
// at that address), unauthenticated (it refuses the peer key or the certificate of the observer), tls (no TLS connection),
// too_old (its version cannot run beside that of the observer), error.
type RowError struct {
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// The codes of a RowError that mean that a process responds.
const (
	RowWrongMember     = "wrong_member"
	RowUnauthenticated = "unauthenticated"
	RowTooOld          = "too_old"
)

// Quarantine says why a replica's data must not be served.
type Quarantine struct {
	Cause  string    `json:"cause"` // tidalctl explain lists them
	Detail string    `json:"detail"`
	Since  time.Time `json:"since"`
	// Votes says that it still votes and acknowledges: its log is sound.
	Votes    bool      `json:"votes"`
	Evidence *Evidence `json:"evidence"` // of a divergent state; null: of another cause, or before this boot
	// EndsWith is what ends the quarantine: one of the constants below.
	EndsWith string `json:"ends_with,omitempty"`
}

// CauseForked is the cause of a quarantine if the leader lacks entries that the replica has committed.
const CauseForked = "forked"

// CauseLostGroup is the cause of a quarantine if the replica's files were deleted or moved while the member ran.
const CauseLostGroup = "lost_group"

// HasLostFiles reports whether the member's files were deleted or moved while it ran.
func (r Region) HasLostFiles() bool {
	return r.Quarantine != nil && r.Quarantine.Cause == CauseLostGroup
}

// What ends a quarantine. Only the first two happen without an operator.
const (
	EndsWithReopen       = "reopen"        // the member opens its data again as soon as its disk works
	EndsWithReseed       = "reseed"        // it gets the data of another member, once a sound one leads
	EndsWithManualReseed = "manual_reseed" // likewise, after tidalctl reseed
	EndsWithUpgrade      = "upgrade"       // a newer version of tidald
	EndsWithReplacement  = "replacement"   // a start with an empty data directory
)

// Disk is the room on the disk of a member's data directory.
type Disk struct {
	TotalBytes   uint64 `json:"total_bytes"`
	FreeBytes    uint64 `json:"free_bytes"`
	ReserveBytes uint64 `json:"reserve_bytes"` // with less than this free, the member takes no client writes but deletions
	Full         bool   `json:"full"`          // it takes none now
	Exhausted    bool   `json:"exhausted"`     // it takes no deletions and no entries of the leader either, and falls behind
	// NeedBytes is the free space that writes need now: the reserve or, while the disk is full, a quarter more. Deletions need
	// a quarter of the reserve.
	NeedBytes uint64 `json:"need_bytes,omitempty"`
	// Freeing is set while the member gives back the space of deleted items or, as the leader, of deleted collections.
	Freeing bool `json:"freeing,omitempty"`
}

// LocalStatus is the body of GET /cluster/status/local: one member's own view.
type LocalStatus struct {
	Name         string    `json:"name"`
	ID           string    `json:"id"`
	ClusterID    string    `json:"cluster_id"`
	Incarnation  string    `json:"incarnation"`
	BootEpoch    uint64    `json:"boot_epoch"`
	Version      string    `json:"version"`
	Capabilities []string  `json:"capabilities"`
	PID          int       `json:"pid"`
	StartedAt    time.Time `json:"started_at"`
	UptimeMS     int64     `json:"uptime_ms"`
	GRPCAddr     string    `json:"grpc_addr"`
	HTTPAddr     string    `json:"http_addr"`
	// Upgrade is absent while the replica is closed.
	Upgrade *Upgrade `json:"upgrade,omitempty"`
	// Phase is what the member is doing: waiting (until the cluster is initialized), joining, serving, stopped.
	Phase string `json:"phase"`
	// JoinsAs is the role that the member asks for, learner or non_voter, until a roster has it. JoinsWithShards is set
	// meanwhile if it asks to hold shards as a non-voter.
	JoinsAs         string `json:"joins_as,omitempty"`
	JoinsWithShards bool   `json:"joins_with_shards,omitempty"`
	// WaitingFor names the members whose response is missing for that.
	WaitingFor []string      `json:"waiting_for"`
	Ready      bool          `json:"ready"`
	Checks     []ReadyCheck  `json:"checks"`
	Groups     []GroupStatus `json:"groups"`
	Disk       *Disk         `json:"disk"` // null: not known
	// HeardMS is how long ago the last contact with each other member was, by id. A member without contact since the
	// start is not in it.
	HeardMS map[string]int64 `json:"heard_ms,omitempty"`
	// Links are the connections to the other voters.
	Links []Link `json:"links,omitempty"`
	// Clocks are those of the other members that answered a ping; ClockLimitMS is how far they may be off.
	Clocks       []Clock `json:"clocks"`
	ClockLimitMS int64   `json:"clock_limit_ms"`
	Roster       *Roster `json:"roster"`
	// Others are the HTTP addresses of the other members that this one knows, also while its replica is closed.
	Others []string `json:"others,omitempty"`
	Outbox Outbox   `json:"outbox"`
	// UnnamedKeyLines are the lines of the file of API keys that have a key without a name.
	UnnamedKeyLines []int `json:"unnamed_key_lines,omitempty"`
	// Identity is absent if the member runs a version without it.
	Identity *Identity `json:"identity,omitempty"`
	// Upkeep is absent if the member runs a version without it.
	Upkeep *Upkeep `json:"upkeep,omitempty"`
	// Faults are those that the member keeps up for a drill.
	Faults []Fault `json:"faults"`
	// Pending, on the leader: why learners are no voters yet, by id. Settling, there too: a change of the
	// voters that is not finished.
	Pending  map[string]Pending `json:"promotion_pending,omitempty"`
	Settling *Settling          `json:"settling"`
	// Shards have the copies that all members should hold, by placement number Placed; of those of other members, only
	// the names are known.
	Shards []Shard `json:"shards,omitempty"`
	Placed uint64  `json:"placed,omitempty"`
	// ShardCopies is the setting shards.copies of this member.
	ShardCopies int `json:"shard_copies,omitempty"`
	// Samples are the newest measurements of this member, from which the status takes its vitals.
	Samples *Samples `json:"samples,omitempty"`
	// Timeouts is set while this member is the leader and most of the writes that reach it time out.
	Timeouts *Outage `json:"timeouts,omitempty"`
	// Measurements are absent while the replica is closed.
	Measurements *Measurements `json:"measurements,omitempty"`
	// Progress is how the member judges itself, by the last reports of the others; absent likewise.
	Progress *MemberProgress `json:"progress,omitempty"`
	// UnchangedMS is the time since the member's readiness, leader, links or copies last changed, or it received a part of a
	// snapshot. It shows whether waiting for the member helps.
	UnchangedMS int64 `json:"unchanged_ms,omitempty"`
	// Warming is set while the member is not ready only because it is warming its caches of reads. That ends within MaxWarming.
	Warming bool `json:"warming,omitempty"`
	// OneWayMS holds, by id, how long this member has been unable to connect to each peer that has contacted
	// it within the last minute.
	OneWayMS map[string]int64 `json:"one_way_ms,omitempty"`
	// CatchUp is absent unless the member is catching up after a join, reseed or restart.
	CatchUp *CatchUp `json:"catch_up,omitempty"`
	// EntriesPerSecond is how fast the log of the leader has grown lately.
	EntriesPerSecond *float64 `json:"entries_per_second,omitempty"`
}

// MaxWarming is how long a member warms its caches of reads at most. It then becomes ready without them.
const MaxWarming = 15 * time.Minute

// Clock is the clock of another member, as the last ping found it.
type Clock struct {
	ID      string `json:"id"`
	Member  string `json:"member"`
	SkewMS  int64  `json:"skew_ms"` // how far it is ahead of this member's, give or take ErrorMS
	ErrorMS int64  `json:"error_ms"`
}

// LogGroup is what answers call the one replicated log.
const LogGroup = "0"

// GroupStatus is one replica's positions.
type GroupStatus struct {
	Group        string  `json:"group"`
	Role         string  `json:"role"`   // voter, learner
	State        string  `json:"state"`  // leader, follower, candidate, pre_candidate, closed
	Leader       *string `json:"leader"` // id; null: none known
	Term         uint64  `json:"term"`
	FirstIndex   uint64  `json:"first_index"`
	LastIndex    uint64  `json:"last_index"`
	DurableIndex uint64  `json:"durable_index"`
	CommitIndex  uint64  `json:"commit_index"`
	AppliedIndex uint64  `json:"applied_index"`
	// UnsyncedMS is how long the oldest append that is not durable has waited for the disk; absent: none waits.
	UnsyncedMS int64 `json:"unsynced_ms,omitempty"`
	// AppliedWrites counts the client writes applied since the replica was opened.
	AppliedWrites uint64 `json:"applied_writes"`
	// AckedIndex, on the leader, is up to where the log of each other member is known to be durable, by id.
	AckedIndex map[string]uint64 `json:"acked_index,omitempty"`
	// LeaderLast is the newest last index that a leader reported; null: no contact yet. LeaderAgeMS is how long ago
	// that was (0 on the leader).
	LeaderLast  *uint64     `json:"leader_last_index"`
	LeaderAgeMS *int64      `json:"leader_age_ms"`
	Quarantine  *Quarantine `json:"quarantine"`

	ReseedRequired bool     `json:"reseed_required"`
	Reseed         *Reseed  `json:"reseed"`  // null: not required
	Install        *Install `json:"install"` // null: nothing is being fetched

	Digest *string `json:"digest"` // hex, of the state at the newest check reported; null: none was
	Check  *Digest `json:"check"`  // the result of comparing states; null: the replica is closed
	Scrub  *Scrub  `json:"scrub"`
	Kept   []Kept  `json:"kept"`

	Reseeds uint64 `json:"reseeds"` // installs of this replica since the process started
}

// ReseedCompacted is the Reason of a replica that takes no entries until it has a snapshot.
const ReseedCompacted = "log_compacted"

// ReseedOperator is the reason of a Reseed that an operator has asked for.
const ReseedOperator = "operator"

// Reseed says why a replica will be installed again from another member.
type Reseed struct {
	// Reason: log_compacted (the leader's log does not reach back far enough), operator, or the cause of a
	// quarantine.
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
	Phase  string    `json:"phase"` // find_source, fetch, permit, install; empty: not begun
	// Refused is why it waits: the leader does not permit it now, or an operator has to; null: it does not.
	Refused *string `json:"refused"`
	Failure *string `json:"failure"`  // of the last attempt; null: none, or it is under way
	InARow  int     `json:"in_a_row"` // reseeds since the state was verified last
	// NeedBytes is the free space that the snapshot needs, if it does not fit even in place of the state; otherwise 0.
	NeedBytes uint64 `json:"need_bytes,omitempty"`
}

// Install is a snapshot on its way in.
type Install struct {
	Bytes int64  `json:"bytes"`
	Total int64  `json:"total"`  // 0: not known yet
	Rate  int64  `json:"rate"`   // bytes a second
	ETAMS *int64 `json:"eta_ms"` // null: not known
}

// Roster is the membership as applied.
type Roster struct {
	Version uint64   `json:"version"`
	NextID  string   `json:"next_id"`
	Members []Member `json:"members"`
	// Tombstones are members that were removed, oldest first; those that know it are dropped in time.
	Tombstones []Tombstone `json:"tombstones"`
	// Drains may include drains that have expired while there was no leader.
	Drains []Drain `json:"drains,omitempty"`
	// Recovered is set if the cluster has ever been recovered from the loss of its majority.
	Recovered bool `json:"recovered,omitempty"`
}

// Member is one roster entry.
type Member struct {
	ID           string   `json:"id"`
	Name         string   `json:"name"`
	Incarnation  string   `json:"incarnation"`
	Role         string   `json:"role"`
	GRPCAddr     string   `json:"grpc_addr"`
	HTTPAddr     string   `json:"http_addr"`
	BootEpoch    uint64   `json:"boot_epoch"`
	Capabilities []string `json:"capabilities"`
	// HoldShards is set for a non-voter that holds copies of shards, as every voter does.
	HoldShards bool `json:"hold_shards,omitempty"`
}

// Members is the body of GET /cluster/members.
type Members struct {
	ClusterID string  `json:"cluster_id"`
	Leader    *string `json:"leader"`
	Term      uint64  `json:"term"`
	Roster
}

// Alive is the body of GET /healthz: the process answers, nothing more is said.
type Alive struct {
	Alive bool `json:"alive"`
}

// Phases of a member.
const (
	PhaseWaiting = "waiting" // until its cluster is initialized
	PhaseJoining = "joining" // a cluster that exists
	PhaseServing = "serving"
	PhaseStopped = "stopped"
)

// Ready is the body of GET /readyz.
type Ready struct {
	Ready    bool         `json:"ready"`
	Checks   []ReadyCheck `json:"checks"`
	Warnings []ReadyCheck `json:"warnings"`
}

// ReadyCheck is one line of readiness.
type ReadyCheck struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Detail string `json:"detail,omitempty"`
}

// VersionInfo is what a binary says of itself.
type VersionInfo struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Go      string `json:"go"`
}

// DevReady is the first line that `tidald dev -o json` prints.
type DevReady struct {
	Ready   bool        `json:"ready"`
	Dir     string      `json:"dir"`
	Members []DevMember `json:"members"`
}

// DevMember is one child process of `tidald dev`.
type DevMember struct {
	Name string `json:"name"`
	PID  int    `json:"pid"`
	HTTP string `json:"http"` // http://127.0.0.1:9501
	GRPC string `json:"grpc"` // 127.0.0.1:9601
	Dir  string `json:"dir"`
}
