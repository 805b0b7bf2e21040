//go:build full || soak

package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/wal"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/audit"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// trio is a cluster of three, with what it has acknowledged.
type trio struct {
	room  *room
	disks [3]*simfs.FS
	nodes [3]*node // nil: down
	memory
}

func newTrio(ctx context.Context) (*trio, error) {
	c := &trio{room: newRoom(3), memory: memory{fates: map[string]fate{}}}
	for i := range c.disks {
		c.disks[i] = simfs.New()
		if err := c.boot(i); err != nil {
			return c, err
		}
	}
	if err := c.putOne(ctx, "first", 0); err != nil {
		return c, err
	}
	return c, c.agree(ctx, 0)
}

func (c *trio) boot(i int) (err error) {
	c.nodes[i], err = c.room.boot(fmt.Sprintf("m%d", i+1), c.disks[i])
	return err
}

func (c *trio) stop() {
	for i, n := range c.nodes {
		if n != nil {
			n.stop()
			c.nodes[i] = nil
		}
	}
}

// write writes items, some of them concurrently. An unknown outcome is not an error: the leader was lost.
func (c *trio) write(ctx context.Context, name string) error {
	for round := range 3 {
		var items []string
		for i := range 4 {
			items = append(items, item(name, 4*round+i))
		}
		err := c.put(ctx, items, c.nodes[:]...)
		if ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// putOne returns when a write is acknowledged. Any stall of 50 ms can cause an election, in which a write is lost or its outcome
// unknown. Each attempt has an item of its own, so that the audit checks those results too.
func (c *trio) putOne(ctx context.Context, name string, nth int) error {
	for attempt := 0; ; attempt++ {
		err := c.put(ctx, []string{item(name, nth) + strconv.Itoa(attempt)}, c.nodes[:]...)
		if ctx.Err() != nil || !errors.Is(err, replica.ErrLost) && fateOf(err) != unknown {
			return err
		}
	}
}

// agree waits until every member has applied one more write, and compares all three with what was acknowledged.
func (c *trio) agree(ctx context.Context, nth int) error {
	if err := c.putOne(ctx, "agree", nth); err != nil {
		return err
	}
	for _, n := range c.nodes {
		err := errNobody
		for err != nil && ctx.Err() == nil { // while it starts, and while there is no leader
			if err = sound(n); err != nil {
				break
			}
			if err = n.catchUp(ctx); err != nil {
				<-time.After(time.Millisecond)
			}
		}
		if err == nil {
			err = c.audit(n)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.name, err)
		}
	}
	return nil
}

// catchUp waits until n has applied everything that was committed before.
func (n *node) catchUp(ctx context.Context) error {
	r, err := n.Replica()
	if err != nil {
		return err
	}
	index, err := r.ReadIndex(ctx)
	if err != nil {
		return err
	}
	return r.WaitApplied(ctx, index)
}

// dip is how many changes of one member's disk the sweeps of three go through, beginning with the first start of the
// cluster.
const dip = 48

// The power fails for one member, or for all of them at the same moment. After the restart every member has each
// acknowledged write, once.
func TestThree_CrashEverywhere(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sound, runs := 0, 0
	for cut := 1; cut <= dip; cut += (stride + 3) / 4 {
		for _, all := range []bool{false, true} {
			runs++
			if err := crashThree(t.Context(), cut, all); err != nil {
				t.Errorf("power off at change %d, all: %t: %v", cut, all, err)
				continue
			}
			sound++
		}
	}
	report(t, "a cluster of three: %d of %d crashes survived", sound, runs)
}

func crashThree(ctx context.Context, cut int, all bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := newTrio(ctx)
	defer func() { c.stop() }()
	if err != nil {
		return fmt.Errorf("birth: %w", err)
	}
	victim := cut % 3
	c.disks[victim].CutPowerAt(cut)
	if err := c.write(ctx, "during"); err != nil {
		return err
	}
	for i := range c.disks {
		if i == victim || all {
			c.disks[i].CutPower()
		}
	}
	for i := range c.disks {
		if c.disks[i].Off() {
			class := simfs.Crashes()[(cut+i)%len(simfs.Crashes())]
			image := c.disks[i].Crash(class, uint64(cut))
			c.nodes[i].stop()
			c.disks[i], c.nodes[i] = image, nil
		}
	}
	for i, n := range c.nodes {
		if n == nil {
			if err := c.boot(i); err != nil {
				return err
			}
		}
	}
	return c.agree(ctx, 1)
}

// birthDip is about how many changes a member's disk goes through until its cluster serves.
const birthDip = 150

// The power fails for one member during the first start of a cluster of three: for the member that creates the
// cluster, or for one that joins it. After the restart there is one cluster with all three.
func TestThree_CrashInBirth(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sound, runs := 0, 0
	for cut := 1; cut <= birthDip; cut += stride {
		for victim := range 2 {
			runs++
			if err := crashBirth(t.Context(), cut, victim); err != nil {
				t.Errorf("power off at change %d under member %d: %v", cut, victim+1, err)
				continue
			}
			sound++
		}
	}
	report(t, "the birth of three: %d of %d crashes survived", sound, runs)
}

func crashBirth(ctx context.Context, cut, victim int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c := &trio{room: newRoom(3), memory: memory{fates: map[string]fate{}}}
	defer func() { c.stop() }()
	for i := range c.disks {
		c.disks[i] = simfs.New()
	}
	c.disks[victim].CutPowerAt(cut)
	for i := range c.disks {
		if err := c.boot(i); err != nil && i != victim {
			return err
		}
	}
	c.serves(ctx, victim)
	var before datadir.Member
	if n := c.nodes[victim]; n != nil {
		before = n.dir.Member()
	}
	c.disks[victim].CutPower()
	image := c.disks[victim].Crash(simfs.Crashes()[cut%len(simfs.Crashes())], uint64(cut))
	if c.nodes[victim] != nil {
		c.nodes[victim].stop()
	}
	c.disks[victim] = image
	if err := c.boot(victim); err != nil {
		return err
	}
	if m := c.nodes[victim].dir.Member(); before.BootEpoch > 0 && m.Incarnation != before.Incarnation {
		return fmt.Errorf("incarnation %s, was %s", m.Incarnation, before.Incarnation)
	}
	return c.agree(ctx, 1)
}

// serves waits until every member serves or victim has lost power. In the second case a read could wait for a leader
// forever, because the remaining members may not have a majority.
func (c *trio) serves(ctx context.Context, victim int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() {
		for ctx.Err() == nil && !c.disks[victim].Off() {
			<-time.After(time.Millisecond)
		}
		cancel()
	})
	for _, n := range c.nodes {
		for n != nil && ctx.Err() == nil && n.catchUp(ctx) != nil {
			<-time.After(time.Millisecond)
		}
	}
	cancel()
}

