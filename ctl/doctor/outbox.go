package doctor

import (
	"fmt"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// queuedTooLong is how long ack=local writes may wait before they are reported. It allows for an election.
const queuedTooLong = 3 * time.Second

// Queued returns the number of ack=local writes that are stuck in r's outbox.
func Queued(r api.Region) int {
	isStuck := r.Outbox != nil && r.Outbox.OldestAgeMS != nil && *r.Outbox.OldestAgeMS >= queuedTooLong.Milliseconds()
	if !isStuck {
		return 0
	}
	return r.Outbox.Waiting()
}

// QueuedText describes the writes that are stuck in r's outbox, or returns "" if there are none.
func QueuedText(r api.Region) string {
	queued := Queued(r)
	if queued == 0 {
		return ""
	}
	return fmt.Sprintf("%s on %s, the oldest for %s", words.Quantity(float64(queued), "writes"), r.Name, words.AgeOf(r.Outbox.OldestAgeMS))
}

// queuedWrites counts the writes that are stuck in any member's outbox.
func queuedWrites(s Input) measured {
	var found tally
	var total int64
	for _, r := range s.Regions {
		if queued := Queued(r); queued > 0 {
			found.add(r.Name, words.Quantity(float64(queued), "writes")+", the oldest for "+words.AgeOf(r.Outbox.OldestAgeMS))
			total += int64(queued)
		}
	}

	found.count = total
	return found.measured()
}

// RescueStep returns the command that copies r's queued writes to another member, or "" if none needs a copy. Any advice
// to empty a data directory must begin with it.
func RescueStep(s api.Status, r api.Region) string {
	if forecast.UncopiedWrites(s, r) == 0 {
		return ""
	}
	return "tidalctl reconcile " + words.Quote(r.Name)
}
