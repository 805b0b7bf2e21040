//go:build soak

package site

import (
	"flag"
	"testing"
	"time"
)

var (
	source  = flag.String("source", "../..", "the source tree of the programs")
	days    = flag.Int("days", 30, "the age that the old site reaches")
	signals = flag.Int("signals", 17_000_000, "the signals of the busy site")

	items   = flag.Int("items", 3_000_000, "the items of the large site, which has as many users")
	members = flag.Int("members", 3, "the members of the large site: 1 or 3")
	memory  = flag.Int("memory", chartMemory, "the MiB of each container of the large site")
	data    = flag.String("data", "", "the data directory of a stopped member n1 with the large site's items; it is generated if it does not exist")
	calm    = flag.Duration("calm", 30*time.Second, "how long the large site is measured before and after each of its chores")
)

// The old site keeps the calendar, and shrinks the data and the rate.
func TestSoak_Old(t *testing.T) {
	Run(t, Plan{
		Source: *source, Days: *days, Ages: true,
		Items: 200, Users: 20, DeletedUsers: 2,
		Signals: 200, Batch: 2, Clients: 4,
	})
}

// The busy site keeps the counts of one day at 200 signals a second, and shrinks the time and the data. No idempotency key expires.
func TestSoak_Busy(t *testing.T) {
	Run(t, Plan{
		Source: *source, Days: MinDays,
		Items: 5000, Users: 20_000, DeletedUsers: 100 / MinDays,
		Signals: *signals / MinDays, Batch: 200, Clients: 4,
	})
}

// The large site keeps the data, and shrinks the time to minutes.
func BenchmarkLarge(b *testing.B) {
	RunLarge(b, LargePlan{Source: *source, Items: *items, Members: *members, Memory: *memory, Data: *data, Calm: *calm})
}

// This test keeps the benchmark working.
func TestSoak_LargeWithFewItems(t *testing.T) {
	RunLarge(t, LargePlan{Source: *source, Items: 10_000, Members: 3, Calm: 2 * time.Second})
}
