package health

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// listener feeds a narrator, and has its own clock.
type listener struct {
	*narrator
	now    time.Time
	number int
}

func newListener() *listener {
	now := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	return &listener{narrator: newNarrator(nil, nil, nil, now), now: now}
}

func (l *listener) receive(member, kind, fields string) {
	l.number++
	l.add(api.Event{ID: fmt.Sprintf("1-%d", l.number), At: l.now, Member: member, Kind: kind, Text: kind, Fields: json.RawMessage(fields)}, l.now)
}

// listen returns what is told in some rounds.
func (l *listener) listen(rounds int) (texts []string) {
	for range rounds {
		l.now = l.now.Add(tellEvery)
		for _, e := range l.round(l.now, false) {
			texts = append(texts, e.Member+": "+e.Text)
		}
	}
	return texts
}

func TestNarrator_WaitsForOtherMembersEvents(t *testing.T) {
	t.Parallel()
	l := newListener()
	l.receive("b", "peer_lost", `{"name":"a"}`)
	got := l.listen(1)
	l.receive("c", "peer_lost", `{"name":"a"}`)
	got = append(got, l.listen(20)...)

	if want := []string{"a: lost contact with b and c"}; !slices.Equal(got, want) {
		t.Errorf("told %q, want %q", got, want)
	}
}

// The start of an ongoing outage shifts slightly with every status, and again when the outage is recorded.
func TestNarrator_TellsAnOutageOnce(t *testing.T) {
	t.Parallel()
	l := newListener()
	start := l.now

	var got []string
	for i := range 5 {
		l.status = &api.Status{Outage: &api.Outage{StartedAt: start.Add(time.Duration(i) * time.Millisecond), Cause: api.OutageDiskFull}}
		got = append(got, l.listen(1)...)
	}
	if len(got) != 1 {
		t.Errorf("told %q during the outage", got)
	}

	l.receive("b", api.EventClusterOutage, `{"started_at":"2026-03-01T03:00:00.2Z","duration_ms":5000}`)
	got = append(got, l.listen(20)...)

	// The counts arrive some seconds after the end.
	l.receive("b", "writes_failed", `{"started_at":"2026-03-01T03:00:00.3Z","duration_ms":4000,"writes":9,"failed":8}`)
	got = append(got, l.listen(20)...)

	want := []string{
		"cluster: writes stopped: out of disk space", "cluster: writes resumed after 5s",
		"cluster: 8 of 9 writes to b failed in the outage",
	}
	if !slices.Equal(got, want) {
		t.Errorf("told %q, want %q", got, want)
	}
}

func TestNarrator_RepeatsNothingWhenItDropsOldEvents(t *testing.T) {
	t.Parallel()
	l := newListener()
	told := 0
	for range 3 {
		for range mostFollowed / 2 {
			l.now = l.now.Add(time.Second)
			l.receive("a", "term_raised", `{}`)
		}
		l.receive("a", "quarantined", `{}`)
		told += len(l.listen(2))
	}

	if told != 3 || len(l.events) > mostFollowed {
		t.Errorf("told %d lines, want 3; keeps %d events", told, len(l.events))
	}
}
