// Package restoration restores a backup on all of a cluster's hosts.
//
// The operator's tidalctl takes the hosts through a fixed series of steps, and completes each step on all of
// them before it begins the next. Package onhost carries out a step. DESIGN.md explains why the series can be
// interrupted and repeated at any point.
package restoration

import (
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/daemon/api"
)

// Step is one idempotent action on a host. The operator and the hosts may run different releases, so the
// steps and the JSON fields in this file can be added to, but never changed.
type Step string

// These are the steps, in order. The first three change nothing, and Stop is the first to affect the member.
const (
	Inspect Step = "inspect" // report the host's state
	Locate  Step = "locate"  // resolve Request.Source to a Point
	Check   Step = "check"   // check that the member could start with Request.Bundle
	Copy    Step = "copy"    // copy the backup to the host's disk, and verify the copy
	Send    Step = "send"    // read the part of that copy that begins at Request.From
	Receive Step = "receive" // write Request.Pieces to the copy
	Stop    Step = "stop"    // stop the member, and move the data aside
	Start   Step = "start"   // start the member from the copy
	Await   Step = "await"   // wait for a short while until the member is ready
	Tidy    Step = "tidy"    // remove the copy, and the setting that refers to it
	Finish  Step = "finish"  // record that the operator's run has ended
)

// These steps are not part of the series.
const (
	// Conclude is Tidy without the operator. The host runs it in the background after Start.
	Conclude Step = "conclude"

	// Discard removes the old data and the copies that restores have left, if the member is in the cluster Request.ClusterID.
	Discard Step = "discard"

	// Other commands share the entry point with a restore, so that sudo has to permit nothing else.
	Withdraw Step = "withdraw" // stop a member that has not joined
	Backups  Step = "backups"  // make the backup agent ready to serve Request.Store
)

// Phase is a host's progress in one restore. It never decreases.
type Phase int

// These are the phases. Their values are stored on the hosts.
const (
	Untouched Phase = iota
	Stopping        // some of the old data may have been moved
	Emptied         // all of the old data has been moved
	Starting        // any data belongs to the new cluster
	Restored        // the new cluster has served
	Finished        // the operator's run has ended
)

// Point identifies the exact data that a restore target refers to.
type Point struct {
	// Target is the TARGET in STORE@TARGET. It is never "latest".
	Target    string `json:"target"`
	ClusterID string `json:"cluster_id"`
	History   string `json:"history"`
	// Backup is the id of the full backup. UsesLog is set if the target refers to the log that follows it.
	Backup  string `json:"backup"`
	UsesLog bool   `json:"uses_log"`
	// Index is the last log entry that is restored. Time is zero if the target was given as an index.
	Index uint64    `json:"index"`
	Time  time.Time `json:"time,omitzero"`
	Bytes int64     `json:"bytes"`
}

// InCopy returns the target that selects p in a host's copy. A copy has only one history, so an index is
// unambiguous there.
func (p Point) InCopy() string {
	if p.UsesLog {
		return "index=" + strconv.FormatUint(p.Index, 10)
	}
	return p.Backup
}

// Plan holds the decisions that must be the same on all hosts, and in every run that continues the restore.
type Plan struct {
	ID string `json:"id"`
	// Serial orders a cluster's restores without relying on the operators' clocks.
	Serial int `json:"serial"`

	// Source is STORE[@TARGET] as the operator asked for it, and Store is its first part.
	Source string `json:"source"`
	Store  string `json:"store"`
	Point  Point  `json:"point"`

	// Members lists the new cluster's members. List is the same list in the form of bundle.Manifest.List.
	Members []bundle.Member `json:"members"`
	List    string          `json:"list"`
	// PinsCluster is set if the shared settings had a cluster_id.
	PinsCluster bool `json:"pins_cluster"`
}

// Pinned returns the STORE@TARGET that p restores.
func (p Plan) Pinned() string { return p.Store + "@" + p.Point.Target }

// Has reports whether the named member belongs to the new cluster.
func (p Plan) Has(member string) bool {
	return slices.ContainsFunc(p.Members, func(m bundle.Member) bool { return m.Name == member })
}

// Votes reports whether the named member restores the backup. A non-voter gets its data from the voters.
func (p Plan) Votes(member string) bool {
	entry, listed := memberlist.Find([]byte(p.List), member)
	return listed && !entry.NonVoter
}

// IsRestoredIn reports whether a member is serving p's data. It could instead have rejoined the old cluster or created an
// empty one, if a wrapper script hides the backup from tidald.
func (p Plan) IsRestoredIn(s Status) bool {
	return s.Ready && p.isLoadedIn(s)
}

