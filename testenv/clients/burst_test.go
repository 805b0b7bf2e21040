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
			cpuSeconds := func(concurrency string) float64 {
				output := run(b, in.project, nil, command[0], command[1], endpoint, concurrency)
				seconds, err := strconv.ParseFloat(strings.TrimSpace(output), 64)
				must(b, err)
				return seconds
			}

			var ratios []float64
			for b.Loop() {
				ratios = append(ratios, cpuSeconds("1000")/cpuSeconds("10"))
			}

			slices.Sort(ratios)
			b.ReportMetric(ratios[0], "min-ratio")
			b.ReportMetric(ratios[len(ratios)/2], "median-ratio")
			b.ReportMetric(ratios[len(ratios)-1], "max-ratio")
		})
	}
}
