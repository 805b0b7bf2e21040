package api

import "time"

// EntryRef names an entry of a log.
type EntryRef struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// RecoverView is how far the disk of one member goes: the body of GET /cluster/recover of a running
// member, and what `tidald inspect` prints of a stopped one.
type RecoverView struct {
	Name        string `json:"name"`
	ID          string `json:"id"`
	ClusterID   string `json:"cluster_id"`
	Incarnation string `json:"incarnation"`
	BootEpoch   uint64 `json:"boot_epoch"`
	Group       string `json:"group"`
	// Running is false where the directory of a stopped member was read.
	Running bool     `json:"running"`
	Leader  *string  `json:"leader"` // name, or id; null: none is known
	Term    uint64   `json:"term"`
	Last    EntryRef `json:"last"` // of the log
	// CommitIndex is how far the member knows the log to be committed; the rest may be.
	CommitIndex  uint64 `json:"commit_index"`
	AppliedIndex uint64 `json:"applied_index"`
	// LeaderLast is the last index that a leader reported; null: none since this process started.
	LeaderLast *uint64 `json:"leader_last_index"`
	Digest     *string `json:"digest"` // of the state at the applied index; null: none is kept
	History    string  `json:"history"`
	// Roster is the membership at the end of the log, committed or not.
	Roster     Roster      `json:"roster"`
	Quarantine *Quarantine `json:"quarantine"` // of the replica; null: it is sound, or the member is stopped
	// Shards is how many the cluster has, and Copies are those that this member holds.
	Shards int   `json:"shards,omitempty"`
	Copies []int `json:"copies,omitempty"`
	// InLog are the shards to whose beginning the log of this member reaches back. Only a running member reports them.
	InLog []int `json:"in_log,omitempty"`
	// CanErase is set if a plan for this member may have Erasures.
	CanErase bool `json:"can_erase,omitempty"`
	// StateUnreadable is set if the member has a log, but no state to continue from. Roster and History are then known
	// only if the log records a roster; otherwise Roster.Version is 0.
	StateUnreadable bool `json:"state_unreadable,omitempty"`
	// LastIntact is the last readable entry if the log is corrupt. Last is then the last entry in the state.
	LastIntact *EntryRef `json:"last_intact,omitempty"`
	// LastWritten is the last entry in a quarantined member's log, readable or not.
	LastWritten *EntryRef `json:"last_written,omitempty"`
	// LogEndUnknown is set instead of LastWritten if the end of the log is too corrupt to identify, or is missing.
	LogEndUnknown bool `json:"log_end_unknown,omitempty"`
}

// LogEnd returns the last readable entry in the member's log, even if corruption precedes it.
func (v RecoverView) LogEnd() EntryRef {
	if v.LastIntact != nil {
		return *v.LastIntact
	}
	return v.Last
}

// RecoverLog is the response to GET /cluster/recover/log: the end of the log on one member's disk.
type RecoverLog struct {
	Member string `json:"member"`
	// After is the entry that precedes Entries, and Last is the last of them.
	After EntryRef `json:"after"`
	Last  EntryRef `json:"last"`
	// Roster is the newest roster that Entries record, if any.
	Roster *Roster `json:"roster,omitempty"`
	// Entries is opaque to clients. A plan may concatenate those of several responses, if each follows the last entry of the
	// previous one.
	Entries []byte `json:"entries"`
}

// RecoverErasures is the response to GET /cluster/recover/erasures: the user tombstones on one member's disk.
type RecoverErasures struct {
	// Salt is the salt of the cluster's user hashes. It is all zeros if the cluster has none yet.
	Salt []byte `json:"salt"`
	// Users has the tombstones in the format of a store's erasure files.
	Users []byte `json:"users"`
}

// RecoverMember is a member in a plan.
type RecoverMember struct {
	Name        string `json:"name"`
	ID          string `json:"id"`
	Incarnation string `json:"incarnation"`
	Role        string `json:"role"`
	GRPCAddr    string `json:"grpc_addr"`
	HTTPAddr    string `json:"http_addr"`
	Why         string `json:"why"` // kept, or given up
}

// RecoverPlan is the body of POST /cluster/recover: it describes how a cluster that has permanently lost its majority
// continues from the disk of one member. `tidalctl recover plan` makes it, an operator reads it, and the survivor
// refuses it if anything has changed.
type RecoverPlan struct {
	Schema    string    `json:"schema"` // RecoverPlanSchema
	MadeAt    time.Time `json:"made_at"`
	ClusterID string    `json:"cluster_id"`
	Group     string    `json:"group"`

	// The survivor, and how far its disk goes.
	Survivor      RecoverMember `json:"survivor"`
	Term          uint64        `json:"term"`
	Last          EntryRef      `json:"last"`
	RosterVersion uint64        `json:"roster_version"`
	Quarantine    string        `json:"quarantine,omitempty"` // its cause; the recovery ends it

	HistoryWas string `json:"history_was"`
	History    string `json:"history"` // from then on
	// AboveTerm is the highest term of any member that is kept: the new term is above it.
	AboveTerm uint64 `json:"above_term"`

	Keeps   []RecoverMember `json:"keeps"` // beside the survivor
	GivesUp []RecoverMember `json:"gives_up"`
	MayLose []string        `json:"may_lose"` // for people

	// ShardsFromLog and ShardsToReset are the shards of which no member that stays has a copy. The former are rebuilt from a log
	// automatically. The latter refuse writes until an operator resets them. The survivor ignores both.
	ShardsFromLog []int `json:"shards_from_log,omitempty"`
	ShardsToReset []int `json:"shards_to_reset,omitempty"`

	// StoreIndex is the last index in the backup stores that were read, if that is after the recovered log. The survivor ignores it.
	StoreIndex uint64 `json:"store_index,omitempty"`
	// QuietStores has the time of the last log segment in each of those stores, unless one of them was still receiving the log.
	// The survivor ignores it.
	QuietStores map[string]time.Time `json:"quiet_stores,omitempty"`
	// Erasures has the user deletions that the backup stores have and the survivor may lack, in the format of a store's
	// erasure files. The recovery repeats them.
	Erasures []byte `json:"erasures,omitempty"`
	// Log has the entries that the survivor lacks, from a member whose log is newer, but corrupt or without a usable state.
	Log *RecoverLog `json:"log,omitempty"`
}

// End returns the last entry that the recovery keeps.
func (p RecoverPlan) End() EntryRef {
	if p.Log != nil {
		return p.Log.Last
	}
	return p.Last
}

// RecoverPlanSchema is what a plan of this version says it is.
const RecoverPlanSchema = "tidal.recover-plan/v1"

// MaxRecoverPlanBytes bounds the body.
const MaxRecoverPlanBytes = 16 << 20

// MaxRecoverLogBytes bounds RecoverLog.Entries, which are compressed.
const MaxRecoverLogBytes = 8 << 20

// MaxRecoverErasureBytes bounds RecoverPlan.Erasures together with the plan's log entries. After base64 encoding, it leaves
// 1 MiB for the rest of the plan.
const MaxRecoverErasureBytes = (MaxRecoverPlanBytes - 1<<20) / 4 * 3

// RecoverAnswer is what a recovery did.
type RecoverAnswer struct {
	Member  string `json:"member"`
	History string `json:"history"`
	// Last is the last entry of the former history; Index the last one that the recovery wrote.
	Last    EntryRef `json:"last"`
	Index   uint64   `json:"index"`
	Already bool     `json:"already"` // it had been carried out before
}
