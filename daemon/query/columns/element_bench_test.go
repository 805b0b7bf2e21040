package columns

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// BenchmarkGroups reports the time of a group divided by that of its conditions, at a million products with one to five variants. A new
// filter has other bounds in each round, and a repeated one is decided by cached results.
func BenchmarkGroups(b *testing.B) {
	const products, batch = 1_000_000, 2000
	rng := rand.New(rand.NewPCG(1, 0))
	g := newGroup(b, 0)
	g.number()
	for first := 0; first < products; first += batch {
		records := make([]command.Record, batch)
		for i := range records {
			attrs := fmt.Appendf(nil, `{"price":%d,"rating":%d,"variants":[`, rng.IntN(500), rng.IntN(10))
			for size := rng.IntN(5); size < 5; size++ {
				attrs = fmt.Appendf(attrs, `{"size":%d,"stock":%d},`, size, max(rng.IntN(30)-10, 0))
			}
			attrs[len(attrs)-1] = ']'
			records[i] = command.Item{Collection: "default", ID: fmt.Sprint(first + i), Attrs: append(attrs, '}')}
		}
		g.write(records...)
	}

	view := g.view()
	round := 0
	measure := func(format string) float64 {
		f, err := filter.Parse(fmt.Sprintf(format, round))
		check(b, err)
		start, c := time.Now(), g.columns(view)
		items := c.Exists()
		for _, condition := range f {
			c.Keep(condition, items)
		}
		return time.Since(start).Seconds()
	}

	for name, pair := range map[string][2]string{
		"element": {"variants{size:3..3.%05[1]d1, stock>0.%05[1]d}", "variants.size:3..3.%05[1]d1, variants.stock>0.%05[1]d"},
		"either":  {"price<50.%05[1]d OR rating>7.%05[1]d", "price<50.%05[1]d, rating>7.%05[1]d"},
	} {
		for kind, step := range map[string]int{"new": 1, "repeated": 0} {
			b.Run(name+"/"+kind, func(b *testing.B) {
				measure(pair[0])
				measure(pair[1])
				var ratios []float64
				for b.Loop() {
					round += step
					grouped := measure(pair[0])
					round += step // Alternatives share their cached results with plain conditions.
					ratios = append(ratios, grouped/measure(pair[1]))
				}
				slices.Sort(ratios)
				b.ReportMetric(ratios[len(ratios)/10], "ratio-p10")
				b.ReportMetric(ratios[len(ratios)/2], "ratio")
				b.ReportMetric(ratios[len(ratios)*9/10], "ratio-p90")
			})
		}
	}
}
