//go:build soak

package site

import (
	"flag"
	"testing"
)

var (
	source  = flag.String("source", "../..", "the source tree of the programs")
	days    = flag.Int("days", 30, "the age that the old site reaches")
	signals = flag.Int("signals", 17_000_000, "the signals of the busy site")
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
