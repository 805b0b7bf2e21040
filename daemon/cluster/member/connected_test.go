package member

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/model/journal"
)

func TestConnected_APeerThatFlapsLeavesRoomInTheJournal(t *testing.T) {
	t.Parallel()
	var c connected
	now, events := time.Unix(1e9, 0), 0
	watch := func(open bool, seconds int) {
		for range seconds {
			if news, _ := c.set(2, open, now, 0); news {
				events++
			}
			now = now.Add(time.Second)
		}
	}

	for range 12 * 3600 / 8 {
		watch(false, 3)
		watch(true, 5)
	}
	if events < 2*mostLosses || events > journal.Capacity/4 {
		t.Errorf("a night in which a link fails every 8 s makes %d events", events)
	}

	// Its end is recorded all the same.
	events = 0
	watch(false, 90)
	if events != 1 || len(c.all()) != 0 {
		t.Errorf("a lasting loss makes %d events, and %v are connected", events, c.all())
	}
	if news, away := c.set(2, true, now, 0); !news || away != 90*time.Second {
		t.Errorf("its return: an event %t, after %s", news, away)
	}
}