// isLoadedIn reports whether a member has p's data, even if it is still waiting for a leader.
func (p Plan) isLoadedIn(s Status) bool {
	return s.ClusterID != p.Point.ClusterID && s.Index > p.Point.Index
}

// Record is what a host stores about its latest restore.
type Record struct {
	Plan  Plan  `json:"plan"`
	Phase Phase `json:"phase"`
	// Aside is the directory that holds the old data, or empty if there was none.
	Aside string `json:"aside,omitempty"`

	// The remaining fields describe what the host has to put back afterwards.
	HoldsShards bool `json:"holds_shards,omitempty"`
	PinsCluster bool `json:"pins_cluster,omitempty"` // in tidald.env
}

// Status describes a host's member. It is zero, apart from Detail, if the member does not respond.
type Status struct {
	ClusterID   string `json:"cluster_id"`
	Index       uint64 `json:"index"`
	HoldsShards bool   `json:"holds_shards"`
	Ready       bool   `json:"ready"`
	Detail      string `json:"detail"` // why it is not ready

	// Strangers names the members of older clusters that have just called it.
	Strangers []string `json:"strangers,omitempty"`
	// Awaited is the id of an existing cluster that has called the member while it had no data. The member will
	// then only join that cluster, and never create one.
	Awaited string `json:"awaited,omitempty"`
}

// Report is the result of Inspect.
type Report struct {
	Record  Record `json:"record"`
	Status  Status `json:"status"`
	DataDir string `json:"data_dir"`
	HasData bool   `json:"has_data"`
	// Asides lists the directories to which this and any earlier restore have moved data, oldest first.
	Asides []string `json:"asides,omitempty"`
	// Capabilities lists what the host's release supports.
	Capabilities []string `json:"capabilities,omitempty"`
}

// PhaseIn returns the host's progress in p.
func (r Report) PhaseIn(p Plan) Phase {
	if r.Record.Plan.ID != p.ID {
		return Untouched
	}
	return r.Record.Phase
}

// Position is an offset within a file of a host's copy. The zero value precedes all files.
type Position struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
}

// Piece is part of a file in a host's copy.
type Piece struct {
	Position
	Content []byte `json:"content"`
}

// End returns the position that follows p.
func (p Piece) End() Position {
	return Position{File: p.File, Offset: p.Offset + int64(len(p.Content))}
}

// StoreRequest is the input of the step Backups.
type StoreRequest struct {
	// Dir is the directory to create and give to the agent's user, or empty for a bucket.
	Dir string `json:"dir,omitempty"`
	// Former is where the cluster's last backup went, which shows whether a file system is missing.
	Former api.BackupDirectory `json:"former,omitzero"`
	// TakesOver accepts a directory that has another cluster's backups.
	TakesOver bool `json:"takes_over,omitempty"`
	// OnlyIfEmpty leaves a directory alone if it has any backup.
	OnlyIfEmpty bool `json:"only_if_empty,omitempty"`
	DryRun      bool `json:"dry_run,omitempty"`
}

// StoreReport is what the step Backups has found at StoreRequest.Dir.
type StoreReport struct {
	Exists     bool `json:"exists,omitempty"`
	HasBackups bool `json:"has_backups,omitempty"`
	// Refusal says why the directory is unsuitable. The step has then changed nothing.
	Refusal string `json:"refusal,omitempty"`
}

// Request is a step's input. It travels on stdin, because it contains secrets and arbitrary paths.
type Request struct {
	Member string `json:"member"`
	Plan   Plan   `json:"plan,omitzero"`
	// Former is the id of the restore that Inspect found on the host.
	Former string `json:"former,omitempty"`
	// Copies is set if the host needs room for a copy of the backup.
	Copies bool `json:"copies,omitempty"`
	// Unformed is set if no host has the new cluster's data yet, so any cluster that has called a member is an
	// old one.
	Unformed bool `json:"unformed,omitempty"`

	Source    string   `json:"source,omitempty"`
	Identity  []string `json:"identity,omitempty"` // the lines of an age identity file
	Bundle    []byte   `json:"bundle,omitempty"`
	ClusterID string   `json:"cluster_id,omitempty"` // the new cluster's id
	From      Position `json:"from,omitzero"`
	Pieces    []Piece  `json:"pieces,omitempty"`

	Store StoreRequest `json:"store,omitzero"`
}

// Response is a step's output.
type Response struct {
	Error    string   `json:"error,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	Report Report  `json:"report,omitzero"`  // from Inspect
	Point  Point   `json:"point,omitzero"`   // from Locate
	Pieces []Piece `json:"pieces,omitempty"` // from Send; empty at the end of the copy
	Record Record  `json:"record,omitzero"`  // from Stop
	Status Status  `json:"status,omitzero"`  // from Await

	Store StoreReport `json:"store,omitzero"` // from Backups
}
