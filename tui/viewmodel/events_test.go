package viewmodel_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

func reported(ms int, member, kind, fields string) api.Event {
	e := api.Event{At: scenes.Start().Add(time.Duration(ms) * time.Millisecond), Member: member, Kind: kind, Level: "info", Text: kind, Fields: json.RawMessage(fields)}
	if kind == "leader_elected" {
		e.Fact = fields
	}
	return e
}

// The lines are the same in whichever order the streams of the members arrive.
func TestEvents_AreForOperators(t *testing.T) {
	const east = `{"name":"us-east","term":42}`
	election := []api.Event{
		reported(10, "us-west", "leader_lost", east), reported(11, "ap-south", "leader_lost", east),
		reported(20, "us-west", "leader_elected", `{"name":"us-west","term":43}`), reported(21, "ap-south", "leader_elected", `{"name":"us-west","term":43}`),
	}
	for name, tc := range map[string]struct {
		events []api.Event
		want   []string
	}{
		"a requested transfer": {
			append(slices.Clone(election), reported(0, "us-east", "operation_started", `{"verb":"promote","name":"us-west","op":"01J8"}`)),
			[]string{"0 us-west leads term 43 after a planned transfer", "0 us-west leadership transfer requested"},
		},
		"a shutdown": {
			append(slices.Clone(election), reported(0, "us-east", "stopping", `{}`), reported(9, "us-east", "state_changed", `{"term":43,"was":"leader"}`),
				reported(900, "us-west", "peer_lost", east), reported(901, "ap-south", "peer_lost", east)),
			[]string{"0 us-west leads term 43 after a planned transfer", "0 us-east was shut down"},
		},
		"a crash": {
			append(slices.Clone(election), reported(1, "us-west", "peer_lost", east), reported(2, "ap-south", "peer_lost", east)),
			[]string{"0 us-west elected leader of term 43", "2 us-east lost contact with us-west and ap-south"},
		},
		"a leader that is cut off": {
			append(slices.Clone(election), reported(15, "us-east", "state_changed", `{"term":42,"was":"leader"}`)),
			[]string{"0 us-west elected leader of term 43", "2 us-east lost contact with us-west and ap-south"},
		},
		"a leader that flees its disk": {
			append(slices.Clone(election), reported(1, "us-east", "handed_over", `{"name":"us-west","term":42,"reason":"slow"}`),
				reported(9, "us-east", "state_changed", `{"term":43,"was":"leader"}`), reported(9, "us-east", "leader_lost", east),
				reported(0, "us-west", "trouble_begun", `{"name":"us-east"}`)),
			[]string{"0 us-west leads term 43 in place of us-east", "1 us-east handed_over", "0 us-east trouble_begun"},
		},
		"a leader whose majority is frozen": {
			[]api.Event{
				reported(0, "us-east", "leader_lost", east), reported(1, "us-west", "leader_lost", east),
				reported(2000, "us-east", "trouble_begun", `{"name":"ap-south","condition":"silent"}`),
				reported(2001, "us-west", "trouble_begun", `{"name":"ap-south","condition":"silent"}`),
			},
			[]string{"2 ap-south lost contact with us-east and us-west"},
		},
		"a link that returns": {
			[]api.Event{
				reported(0, "us-east", "peer_connected", `{"name":"us-west","duration_ms":15200}`),
				reported(5, "us-west", "peer_connected", `{"name":"us-east","duration_ms":14900}`),
			},
			[]string{"0 us-west reconnected to us-east after 15s"}, // us-east is the leader.
		},
		"a member that has restarted": {
			[]api.Event{
				reported(0, "us-west", "started", `{}`), reported(5, "us-east", "peer_connected", `{"name":"us-west","duration_ms":3000}`),
				reported(9, "us-west", "leader_elected", `{"name":"us-east","term":42,"earlier":true}`),
			},
			[]string{"0 us-west started, after 3s away"},
		},
		"names and sizes": {
			[]api.Event{
				reported(0, "ap-south", "installed", `{"index":9,"bytes":5242880,"from":"2"}`), reported(1, "us-east", "feature_activated", `{}`),
				reported(2, "us-east", "member_removed", `{"id":"7","name":"old"}`), reported(3, "us-east", "member_added", `{"id":"8","name":"new","replaces":"7"}`),
			},
			[]string{"0 new was added as a learner, to replace old", "0 old was removed", "0 ap-south reseeded with 5.0 MiB from us-west"},
		},
	} {
		for seed := range uint64(20) {
			var samples []viewmodel.Sample
			for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(len(tc.events)) {
				x := at(1, scenes.Status(scenes.Members(3), 0))
				x.Events = tc.events[i : i+1]
				samples = append(samples, x)
			}
			var got []string
			for _, e := range watch(samples, 0, viewmodel.Choices{}).Events {
				got = append(got, fmt.Sprint(e.Severity, " ", e.Member, " ", e.Text))
			}
			if !slices.Equal(got, tc.want) {
				t.Fatalf("%s, order %d: %q, want %q", name, seed, got, tc.want)
			}
		}
	}
}

// The moment without a leader in a transfer is calm, but only for as long as a transfer takes.
func TestBuild_TransferInProgress(t *testing.T) {
	for look, want := range []string{"TRANSFER Leadership is moving to us-west.", "CRITICAL There is no leader."} {
		s := scenes.Status(scenes.Members(3), look)
		s.Leader = nil
		scenes.Because(&s, api.HealthCritical, "no_leader", "", "")
		x := viewmodel.Sample{At: s.At, Status: &s, Events: []api.Event{reported(0, "us-east", "operation_started", `{"verb":"promote","name":"us-west"}`)}}
		if got := watch([]viewmodel.Sample{x}, 0, viewmodel.Choices{}); got.Level+" "+got.Headline[0] != want {
			t.Errorf("look %d: %s %q, want %s", look, got.Level, got.Headline, want)
		}
	}
}
