package progress

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// measure changes what one member measures of its link with another.
func (s site) measure(from, to int, change func(*api.LinkMeasurements)) {
	m := s[from].Measured
	if m.Links == nil {
		m.Links = map[string]api.LinkMeasurements{s[0].ID: {Forward: m.Forward}}
	}

	link := m.Links[s[to].ID]
	change(&link)
	m.Links[s[to].ID] = link
}

// busy gives the cluster a load, and all links of the followers a width, both in bytes a second.
func (s site) busy(load, width float64) {
	for from, m := range s {
		m.Measured.BytesPerSecond = load
		for to := range s {
			if from != 0 && from != to {
				s.measure(from, to, func(l *api.LinkMeasurements) { l.BytesPerSecond = width })
			}
		}
	}
}

// apart puts all members at one distance from each other.
func (s site) apart(ms float64) {
	for i, m := range s {
		m.Measured.RoundTripMS = ms
		if i > 0 {
			s.link(usually(ms), i)
		}
	}
}

func TestJudge_Links(t *testing.T) {
	const megabyte = 1 << 20
	fails := func(l *api.LinkMeasurements) { l.Failures = 5 }
	refuses := func(l *api.LinkMeasurements) { l.NewFailure = "timeout" }
	for name, c := range map[string]struct {
		voters          int
		harm            func(site)
		members, blamed string
	}{
		"a busy leader with slow links": {3, func(s site) {
			s.link(usually(900), 1, 2)
			s.busy(megabyte, 200*megabyte)
		}, "slow/replicate well well", "0"},
		"a slow leader between regions, under a light load": {3, func(s site) {
			s.apart(80)
			s.link(usually(700), 1, 2)
			s.busy(60<<10, 400<<10)
		}, "slow/forward well well", "0"},
		"a lossy leader between regions, under a light load": {3, func(s site) {
			s.apart(80)
			s.link(api.Timing{UsualMS: 360, HighMS: 640, LeastMS: 80}, 1, 2)
			s.busy(60<<10, 60*megabyte)
		}, "slow/replicate well well", "0"},
		"a slow leader between continents": {3, func(s site) {
			s.apart(300)
			s.link(usually(700), 1, 2)
		}, "slow/replicate well well", "0"},
		"a slow leader between continents, on machines with hiccups": {3, func(s site) {
			s.apart(310)
			s.link(usually(700), 1, 2)
			for _, m := range s {
				m.Measured.Sync = api.Timing{UsualMS: 5, HighMS: 70}
			}
		}, "slow/replicate well well", "0"},
		"a slow follower between continents": {3, func(s site) {
			s.apart(300)
			s.link(usually(700), 2)
		}, "well well slow/replicate", "0 2"},
		"a slow link between followers on different continents": {3, func(s site) {
			s.apart(300)
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.Forward = usually(1000) })
		}, "well well well", "1 2"},
		"batches that wait for the slow start of TCP": {3, func(s site) {
			s.apart(300)
			s.ack(1, usually(900))
			s.ack(2, usually(900))
			s.busy(200<<10, 60*megabyte)
		}, "well well well", ""},
		"large packets are dropped between the followers": {3, func(s site) {
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.DropsLarge = true })
		}, "well well well", "1 2"},
		"an import that fills equal links": {3, func(s site) {
			s.link(waits(7000), 1, 2)
			s[1].Measured.Forward, s[2].Measured.Forward = usually(900), usually(900)
			s.busy(200<<10, 400<<10)
			s.measure(1, 0, refuses)
		}, "well well well", ""},
		"a follower without new connections, beside a load that fills the links of the leader": {5, func(s site) {
			s.busy(megabyte, 10*megabyte)
			for _, to := range []int{0, 2, 3, 4} {
				s.measure(1, to, refuses)
			}
		}, "well well well well well", "1"},
		"one slow link": {3, func(s site) { s.link(usually(900), 2) }, "well well slow/replicate", "0 2"},
		"the slow links of a follower": {3, func(s site) {
			s.link(often(250), 2)
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.Forward = api.Timing{HighMS: 210, LeastMS: 1} })
		}, "well well slow/replicate", "2"},
		"lossy links, of which the busy one has broken": {3, func(s site) {
			s[2].CutOff, s[2].Measured.Unheard = true, []string{"0"}
			s.measure(2, 1, func(l *api.LinkMeasurements) { l.Forward = api.Timing{HighMS: 410, LeastMS: 1} })
		}, "well well well", "2"},
		"the thin links of a follower": {3, func(s site) {
			s.ack(2, waits(12000))
			s.busy(100<<10, 100*megabyte)
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.BytesPerSecond = 16 << 10 })
		}, "well well stuck/replicate-late-out", "2"},
		"two followers that catch up": {5, func(s site) {
			s.busy(100<<10, 100*megabyte)
			for _, i := range []int{3, 4} {
				s.ack(i, waits(12000))
				s[i].Measured.BytesPerSecond = 5 * megabyte
			}
		}, "well well well stuck/replicate-late-out stuck/replicate-late-out", ""},
		"a narrow link that keeps up": {3, func(s site) {
			s.busy(5*megabyte, 100*megabyte)
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.BytesPerSecond = megabyte })
		}, "well well well", ""},
		"a slow link between followers": {3, func(s site) {
			s.measure(1, 2, func(l *api.LinkMeasurements) { l.Forward = usually(900) })
		}, "well well well", "1 2"},
		"a starved follower": {3, func(s site) {
			s.link(usually(600), 2)
			s[2].Measured.Tick = usually(600)
		}, "well well slow/replicate", ""},
		"a leader without new connections, and a follower that needs one": {3, func(s site) {
			s[1].Measured.Forward = waits(6000)
			s.measure(2, 0, refuses)
		}, "well well-out well", "0"},
		"the links to a follower flap": {3, func(s site) {
			s.measure(2, 0, fails)
			s.measure(2, 1, fails)
		}, "well well well-late-out", "2"},
		"one link of a follower reaches the limit first": {3, func(s site) {
			s.measure(2, 0, fails)
			s.measure(2, 1, func(l *api.LinkMeasurements) { l.Failures = 3 })
		}, "well well well-late-out", "2"},
		"a link has failed three times": {3, func(s site) { s.measure(2, 1, func(l *api.LinkMeasurements) { l.Failures = 3 }) }, "well well well", ""},
		"a single link flaps":           {3, func(s site) { s.measure(2, 1, fails) }, "well well well", "1 2"},
		"a dead follower": {3, func(s site) {
			s[2].Silent = true
			s[0].Measured.Unheard, s[1].Measured.Unheard = []string{"2"}, []string{"2"}
		}, "well well stuck/replicate-late-out", ""},
		"a cut link beside a closed replica": {3, func(s site) {
			s.measure(2, 1, func(*api.LinkMeasurements) {})
			s[2].Measured.Closed = true
			s[1].Silent = true
			s[0].Measured.Unheard = []string{"1"}
		}, "well stuck/replicate-late-out well", "0 1"},
		"a dead follower beside a closed replica": {3, func(s site) {
			s.measure(2, 1, func(*api.LinkMeasurements) {})
			s[2].Measured.Closed = true
			s[1].Silent = true
			s[0].Measured.Unheard, s[2].Measured.Unheard = []string{"1"}, []string{"1"}
		}, "well stuck/replicate-late-out well", ""},
		"a disk that stalls again and again": {3, func(s site) { s[1].Measured.Stalls = 4 }, "well well-late-out well", ""},
		"a full table of connections":        {3, func(s site) { s[0].Measured.Full = true }, "well-out well well", ""},
		"full tables everywhere":             {2, func(s site) { s[0].Measured.Full, s[1].Measured.Full = true, true }, "well well", ""},
	} {
		s := healthy(c.voters)
		c.harm(s)

		assessed := Judge(s)
		members, blamed := summary(assessed.Progress), strings.Join(assessed.Links.Blame(), " ")
		if members != c.members || blamed != c.blamed {
			t.Errorf("%s: %s with the blame on %q, want %s and %q; the links are %+v", name, members, blamed, c.members, c.blamed, assessed.Links)
		}
	}
}

func BenchmarkJudge(b *testing.B) {
	for _, nonVoters := range []int{0, 300} {
		b.Run(fmt.Sprint(nonVoters, " non-voters"), func(b *testing.B) {
			s := healthy(5 + nonVoters)
			for i := 5; i < len(s); i++ {
				s[i].Voter = false
			}

			for b.Loop() {
				Judge(s)
			}
		})
	}
}
