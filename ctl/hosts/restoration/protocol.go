// Package restoration replaces a cluster on its hosts with one that has a backup's data.
//
// One voter, the founder, restores the backup. The other members start empty, and get their data from it. The operator's
// tidalctl takes the hosts through a fixed series of steps, which package onhost carries out. DESIGN.md explains why the
// series can be interrupted at any point.
package restoration

import (
	"slices"

	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
)

// Step is one idempotent action on a host.
type Step string

// These are the steps of a restore, in order. Empty is the first to affect the member.
const (
	Inspect Step = "restore.inspect" // report the host's state
	Locate  Step = "restore.locate"  // resolve Request.Source to a point
	Check   Step = "restore.check"   // check that the member could start with Request.Bundle
	Copy    Step = "restore.copy"    // copy the backup to the host's disk, and verify the copy
	Send    Step = "restore.send"    // read the part of that copy that begins at Request.From
	Receive Step = "restore.receive" // write Request.Pieces, which were read at Request.From, to the copy
	Empty   Step = "restore.empty"   // stop the member, and move its data aside
	Stage   Step = "restore.stage"   // move the copy into the founder's data directory
	Start   Step = "restore.start"   // start the member
	Await   Step = "restore.await"   // wait for a short while until the member is ready
	Finish  Step = "restore.finish"  // record that nothing is left to do
)

// These steps deal with the old data afterwards.
const (
	PutBack Step = "restore.put-back" // move it back, and start the member
	Discard Step = "restore.discard"  // remove it, if the member is in the cluster Request.ClusterID
)

// Steps lists all steps.
var Steps = []Step{Inspect, Locate, Check, Copy, Send, Receive, Empty, Stage, Start, Await, Finish, PutBack, Discard}

// Plan describes one attempt at a restore. It never changes: a run that decides anything anew makes another attempt.
type Plan struct {
	ID string `json:"id"`
	// Serial orders the attempts without relying on the operators' clocks. Since is the Serial of the attempt that began
	// to stop the old cluster. Those from there up to this one have never served.
	Serial int `json:"serial"`
	Since  int `json:"since"`

	// Source is STORE[@TARGET] as the operator asked for it, and Store is its first part.
	Source string        `json:"source"`
	Store  string        `json:"store"`
	Point  staging.Point `json:"point"`

	// Founder names the voter that restores the backup.
	Founder string `json:"founder"`
	// Cluster is the new cluster. Old is the one that it replaces, which also has the members that are left out.
	Cluster
	Old Cluster `json:"old"`
}

// Cluster describes the members of a cluster.
type Cluster struct {
	Members []bundle.Member `json:"members"`
	// List is the same list in the form of bundle.Manifest.List, which also has the roles.
	List string `json:"list"`
	// PinsCluster is set if the cluster has the cluster_id setting, which keeps members from creating a new one.
	PinsCluster bool `json:"pins_cluster"`
}

// Pinned returns the STORE@TARGET that p restores.
func (p Plan) Pinned() string { return p.Store + "@" + p.Point.Target }

// Has reports whether the named member belongs to c.
func (c Cluster) Has(member string) bool {
	return slices.ContainsFunc(c.Members, func(m bundle.Member) bool { return m.Name == member })
}

// Votes reports whether the named member is one of c's voters.
func (c Cluster) Votes(member string) bool {
	entry, listed := memberlist.Find([]byte(c.List), member)
	return listed && !entry.NonVoter
}

// Record is what a host stores about the latest attempt that has reached it.
type Record struct {
	Plan Plan `json:"attempt"`
	// OldData is the directory for the old cluster's data. It does not exist if there was none.
	OldData  string `json:"old_data,omitempty"`
	Finished bool   `json:"finished,omitempty"`
}

// IsPartOf reports whether r is the record of p, or of an attempt that p supersedes.
func (r Record) IsPartOf(p Plan) bool {
	return r.Plan.ID != "" && !r.Finished && r.Plan.Serial >= p.Since
}

// Status describes a host's member. It is zero, apart from Detail, if the member does not respond.
type Status struct {
	ClusterID string `json:"cluster_id"`
	Index     uint64 `json:"index"`
	Ready     bool   `json:"ready"`
	Detail    string `json:"detail"` // why it is not ready
	Queued    int    `json:"queued"` // ack=local writes that the log does not have yet

	// Strangers names the members of older clusters that have just called it.
	Strangers []string `json:"strangers,omitempty"`
	// Awaited is the id of an existing cluster that has called the member while it had no data. The member will
	// then only join that cluster.
	Awaited string `json:"awaited,omitempty"`
}

// Report describes a host. Its progress is read from the disk, not from the record, so it also shows what a lost disk or
// an operator's own commands have undone.
type Report struct {
	Record Record `json:"record"`
	Status Status `json:"status"`

	DataDir string `json:"data_dir"`
	HasData bool   `json:"has_data"`
	// IsEmptied is set if everything in the data directory has come from the attempt in Record.
	IsEmptied bool `json:"is_emptied"`
	// IsMoving is set if that attempt was interrupted while it moved the old data, aside or back.
	IsMoving bool `json:"is_moving"`
	// IsStaged is set if the data directory has a backup to restore.
	IsStaged bool `json:"is_staged"`
	// Asides lists the directories to which any restore has moved data, oldest first.
	Asides []string `json:"asides,omitempty"`

	// PinsCluster is set if the host's own environment file sets the cluster id.
	PinsCluster bool `json:"pins_cluster,omitempty"`
	// Capabilities lists what the host's release supports.
	Capabilities []string `json:"capabilities,omitempty"`
}

// IsEmptiedBy reports whether everything in the host's data directory has come from p.
func (r Report) IsEmptiedBy(p Plan) bool { return r.IsEmptied && r.Record.Plan.ID == p.ID }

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

// Request is a step's input.
type Request struct {
	Member string `json:"member"`
	Plan   Plan   `json:"plan,omitzero"`

	// Former is the id in the host's record, and HadData its Report.HasData, when the operator last looked. A step
	// that depends on them fails if they have changed.
	Former  string `json:"former,omitempty"`
	HadData bool   `json:"had_data,omitempty"`
	// Copies is set if the host needs room for a copy of the backup.
	Copies bool `json:"copies,omitempty"`

	Source    string   `json:"source,omitempty"`
	Identity  []string `json:"identity,omitempty"` // the lines of an age identity file
	Bundle    []byte   `json:"bundle,omitempty"`
	ClusterID string   `json:"cluster_id,omitempty"`
	From      Position `json:"from,omitzero"`
	Pieces    []Piece  `json:"pieces,omitempty"`
}

// Response is a step's output.
type Response struct {
	Warnings []string `json:"warnings,omitempty"`

	Report Report        `json:"report,omitzero"`  // from Inspect, Await and the steps that change the host
	Point  staging.Point `json:"point,omitzero"`   // from Locate
	Pieces []Piece       `json:"pieces,omitempty"` // from Send; empty at the end of the copy
	// Voters, from Locate, has the HTTP address of each voter that the store's cluster last had, by name.
	Voters map[string]string `json:"voters,omitempty"`
	// LacksCertificate, from Check, is set if neither the host nor the bundle has a certificate for the member.
	LacksCertificate bool `json:"lacks_certificate,omitempty"`
}
