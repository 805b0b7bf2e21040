// Package backupagent is the control loop of "tidalctl backup agent". An agent runs on every host. It offers to serve
// the stores that it can open, and works on those whose lease the cluster grants it.
//
// A lease only avoids duplicate work: a store stays intact if two agents overlap. So an agent keeps working while it
// cannot reach a leader, and stops only when a leader says so.
package backupagent

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

// requestWithin limits one request to the cluster. It is short enough to try again before a lease expires.
const requestWithin = 8 * time.Second

// Cluster is the part of a client that the agent needs.
type Cluster interface {
	SetBackupPolicy(context.Context, api.BackupPolicyChange) (api.BackupPolicy, error)
	OfferBackups(context.Context, api.BackupOffer) (api.BackupLeases, error)
}

// Options configures Run. Fields are required unless noted otherwise.
type Options struct {
	Name string
	// Cluster returns the client for the next request.
	Cluster func(context.Context) (Cluster, error)
	// Declared is the policy from the agent's flags, or nil.
	Declared *api.BackupPolicy
	// Withdraws disables the policy that an agent with this name has declared earlier. It excludes Declared.
	Withdraws bool

	// Check returns an error if this host cannot serve the store now. It changes nothing.
	Check func(context.Context, api.BackupStore) (isEmpty bool, _ error)
	// Serve backs the cluster up to the store until ctx ends or something fails.
	Serve func(context.Context, api.BackupStore) error

	// Seen receives the stores after each response from the cluster. It may be nil.
	Seen func([]api.BackupStore)
	Log  func(line string)
}

type agent struct {
	Options
	instance string
	changed  chan struct{} // wakes the loop when a worker has news for the cluster

	workers map[string]*worker // by store
	running sync.WaitGroup

	cluster    string // the id of the cluster that has last responded
	isDeclared bool   // that cluster has received the declared policy, or its withdrawal
	failure    string // the last error that was logged
}

// Run works until ctx ends, and then waits for the work on its stores to stop.
func Run(ctx context.Context, o Options) {
	a := &agent{Options: o, instance: rand.Text(), changed: make(chan struct{}, 1), workers: map[string]*worker{}}
	for ctx.Err() == nil {
		a.logFailure(a.round(ctx))

		select {
		case <-ctx.Done():
		case <-a.changed:
		case <-time.After(api.BackupOfferEvery):
		}
	}

	a.running.Wait()

	// An offer without stores hands them over at once. If it fails, the leases expire.
	if a.cluster != "" {
		_, _ = a.offer(context.WithoutCancel(ctx), nil)
	}
}

// round repeats the agent's offer, and acts on the response.
func (a *agent) round(ctx context.Context) error {
	var stores []api.StoreOffer
	for _, store := range slices.Sorted(maps.Keys(a.workers)) {
		if offer, checked := a.workers[store].offer(); checked {
			stores = append(stores, offer)
		}
	}

	leases, err := a.offer(ctx, stores)
	if client.HasCode(err, api.CodeNoRoute) && a.Declared != nil && a.cluster == "" {
		// The package is upgraded before the members are restarted, and backups must not wait for that.
		store := api.BackupStore{Policy: *a.Declared}
		a.assign(ctx, api.BackupLeases{Stores: []api.BackupStore{store}, Granted: []string{store.Policy.Store}})
		return nil
	}
	if err != nil {
		return err
	}

	if leases.ClusterID != a.cluster {
		a.cluster = leases.ClusterID
		a.isDeclared = false
	}
	if a.Declared != nil && !a.isDeclared {
		return a.declare(ctx)
	}
	if a.Withdraws && !a.isDeclared {
		return a.withdraw(ctx, leases.Stores)
	}

	a.assign(ctx, leases)
	if a.Seen != nil {
		a.Seen(leases.Stores)
	}
	return nil
}

func (a *agent) offer(ctx context.Context, stores []api.StoreOffer) (api.BackupLeases, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	c, err := a.Cluster(ctx)
	if err != nil {
		return api.BackupLeases{}, err
	}
	return c.OfferBackups(ctx, api.BackupOffer{Agent: a.Name, Instance: a.instance, Stores: stores})
}

// declare sends the policy from the agent's flags. It does so once for each cluster, so that two agents with different
// flags do not keep undoing each other's changes.
func (a *agent) declare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	c, err := a.Cluster(ctx)
	if err != nil {
		return err
	}
	policy, err := c.SetBackupPolicy(ctx, api.BackupPolicyChange{BackupPolicy: *a.Declared})
	switch {
	case client.HasCode(err, api.CodeBadRequest): // That must not keep the agent from serving the other stores.
		a.Log("the cluster has refused the settings for " + a.Declared.Store + ": " + err.Error())
	case err != nil:
		return err
	case policy.SetBy != api.SetByAgent:
		a.Log("the settings for " + policy.Store + " are ignored, because an operator has set its policy with backup enable or disable")
	}
	a.isDeclared = true
	beat.Wake(a.changed)
	return nil
}

// withdraw disables the policies among stores that come from this agent's earlier flags. Like declare, it runs once for
// each cluster.
func (a *agent) withdraw(ctx context.Context, stores []api.BackupStore) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	c, err := a.Cluster(ctx)
	if err != nil {
		return err
	}

	for _, store := range stores {
		policy := store.Policy
		if policy.SetBy != api.SetByAgent || policy.Declarer != a.Name {
			continue
		}

		policy.Enabled = false
		if _, err := c.SetBackupPolicy(ctx, api.BackupPolicyChange{BackupPolicy: policy}); err != nil {
			return err
		}
		a.Log("turned off backups to " + policy.Store)
	}

	a.isDeclared = true
	beat.Wake(a.changed)
	return nil
}

// assign gives each enabled store a worker for the current version of its policy, and stops all others.
func (a *agent) assign(ctx context.Context, leases api.BackupLeases) {
	former := a.workers
	a.workers = map[string]*worker{}

	for _, store := range leases.Stores {
		name := store.Policy.Store
		w := former[name]
		if w != nil && w.version == store.Policy.Version && w.cluster == leases.ClusterID {
			delete(former, name)
		} else {
			w = a.start(ctx, store, leases.ClusterID, w)
		}

		w.update(store, slices.Contains(leases.Granted, name))
		a.workers[name] = w
	}

	for _, w := range former {
		w.stop()
	}
}

// start starts a worker, which first waits for its predecessor, if any.
func (a *agent) start(ctx context.Context, store api.BackupStore, cluster string, predecessor *worker) *worker {
	ctx, stop := context.WithCancel(ctx)
	w := &worker{
		opts: &a.Options, version: store.Policy.Version, cluster: cluster, store: store,
		stop: stop, done: make(chan struct{}), granted: make(chan struct{}, 1), changed: a.changed,
	}

	a.running.Go(func() {
		defer close(w.done)
		if predecessor != nil {
			<-predecessor.done
		}
		w.run(ctx)
	})
	return w
}

// logFailure logs when requests to the cluster begin to fail, and when they succeed again.
func (a *agent) logFailure(err error) {
	failure := ""
	if err != nil {
		failure = err.Error()
	}

	switch {
	case failure != "" && a.failure == "":
		a.Log("cannot get the backup policies; trying again: " + failure)
	case failure == "" && a.failure != "":
		a.Log("the cluster responds again")
	}
	a.failure = failure
}
