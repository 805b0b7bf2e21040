package viewmodel

import (
	"slices"
	"testing"
	"time"
)

func TestDrill_RatesShowAPauseAndNothingWithoutClients(t *testing.T) {
	d := Drill{Acknowledged: []Tally{{time.Second, 0}, {2 * time.Second, 100}, {3 * time.Second, 100}, {3500 * time.Millisecond, 200}}}
	if got, want := d.Rates(5), []float64{unknown, 100, 0, 200, unknown}; !slices.Equal(got, want) {
		t.Errorf("rates %v, want %v", got, want)
	}
}
