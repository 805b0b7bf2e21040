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

func TestDrain_ExtendsButNeverShortens(t *testing.T) {
	v := testView(3)
	v = v.apply(t, v.Drain(drainFor(2, "", time.Hour)))
	v.Now = v.Now.Add(time.Second)
	v = v.apply(t, v.Drain(drainFor(2, "", time.Minute)))

	want := drainFor(2, "", time.Hour)
	want.BootEpoch = 1
	want.Since = noon.UnixMilli()
	if !slices.Equal(v.Roster.Drains, []Drain{want}) {
		t.Errorf("the drains are %+v, want %+v", v.Roster.Drains, want)
	}
}

// A run that fails shortens its own drain. Members without ident.CapOwners accept only one drain for each member.
func TestRenew_NeverShortensAnotherOwnersDrain(t *testing.T) {
	for activated, want := range map[ident.Capabilities]int{ident.Required: 1, ident.Supported: 2} {
		v := testView(3)
		v.Activated = activated
		v = v.apply(t, v.Drain(drainFor(2, "run", 30*time.Second)))
		v = v.apply(t, v.Drain(drainFor(2, "", time.Hour)))

		failed := drainFor(2, "run", 5*time.Second)
		failed.BootEpoch = 1
		v = v.apply(t, v.Renew(failed))
		if decoded, err := DecodeRoster(v.Roster.Encode()); err != nil || len(decoded.Drains) != want {
			t.Errorf("%s: the drains are %+v, want %d; error: %v", activated, decoded.Drains, want, err)
		}

		v.Now = noon.Add(time.Minute)
		if ended := v.endDrains(); !ended.Empty() {
			v = v.apply(t, ended)
		}
		if left := v.Roster.Drains; len(left) != 1 || left[0].Holder != "" || left[0].Until != noon.Add(time.Hour).UnixMilli() {
			t.Errorf("%s: after a minute, the drains are %+v", activated, left)
		}
	}
}

// A lease whose record has given way to a longer drain must not end with that drain.
func TestRenew_RestoresADisplacedDrain(t *testing.T) {
	v := testView(3)
	v.Activated = ident.Required
	v = v.apply(t, v.Drain(drainFor(2, "run", 30*time.Second)))
	v = v.apply(t, v.Drain(drainFor(2, "", 31*time.Second)))

	renewal := drainFor(2, "run", 35*time.Second)
	renewal.BootEpoch = 1
	if got, _ := v.Renew(renewal).Roster.OwnDrain(renewal); got.Until != renewal.Until {
		t.Errorf("the drain ends at %d, want %d", got.Until, renewal.Until)
	}
}

// A renewal that arrives after the restart must not drain the new process.
func TestRenew_OnlyChangesTheHoldersOwnDrain(t *testing.T) {
	v := testView(3)
	v.Activated = ident.Supported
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

	if got, _ := v.Renew(renewal).Roster.OwnDrain(renewal); got.Until != renewal.Until {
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
	drains := v.Roster.Drains
	v = v.apply(t, v.Undrain(drains...))
	if version := v.Roster.Encode()[0]; version != rosterVersion || !v.Undrain(drains...).Empty() {
		t.Errorf("the roster has the encoding %d and the drains %+v", version, v.Roster.Drains)
	}
}
