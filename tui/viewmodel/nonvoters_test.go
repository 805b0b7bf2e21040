package viewmodel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func TestBuild_NonVotersInEventsAndLinks(t *testing.T) {
	const edge = `{"name":"eu-west","role":"non_voter"}`
	s := scenes.WithNonVoters(1)
	got := watch([]viewmodel.Sample{{At: s.At, Status: &s, Events: []api.Event{
		reported(0, "us-east", "member_added", edge), reported(1, "us-east", "member_demoted", `{"name":"sa-east"}`),
		reported(2, "us-east", "peer_lost", edge), reported(3, "us-west", "peer_lost", edge),
	}}}, 0, viewmodel.Choices{})
	var lines []string
	for _, e := range got.Events {
		lines = append(lines, fmt.Sprint(e.Severity, " ", e.Member, " ", e.Text))
	}
	if want := []string{"1 eu-west lost contact with us-east and us-west", "0 sa-east became a non-voter", "0 eu-west was added as a non-voter"}; !slices.Equal(lines, want) {
		t.Errorf("the events are %q, want %q", lines, want)
	}
	if m := got.Members[3]; m.Name != "eu-west" || m.Link != "36ms" {
		t.Errorf("the link of %s is %q, want the round trip from eu-west to the leader", m.Name, m.Link)
	}
}

// Without a leader no member counts as cut off, but its reads are old all the same.
func TestNonVoters_ServeCurrentReadsOnlyWithALeader(t *testing.T) {
	s := scenes.WithNonVoters(0)
	s.Leader, scenes.Row(&s, "eu-west").Partitioned, scenes.Row(&s, "sa-east").Ready = nil, true, new(false)
	if serving, all := viewmodel.NonVoters(&s); serving != 4 || all != 6 {
		t.Errorf("%d of %d serve, want 4 of 6", serving, all)
	}
}

// A problem of a non-voter is a warning about its reads, and never hides a problem of a voter.
func TestBuild_NonVoters(t *testing.T) {
	lose := func(names ...string) func(*api.Status) {
		return func(s *api.Status) {
			for _, name := range names {
				scenes.Lose(s, name, "refused", 0)
			}
		}
	}
	quarantine := func(s *api.Status) {
		scenes.Row(s, "eu-west").Quarantine = &api.Quarantine{Cause: "log_corrupt"}
		scenes.Because(s, api.HealthDegraded, "member_quarantined", "eu-west", "log_corrupt")
	}
	for name, c := range map[string]struct {
		harm           func(*api.Status)
		headline, next string
		first          string // of the rows
		severity       viewmodel.Severity
	}{
		"all are well": {lose(), "All is well. One voter can fail.", "", "us-east", viewmodel.Info},
		"one is down":  {lose("eu-west"), "Non-voter eu-west does not respond. Only reads there are affected.", "tidalctl members restart eu-west", "eu-west", viewmodel.Warn},
		"most members are down": {
			lose("eu-west", "eu-north", "sa-east", "ap-south", "ap-east"),
			"5 non-voters do not respond. Only reads there are affected.", "tidalctl members restart eu-west", "eu-west", viewmodel.Warn,
		},
		"one is cut off": {func(s *api.Status) {
			scenes.Row(s, "sa-east").Partitioned = true
			scenes.Because(s, api.HealthDegraded, "member_partitioned", "sa-east", "")
		}, "Non-voter sa-east is cut off. Only reads there are affected.", "tidalctl members show sa-east", "sa-east", viewmodel.Warn},
		"one is behind": {func(s *api.Status) {
			scenes.Because(s, api.HealthDegraded, "member_behind", "sa-east", "")
		}, "Non-voter sa-east is behind. Only reads there are affected.", "tidalctl wait --for=healthy --timeout 5m", "sa-east", viewmodel.Warn},
		"one is quarantined and a voter is down": {func(s *api.Status) {
			quarantine(s)
			lose("us-south")(s)
		}, "us-south does not respond. One more failure stops writes.", "tidalctl members restart us-south", "us-south", viewmodel.Crit},
	} {
		s := scenes.WithNonVoters(40)
		c.harm(&s)
		got := viewmodel.Build(viewmodel.State{}.Add(viewmodel.Sample{At: s.At, Status: &s}), viewmodel.Choices{}, viewmodel.Setting{Now: s.At, Interval: time.Second})
		if headline := strings.Join(got.Headline, " "); headline != c.headline || got.Next.Command != c.next {
			t.Errorf("%s: %q, next %q; want %q, next %q", name, headline, got.Next.Command, c.headline, c.next)
		}
		if m := got.Members[0]; m.Name != c.first || m.Severity != c.severity {
			t.Errorf("%s: the first row is %s with severity %d, want %s with %d", name, m.Name, m.Severity, c.first, c.severity)
		}
		if last := got.Members[8]; len(got.Quorum.Cells) != 3 || last.Role != "non-voter" {
			t.Errorf("%s: %d voters are drawn, and the last row is a %s", name, len(got.Quorum.Cells), last.Role)
		}
	}
}
