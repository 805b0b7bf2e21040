package ops

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// cutsText writes cuts as "holder direction peer", a delay behind it, sorted.
func cutsText(cuts []cut) string {
	var lines []string
	for _, c := range cuts {
		line := fmt.Sprintf("%s %s %s", c.holder, c.direction, c.peer)
		if c.delay > 0 {
			line += " " + c.delay.String()
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, ", ")
}

func TestPlanCuts(t *testing.T) {
	roster := []string{"a", "b", "c", "d", "e"}
	for _, tc := range []struct {
		name string
		req  api.PartitionRequest
		want string
	}{
		{"one is isolated, and applies the fault alone", api.PartitionRequest{Members: []string{"c"}},
			"c both a, c both b, c both d, c both e"},
		{"two are isolated, not from each other", api.PartitionRequest{Members: []string{"a", "e"}},
			"a both b, a both c, a both d, e both b, e both c, e both d"},
		{"one cannot send", api.PartitionRequest{Members: []string{"c"}, Direction: api.DirectionOut},
			"c out a, c out b, c out d, c out e"},
		{"one cannot receive", api.PartitionRequest{Members: []string{"c"}, Direction: api.DirectionIn},
			"c in a, c in b, c in d, c in e"},
		{"two sides, by all", api.PartitionRequest{Split: [][]string{{"a", "b"}, {"c", "d"}}},
			"a both c, a both d, b both c, b both d, c both a, c both b, d both a, d both b"},
		{"three sides", api.PartitionRequest{Split: [][]string{{"a"}, {"b"}, {"c"}}},
			"a both b, a both c, b both a, b both c, c both a, c both b"},
		{"the first side cannot send", api.PartitionRequest{Split: [][]string{{"a"}, {"b"}, {"c"}}, Direction: api.DirectionOut},
			"a out b, a out c"},
		{"one is slow, and to one", api.PartitionRequest{Split: [][]string{{"a"}, {"b"}}, DelayMS: 20},
			"a out b 20ms, b out a 20ms"},
		{"what one sends is slow", api.PartitionRequest{Members: []string{"a", "b", "c"}, DelayMS: 20, Direction: api.DirectionOut},
			"a out d 20ms, a out e 20ms, b out d 20ms, b out e 20ms, c out d 20ms, c out e 20ms"},
		{"what one is sent is slow", api.PartitionRequest{Members: []string{"a", "b", "c", "d"}, DelayMS: 20, Direction: api.DirectionIn},
			"e out a 20ms, e out b 20ms, e out c 20ms, e out d 20ms"},
	} {
		cuts, err := planCuts(roster, tc.req)
		if got := cutsText(cuts); err != nil || got != tc.want {
			t.Errorf("%s: %s, %v, want %s", tc.name, got, err, tc.want)
		}
	}
	if _, err := planCuts(roster, api.PartitionRequest{Split: [][]string{{"a"}, {"x"}}}); err == nil || err.Error() != `there is no member "x"` {
		t.Errorf("an unknown member: %v", err)
	}
	_, err := planCuts(roster, api.PartitionRequest{Members: roster})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != api.CodeBadRequest || p.Field != "members" {
		t.Errorf("all members are isolated: %v", err)
	}
}

func TestQuorumCheck(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "learner"}
	for _, tc := range []struct {
		name string
		down string // these do not respond
		was  string // these keep another fault against a
		req  api.PartitionRequest
		best float64
		ok   bool // where the loss of the quorum is forbidden
	}{
		{"a minority is isolated", "", "", api.PartitionRequest{Members: []string{"a", "b"}}, 3, true},
		{"a majority is isolated", "", "", api.PartitionRequest{Members: []string{"a", "b", "c"}}, 3, true},
		{"three sides", "", "", api.PartitionRequest{Split: [][]string{{"a", "b"}, {"c", "d"}, {"e", "learner"}}}, 2, false},
		{"who is on no side reaches all", "", "", api.PartitionRequest{Split: [][]string{{"a", "b"}, {"c", "d"}}}, 5, true},
		{"a delay cuts no member off", "", "", api.PartitionRequest{Split: [][]string{{"a", "b"}, {"c", "d"}, {"e"}}, DelayMS: 1}, 5, true},
		{"one is down, another is isolated", "e", "", api.PartitionRequest{Members: []string{"b"}}, 3, true},
		{"one is down, two are isolated", "e", "", api.PartitionRequest{Members: []string{"a", "b"}}, 2, false},
		{"the one that is down is isolated", "e", "", api.PartitionRequest{Members: []string{"e"}}, 4, true},
		{"all others are down", "b c d e", "", api.PartitionRequest{Members: []string{"learner"}}, 1, false},
		{"one is isolated beside another fault", "", "b c", api.PartitionRequest{Members: []string{"d"}}, 4, true},
		{"two are isolated beside another fault", "", "b c", api.PartitionRequest{Members: []string{"d", "e"}}, 2, false},
	} {
		cuts, err := planCuts(names, tc.req)
		if err != nil {
			t.Fatal(err)
		}
		p := forecast.Picture{Leader: "a"}
		for _, name := range names {
			m := forecast.Sound(name, name != "learner")
			if strings.Contains(tc.down, name) {
				m = forecast.Member{Name: name, Voter: true}
			}
			if strings.Contains(tc.was, name) {
				p.Links = append(p.Links, forecast.Cut([][]string{{name}, {"a"}}, false)...)
			}
			p.Members = append(p.Members, m)
		}

		r := forecast.Of(p, forecast.Change{Links: linksOf(cuts)})
		if c := quorumCheck(r, true); *c.Measured != tc.best || *c.Threshold != 3 || c.OK != tc.ok || !c.Overridable {
			t.Errorf("%s: %+v, %v voters, want %v, ok %t", tc.name, c, *c.Measured, tc.best, tc.ok)
		}
		if c := quorumCheck(r, false); !c.OK {
			t.Errorf("%s: refused where the loss of the quorum is allowed", tc.name)
		}
	}
}

