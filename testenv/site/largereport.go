package site

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// An outcome is the result of one shopper's requests.
type outcome struct {
	phase, kind string
	signal      bool
	took        time.Duration
	err         error

	degraded   bool
	impersonal bool // the feed was not personalized; a few users have viewed too few distinct items for that
	missed     bool // a search did not return the expected item
}

func (o outcome) unserved() bool { return errors.Is(o.err, errNoMember) }
func (o outcome) failed() bool   { return o.err != nil && !o.unserved() }

type outcomes []outcome

func (all outcomes) where(matches func(outcome) bool) (some outcomes) {
	for _, o := range all {
		if matches(o) {
			some = append(some, o)
		}
	}
	return some
}

func (all outcomes) ofPhase(phase string) outcomes {
	return all.where(func(o outcome) bool { return o.phase == phase })
}

func (all outcomes) ofKind(kind string) outcomes {
	return all.where(func(o outcome) bool { return o.kind == kind && !o.unserved() })
}

// milliseconds returns a quantile of the latencies.
func (all outcomes) milliseconds(quantile float64) string {
	if len(all) == 0 {
		return ""
	}

	var times []time.Duration
	for _, o := range all {
		times = append(times, o.took)
	}
	slices.Sort(times)
	return fmt.Sprintf("%.1f", times[int(quantile*float64(len(times)-1))].Seconds()*1000)
}

func (all outcomes) misses() string {
	return fmt.Sprintf("%d of %d", len(all.where(func(o outcome) bool { return o.missed })), len(all))
}

// tally collects the large run's outcomes by phase.
type tally struct {
	mu       sync.Mutex
	phases   []phase
	outcomes outcomes
}

type phase struct {
	name         string
	began, ended time.Time
}

func (t *tally) begin(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if len(t.phases) > 0 {
		t.phases[len(t.phases)-1].ended = now
	}
	t.phases = append(t.phases, phase{name: name, began: now})
}

// phase returns the name of the current phase.
func (t *tally) phase() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.phases[len(t.phases)-1].name
}

func (t *tally) add(o outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outcomes = append(t.outcomes, o)
}

// table builds a Markdown table for the performance documentation.
type table struct{ strings.Builder }

func newTable(columns ...any) *table {
	t := &table{}
	t.row(columns...)
	t.WriteString("|---|" + strings.Repeat("--:|", len(columns)-1) + "\n")
	return t
}

func (t *table) row(cells ...any) {
	for _, cell := range cells {
		fmt.Fprintf(&t.Builder, "| %v ", cell)
	}
	t.WriteString("|\n")
}

// report prints the measurements, and fails the run if any read failed or a member exceeded its memory limit.
// It writes to standard output, because benchmarks truncate the test log.
//
// REQUIRES: the traffic has stopped.
func (l *large) report() {
	l.tally.begin("report")
	fmt.Printf("\n%d items and users, %d members with %d MiB each\n\n", l.shop.Items, len(l.members), l.plan.Memory)
	fmt.Printf("%s\n%s\n%s\n", l.tally.byPhase(), l.tally.byKind(), l.reportProcesses())

	const shown = 10
	failedReads := l.tally.outcomes.where(func(o outcome) bool { return o.failed() && !o.signal })
	failedSignals := l.tally.outcomes.where(func(o outcome) bool { return o.failed() && o.signal })
	for _, failed := range []outcomes{failedReads, failedSignals} {
		for _, o := range failed[:min(len(failed), shown)] {
			fmt.Printf("%s, %s, after %s: %v\n", o.phase, o.kind, o.took.Round(time.Millisecond), o.err)
		}
	}
	if len(failedReads) > 0 {
		l.t.Errorf("%d reads have failed", len(failedReads))
	}
}

func (t *tally) byPhase() *table {
	out := newTable("phase", "seconds", "reads", "failed", "while no member was ready", "degraded", "not personal",
		"missed unchanged items", "missed repriced items", "99 % of reads, ms", "signals", "failed")
	for _, p := range t.phases {
		all := t.outcomes.ofPhase(p.name)
		if len(all) == 0 {
			continue
		}

		reads := all.where(func(o outcome) bool { return !o.signal })
		signals := all.where(func(o outcome) bool { return o.signal && !o.unserved() })
		out.row(p.name, int(p.ended.Sub(p.began).Seconds()),
			len(reads), len(reads.where(outcome.failed)), len(reads.where(outcome.unserved)),
			len(reads.where(func(o outcome) bool { return o.degraded })),
			len(reads.where(func(o outcome) bool { return o.impersonal })),
			reads.ofKind(findUnchanged).misses(), reads.ofKind(findRepriced).misses(), reads.milliseconds(0.99),
			len(signals), len(signals.where(outcome.failed)))
	}
	return out
}

func (t *tally) byKind() *table {
	out := newTable("kind", "first after a start, ms", "requests", "failed", "degraded", "median, ms", "99 %, ms", "slowest, ms")
	for _, k := range slices.Concat(largeReads(), largeSignals()) {
		all := t.outcomes.ofKind(k.name)
		inTraffic := all.where(func(o outcome) bool { return o.phase != firstReads })
		out.row(k.name, all.ofPhase(firstReads).milliseconds(1),
			len(all), len(all.where(outcome.failed)), len(all.where(func(o outcome) bool { return o.degraded })),
			inTraffic.milliseconds(0.5), inTraffic.milliseconds(0.99), inTraffic.milliseconds(1))
	}
	return out
}

func (l *large) reportProcesses() *table {
	l.balancer.mu.Lock()
	defer l.balancer.mu.Unlock()

	out := newTable("member", "started in the phase", "ready after, s", "peak of memory, MiB")
	for _, life := range l.balancer.lives {
		out.row(life.member.name, life.phase, fmt.Sprintf("%.1f", life.untilReady.Seconds()), life.peakMiB)
		if life.peakMiB > l.plan.Memory {
			l.t.Errorf("%s has had %d MiB of memory, and the limit is %d", life.member.name, life.peakMiB, l.plan.Memory)
		}
	}
	return out
}
