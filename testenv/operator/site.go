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

// mostClients is how many connections of clients a member accepts in the incidents that fill them.
const mostClients = 200

// errMoved is the refusal of a member whose data directory was moved.
var errMoved = errors.New("the data directory was moved")

// Addresses are where a member is reached.
type Addresses struct{ HTTP, GRPC, Metrics string }

// DiskFault is what is wrong with the disk of a running member. At most one field is set.
type DiskFault struct {
	SyncTime  time.Duration // of each sync of the log
	SyncsHang bool
	ReadsHang bool // those of the state
}

// A Site has the machines of a cluster. They are identified by the names of their members. Methods without an error fail the test.
type Site interface {
	// Add makes a machine with an empty disk, and returns the addresses at which others reach its member.
	Add(name string) Addresses
	// Dial connects a client.
	Dial(ctx context.Context, network, addr string) (net.Conn, error)

	// Start starts the member, with a wall clock that is ahead by skew. The site chooses its directory and where it listens.
	Start(flags config.Flags, skew time.Duration) error
	Kill(name string)
	// Ended returns why the member has ended without a kill; nil if it has not.
	Ended(name string) error
	Pause(name string)
	// SetStarved pauses a running member for a third of the time, or ends that. A kill ends it too.
	SetStarved(name string, starved bool)
	// SetLogBlocked stalls the reader of a running member's standard error, or lets it continue. A kill ends that too.
	SetLogBlocked(name string, blocked bool)

	// SetCut cuts or repairs the connections that one member dials to another.
	SetCut(from, to string, cut bool)
	// SetClosed leaves the new connections of one member to another without a response, or ends that. Open ones go on.
	SetClosed(from, to string, closed bool)
	// SetLookupTime sets how long members wait for the address of a name. It does nothing on a site without names.
	SetLookupTime(time.Duration)
	// SetDeadAddress gives the name of each member a second address. It does nothing on a site without names.
	SetDeadAddress(DeadAddress)
	// SetLink sets the quality of the path on which one member sends to another.
	SetLink(from, to string, link simnet.Link)

	// Wipe empties the disk of a member that does not run.
	Wipe(name string)
	// Fill fills a disk until so many bytes are free. 0 removes what it was filled with.
	Fill(name string, free int64)
	// SetDisk replaces the fault of a running member's disk. The zero DiskFault lets waiting calls continue, and so does a kill.
	SetDisk(name string, fault DiskFault)
	// ReadsWait reports whether a read has met the hanging disk of a member.
	ReadsWait(name string) bool
	// Delete deletes the data directory of a running member, which keeps its open files.
	Delete(name string)
	// Move copies the data directory of a member that does not run, and deletes the original. Adopt states that.
	Move(name string)
	Adopt(name string) error

	// RealTime reports whether the members run in real time. In fake time a pause stops only the traffic of a member, and no
	// call may hang under a lock for which another goroutine waits.
	RealTime() bool
	// Log returns the last lines of a member.
	Log(name string) string
}
