package backuplog

import (
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/entity"
)

// requests remembers when recent requests were first seen, in two generations.
type requests struct{ young, old map[string]sighting }

// sighting is the first request with an identity.
type sighting struct {
	at   time.Time
	body [16]byte // of its idempotency key, if that is the identity
}

// find returns the request with this identity, if it was seen within entity.KeyPeriod.
func (r *requests) find(identity []byte, now time.Time) (sighting, bool) {
	for _, generation := range []map[string]sighting{r.young, r.old} {
		if first, ok := generation[string(identity)]; ok && now.Sub(first.at) <= entity.KeyPeriod {
			return first, true
		}
	}
	return sighting{}, false
}

// repeat reports whether the request with this identity was seen, and otherwise remembers it.
func (r *requests) repeat(identity []byte, s sighting) bool {
	if _, seen := r.find(identity, s.at); seen {
		return true
	}

	if r.young == nil || len(r.young) >= maxRemembered {
		r.young, r.old = map[string]sighting{}, r.young
	}
	r.young[string(identity)] = s
	return false
}

// repeatKey is repeat for an idempotency key. With another secret of the client, only the same request is a repetition.
func (r *requests) repeatKey(own command.Key, others []command.Key, now time.Time) bool {
	for _, other := range others {
		if first, seen := r.find(other.Hash[:], now); seen && first.body == other.Body {
			return true
		}
	}
	return r.repeat(own.Hash[:], sighting{at: now, body: own.Body})
}
