package backups

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// leaseFor is how long an offer counts, and so how long a dead agent keeps its leases.
	leaseFor = 20 * time.Second
	// hearAllWithin is how long it takes for every running agent to repeat its offer, with one attempt to spare.
	hearAllWithin = 2*api.BackupOfferEvery + time.Second
	// maxAgents bounds the offers that the leader keeps.
	maxAgents = 256
)

// leases is the leader's soft state about agents. It is safe for concurrent use, and the zero value is ready.
type leases struct {
	mu      sync.Mutex
	offers  map[string]heard  // by instance
	holders map[string]string // the instance that has each store's lease
	since   time.Time         // when offers began to arrive here
}

type heard struct {
	api.BackupOffer
	at time.Time
}

func checkOffer(offer api.BackupOffer) error {
	if offer.Agent == "" || offer.Instance == "" {
		return api.BadField("agent", "and instance must not be empty")
	}
	if len(offer.Stores) > api.MaxFollowedStores {
		return api.BadField("stores", "has %d elements; expected at most %d", len(offer.Stores), api.MaxFollowedStores)
	}

	for _, s := range offer.Stores {
		if len(s.Store) > maxStoreBytes {
			return api.BadField("store", "has %d bytes; expected at most %d", len(s.Store), maxStoreBytes)
		}
		if len(s.Failure) > maxFailureBytes {
			return api.BadField("failure", "has %d bytes; expected at most %d", len(s.Failure), maxFailureBytes)
		}
		if err := checkName("owner", s.Owner); err != nil {
			return err
		}
	}
	return cmp.Or(checkName("agent", offer.Agent), checkName("instance", offer.Instance))
}

// offerFor returns an agent's offer to serve p, or false if it cannot, or has only checked an earlier version.
func offerFor(offer api.BackupOffer, p api.BackupPolicy) (api.StoreOffer, bool) {
	for _, s := range offer.Stores {
		if s.Store == p.Store {
			return s, s.Version == p.Version && s.Failure == ""
		}
	}
	return api.StoreOffer{}, false
}

// grant records an offer, and returns the stores whose leases its agent holds from now on.
func (l *leases) grant(offer api.BackupOffer, all api.BackupPolicies, now time.Time) []string {
	l.mu.Lock()
	defer l.mu.Unlock()

	maps.DeleteFunc(l.offers, func(_ string, h heard) bool { return now.Sub(h.at) > leaseFor })
	if len(l.offers) == 0 { // This member has just become the leader, or the first agent has started.
		l.offers = map[string]heard{}
		l.holders = map[string]string{}
		l.since = now
	}

	granted := []string{}
	if _, known := l.offers[offer.Instance]; !known && len(l.offers) >= maxAgents {
		return granted
	}
	l.offers[offer.Instance] = heard{offer, now}

	holders := map[string]string{}
	for _, p := range all.Stores {
		if !p.Enabled {
			continue
		}

		holder := l.holders[p.Store]
		if _, holds := offerFor(l.offers[holder].BackupOffer, p); !holds {
			holder = ""
		}
		if holder == "" && l.mayTake(offer, p, now) {
			holder = offer.Instance
		}

		holders[p.Store] = holder
		if holder == offer.Instance {
			granted = append(granted, p.Store)
		}
	}
	l.holders = holders
	return granted
}

// mayTake reports whether an agent gets a lease that nobody is known to hold.
func (l *leases) mayTake(offer api.BackupOffer, p api.BackupPolicy, now time.Time) bool {
	own, canServe := offerFor(offer, p)
	switch {
	case !canServe:
		return false
	case own.Serving:
		return true
	case p.Host == offer.Agent && now.Sub(p.SetAt) < hearAllWithin: // The operator has just chosen this host.
		return true
	case now.Sub(l.since) < hearAllWithin: // An agent may still hold a lease from the previous leader.
		return false
	case !own.Empty:
		return true
	case now.Sub(p.SetAt) < hearAllWithin:
		return false
	}

	// An empty directory becomes the store only if no agent sees an existing one.
	for _, other := range l.offers {
		if theirs, canServe := offerFor(other.BackupOffer, p); canServe && !theirs.Empty {
			return false
		}
	}
	return true
}

// recent returns the offers that still count, by agent. Serving is set for the leases that they hold.
func (l *leases) recent(now time.Time) (offers []api.BackupOffer) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, h := range l.offers {
		if now.Sub(h.at) > leaseFor {
			continue
		}

		h.Stores = slices.Clone(h.Stores)
		for i, s := range h.Stores {
			h.Stores[i].Serving = l.holders[s.Store] == h.Instance
		}
		offers = append(offers, h.BackupOffer)
	}

	slices.SortFunc(offers, func(a, b api.BackupOffer) int {
		return cmp.Or(cmp.Compare(a.Agent, b.Agent), cmp.Compare(a.Instance, b.Instance))
	})
	return offers
}
