//go:build soak && linux

package jobs

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"text/tabwriter"

	"github.com/tidaldb/tidal/testenv"
)

var largeItems = flag.Int("items", 20_000, "the number of items in the larger run")

// BenchmarkJobs prints a table for each input. It has each job's CPU time and the member's peak memory in the larger run, the
// growth in CPU time from the smaller run, and the ratio to a floor. That floor is decoding the input's files for a bulk job, GET
// /healthz for any other request, and tidalctl --version for any other command.
func BenchmarkJobs(b *testing.B) {
	// Build each program only once.
	b.Setenv("TIDALD", testenv.Tidald(b))
	b.Setenv("TIDALCTL", testenv.Tidalctl(b))

	for _, in := range inputs {
		b.Run(in.name, func(b *testing.B) {
			for b.Loop() {
				small := runAll(b, in, *largeItems/10)
				large := runAll(b, in, *largeItems)
				if err := printTable(in, small, large); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// printTable writes to standard output, because the log of a benchmark is cut off after ten lines.
func printTable(in input, small, large []cost) error {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(table, "\n%s\tCPU ms\tpeak MiB\tgrowth\t÷ floor\n", in.name) // Flush reports any error.
	for i, j := range jobs {
		cpu := large[i].cpu.Seconds()
		growth := cpu / small[i].cpu.Seconds()
		_, _ = fmt.Fprintf(table, "%s\t%.2f\t%d\t%.1f\t%.1f\n", j.name, 1000*cpu, large[i].peak>>20, growth, cpu/large[i].floor.Seconds())
	}
	return table.Flush()
}
