package eventhub_test

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/eventhub"
)

// cpu is the processor time that this process has used: the clock says little on a machine that is busy.
func cpu() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // cannot fail for a process itself
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// BenchmarkHub measures a hub with 100,000 clusters: loading the window, listing all clusters in pages of 1,000, and the
// memory with three generations as a multiple of the rows as JSON.
func BenchmarkHub(b *testing.B) {
	l := newLone()
	publish := func(n int) {
		for i := range 100_000 {
			if i%10 >= n {
				continue
			}
			l.state.Apply(command.Event{HubEvent: entity.HubEvent{Event: entity.Event{
				Cluster: fmt.Sprintf("db-%06d", i), Health: entity.HealthOK, Kind: "leader_elected", Text: "td-1 leads term 7", Expect: 30_000,
				Labels: fmt.Sprintf(`{"region":"r%d","version":"1.4.2"}`, i%4), State: `{"leader":"td-1","needed":2,"term":7,"up":3,"voters":3}`,
			}}}, l.now.UnixMilli())
		}
	}
	publish(10)
	b.Run("load", func(b *testing.B) {
		began := cpu()
		defer func() { b.ReportMetric(float64((cpu()-began).Milliseconds())/float64(b.N), "cpu-ms/op") }()
		for b.Loop() {
			if _, err := eventhub.New(eventhub.Options{State: func() (eventhub.State, error) { return l.state, nil }}).Page(eventhub.PageQuery{Limit: 1}); err != nil {
				b.Fatal(err)
			}
		}
	})
	list := func(b *testing.B) (size int) {
		q := eventhub.PageQuery{Limit: 1000}
		for {
			p, err := l.Page(q)
			if err != nil {
				b.Fatal(err)
			}
			size += len(p.JSON())
			if q.Epoch, q.Snapshot, q.Cursor = p.Position(); p.Complete() {
				return size
			}
		}
	}
	b.Run("list", func(b *testing.B) {
		size, began := 0, cpu()
		defer func() { b.ReportMetric(float64((cpu()-began).Milliseconds())/float64(b.N), "cpu-ms/op") }()
		for b.Loop() {
			size = list(b)
		}
		b.SetBytes(int64(size))
	})
	b.Run("memory", func(b *testing.B) {
		var before, after runtime.MemStats
		for b.Loop() {
			l.Hub = eventhub.New(eventhub.Options{State: func() (eventhub.State, error) { return l.state, nil }, Now: l.time})
			runtime.GC()
			runtime.ReadMemStats(&before)
			size := list(b)
			for range 2 {
				publish(1)
				l.now = l.now.Add(11e9)
				list(b)
			}
			runtime.GC()
			runtime.ReadMemStats(&after)
			b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/float64(size), "x-payload")
			runtime.KeepAlive(l)
		}
	})
}
