package progress

import (
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// backlogRateAfter is how long a backlog must be observed before its rate is trusted.
const backlogRateAfter = 3 * time.Second

// Backlog estimates on the leader when a follower will have caught up. The follower's own estimate can only
// count entries, which is far off when an import is followed by many small writes. The zero value is ready to
// use. It is not safe for concurrent use.
type Backlog struct {
	match uint64 // the follower's last stored index
	sizes trail  // the backlog in bytes, each time that match advanced
}

// Observe records that the follower has stored the log up to match. bytesFrom returns the size of the
// leader's log from an index on.
func (b *Backlog) Observe(now time.Time, match uint64, bytesFrom func(index uint64) int64) {
	// Entries arrive in batches, so only the sizes right after each batch are comparable.
	advanced := b.match != 0 && match > b.match
	b.match = match
	if advanced && b.sizes.isDue(now) {
		b.sizes.push(now, uint64(bytesFrom(match+1)))
	}
}

// ETAMS returns the milliseconds until the backlog is gone, or api.NeverMS if it is not shrinking. It returns nil
// if it is too early to tell.
func (b *Backlog) ETAMS() *int64 {
	// A burst of writes that has ended no longer slows the follower down.
	growth := min(b.sizes.rate(), b.sizes.recent().rate())

	switch span := b.sizes.span(); {
	case growth < 0 && span >= backlogRateAfter:
		return etaMS(b.sizes[len(b.sizes)-1].value, -growth)
	case growth >= 0 && span >= logRateAfter:
		return new(int64(api.NeverMS))
	}
	return nil
}
