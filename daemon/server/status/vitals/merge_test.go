package vitals

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

// near reports whether two latencies are at most the width of a bucket apart.
func near(got, want float64) bool { return got > want/1.19 && got < want*1.19 }

func latencies(n int, took time.Duration) []uint32 {
	var h latency.Live
	for range n {
		h.Observe(took)
	}
	return h.Take()
}

func source(samples ...api.Sample) Source { return Source{Samples: &api.Samples{Seconds: samples}} }

func TestMerge_PercentilesAreThoseOfAllRequests(t *testing.T) {
	for _, c := range []struct {
		slow int
		p99  float64
	}{{10, 2}, {11, 400}} {
		got := Merge([]Source{
			source(api.Sample{End: 9, Vitals: api.Vitals{Reads: 990}, ReadHistogram: latencies(990, 2*time.Millisecond)}),
			source(api.Sample{End: 9, Vitals: api.Vitals{Reads: uint64(c.slow)}, ReadHistogram: latencies(c.slow, 400*time.Millisecond)}),
		}, 1, time.Time{})
		if v := got.Cluster[0]; v.Reads != 990+uint64(c.slow) || !near(v.ReadLatency.P50MS, 2) || !near(v.ReadLatency.P99MS, c.p99) {
			t.Errorf("with %d slow reads: %d reads of %+v, want p50 2 and p99 %v", c.slow, v.Reads, v.ReadLatency, c.p99)
		}
		if l := got.Members[1].Series[0].ReadLatency; !near(l.P50MS, 400) {
			t.Errorf("the slow member has %+v", l)
		}
	}
}

func TestMerge_WritesAndLagFollowTheMostCurrentMember(t *testing.T) {
	got := Merge([]Source{
		source(api.Sample{End: 9, FromIndex: 1000, ToIndex: 1010, Vitals: api.Vitals{Writes: 10}}),                             // cut off
		source(api.Sample{End: 9, FromIndex: 100, ToIndex: 1100, Vitals: api.Vitals{Writes: 1000, LagEvents: new(uint64(2))}}), // catches up
		source(api.Sample{End: 9, FromIndex: 1000, ToIndex: 1100, Vitals: api.Vitals{Writes: 100, LagEvents: new(uint64(2))}}),
		source(api.Sample{End: 9}), // closed
	}, 1, time.Time{})
	if v := got.Cluster[0]; v.Writes != 100 || *v.LagEvents != 92 || *got.Members[0].Series[0].LagEvents != 92 {
		t.Errorf("%d writes and a lag of %d, want 100 and 92", v.Writes, *v.LagEvents)
	}
	if lag := got.Members[3].Series[0].LagEvents; lag != nil {
		t.Errorf("a closed replica has a lag of %d", *lag)
	}
}

func TestMerge_UnknownIsNotZero(t *testing.T) {
	open := api.Sample{End: 9, FromIndex: 5, ToIndex: 5}
	got := Merge([]Source{source(open), {Name: "silent"}}, 2, time.Time{})
	if got.Cluster[0] != nil || got.Cluster[1].Unreported != 1 || got.Members[1].Series[1] != nil {
		t.Errorf("the cluster has %+v and %+v, the silent member %+v", got.Cluster[0], got.Cluster[1], got.Members[1].Series[1])
	}
	if v := Merge([]Source{source(api.Sample{End: 9}), {}}, 1, time.Time{}).Cluster[0]; v != nil {
		t.Errorf("only a member with a closed replica reports, and the cluster has %+v", v)
	}
}

func TestMerge_WaitsOneSecondForAMember(t *testing.T) {
	ahead := source(api.Sample{End: 9}, api.Sample{End: 10})
	for other, want := range map[int64]int64{10: 10, 9: 9, 8: 10} {
		if got := Merge([]Source{ahead, source(api.Sample{End: other})}, 1, time.Time{}).End.Unix(); got != want {
			t.Errorf("members at 10 and %d: the series ends at %d, want %d", other, got, want)
		}
	}
}

func TestAlign_CorrectsClocksButNotSlowResponses(t *testing.T) {
	sent := time.Unix(1000, 0)
	for _, c := range []struct {
		ahead, took time.Duration
		end         int64
	}{
		{400 * time.Millisecond, 0, 50},
		{0, 2 * time.Second, 50},
		{time.Minute + 100*time.Millisecond, 10 * time.Millisecond, -10},
		{-900 * time.Millisecond, 10 * time.Millisecond, 51},
	} {
		s := &api.Samples{NowMS: sent.Add(c.ahead).UnixMilli(), Seconds: []api.Sample{{End: 50}}}
		if Align(s, sent, sent.Add(c.took)); s.Seconds[0].End != c.end {
			t.Errorf("%v ahead, in %v: the sample ends at %d, want %d", c.ahead, c.took, s.Seconds[0].End, c.end)
		}
	}
}

// A member that is cut off applies nothing, while the majority that it cannot reach may be writing.
func TestMergeSecond_AMinorityDoesNotKnowThatThereAreNoWrites(t *testing.T) {
	idle := &api.Sample{FromIndex: 7, ToIndex: 7}
	if cluster, members := mergeSecond([]*api.Sample{idle, nil, nil}); cluster != nil || members[0] == nil {
		t.Errorf("one of three members reports %+v for the cluster, and %+v for itself", cluster, members[0])
	}
	if cluster, _ := mergeSecond([]*api.Sample{idle, idle, nil}); cluster == nil || cluster.Writes != 0 {
		t.Errorf("two of three members report %+v", cluster)
	}
}
