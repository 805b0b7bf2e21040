package operator

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/tidaldb/tidal/daemon/config"
)

// diskBytes is the size of every disk. A member reserves an eighth of it.
const diskBytes = 128 << 20

// errMoved is the refusal of a member whose data directory was moved.
var errMoved = errors.New("the data directory was moved")

// A Site has the machines of a cluster. They are identified by the names of their members. Methods without an error fail the test.
type Site interface {
	// Add makes a machine with an empty disk, and returns the addresses at which others reach its member.
	Add(name string) (http, grpc string)
	// Dial connects a client.
	Dial(ctx context.Context, network, addr string) (net.Conn, error)

	// Start starts the member, with a wall clock that is ahead by skew. The site chooses its directory and where it listens.
	Start(flags config.Flags, skew time.Duration) error
	Kill(name string)
	Pause(name string)
	// SetCut cuts or repairs the connections that one member dials to another.
	SetCut(from, to string, cut bool)

	// Wipe empties the disk of a member that does not run.
	Wipe(name string)
	// Fill fills a disk until so many bytes are free. 0 removes what it was filled with.
	Fill(name string, free int64)
	// SetHanging makes the syncs of the log of a running member wait, or lets them continue. A kill ends that too.
	SetHanging(name string, hangs bool)
	// Move copies the data directory of a member that does not run, and deletes the original. Adopt states that.
	Move(name string)
	Adopt(name string) error

	// Log returns the last lines of a member.
	Log(name string) string
}
