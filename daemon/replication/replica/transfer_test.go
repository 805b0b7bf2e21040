package replica_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/replication/replica"
)

// another returns a member that is not r.
func another(g *group, r *replica.Replica) ident.MemberID {
	if r == g.replicas[0] {
		return 2
	}
	return 1
}

func TestTransferLeader_ReturnsWhenTheTargetLeads(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		to := another(g, old)
		h, err := old.TransferLeader(deadline(t), to, api.Succession{})
		if err != nil {
			t.Fatal(err)
		}
		if h.Term < 3 || h.Pause <= 0 || h.Pause >= 10*time.Millisecond { // some appends, and less than a tick
			t.Errorf("handed over: %+v", h)
		}
		synctest.Wait() // the new leader sends its first messages before it accepts writes
		next := g.replicas[to-1]
		if _, err := next.Write(deadline(t), signal("a")); err != nil {
			t.Errorf("a write on the new leader: %v", err)
		}
		if _, err := old.TransferLeader(t.Context(), to, api.Succession{}); !errors.As(err, new(*command.NotLeaderError)) {
			t.Errorf("a transfer by the former leader: %v, want a *command.NotLeaderError", err)
		}
		if h, err := next.TransferLeader(t.Context(), to, api.Succession{}); err != nil || h.Pause != 0 {
			t.Errorf("a transfer to the leader itself: %+v, %v", h, err)
		}
		if _, err := next.TransferLeader(t.Context(), 9, api.Succession{}); !errors.Is(err, replica.ErrNoTarget) {
			t.Errorf("a transfer to an unknown member: %v, want ErrNoTarget", err)
		}
	})
}

// stall makes the disk of a member hang until the returned function is called, or until the test ends.
func (g *group) stall(t *testing.T, id ident.MemberID) (resume func()) {
	g.disks[id].appends.shut()
	resume = sync.OnceFunc(g.disks[id].appends.open)
	t.Cleanup(resume)
	return resume
}

// Writes that come while leadership moves wait: they succeed here when it does not arrive, and learn of
// the new leader when it does.
func TestTransferLeader_HoldsWrites(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		to := another(g, old)
		resume := g.stall(t, to) // it lags: it cannot take over before it has caught up
		if _, err := old.Write(deadline(t), signal("before")); err != nil {
			t.Fatal(err)
		}
		moved := make(chan error, 1)
		go func() {
			_, err := old.TransferLeader(context.WithoutCancel(t.Context()), to, api.Succession{})
			moved <- err
		}()
		eventually(t, "transfer", func() bool { return old.Status().Transferee == to })
		if _, err := old.TransferLeader(t.Context(), to, api.Succession{}); !errors.Is(err, replica.ErrTransferInProgress) {
			t.Errorf("a second transfer: %v, want in progress", err)
		}
		held := write(t.Context(), old, "held")
		err := <-moved
		e, ok := errors.AsType[*replica.TransferError](err)
		if !ok || !errors.Is(err, replica.ErrBehind) || e.Asked || e.Pause <= 0 {
			t.Errorf("transfer to a member that lags: %+v, want that it stayed behind", err)
		}
		if got := <-held; got.err != nil {
			t.Errorf("the write that was held: %v", got.err)
		}
		resume()
		if _, err := old.TransferLeader(deadline(t), to, api.Succession{}); err != nil {
			t.Errorf("once it caught up: %v", err)
		}
	})
}

// hashicorp/raft#696: a transfer to a member that lags, cut short by the loss of leadership, left the
// leader refusing proposals when it was elected again.
func TestTransferLeader_CutShortLeavesNothingBehind(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		self, to := old.Status().Leader, another(g, old)
		resume := g.stall(t, to)
		if _, err := old.Write(deadline(t), signal("before")); err != nil {
			t.Fatal(err)
		}
		moved := make(chan error, 1)
		go func() {
			_, err := old.TransferLeader(context.WithoutCancel(t.Context()), to, api.Succession{})
			moved <- err
		}()
		eventually(t, "transfer", func() bool { return old.Status().Transferee == to })
		g.net.isolate(self, true)
		eventually(t, "step-down", func() bool { return old.Status().State != raft.StateLeader })
		resume()
		next := leads(t, g.others(old)...)
		g.net.isolate(self, false)
		if err := <-moved; err == nil && next.Status().Leader != to {
			t.Errorf("the transfer is said to have arrived at %s, %s leads", to, next.Status().Leader)
		}
		eventually(t, "return", func() bool { // the others may have elections during this time
			now := leads(t, g.replicas...)
			if now == old {
				return true
			}
			_, _ = now.TransferLeader(deadline(t), self, api.Succession{})
			return old.Status().State == raft.StateLeader
		})
		eventually(t, "write", func() bool {
			_, err := leads(t, g.replicas...).Write(deadline(t), signal("after"))
			return err == nil
		})
	})
}

func TestTransferLeader_EndsWithItsCaller(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		to := another(g, old)
		g.stall(t, to)
		if _, err := old.Write(deadline(t), signal("before")); err != nil {
			t.Fatal(err)
		}
		why := errors.New("enough")
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(why)
		if _, err := old.TransferLeader(ctx, to, api.Succession{}); !errors.Is(err, why) {
			t.Errorf("TransferLeader = %v, want %v", err, why)
		}
		if s := old.Status(); s.State != raft.StateLeader || s.Transferee != 0 {
			t.Errorf("after it was called off: %+v", s.Role)
		}
		if _, err := old.Write(deadline(t), signal("after")); err != nil {
			t.Errorf("write after a transfer that was called off: %v", err)
		}
	})
}

// A caller that sees the end of its transfer may begin the next one, whose checks read the status.
func TestTransferLeader_ReturnsAfterTheStatusShowsItsEnd(t *testing.T) {
	withGroup(t, func(t *testing.T, g *group) {
		old := leads(t, g.replicas...)
		to := another(g, old)
		g.stall(t, to)
		if _, err := old.Write(deadline(t), signal("before")); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		after := make(chan ident.MemberID)
		go func() {
			_, _ = old.TransferLeader(ctx, to, api.Succession{})
			after <- old.Status().Transferee
		}()
		synctest.Wait()
		held := write(t.Context(), old, "held")
		synctest.Wait()
		g.net.sends.shut() // the turn that ends the transfer stops where it sends the held write
		cancel()
		if got := <-after; got != 0 {
			t.Errorf("after the transfer has ended, the status shows one to member %s", got)
		}
		g.net.sends.open()
		<-held
	})
}
