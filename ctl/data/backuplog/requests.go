package backuplog

import (
	"time"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// requests is a two-generation cache that records when recent requests were first seen.
type requests struct{ young, old map[string]sighting }

// sighting records the first occurrence of a request.
type sighting struct {
	at   time.Time
	body [16]byte // the body hash, if the request is identified by an idempotency key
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

// repeat reports whether identity has been seen before. If not, it records s.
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

// repeatKey is like repeat for the idempotency key own. others holds the same key hashed with the client's
// other secrets, and a match on one of them counts as a retry only if the body matches too.
func (r *requests) repeatKey(own command.Key, others []command.Key, now time.Time) bool {
	for _, other := range others {
		if first, seen := r.find(other.Hash[:], now); seen && first.body == other.Body {
			return true
		}
	}
	return r.repeat(own.Hash[:], sighting{at: now, body: own.Body})
}
