package tui

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

const (
	// pastWindow is how far a screen goes back in time; a recording goes back to its beginning.
	pastWindow = 5 * time.Minute

	// pastRows bounds the memory that takes, in rows of members: large clusters go back in larger steps.
	pastRows = 3000
)

// moment is the time of the sample on the screen. The zero value is now.
type moment struct {
	at    time.Time
	state viewmodel.State // as it was then
}

func (m moment) still() bool { return !m.at.IsZero() }

// keep returns looks with x, without those that are too old, where x is not too close to the last one.
func keep(looks []viewmodel.Sample, x viewmodel.Sample) []viewmodel.Sample {
	members := 0
	if x.Status != nil {
		members = len(x.Status.Regions)
	}
	step := pastWindow * time.Duration(members) / pastRows
	if n := len(looks); n > 0 && x.At.Sub(looks[n-1].At) < step {
		return looks
	}
	return append(slices.DeleteFunc(looks, func(old viewmodel.Sample) bool { return x.At.Sub(old.At) > pastWindow }), x)
}

// pause freezes the screen, or continues. A recording stops meanwhile; a cluster is still observed.
func (m model) pause() model {
	if m.moment.still() {
		m.moment = moment{}
		return m
	}
	m.moment = moment{m.state.Tried().At, m.state}
	return m
}

// step shows the sample before the present one, or the one after it. After the newest sample the screen is live
// again.
func (m model) step(c command) model {
	if !m.state.Known() {
		return m
	}
	if !m.moment.still() {
		m = m.pause()
	}
	looks := m.kept
	if m.replay.on() {
		looks = m.replay.samples[:m.replay.next]
	}
	i, found := slices.BinarySearchFunc(looks, m.moment.at, func(x viewmodel.Sample, at time.Time) int { return x.At.Compare(at) })
	if c == back {
		i--
	} else if found {
		i++
	}
	switch {
	case i < 0:
		m.message = "there is no earlier sample"
	case i >= len(looks):
		m.moment = moment{}
	default:
		m.moment = moment{looks[i].At, m.state.At(looks, looks[i].At)}
	}
	return m
}

// mode returns the text that marks a screen that is not live.
func (m model) mode() string {
	var parts []string
	if m.opts.Recording {
		parts = append(parts, "REC")
	}
	if m.replay.on() {
		parts = append(parts, m.replay.String())
	}
	if m.moment.still() {
		past := "PAUSED"
		if ago := m.state.Tried().At.Sub(m.moment.at); ago > 0 {
			past = words.Age(ago) + " AGO"
		}
		parts = append(parts, past)
	}
	return strings.Join(parts, " ")
}
