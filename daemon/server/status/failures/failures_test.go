package failures

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

const writeEvery = 250 * time.Millisecond

var timedOut = Write{Failed: true, Code: api.CodeOutcomeUnknown, Took: 3 * time.Second}

// play ends one write every writeEvery on a member, and returns the member's final events and its number of interim ones.
func play(length time.Duration, leads bool, write func(at time.Duration) Write) (texts []string, interim int) {
	start := time.Unix(1e9, 0)
	var at time.Duration
	now := func() time.Time { return start.Add(at) }

	events := journal.New(journal.Options{Now: now})
	c := NewCounter(events, now)
	for ; at < length; at += writeEvery {
		c.Add(write(at))
		if at%time.Second == 0 {
			c.Tick(leads)
		}
	}
	c.Flush()

	for _, e := range events.Since(journal.ID{}) {
		if f, ok := e.Fact.(journal.WritesFailed); ok && f.Ongoing {
			interim++
		} else {
			texts = append(texts, e.Fact.Text())
		}
	}
	return texts, interim
}

// failing returns a workload in which failure is the outcome from 10 s until the given time, except for every nth write.
func failing(failure Write, until time.Duration, n int) func(time.Duration) Write {
	return func(at time.Duration) Write {
		isSpared := int(at/writeEvery)%n == n-1
		if at < 10*time.Second || at >= until || isSpared {
			return Write{Forwarded: failure.Forwarded}
		}
		return failure
	}
}

func TestCounter(t *testing.T) {
	forwarded := timedOut
	forwarded.Forwarded = true
	rejected := Write{Failed: true, Code: api.CodeOverloaded}

	const (
		outage = "most of the writes that reached this leader timed out for 33s"
		counts = "108 of 119 writes failed within 33s, most often with outcome_unknown"
	)
	for name, tc := range map[string]struct {
		leads bool
		write func(time.Duration) Write
		want  []string
	}{
		"a healthy member":                    {true, failing(timedOut, 0, 10), nil},
		"a leader with slow disks":            {true, failing(timedOut, 40*time.Second, 10), []string{outage, counts}},
		"a leader that only gets forwards":    {true, failing(forwarded, 40*time.Second, 10), []string{outage}},
		"a follower with a bad link":          {false, failing(timedOut, 40*time.Second, 10), []string{counts}},
		"a leader that rejects at once":       {true, failing(rejected, 40*time.Second, 10), []string{"108 of 119 writes failed within 30s, most often with overloaded"}},
		"a leader on which half time out":     {true, failing(forwarded, 40*time.Second, 2), nil},
		"a leader that wakes from a freeze":   {true, failing(Write{Failed: true, Forwarded: true, Took: time.Minute}, 11*time.Second, 10), nil},
		"a leader that stops during timeouts": {true, failing(forwarded, time.Hour, 10), []string{"most of the writes that reached this leader timed out for 52s"}},
	} {
		if got, _ := play(time.Minute, tc.leads, tc.write); !slices.Equal(got, tc.want) {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestCounter_RecordsFewEventsHoweverWritesFail(t *testing.T) {
	const mostInADay = 1000
	for _, every := range []time.Duration{writeEvery, 7 * time.Second, time.Minute, 130 * time.Second, 16 * time.Minute} {
		final, interim := play(24*time.Hour, true, func(at time.Duration) Write {
			if at%every == 0 {
				return timedOut
			}
			return Write{}
		})
		if total := len(final) + interim; total == 0 || total > mostInADay {
			t.Errorf("a failure every %s makes %d events in a day", every, total)
		}
	}
}