func TestShardsCheck(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e"}
	for _, tc := range []struct {
		isolated string
		onB      string // a and b hold the only shard
		ok       bool
	}{
		{"a c", api.CopyReady, true},
		{"a b", api.CopyReady, false},
		{"a b c", api.CopyReady, true},
		{"a", api.CopyFetching, false},
	} {
		cuts, err := planCuts(names, api.PartitionRequest{Members: strings.Fields(tc.isolated)})
		if err != nil {
			t.Fatal(err)
		}
		s := api.Status{Leader: new("a")}
		s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "a", State: api.CopyReady}, {Member: "b", State: tc.onB}}}}
		for _, name := range names {
			s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, Reachable: true, Takes: &api.Takes{Part: true, Entries: true}})
		}

		r := forecast.Of(forecast.PictureOf(s), forecast.Change{Links: linksOf(cuts)})
		if c := shardsCheck(r, true)[0]; c.OK != tc.ok || !shardsCheck(r, false)[0].OK {
			t.Errorf("%s isolated: %+v, want ok %t", tc.isolated, c, tc.ok)
		}
	}
}

func TestPartitionChecks_NameTheDrainsThatTheyCount(t *testing.T) {
	names := []string{"a", "b", "c"}
	s := api.Status{Leader: new("a"), Drains: []api.Drain{{Member: "b", By: "ann"}}}
	s.Shards = []api.Shard{{Shard: 1, Copies: []api.ShardCopy{{Member: "b", State: api.CopyReady}}}}
	for _, name := range names {
		s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter, Reachable: true, Takes: &api.Takes{Part: true, Entries: true}})
	}
	cuts, err := planCuts(names, api.PartitionRequest{Members: []string{"c"}})
	if err != nil {
		t.Fatal(err)
	}

	r := forecast.Of(forecast.PictureOf(s), forecast.Change{Links: linksOf(cuts)})
	for _, c := range append(shardsCheck(r, true), quorumCheck(r, true)) {
		if c.OK || !strings.Contains(c.Detail, "b is drained by ann") {
			t.Errorf("%s: ok is %t, with %q; want a failure that names the drain", c.Code, c.OK, c.Detail)
		}
	}
}
