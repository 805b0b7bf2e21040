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

func TestEvents_HaveSeveritiesAndNames(t *testing.T) {
	const east = `{"name":"us-east"}`
	for name, tc := range map[string]struct {
		events []api.Event
		want   []string
	}{
		"a crash": {
			[]api.Event{
				reported(1, "us-west", "peer_lost", east), reported(2, "ap-south", "peer_lost", east),
				reported(20, "us-west", "leader_elected", `{"name":"us-west","term":43,"reason":"election"}`),
			},
			[]string{"0 us-west elected leader of term 43", "2 us-east lost contact with ap-south and us-west"},
		},
		"one link": {[]api.Event{reported(1, "us-west", "peer_lost", east)}, []string{"1 us-east lost contact with us-west"}},
		"names and sizes": {
			[]api.Event{
				reported(0, "ap-south", "installed", `{"index":9,"bytes":5242880,"from":"2"}`), reported(1, "us-east", "feature_activated", `{}`),
				reported(2, "us-east", "member_removed", `{"id":"7","name":"old"}`), reported(3, "us-east", "member_added", `{"id":"8","name":"new","replaces":"7"}`),
			},
			[]string{"0 new was added as a learner, to replace old", "0 old was removed as member 7", "0 ap-south reseeded with 5.0 MiB from us-west"},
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
