package vitals

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// running returns a recorder that samples until the test ends. It starts 300 ms after a whole second.
func running(t *testing.T, read func() Reading) *Recorder {
	time.Sleep(300 * time.Millisecond)
	r := NewRecorder(time.Now())
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go r.Run(ctx, read)
	synctest.Wait()
	return r
}

func TestRecorder_CountsEachSecondByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Uint64
		writes.Store(100)
		r := running(t, func() Reading { return Reading{Applied: 7, AppliedWrites: writes.Load()} })
		if s := r.Samples(1); s != nil {
			t.Fatalf("samples before the first second has ended: %+v", s)
		}
		r.Read(Succeeded, time.Millisecond)
		r.Read(Refused, time.Minute)
		r.Read(Failed, time.Minute)
		r.Write(Failed, time.Minute)
		writes.Add(40)
		time.Sleep(time.Second)
		writes.Store(3) // The replica was reopened.
		time.Sleep(time.Second)

		got := Merge([]Source{{"a", r.Samples(3)}}, 3, time.Now())
		series := got.Members[0].Series
		if series[0] != nil || !got.End.Equal(time.Now().Truncate(time.Second)) {
			t.Errorf("the second before the start is %+v, and the series ends at %v", series[0], got.End)
		}
		if v := series[1]; v.Writes != 40 || v.Reads != 3 || v.Errors != 2 || v.WriteLatency != nil || !near(v.ReadLatency.P99MS, 1) {
			t.Errorf("the first second is %+v, with reads of %+v", v, v.ReadLatency)
		}
		if v := series[2]; v.Writes != 3 || v.Reads != 0 || v.Errors != 0 || v.ReadLatency != nil || *v.MemoryBytes < 1<<20 {
			t.Errorf("the next second is %+v", v)
		}
	})
}

func TestRecorder_KeepsFiveMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := running(t, func() Reading { return Reading{Applied: 7} })
		time.Sleep(11 * time.Minute)
		all := r.Samples(10_000).Seconds
		if len(all) != api.VitalsSeconds+1 {
			t.Fatalf("%d samples are kept", len(all))
		}
		for i, s := range all {
			if want := time.Now().Unix() - int64(len(all)-1-i); s.End != want {
				t.Fatalf("sample %d ends at %d, want %d", i, s.End, want)
			}
		}
	})
}

func TestRecorder_ProcessorIsAShareOfOneCore(t *testing.T) {
	at := time.Now()
	r := NewRecorder(at)
	from := measurement{at: at, cpu: time.Second}
	if got := r.sample(from, measurement{at: at.Add(2 * time.Second), cpu: 4 * time.Second}).CPUPercent; *got != 150 {
		t.Errorf("3 s of processor time in 2 s are %v %%", *got)
	}
	if got := r.sample(measurement{}, measurement{at: at}).CPUPercent; got != nil {
		t.Errorf("an unknown processor time is %v %%", *got)
	}
}

func TestRecorder_RequestsAllocateNothing(t *testing.T) {
	r := NewRecorder(time.Now())
	if n := testing.AllocsPerRun(100, func() {
		r.Read(Succeeded, 0)
		r.Write(Succeeded, time.Hour)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkRecorder_Read(b *testing.B) {
	r := NewRecorder(time.Now())
	for b.Loop() {
		r.Read(Succeeded, 350*time.Microsecond)
	}
}
