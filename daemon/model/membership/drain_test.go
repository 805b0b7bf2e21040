package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

// drainFor returns a drain of a member that expires d after noon.
func drainFor(id ident.MemberID, holder string, d time.Duration) Drain {
	return Drain{Member: id, Holder: holder, By: "ann", Until: noon.Add(d).UnixMilli()}
}

func allPass(checks []Check) bool {
	return !slices.ContainsFunc(checks, func(c Check) bool { return !c.OK })
}

func TestDraining_RefusesOnlyWhatDoesHarmWithAnotherDrain(t *testing.T) {
	for name, c := range map[string]struct {
		voters int
		second Drain
		later  time.Duration
		passes bool
	}{
		"a second voter of three":           {3, drainFor(3, "", time.Minute), 0, false},
		"a second voter of five":            {5, drainFor(3, "", time.Minute), 0, true},
		"after the first drain has expired": {3, drainFor(3, "", time.Hour), time.Minute, true},
		"the same member, by its holder":    {3, drainFor(2, "first", time.Minute), 0, true},
		"the same member, by another run":   {5, drainFor(2, "second", time.Minute), 0, false},
		"the same member, without a holder": {3, drainFor(2, "", time.Minute), 0, true},
	} {
		v := testView(c.voters)
		v = v.apply(t, v.Drain(drainFor(2, "first", time.Minute)))
		v.Now = v.Now.Add(c.later)
		for _, m := range v.Roster.Members {
			v.seeAll(m.ID)
		}

		if checks := v.Draining(c.second); allPass(checks) != c.passes {
			t.Errorf("%s: the checks are %+v, want them to pass: %t", name, checks, c.passes)
		}
	}
}

func TestDrain_ExtendsButNeverShortensOrTakesOver(t *testing.T) {
	v := testView(3)
	v = v.apply(t, v.Drain(drainFor(2, "run", time.Hour)))
	v.Now = v.Now.Add(time.Second)
	v = v.apply(t, v.Drain(drainFor(2, "", time.Minute)))

	want := drainFor(2, "run", time.Hour)
	want.BootEpoch = 1
	want.Since = noon.UnixMilli()
	if !slices.Equal(v.Roster.Drains, []Drain{want}) {
		t.Errorf("the drains are %+v, want %+v", v.Roster.Drains, want)
	}
}

// A renewal that arrives after the restart must not drain the new process.
func TestRenew_OnlyChangesTheHoldersOwnDrain(t *testing.T) {
	v := testView(3)
	renewal := drainFor(2, "run", time.Second)
	renewal.BootEpoch = 1
	if !v.Renew(renewal).Empty() {
		t.Error("a renewal has created a drain")
	}

	v = v.apply(t, v.Drain(drainFor(2, "run", time.Minute)))
	for _, foreign := range []Drain{{Member: 2, Holder: "other", BootEpoch: 1}, {Member: 2, Holder: "run", BootEpoch: 2}} {
		if !v.Renew(foreign).Empty() {
			t.Errorf("%+v has renewed the drain", foreign)
		}
	}

	if got, _ := v.Renew(renewal).Roster.DrainOf(2); got.Until != renewal.Until {
		t.Errorf("the drain ends at %d, want %d", got.Until, renewal.Until)
	}
}

func TestDuty_EndsADrain(t *testing.T) {
	restart := func(v *View) { v.Roster.Members[1].BootEpoch++ }
	for name, c := range map[string]struct {
		events []func(*View)
		ends   bool
	}{
		"not while the member keeps running": {nil, false},
		"not while it is down":               {[]func(*View){down(2)}, false},
		"not if it fails after its restart":  {[]func(*View){restart, down(2)}, false},
		"not before it has caught up":        {[]func(*View){restart, func(v *View) { v.see(2, func(s *Seen) { s.Match = 10 }) }}, false},
		"once it is back":                    {[]func(*View){restart}, true},
		"when it expires":                    {[]func(*View){down(2), func(v *View) { v.Now = noon.Add(time.Minute) }}, true},
	} {
		v := testView(3)
		v = v.apply(t, v.Drain(drainFor(2, "", time.Minute)))
		for _, event := range c.events {
			event(&v)
		}

		if got := v.Duty().Does == "undrain"; got != c.ends {
			t.Errorf("%s: the drain ends: %t", name, got)
		}
	}
}

// Only a roster with drains needs the newer encoding.
func TestUndrain_RestoresTheEarlierEncoding(t *testing.T) {
	v := testView(3)
	v = v.apply(t, v.Drain(drainFor(2, "", time.Minute)))
	v = v.apply(t, v.Undrain(2))
	if version := v.Roster.Encode()[0]; version != rosterVersion || !v.Undrain(2).Empty() {
		t.Errorf("the roster has the encoding %d and the drains %+v", version, v.Roster.Drains)
	}
}
