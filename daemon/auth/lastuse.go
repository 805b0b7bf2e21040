package auth

import (
	"sync/atomic"
	"time"
)

// lastUse records when a secret has last authenticated a request. The counts of requests go by the name of a key, so they cannot show
// whether clients still send the old one of its two secrets.
type lastUse struct{ at atomic.Pointer[time.Time] }

// record is called for every request, so it writes at most once in a second.
func (u *lastUse) record() {
	if at := u.at.Load(); at == nil || time.Since(*at) >= time.Second {
		u.at.Store(new(time.Now()))
	}
}

// idleMS returns the milliseconds since the last use, which may be up to a second too many; nil: there was none.
func (u *lastUse) idleMS() *int64 {
	at := u.at.Load()
	if at == nil {
		return nil
	}
	return new(time.Since(*at).Milliseconds())
}

// keepUses takes over the last uses of the secrets that former has too. former may be nil.
func (k *Keys) keepUses(former *Keys) {
	if former == nil {
		return
	}

	for i := range k.all {
		for _, key := range former.all {
			if key.sum == k.all[i].sum {
				k.all[i].used = key.used
			}
		}
	}
}
