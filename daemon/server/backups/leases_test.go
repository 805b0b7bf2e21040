package backups

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// leader has one enabled store, whose policy was set at noon.
type leader struct {
	leases
	all api.BackupPolicies
}

func newLeader(t *testing.T, store string) *leader {
	c := newCluster(t)
	c.set(enabled(store))
	return &leader{all: c.all}
}

// grants reports whether an agent that makes the offer s, so many seconds after noon, gets the lease.
func (l *leader) grants(agent string, seconds int, s api.StoreOffer) bool {
	s.Store = l.all.Stores[0].Store
	s.Version += l.all.Stores[0].Version
	offer := api.BackupOffer{Agent: agent, Instance: agent, Stores: []api.StoreOffer{s}}
	return len(l.grant(offer, l.all, noon.Add(time.Duration(seconds)*time.Second))) == 1
}

func TestLeases(t *testing.T) {
	t.Parallel()
	type step struct {
		agent   string
		seconds int
		offer   api.StoreOffer
		granted bool
	}
	var ready api.StoreOffer
	serving := api.StoreOffer{Serving: true}
	empty := api.StoreOffer{Empty: true}

	for name, steps := range map[string][]step{
		"a dead agent's lease expires": {
			{"a", 0, ready, false}, {"a", 9, ready, true}, {"b", 10, ready, false}, {"b", 28, ready, false}, {"b", 31, ready, true},
			{"a", 32, serving, false},
		},
		"a failing agent hands over at once": {
			{"a", 0, serving, true}, {"b", 9, ready, false}, {"a", 10, api.StoreOffer{Failure: "denied"}, false}, {"b", 11, ready, true},
		},
		"a new leader leaves the lease with its holder": {
			{"b", 100, ready, false}, {"a", 102, serving, true}, {"b", 110, ready, false},
		},
		"a new leader does not wait long for a dead holder": {
			{"b", 100, ready, false}, {"b", 108, ready, true},
		},
		"an agent that has checked another version gets nothing": {
			{"a", 0, api.StoreOffer{Serving: true, Version: 1}, false},
		},
		"the host with the existing directory is preferred": {
			{"a", 0, empty, false}, {"b", 2, ready, false}, {"a", 9, empty, false}, {"b", 10, ready, true},
		},
		"an empty directory will do if there is no other": {
			{"a", 0, empty, false}, {"b", 2, empty, false}, {"a", 9, empty, true}, {"b", 10, empty, false},
		},
	} {
		l := newLeader(t, directory)
		for i, s := range steps {
			if got := l.grants(s.agent, s.seconds, s.offer); got != s.granted {
				t.Errorf("%s, step %d: granted is %t", name, i, got)
			}
		}
	}
}

func TestSettled_RecordsTheHostAndResumesThePolicy(t *testing.T) {
	t.Parallel()
	l := newLeader(t, directory)
	offer := api.BackupOffer{Agent: "db2", Stores: []api.StoreOffer{{Store: directory, Version: l.all.Stores[0].Version}}}

	if next := settled(l.all, offer, nil, "restored"); next.Revision != l.all.Revision {
		t.Errorf("an agent without the lease has changed the policy to %+v", next.Stores[0])
	}

	next := settled(l.all, offer, []string{directory}, "restored")
	if p := next.Stores[0]; p.Host != "db2" || p.ClusterID != "restored" || p.Version != l.all.Stores[0].Version {
		t.Errorf("the policy is %+v", p)
	}

	offer.Agent = "db3"
	if again := settled(next, offer, []string{directory}, "restored"); again.Revision != next.Revision {
		t.Error("renewing or taking over a lease writes to the log")
	}
}

// An interrupted "backup enable" leaves its override behind, which must not apply at the owner's next restart.
func TestSettled_EndsAnOverrideOnceTheOwnerWasSeenRunning(t *testing.T) {
	t.Parallel()
	l := newLeader(t, directory)
	l.all.Stores[0].TakesOver = true
	policy := l.all.Stores[0]

	for name, c := range map[string]struct {
		offer     api.StoreOffer
		takesOver bool
	}{
		"the owner is running":          {api.StoreOffer{Version: policy.Version, Failure: "still backing up", Owner: "other"}, false},
		"a refusal before the override": {api.StoreOffer{Version: policy.Version - 1, Failure: "not ours", Owner: "other"}, true},
		"another failure":               {api.StoreOffer{Version: policy.Version, Failure: "permission denied"}, true},
	} {
		c.offer.Store = directory
		next := settled(l.all, api.BackupOffer{Agent: "db2", Stores: []api.StoreOffer{c.offer}}, nil, policy.ClusterID)
		if isStored := next.Revision > l.all.Revision; next.Stores[0].TakesOver != c.takesOver || isStored == c.takesOver {
			t.Errorf("%s: got %+v", name, next)
		}
	}
}
