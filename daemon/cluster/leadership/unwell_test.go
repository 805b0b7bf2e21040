package leadership

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestDecision_OfALeaderThatIsNotWell(t *testing.T) {
	t.Parallel()
	slow := func(d *decision) {
		d.health.progress = api.MemberProgress{Condition: api.ConditionSlow, Stage: api.StageSync, Sync: api.Timing{UsualMS: 800}}
		d.health.progress.InTime, d.health.lasted = true, slowFor
	}
	stuckAt := func(stage string) func(*decision) {
		return func(d *decision) {
			waits := api.Timing{WaitingMS: 6000}
			d.health.progress = api.MemberProgress{Condition: api.ConditionStuck, Stage: stage, Forward: waits, Apply: waits}
			d.health.lasted = stuckFor
		}
	}
	stuck := stuckAt(api.StageApply)
	hangs := func(d *decision) { d.unsynced = 3 * time.Second }
	wrongClock := func(d *decision) { d.clockWrong = true }

	briefly := func(d *decision) { d.health.lasted -= time.Millisecond }
	late := func(d *decision) { d.health.progress.InTime, d.health.lasted = false, lateFor }
	overItsLinks := func(d *decision) { d.health.progress.Stage = api.StageReplicate }
	returned := func(d *decision) { d.health.returned = true }
	turnedOff := func(d *decision) { d.health.staysWhenSlow = true }
	tried := func(d *decision) { d.health.tried = true }
	handedOver := func(agoMS ...int64) func(*decision) { return func(d *decision) { d.health.transfersAgoMS = agoMS } }
	dead := func(d *decision) { d.voters[0].active = false }
	firstRecovers := func(d *decision) { d.voters[0].recovering = true }
	allRecover := func(d *decision) { d.voters[0].recovering, d.voters[1].recovering = true, true }
	allWait := func(d *decision) { d.voters[0].worstMS, d.voters[1].worstMS = 3500, 3500 }

	type changes = []func(*decision)
	for name, c := range map[string]struct {
		changes   changes
		to        ident.MemberID
		stepsDown bool
	}{
		"well":                                  {nil, 0, false},
		"slow":                                  {changes{slow}, 2, false},
		"slow for a moment":                     {changes{slow, briefly}, 0, false},
		"too slow to be in time":                {changes{slow, late}, 2, false},
		"too slow for a moment":                 {changes{slow, late, briefly}, 0, false},
		"too slow for a transfer to arrive":     {changes{slow, late, overItsLinks}, 2, true},
		"slow, and elected again":               {changes{slow, handedOver(9000), returned}, 2, false},
		"slow, and turned off":                  {changes{slow, turnedOff}, 0, false},
		"slow, and needed for the majority":     {changes{slow, dead}, 0, false},
		"slow, and one voter recovers":          {changes{slow, firstRecovers}, 3, false},
		"slow, and all voters recover":          {changes{slow, allRecover}, 0, false},
		"slow within the first pause":           {changes{slow, handedOver(29_000)}, 0, false},
		"slow after the first pause":            {changes{slow, handedOver(30_000)}, 2, false},
		"slow within the third pause":           {changes{slow, handedOver(900_000, 500_000, 119_000)}, 0, false},
		"slow, and the transfer has failed":     {changes{slow, handedOver(2000), tried}, 2, true},
		"stuck":                                 {changes{stuck}, 2, false},
		"stuck for a moment":                    {changes{stuck, briefly}, 0, false},
		"stuck, and turned off":                 {changes{stuck, turnedOff}, 2, false},
		"stuck within a pause":                  {changes{stuck, handedOver(1000)}, 2, false},
		"stuck in the network within a pause":   {changes{stuckAt(api.StageForward), handedOver(1000)}, 0, false},
		"stuck, and all voters recover":         {changes{stuck, allRecover}, 2, false},
		"stuck at an entry that all apply":      {changes{stuck, allWait}, 0, false},
		"stuck, and the transfer has failed":    {changes{stuck, tried}, 2, true},
		"stuck, and needed for the majority":    {changes{stuck, tried, dead}, 3, false},
		"a long sync":                           {changes{hangs}, 2, false},
		"long syncs everywhere":                 {changes{hangs, allWait}, 0, false},
		"a wrong clock, and all voters recover": {changes{wrongClock, allRecover}, 0, false},
	} {
		d := decision{patience: 2 * time.Second, durable: 90, commit: 100, voters: []candidate{
			{id: 2, match: 110, active: true, room: true, clock: true},
			{id: 3, match: 100, active: true, room: true, clock: true},
		}}
		for _, change := range c.changes {
			change(&d)
		}

		if to, stepsDown := d.target(), d.stepsDown(); to != c.to || stepsDown != c.stepsDown {
			t.Errorf("%s: to %s, steps down %t; want %s, %t", name, to, stepsDown, c.to, c.stepsDown)
		}
	}
}
