package outbox

import (
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/testenv/simfs"
)

// The disk fails from any call on, for a few calls. The outbox accepts operations again without a restart, and everything that it has
// acknowledged before and after the failure survives a power failure, once.
func TestTidy_OpensAFailedOutboxAgain(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]simfs.Fault{
		"EIO":                          {Err: syscall.EIO},
		"ENOSPC, a part is written":    {Err: syscall.ENOSPC, Short: 13},
		"a failed sync, pages dropped": {Err: syscall.EIO, DropPages: true},
	} {
		for _, calls := range []int64{1, 3} {
			for first := int64(1); ; first++ {
				fs, k := simfs.New(), newAcknowledged()
				var seen atomic.Int64
				fs.SetFault(func(op simfs.Op) simfs.Fault {
					if n := seen.Add(1); n < first || n >= first+calls {
						return simfs.Fault{}
					}
					return fault
				})
				if err := k.liveThroughFailures(fs); err != nil {
					t.Errorf("%s in %d calls from call %d: %v", name, calls, first, err)
				}
				if seen.Load() < first {
					break
				}
				if err := k.check(fs.Crash(simfs.Strict, 0)); err != nil {
					t.Errorf("%s in %d calls from call %d, power off: %v", name, calls, first, err)
				}
			}
		}
	}
}

// liveThroughFailures opens the outbox twice and takes operations. After a failure it waits until the outbox works again.
func (k *acknowledged) liveThroughFailures(fs *simfs.FS) error {
	for life := range 2 {
		b, err := Open(Options{FS: fs, Dir: "/data/outbox", Owner: ident.Incarnation{1}})
		if err != nil {
			return err
		}
		for i := range 4 {
			for range 2 * maxReopenWait {
				if b.Status().Failed != nil {
					b.Tidy()
				}
			}
			if err := b.Status().Failed; err != nil {
				return fmt.Errorf("the disk works again: %w", err)
			}
			item := fmt.Sprintf("item-%d-%d", life, i)
			_, err := b.Take(view(item), 0)
			k.items[item] = err == nil
		}
		_ = b.Close()
	}
	return nil
}

// Operations that the state contains are not pending again, although the file still has them.
func TestTidy_LeavesDeliveredOperationsOut(t *testing.T) {
	t.Parallel()
	fs, k := simfs.New(), newAcknowledged()
	b, err := k.open(fs)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	first, err := b.Take(view("delivered"), 0)
	if err != nil {
		t.Fatal(err)
	}
	k.deliver(b, first)
	fs.SetFault(func(simfs.Op) simfs.Fault { return simfs.Fault{Err: syscall.EIO} })
	if _, err := b.Take(view("lost"), 0); err == nil {
		t.Fatal("acknowledged on a disk that fails")
	}
	fs.SetFault(nil)
	b.Tidy()
	if s := b.Status(); s.Failed != nil || s.Pending != 0 || s.Chains != 0 {
		t.Errorf("after the disk works again: %+v", s)
	}
	if next, err := b.Take(view("next"), 0); err != nil || next.Origin == first.Origin {
		t.Errorf("the next operation is %s, after %s: %v", next, first, err)
	}
}
