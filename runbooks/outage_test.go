package runbooks

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRun_RecordsTheOutagesOfAProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, _ := runShop(t.Context(), t, parsed(t, "probes: [{run: ping, may_fail_for: 5s}]\nsteps: [{hold: 500ms}, {run: down, hold: 2s}, {run: up, hold: 2s}]"))
		want := Outage{From: got.StartedAt.Add(time.Second), To: got.StartedAt.Add(3 * time.Second), Why: "connection refused"}
		if outages := got.Probes[0].Outages; len(outages) != 1 || outages[0] != want {
			t.Errorf("the outages are %v, want %v", outages, want)
		}
	})
}

func TestWithOutage_IsBoundedAndKeepsBothEnds(t *testing.T) {
	var all []Outage
	for i := range int64(1000) {
		all = withOutage(all, Outage{From: time.Unix(2*i, 0), To: time.Unix(2*i+1, 0)})
	}
	if last := all[len(all)-1]; len(all) != MaxIntervals || all[0].From.Unix() != 0 || last.To.Unix() != 1999 {
		t.Errorf("there are %d outages, from %v to %v", len(all), all[0], last)
	}
}