// If a disk call of one member fails, its replica acknowledges nothing from then on, and the other two continue. When
// it restarts with the same page cache, it gets everything missing from them.
func TestThree_FailEverywhere(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	sound, runs := 0, 0
	for _, f := range failures() {
		for nth := 1; nth <= dip/2; nth += (stride + 1) / 2 {
			p := &trap{failure: f, nth: int64(nth)}
			runs++
			if err := failThree(t.Context(), p); err != nil {
				t.Errorf("%s: %v", p, err)
				continue
			}
			sound++
		}
	}
	report(t, "a cluster of three: %d of %d failed calls survived", sound, runs)
}

func failThree(ctx context.Context, p *trap) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c, err := newTrio(ctx)
	defer func() { c.stop() }()
	if err != nil {
		return fmt.Errorf("birth: %w", err)
	}
	victim := int(p.nth) % 3
	first := c.nodes[victim].Participating()
	p.set(c.disks[victim])
	if err := c.write(ctx, "during"); err != nil {
		return err
	}
	n := c.nodes[victim]
	if fatal(p.sprung.Load()) {
		if err := n.closes(ctx, first); err != nil {
			return err
		}
	}
	if err := c.write(ctx, "after"); err != nil {
		return err
	}
	c.disks[victim].SetFault(nil)
	n.stop()
	if err := c.boot(victim); err != nil {
		return err
	}
	if err := c.agree(ctx, 1); err != nil {
		return err
	}
	c.disks[victim].CutPower()
	image := c.disks[victim].Crash(simfs.Strict, 0)
	c.nodes[victim].stop()
	c.disks[victim] = image
	if err := c.boot(victim); err != nil {
		return fmt.Errorf("power off after it had started again: %w", err)
	}
	return c.agree(ctx, 2)
}

// closes waits until n's replica r is closed by an error: the others do not wait for it.
func (n *node) closes(ctx context.Context, r *replica.Replica) error {
	for ctx.Err() == nil {
		now, err := n.Replica()
		if _, ok := errors.AsType[*lifecycle.QuarantinedError](err); ok || err == nil && now != r {
			return nil
		}
		<-time.After(time.Millisecond)
	}
	return fmt.Errorf("%s is open after the error", n.name)
}

// Nothing leaves before what it rests on is durable (I4): every acknowledgement and every vote is
// compared, as it leaves, with what the sender's disk would hold if the power went off at once.
func TestThree_SpeakOnlyOfWhatIsDurable(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := newTrio(ctx)
	defer func() { c.stop() }()
	do(t, err)
	var checked atomic.Int64
	witness := func(n *node, m *pb.Message) {
		if t := m.GetType(); m.GetReject() || t != pb.MsgAppResp && t != pb.MsgVoteResp {
			return
		}
		checked.Add(1)
		held, err := holds(n.fs.Crash(simfs.Strict, 0), n.name)
		if err := cmp.Or(err, held.Leaves(m)); err != nil {
			t.Error(err)
		}
	}
	for i := range c.nodes {
		c.nodes[i].stop()
	}
	c.room.witness = witness
	for i := range c.nodes {
		do(t, c.boot(i))
	}
	for round := range 4 {
		do(t, c.write(ctx, fmt.Sprintf("w%d", round)))
	}
	do(t, c.agree(ctx, 1))
	if checked.Load() < 20 {
		t.Errorf("%d messages were seen", checked.Load())
	}
	report(t, "persist before speak: %d of %d messages rest on the disk", checked.Load(), checked.Load())
}

// holds reads what is on a member's disk.
func holds(disk *simfs.FS, name string) (audit.Durable, error) {
	d, err := openDir(name, disk)
	if err != nil {
		return audit.Durable{}, err
	}
	defer d.Close()
	rec, err := wal.Scan(disk, groupDir+"/log-000001", ident.GroupID(0), nil)
	return audit.Durable{Vote: d.Vote(0), Term: rec.HardState.GetTerm(), Last: rec.Last.Index}, err
}
