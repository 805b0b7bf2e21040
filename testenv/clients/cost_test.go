//go:build soak && linux

package clients

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// BenchmarkBurst reports the client's CPU time for 1,000 concurrent reads, divided by its CPU time for the same reads
// ten at a time.
func BenchmarkBurst(b *testing.B) {
	in := install(b)
	endpoint := siteOf(cluster.Start(b, testenv.Tidald(b), cluster.Options{Nodes: 1})).endpoints[0]

	for name, command := range map[string][]string{"asyncio": {in.python, "burst.py"}, "typescript": {"node", "burst.ts"}} {
		b.Run(name, func(b *testing.B) {
			compareCPU(b, in, append(command, endpoint), "1000", "10")
		})
	}
}

// BenchmarkPythonSearch reports the CPU time of a search with the Python client and with plain httpx, on which it is built,
// each divided by that of http.client and json.
func BenchmarkPythonSearch(b *testing.B) {
	in := install(b)
	endpoint := siteOf(cluster.Start(b, testenv.Tidald(b), cluster.Options{Nodes: 1})).endpoints[0]

	for _, library := range []string{"tidaldb", "httpx"} {
		b.Run(library, func(b *testing.B) {
			compareCPU(b, in, []string{in.python, "search.py", endpoint}, library, "http.client")
		})
	}
}

// compareCPU runs command, which prints its CPU seconds, with each of two last arguments, and reports the ratio.
func compareCPU(b *testing.B, in installation, command []string, measured, baseline string) {
	cpuSeconds := func(last string) float64 {
		output := run(b, in.project, nil, slices.Concat(command, []string{last})...)
		seconds, err := strconv.ParseFloat(strings.TrimSpace(output), 64)
		must(b, err)
		return seconds
	}

	var ratios []float64
	for b.Loop() {
		ratios = append(ratios, cpuSeconds(measured)/cpuSeconds(baseline))
	}

	slices.Sort(ratios)
	b.ReportMetric(ratios[0], "min-ratio")
	b.ReportMetric(ratios[len(ratios)/2], "median-ratio")
	b.ReportMetric(ratios[len(ratios)-1], "max-ratio")
}
