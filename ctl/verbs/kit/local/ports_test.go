package local

import (
	"testing"

	"github.com/tidaldb/tidal/testenv/ports"
)

// Two drills draw the same blocks, and no member listens yet. The test is not parallel, because a child process of another test
// would keep a closed listener open for a moment.
func TestReserveFirst_GivesABlockToOneCluster(t *testing.T) {
	own := ports.Reserve(t, 9)
	bases := []int{own + 1, own + 4, own + 7}
	reserve := func(want int) portBlock {
		t.Helper()
		block, err := reserveFirst(bases, 2)
		check(t, err)
		t.Cleanup(block.release)
		if block.base != want {
			t.Fatalf("the block at %d was reserved, want that at %d", block.base, want)
		}
		return block
	}

	first := reserve(bases[0])

	// Another program listens in the second block.
	other, err := listenAt(bases[1] + 2)
	check(t, err)
	reserve(bases[2])
	if block, err := reserveFirst(bases, 2); err == nil {
		t.Fatalf("the block at %d was reserved although none is free", block.base)
	}

	check(t, other.Close())
	reserve(bases[1])
	first.release()
	reserve(bases[0])
}

// The ports of a member that a drill has killed are free, and must still not go to another drill.
func TestCluster_KeepsPortsOnWhichNoMemberListens(t *testing.T) {
	c := &Cluster{}
	base, err := c.reserve(7)
	check(t, err)
	defer c.ports[0].release()

	if block, err := reserveFirst([]int{base}, 2); err == nil {
		block.release()
		t.Errorf("the block at %d was reserved twice", base)
	}
}
