//go:build soak

package cluster

import (
	"context"
	"slices"
	"testing"
	"time"
)

// BenchmarkCostOfFollowing compares the writes of 16 clients with and without tidalctl backup follow:
//
//	go test -tags soak -run none -bench CostOfFollowing -benchtime 1x ./testenv/cluster -figures
func BenchmarkCostOfFollowing(b *testing.B) {
	rounds, period := 1, 4*time.Second
	if *figures {
		rounds, period = 5, 12*time.Second
	}
	for range b.N {
		c, dir := Start(b, Binary(b), Options{}), b.TempDir()
		healthy(c)
		writes := func() float64 {
			ctx, cancel := context.WithTimeout(b.Context(), period)
			defer cancel()
			start := time.Now()
			return float64(len(c.writers(16, ctx.Done()))) / time.Since(start).Seconds()
		}
		// Each period with a follower is compared with those before and after it. It begins when the follower has caught up.
		var ratios []float64
		before := writes()
		for range rounds {
			stop := c.followLog(dir)
			c.coveredUntil(dir, time.Now())
			with := writes()
			stop()
			after := writes()
			b.Logf("%.0f writes a second with a follower, %.0f and %.0f without", with, before, after)
			ratios, before = append(ratios, 2*with/(before+after)), after
		}
		slices.Sort(ratios)
		b.Logf("writes have %.2f of their rate [%.2f-%.2f]; the goal is 0.95", ratios[rounds/2], ratios[0], ratios[rounds-1])
		b.ReportMetric(ratios[rounds/2], "of-without")
		c.Stop()
	}
}
