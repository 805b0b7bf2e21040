package members

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestUpgrade_SaysWhatWaitsAndWhetherItCanBeFinalized(t *testing.T) {
	t.Parallel()
	const old, newer, holding = "base", "base notes", "base notes hold"
	waits := &api.Upgrade{Active: []string{"base"}, Waiting: []string{"notes"}}
	done := &api.Upgrade{Active: []string{"base", "notes"}}
	for _, tc := range []struct {
		name     string
		upgrade  *api.Upgrade
		a, b     string // their capabilities
		silent   bool   // b does not respond
		noLeader bool
		override []string
		state    string
		note     string
		failed   string // the first check that fails
	}{
		{name: "before", a: old, b: old, state: "unknown", note: "up to 0.2.0", failed: "upgraded"},
		{name: "halfway", upgrade: waits, a: newer, b: old, state: "rolling", note: "you cannot downgrade once", failed: "upgraded"},
		{name: "halfway and held", upgrade: waits, a: holding, b: old, state: "rolling", note: "on the previous version: b", failed: "upgraded"},
		{name: "held by one", upgrade: waits, a: newer, b: holding, state: "held", note: "can still return"},
		{name: "held by a silent member", upgrade: waits, a: newer, b: holding, silent: true, state: "held", note: "waiting: notes", failed: "responding"},
		{name: "overridden", upgrade: waits, a: newer, b: holding, silent: true, override: []string{"responding"}, state: "held"},
		{name: "a silent old member", upgrade: waits, a: holding, b: old, silent: true, override: []string{"responding"}, state: "rolling", failed: "upgraded"},
		{name: "without a leader", upgrade: waits, a: holding, b: holding, silent: true, noLeader: true, override: []string{"responding"}, state: "held", failed: "leader"},
		{name: "not held", upgrade: waits, a: newer, b: newer, state: "activating", note: "about to finalize"},
		{name: "after", upgrade: done, a: holding, b: holding, silent: true, state: "finalized", note: "members cannot downgrade"},
		{name: "returned too late", upgrade: done, a: holding, b: old, state: "finalized", note: "on b can no longer run"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := api.Status{Regions: []api.Region{
				{ID: "1", Name: "a", Reachable: true, Capabilities: strings.Fields(tc.a)},
				{ID: "2", Name: "b", Reachable: !tc.silent},
			}}
			// The roster is behind the members that respond.
			roster := []api.Member{{ID: "1", Capabilities: []string{old}}, {ID: "2", Capabilities: strings.Fields(tc.b)}}
			if !tc.silent {
				s.Regions[1].Capabilities, roster[1].Capabilities = roster[1].Capabilities, nil
			}
			if !tc.noLeader {
				s.Leader = new("a")
			}
			var best api.LocalStatus
			if tc.upgrade != nil {
				best = api.LocalStatus{Upgrade: tc.upgrade, Roster: &api.Roster{Members: roster}}
				s.Regions = append(s.Regions, api.Region{ID: "3", Name: "removed"})
			}
			a := upgradeOf(s, best)
			if notes := strings.Join(a.notes(), "\n"); a.State != tc.state || !strings.Contains(notes, tc.note) {
				t.Errorf("the state is %s, with the notes %q; want %s and %q", a.State, notes, tc.state, tc.note)
			}
			checks, failed := finalizeChecks(a, tc.override), ""
			if i := slices.IndexFunc(checks, func(c api.Check) bool { return !c.OK }); i >= 0 {
				failed = checks[i].Code
			}
			if failed != tc.failed {
				t.Errorf("the checks are %+v; want the first that fails to be %q", checks, tc.failed)
			}
		})
	}
}
