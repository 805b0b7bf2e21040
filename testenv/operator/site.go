package operator

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv/simnet"
)

// diskBytes is the size of every disk. A member reserves an eighth of it.
const diskBytes = 128 << 20

// mostClients is a member's connection limit in incidents that exhaust it.
const mostClients = 200

// errMoved reports that a member refused to start because its data directory was moved.
var errMoved = errors.New("the data directory was moved")

// Addresses are where a member is reached.
type Addresses struct{ HTTP, GRPC, Metrics string }

// DiskFault is what is wrong with the disk of a running member. At most one field is set.
type DiskFault struct {
	SyncTime  time.Duration // how long each log sync takes
	SyncsHang bool
	SyncsFail bool // only on a Simulated site
	ReadsHang bool // reads from the state store hang
}

// A Site provides a cluster's machines, identified by member name. Methods that do not return an error fail
// the test instead.
type Site interface {
	// Add makes a machine with an empty disk, and returns the addresses at which others reach its member.
	Add(name string) Addresses
	// Dial connects a client.
	Dial(ctx context.Context, network, addr string) (net.Conn, error)

	// Start starts the member, with a wall clock that is ahead by skew. The site chooses its directory and where it listens.
	Start(flags config.Flags, skew time.Duration) error
	Kill(name string)
	// Ended returns the reason if the member exited without being killed, and nil otherwise.
	Ended(name string) error
	Pause(name string)
	// SetStarved starts or stops pausing a running member for a third of the time. Killing the member clears
	// the fault.
	SetStarved(name string, starved bool)
	// SetLogBlocked stalls the reader of a running member's standard error, or lets it continue. A kill ends that too.
	SetLogBlocked(name string, blocked bool)

	// SetCut cuts or repairs the connections that one member dials to another.
	SetCut(from, to string, cut bool)
	// SetClosed starts or stops blackholing new connections from one member to another. Established
	// connections are unaffected.
	SetClosed(from, to string, closed bool)
	// SetLookupTime sets the DNS lookup latency. It has no effect on a site that does not use hostnames.
	SetLookupTime(time.Duration)
	// SetDeadAddress gives the name of each member a second address. It does nothing on a site without names.
	SetDeadAddress(DeadAddress)
	// SetLink sets the quality of the path on which one member sends to another.
	SetLink(from, to string, link simnet.Link)

	// Wipe empties the disk of a member that does not run.
	Wipe(name string)
	// Fill fills the member's disk until only free bytes remain. If free is 0, it removes the filler instead.
	Fill(name string, free int64)
	// SetDisk replaces the fault of a running member's disk. The zero DiskFault lets waiting calls continue, and so does a kill.
	SetDisk(name string, fault DiskFault)
	// ReadsWait reports whether a read is blocked on the member's hung disk.
	ReadsWait(name string) bool
	// Delete deletes the data directory of a running member, which keeps its open files.
	Delete(name string)
	// Move copies a stopped member's data directory and deletes the original. Adopt confirms the move.
	Move(name string)
	Adopt(name string) error

	// RealTime reports whether the members run in real time. In fake time a pause stops only the traffic of a member, and no
	// call may hang under a lock for which another goroutine waits.
	RealTime() bool
	// Log returns the member's most recent log lines.
	Log(name string) string
}
