package apply

import (
	"strconv"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

func numberedKey(n int) command.Key { return command.Key{Hash: command.HashKey("", strconv.Itoa(n))} }

// A filter that lacked a key while it grows, or while it is filled after a start, would let a repetition count twice.
func TestHashFilter_NeverHidesAKey(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const keys, step = 20_000, 250
	g := newCurrentGroup(t)
	defer g.close()
	for first := 0; first < keys; first += step {
		if first == keys/2 {
			g.close()
			g.open()
		}
		var records []command.Record
		for n := first; n < first+step; n++ {
			for _, used := range []int{n, max(n-step, 0), n / 2} {
				records = append(records, command.Keyed{Key: numberedKey(used), Record: view("a")})
			}
		}
		g.write(records...)
	}
	if got := g.viewsOf(command.DefaultCollection, "a"); got != keys {
		t.Errorf("%d keys made %d views", keys, got)
	}

	f := g.m.receiptFilter(entity.PeriodOf(stamp))
	passed := 0
	for n := keys; n < 2*keys; n++ {
		if f.mayHave(numberedKey(n).Hash) {
			passed++
		}
	}
	if f.unread != nil || passed > keys/1000 {
		t.Errorf("the filter is filled up to %x, and lets %d of %d absent keys pass", f.unread, passed, keys)
	}
}

func TestHashFilter_StopsGrowing(t *testing.T) {
	t.Parallel()
	f := newHashFilter(entity.DeletedUserBounds())
	f.grow(1 << 40)
	if size := len(f.blocks) * 64; size != 32<<20 {
		t.Errorf("the filter has %d bytes, want 32 MiB", size)
	}
}
