// Package scenes makes samples of clusters in known states, for the tests and benchmarks of the
// screens. The same scene is always the same samples.
//
// Callers: tests alone.
package scenes

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// Scene is a name and what a watcher saw, oldest first.
type Scene struct {
	Name    string
	Samples []viewmodel.Sample
}

// Start is the time of the first sample of every scene.
func Start() time.Time { return time.Date(2026, 3, 4, 14, 17, 10, 0, time.UTC) }

const (
	// step is the time between two samples of a scene, and looks how many there are: what fills a chart.
	step  = 5 * time.Second
	looks = 60
)

// All returns every scene.
func All() []Scene {
	calm := play(Members(5), looks, func(_ int, s *api.Status) { Measure(s) })
	event(calm, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	all := []Scene{
		{"connecting", nil},
		{"unreachable", []viewmodel.Sample{silence(0), silence(1)}},
		{"calm", calm},
		{"down", down()},
		{"partition", partition()},
		{"reseed", reseed()},
		{"leaderless", leaderless()},
		{"crowd", play(Members(60), looks, func(i int, s *api.Status) {
			if i >= 33 {
				Lose(s, "eu-west", "refused", 33)
			}
		})},
		{"non-voters", nonVoters()},
		{"quarantine", play(Members(5), looks, quarantine)},
		{"slow-disk", play(Members(3), looks, slowDisk)},
		{"join", play(Members(4), looks, join)},
		{"broken-link", play(Members(3), looks, brokenLink)},
		{"seven", play(nil, looks, seven)},
		{"silent", append(play(Members(5), looks, func(int, *api.Status) {}), silence(looks), silence(looks+1))},
	}
	for _, s := range all {
		if s.Name != "quarantine" { // Its members run a version without vitals.
			measure(s.Samples)
		}
	}
	return all
}

// Named returns one scene; it panics over a name that is none.
func Named(name string) Scene {
	for _, s := range All() {
		if s.Name == name {
			return s
		}
	}
	panic("no scene " + name)
}

// Large returns a cluster of n members that is well, seen looks times.
func Large(n, looks int) Scene {
	return Scene{"large", play(Members(n), looks, func(int, *api.Status) {})}
}

// Members names n members. The first five vote.
func Members(n int) []string {
	names := []string{"us-east", "us-west", "ap-south", "eu-west", "eu-north", "sa-east"}
	for i := len(names); i < n; i++ {
		names = append(names, fmt.Sprintf("member-%03d", i))
	}
	return names[:n]
}

func at(look int) time.Time { return Start().Add(time.Duration(look) * step) }

// play makes samples of names, the first of which leads, and lets change alter each.
func play(names []string, looks int, change func(look int, s *api.Status)) []viewmodel.Sample {
	var out []viewmodel.Sample
	for i := range looks {
		s := Status(names, i)
		change(i, &s)
		out = append(out, viewmodel.Sample{At: at(i), Status: &s, Endpoint: "http://10.0.0.2:9501"})
	}
	return out
}

// written is how many writes a cluster had taken at a look: about 1,700 a second, in waves.
func written(look int) uint64 {
	x := float64(look)
	return uint64(1700*5*x + 420*5*5*(1-math.Cos(x/5)) + 300*math.Sin(x*1.7) + 1000)
}

// Status is a cluster that is well, at a look. The first member leads, the second is the observer, and the first
// five vote.
func Status(names []string, look int) api.Status {
	last := 48_000_000 + written(look)/2
	s := api.Status{
		Term: 42, ClusterID: "7f3a9c12d4e8b06f", RelayLogLen: &last, Consistent: true, At: at(look),
		Health: api.Health{Level: api.HealthOK, Reasons: []api.Reason{}},
	}
	if len(names) > 0 {
		s.Leader, s.Observer = &names[0], names[min(1, len(names)-1)]
	}
	for i, name := range names {
		r := api.Region{
			Name: name, ID: fmt.Sprint(i + 1), Role: api.RoleVoter, IsLeader: i == 0, Reachable: true,
			GRPCAddr: fmt.Sprintf("10.0.0.%d:9601", i+1), HTTPAddr: fmt.Sprintf("10.0.0.%d:9501", i+1),
			Term: new(uint64(42)), LastIndex: &last, DurableIndex: &last, LastSeen: new(at(look)), AppliedWrites: new(written(look)),
			AgeMS: new(int64(20 * i)), TookMS: new(int64(2)), UptimeMS: new(int64(look*5000 + 134_000)),
			Ready: new(true), Version: new("0.1.0"), Capabilities: []string{"base"}, BootEpoch: new(uint64(3)),
			Takes: &api.Takes{Part: true, Entries: true},
			Disk:  &api.Disk{TotalBytes: 500 << 30, FreeBytes: uint64(310-23*(i%7)) << 30, ReserveBytes: 1 << 30},
		}
		if i >= 5 {
			r.Role = api.RoleLearner
		} else {
			s.Quorum.Voters++
		}
		for j, peer := range names[:min(5, len(names))] {
			if j != i {
				r.Links = append(r.Links, api.Link{Peer: peer, Up: true, RTTMS: new(int64(12 * max(i, j)))})
			}
		}
		Behind(&s, &r, uint64(2*min(i, 3)))
		s.Regions = append(s.Regions, r)
	}
	s.Quorum.Needed, s.Quorum.Up = s.Quorum.Voters/2+1, s.Quorum.Voters
	s.Quorum.Spare = s.Quorum.Up - s.Quorum.Needed
	return s
}

// Behind has a member lack entries.
func Behind(s *api.Status, r *api.Region, entries uint64) {
	applied := *s.RelayLogLen - entries
	r.AppliedEvents, r.LagEvents, r.AppliedIndex, r.CommitIndex = applied, &entries, &applied, &applied
}

// Lose makes a member one that does not answer since a look.
func Lose(s *api.Status, name, code string, since int) {
	r := Row(s, name)
	*r = api.Region{
		Name: r.Name, ID: r.ID, Role: r.Role, GRPCAddr: r.GRPCAddr, HTTPAddr: r.HTTPAddr,
		LagEvents: s.RelayLogLen, AckedIndex: new(48_000_000 + written(since)/2), LastSeen: new(at(since)), Partitioned: true,
		Error: &api.RowError{Code: code, Detail: "no answer in 500 ms"}, Takes: &api.Takes{},
	}
	for i := range s.Regions {
		for j := range s.Regions[i].Links {
			if l := &s.Regions[i].Links[j]; l.Peer == name {
				l.Up = false
			}
		}
	}
	outvoted(s, r)
	Because(s, api.HealthDegraded, "member_unreachable", name, code)
}

// outvoted makes a voter count as down.
func outvoted(s *api.Status, r *api.Region) {
	if r.Role == api.RoleVoter {
		s.Quorum.Up--
		s.Quorum.Spare = max(0, s.Quorum.Up-s.Quorum.Needed)
	}
}

// Because adds a reason and makes the health level at least as bad.
func Because(s *api.Status, level, code, member, detail string) {
	if s.Health.Level != api.HealthCritical {
		s.Health.Level = level
	}
	s.Health.Reasons = append(s.Health.Reasons, api.Reason{Code: code, Member: member, Detail: detail})
}

// Row returns the row of a member.
func Row(s *api.Status, name string) *api.Region {
	for i := range s.Regions {
		if s.Regions[i].Name == name {
			return &s.Regions[i]
		}
	}
	return nil
}

// event adds an event that a member reported with the given sample.
func event(samples []viewmodel.Sample, look int, member, kind, level, text, fields string) {
	e := api.Event{At: at(look), Member: member, Kind: kind, Level: level, Text: text, Fields: json.RawMessage(fields)}
	if kind == "leader_elected" {
		e.Fact = text
	}
	samples[look].Events = append(samples[look].Events, e)
}

// down is a cluster that lost one member.
func down() []viewmodel.Sample {
	s := play(Members(5), looks, func(i int, s *api.Status) {
		if i >= 33 {
			Lose(s, "eu-west", "refused", 33)
		}
	})
	event(s, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	for _, member := range []string{"us-east", "ap-south", "us-west"} {
		event(s, 33, member, "peer_lost", "warn", "lost the stream to eu-west", `{"name":"eu-west"}`)
	}
	return s
}

// WithNonVoters is Status for three voters and six non-voters.
func WithNonVoters(look int) api.Status {
	names := []string{"us-east", "us-west", "us-south", "eu-west", "eu-north", "sa-east", "ap-south", "ap-east", "af-south"}
	s := Status(names, look)
	s.Quorum = api.Quorum{Voters: 3, Up: 3, Needed: 2, Spare: 1}
	for i := range s.Regions {
		r := &s.Regions[i]
		r.Links = slices.DeleteFunc(r.Links, func(l api.Link) bool { return !slices.Contains(names[:3], l.Peer) })
		if i >= 3 {
			r.Role = api.RoleNonVoter
		}
	}
	return s
}

// nonVoters is a cluster that lost one of its six non-voters.
func nonVoters() []viewmodel.Sample {
	s := play(nil, looks, func(i int, s *api.Status) {
		if *s = WithNonVoters(i); i >= 33 {
			Lose(s, "sa-east", "refused", 33)
		}
	})
	event(s, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	event(s, 33, "us-east", "peer_lost", "warn", "lost the stream to sa-east", `{"name":"sa-east"}`)
	return s
}

// reseed is a cluster that lost a member while another one is reseeded, a learner waits for its promotion, and a
// fourth is behind a slow link.
func reseed() []viewmodel.Sample {
	s := play(Members(6), looks, func(i int, s *api.Status) {
		if i >= 33 {
			Lose(s, "eu-west", "refused", 33)
		}
		if i >= 38 {
			r := Row(s, "eu-north")
			done := int64(i-37) * 27
			r.ReseedRequired, r.Reseed = true, &api.Reseed{Reason: "operator", Since: at(38), Phase: "fetch"}
			r.Install = &api.Install{Bytes: done << 25, Total: 1000 << 25, Rate: 27 << 23, ETAMS: new((1000 - done) * 160)}
			r.AppliedIndex, r.AppliedEvents, r.LagEvents = nil, 0, s.RelayLogLen
			outvoted(s, r)
		}
		r := Row(s, "sa-east")
		lag := uint64(5_214 + 600*(looks-1-i))
		Behind(s, r, lag)
		r.PromotionPending = &api.Pending{Reason: api.PendingBehind, Detail: "at most 100 entries are allowed", Lag: &lag, ETAMS: new(int64(43_000 + 5000*(looks-1-i)))}
		if i >= 42 {
			r = Row(s, "ap-south")
			Behind(s, r, uint64(min(60*(i-41), 620)+40*(i%3)))
			r.TookMS = new(int64(341))
			Because(s, api.HealthDegraded, "member_behind", "ap-south", "")
		}
	})
	event(s, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	event(s, 33, "us-east", "peer_lost", "warn", "lost the stream to eu-west", `{"name":"eu-west"}`)
	event(s, 33, "us-west", "peer_lost", "warn", "lost the stream to eu-west", `{"name":"eu-west"}`)
	event(s, 38, "eu-north", "reseed_required", "warn", "needs new data from another member (operator)", `{"reason":"operator"}`)
	event(s, 20, "us-east", "member_added", "info", "sa-east joined as member 6", `{"id":"6","name":"sa-east"}`)
	return s
}

// partition is a drill that cuts the leader off; another member leads now.
func partition() []viewmodel.Sample {
	fresh := "us-west"
	s := play(Members(5), looks, func(i int, s *api.Status) {
		if i < 57 {
			return
		}
		left := int64(17+5*(looks-1-i)) * 1000
		old := Row(s, "us-east")
		Behind(s, old, written(i)/2-written(57)/2)
		old.IsLeader, old.Partitioned = false, true
		for _, peer := range Members(5)[1:] {
			old.Faults = append(old.Faults, api.Fault{ID: "f-0ac8", Member: "us-east", Peer: peer, Direction: api.DirectionBoth, Effect: api.FaultDrop, LeftMS: left, ExpiresAt: s.At.Add(time.Duration(left) * time.Millisecond)})
		}
		s.BadLinks = forecast.DrillLinks(old.Name, old.Faults)
		s.Leader, s.Term = &fresh, 43
		s.Views = []api.View{{Leader: &fresh, Term: 43, Members: Members(5)[1:]}, {Term: 42, Members: []string{"us-east"}}}
		Row(s, fresh).IsLeader = true
		outvoted(s, old)
		Because(s, api.HealthDegraded, "member_partitioned", "us-east", "fault f-0ac8 on us-east keeps it from us-west")
		Because(s, api.HealthDegraded, "fault_injected", "us-east", "f-0ac8")
	})
	event(s, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	event(s, 57, "us-east", "fault_begun", "warn", "fault f-0ac8 of a drill against all others began", `{"id":"f-0ac8","duration_ms":30000}`)
	event(s, 57, "eu-west", "leader_lost", "warn", "lost contact with the leader", `{"name":"us-east","term":42}`)
	event(s, 57, "ap-south", "leader_lost", "warn", "lost contact with the leader", `{"name":"us-east","term":42}`)
	event(s, 57, "ap-south", "leader_elected", "info", "us-west leads term 43", `{"name":"us-west","term":43,"reason":"election"}`)
	return s
}

// leaderless is a cluster of three that lost two.
func leaderless() []viewmodel.Sample {
	s := play(Members(3), looks, func(i int, s *api.Status) {
		if i < 50 {
			return
		}
		stopped := 48_000_000 + written(50)/2
		*s.RelayLogLen, s.RelayLogAgeMS, s.Leader, s.Term = stopped, new(int64(5000*(i-49))), nil, 43
		Behind(s, Row(s, "us-west"), 0)
		Because(s, api.HealthCritical, "no_leader", "", "no member that answers knows a leader")
		Because(s, api.HealthCritical, "no_quorum", "", "1 of 3 voters are up, 2 are needed")
		Lose(s, "us-east", "refused", 50)
		Lose(s, "ap-south", "timeout", 50)
	})
	event(s, 0, "us-east", "leader_elected", "info", "us-east leads term 42", `{"name":"us-east","term":42,"reason":"election"}`)
	event(s, 50, "us-west", "leader_lost", "warn", "lost contact with the leader", `{"name":"us-east","term":42}`)
	event(s, 50, "us-west", "peer_lost", "warn", "lost the stream to ap-south", `{"name":"ap-south"}`)
	return s
}

func quarantine(i int, s *api.Status) {
	if i < 50 {
		return
	}
	r := Row(s, "ap-south")
	r.Quarantine = &api.Quarantine{Cause: "log_corrupt", Detail: "segment 000007.log, offset 4096: checksum mismatch at index 47,877,114", Since: at(50)}
	r.Ready, r.AppliedIndex, r.AppliedEvents, r.LagEvents = new(false), nil, 0, s.RelayLogLen
	r.Takes = &api.Takes{}
	outvoted(s, r)
	Because(s, api.HealthDegraded, "member_quarantined", "ap-south", "log_corrupt")
}

// silence is a look that no endpoint answered.
func silence(look int) viewmodel.Sample {
	return viewmodel.Sample{At: at(look), Failures: []viewmodel.Failure{
		{Endpoint: "http://10.0.0.1:9501", Code: "refused", Detail: "nothing listens there"},
		{Endpoint: "http://10.0.0.2:9501", Code: "timeout", Detail: "no answer in 2s"},
		{Endpoint: "http://10.0.0.3:9501", Code: "lost", Detail: "connection lost"},
	}}
}
