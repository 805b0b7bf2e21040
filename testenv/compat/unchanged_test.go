//go:build soak

package compat

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"testing"
)

// maxWorkRatio is how many times a release's work an unchanged request may cost.
const maxWorkRatio = 1.5

// After an upgrade, typical requests find the same items and cost at most maxWorkRatio times as much.
//
// The upgrade is finalized, because capabilities enable new behaviour. Both versions use the same data directory, because
// personalized feeds depend on the cluster's salt.
func TestSoak_UnchangedRequestsKeepResultsAndWork(t *testing.T) {
	t.Parallel()
	released := releasedBuild(t, Latest)
	tree := treeBuild(t)
	if *countStatements {
		released.daemon = instrumentedDaemon(t, Source(t, Latest))
		tree.daemon = instrumentedDaemon(t, root)
	}

	m := newMeteredSide(t, released)
	m.loadWorkloadData()

	// The upgrade restarts the member, so the release must also read from disk instead of from recent writes.
	m.awaitWorkloadIndexes()
	m.upgrade(released)
	before := m.observeWorkloads()

	m.upgrade(tree)
	after := m.observeWorkloads()

	c := comparison{t: t, needed: map[*permitted]bool{}}
	for _, w := range workloads() {
		c.compareResults(w, before[w.name], after[w.name])
		c.compareWork(w, before[w.name], after[w.name])
	}
	c.reportStaleRows()
}

// observation is the behaviour of one version under one workload.
type observation struct {
	results []outcome // for each request, if the workload compares them
	work    map[unit]float64
}

func (m meteredSide) awaitWorkloadIndexes() {
	m.awaitIndex("manual")
	m.awaitIndex("shop")
}

func (m meteredSide) observeWorkloads() map[trait]observation {
	m.awaitWorkloadIndexes()

	observations := map[trait]observation{}
	for _, w := range workloads() {
		observations[w.name] = m.observe(w)
	}
	return observations
}

func (m meteredSide) observe(w workload) (o observation) {
	if w.comparesResults {
		for _, request := range w.requests {
			o.results = append(o.results, m.allResults(request))
		}
	}

	// Small workloads are repeated, so that reading the metrics is a negligible part of the work.
	const requestsPerRound = 200
	o.work = m.workOf(func() {
		for i := range requestsPerRound {
			m.mustRequest(http.MethodGet, w.requests[i%len(w.requests)]+"&fields=title", nil)
		}
	})
	for u := range o.work {
		o.work[u] /= requestsPerRound
	}
	return o
}

func (m meteredSide) allResults(request string) outcome {
	target, err := url.Parse(request + "&fields=&limit=1000")
	if err != nil {
		m.t.Fatal(err)
	}

	l := listing{route: target.Path, query: target.Query()}
	result := l.read(m.side)
	if result.Refusal != "" {
		m.t.Fatalf("GET %s: %s", request, result)
	}
	return result
}

// comparison checks the observations of this tree against those of the last release.
type comparison struct {
	t      *testing.T
	needed map[*permitted]bool
}

func (c comparison) compareResults(w workload, before, after observation) {
	hasMatches := func(o outcome) bool { return len(o.Matches) > 0 }
	if w.comparesResults && !slices.ContainsFunc(before.results, hasMatches) {
		c.t.Errorf("%s: the release finds nothing, so the comparison is meaningless", w.name)
	}

	for i, want := range before.results {
		if d := compareOutcomes(want, after.results[i]); d != nil {
			d.request = w.requests[i]
			c.report(w, *d)
		}
	}
}

func (c comparison) compareWork(w workload, before, after observation) {
	for _, u := range slices.Sorted(maps.Keys(before.work)) {
		if before.work[u] <= 0 || after.work[u] <= 0 {
			c.t.Fatalf("%s: no %s were counted", w.name, u)
		}

		ratio := after.work[u] / before.work[u]
		text := fmt.Sprintf("%.2f times the %s: %.0f per request, was %.0f", ratio, u, after.work[u], before.work[u])
		if ratio > maxWorkRatio {
			c.report(w, difference{kind: moreWork, text: text, unit: u, ratio: ratio})
		} else {
			c.t.Logf("%s: %s", w.name, text)
		}
	}
}

// report fails the test unless the difference is permitted.
func (c comparison) report(w workload, d difference) {
	subject := string(w.name)
	if d.request != "" {
		subject = d.request
	}

	row := permission([]trait{w.name}, d)
	if row == nil {
		c.t.Errorf("%s: %s", subject, d.text)
		return
	}

	c.needed[row] = true
	c.t.Logf("%s: %s (permitted: %s)", subject, d.text, row.what)
}

// reportStaleRows fails for each permitted difference that did not occur, because its row would hide a regression.
func (c comparison) reportStaleRows() {
	for _, row := range permittedDifferences {
		_, limitsStatements := row.maxRatios[executedStatements]
		isFullyMeasured := *countStatements || !limitsStatements
		if isWorkload(row.trait) && isFullyMeasured && !c.needed[row] {
			c.t.Errorf("this difference no longer occurs; remove its row: %s", row.what)
		}
	}
}

func isWorkload(name trait) bool {
	return slices.ContainsFunc(workloads(), func(w workload) bool { return w.name == name })
}
