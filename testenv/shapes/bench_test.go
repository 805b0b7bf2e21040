//go:build soak

package shapes

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"text/tabwriter"
	"time"
)

var rounds = flag.Int("rounds", 3, "how many times the benchmark runs each build; the builds take turns")

// comparison has the reports of two runs in each round.
type comparison struct{ ours, theirs []Report }

// ratio returns the median of the ratios of an operation's processor time, and their range.
func (c comparison) ratio(operation string) string {
	var ratios []float64
	for i := range c.ours {
		if theirs, ok := c.theirs[i].Work[operation]; ok {
			ratios = append(ratios, float64(c.ours[i].Work[operation].Processor)/float64(theirs.Processor))
		}
	}
	if len(ratios) == 0 {
		return "-"
	}
	slices.Sort(ratios)
	return fmt.Sprintf("%.2f [%.2f-%.2f]", ratios[len(ratios)/2], ratios[0], ratios[len(ratios)-1])
}

// BenchmarkShapes prints the processor time of each operation on each shape, and how it compares with the releases and with a tenth of
// the size. The release with all columns only gets the small size, because it runs out of memory with the large one.
func BenchmarkShapes(b *testing.B) {
	current, cheapest, previous := thisVersion(b), release(b, withoutColumns), release(b, withAllColumns)
	for _, s := range All {
		b.Run(s.Name, func(b *testing.B) {
			large := Plan{Shape: s, Items: cmp.Or(*items, 200), Size: s.Largest}
			small := large
			small.Size /= 10

			// Only this version and the previous release convert, so the time of a write stands in for that of the other release.
			withUpgrade := func(build Build, p Plan) Report {
				report := Run(b, build, p)
				report.Operations = append(report.Operations, "convert")
				report.Work["convert"] = report.Work["write"]
				if build.Name != cheapest.Name {
					report.Work["convert"] = Upgrade(b, cheapest, build, p)
				}
				return report
			}

			var oursSmall, oursLarge, cheapestSmall, cheapestLarge, previousSmall []Report
			for range *rounds {
				oursSmall = append(oursSmall, withUpgrade(current, small))
				cheapestSmall = append(cheapestSmall, withUpgrade(cheapest, small))
				previousSmall = append(previousSmall, withUpgrade(previous, small))
				oursLarge = append(oursLarge, withUpgrade(current, large))
				cheapestLarge = append(cheapestLarge, withUpgrade(cheapest, large))
			}

			out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
			row := func(cells ...any) {
				_, _ = fmt.Fprintf(out, "%v\t%v\t%v\t%v\t%v\t%v\t%v\t%v\n", cells...) // Flush returns the error.
			}
			row(s.Name, "small", "÷ "+cheapest.Name, "÷ "+previous.Name, "large", "÷ "+cheapest.Name, "÷ small", "peak MiB")
			for _, operation := range oursSmall[0].Operations {
				row(operation,
					oursSmall[0].Work[operation].Processor.Round(time.Millisecond),
					comparison{oursSmall, cheapestSmall}.ratio(operation),
					comparison{oursSmall, previousSmall}.ratio(operation),
					oursLarge[0].Work[operation].Processor.Round(time.Millisecond),
					comparison{oursLarge, cheapestLarge}.ratio(operation),
					comparison{oursLarge, oursSmall}.ratio(operation),
					int(oursLarge[0].Work[operation].Peak/mib))
			}
			if err := out.Flush(); err != nil {
				b.Fatal(err)
			}
		})
	}
}
