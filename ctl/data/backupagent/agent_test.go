package backupagent

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
)

// world is a cluster that grants every lease that it is asked for, and one agent's host.
type world struct {
	mu       sync.Mutex
	cluster  string
	policies []api.BackupPolicy
	refuses  bool  // the cluster grants no lease
	err      error // what the cluster responds with
	offer    api.BackupOffer
	progress api.FollowedStore // of every store
	declared int

	serveErr error
	hangs    string             // the store whose check blocks
	serving  []api.BackupPolicy // what the agent is working on
}

func (w *world) SetBackupPolicy(_ context.Context, c api.BackupPolicyChange) (api.BackupPolicy, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.declared++
	c.Version = 1
	w.policies = []api.BackupPolicy{c.BackupPolicy}
	return c.BackupPolicy, w.err
}

func (w *world) OfferBackups(_ context.Context, offer api.BackupOffer) (api.BackupLeases, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.offer = offer

	leases := api.BackupLeases{ClusterID: w.cluster}
	for _, p := range w.policies {
		leases.Stores = append(leases.Stores, api.BackupStore{Policy: p, Progress: w.progress})
	}
	for _, s := range offer.Stores {
		if s.Failure == "" && !w.refuses {
			leases.Granted = append(leases.Granted, s.Store)
		}
	}
	return leases, w.err
}

func (w *world) check(ctx context.Context, s api.BackupStore) (bool, error) {
	if s.Policy.Store == w.hangs {
		<-ctx.Done()
	}
	return false, ctx.Err()
}

func (w *world) serve(ctx context.Context, s api.BackupStore) (err error) {
	w.change(func() {
		err = w.serveErr
		w.serving = append(w.serving, s.Policy)
	})
	if err == nil {
		<-ctx.Done()
	}

	w.change(func() {
		w.serving = slices.DeleteFunc(w.serving, func(p api.BackupPolicy) bool { return p.Store == s.Policy.Store && p.Version == s.Policy.Version })
	})
	return err
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// start runs an agent, and returns a function that stops it.
func (w *world) start(declared *api.BackupPolicy) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		Run(ctx, Options{
			Name: "db1", Declared: declared, Check: w.check, Serve: w.serve, Log: func(string) {},
			Cluster: func(context.Context) (Cluster, error) { return w, nil },
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// wantServing lets a minute of fake time pass, and checks which versions the agent is serving then.
func (w *world) wantServing(t *testing.T, when string, want ...uint64) {
	t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()

	var got []uint64
	w.change(func() {
		for _, p := range w.serving {
			got = append(got, p.Version)
		}
	})
	if !slices.Equal(got, want) {
		t.Fatalf("%s, the agent serves the versions %v, want %v", when, got, want)
	}
}

func TestRun_ServesWhatItIsGranted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{cluster: "prod", hangs: "/hung", policies: []api.BackupPolicy{{Store: "/hung", Version: 9}, {Store: "/backups", Version: 1}}}
		stop := w.start(nil)
		defer stop()
		w.wantServing(t, "beside a hung store", 1)

		w.change(func() { w.err = errors.New("no leader") })
		w.wantServing(t, "without a leader", 1)

		w.change(func() {
			w.err = nil
			w.policies[1].Version = 2
		})
		w.wantServing(t, "after a change", 2)

		w.change(func() { w.refuses = true })
		w.wantServing(t, "after losing the lease")

		w.change(func() { w.refuses = false })
		w.wantServing(t, "after regaining it", 2)

		w.change(func() { w.policies = nil })
		w.wantServing(t, "after backups were disabled")
	})
}

func TestRun_GivesUpItsLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{cluster: "prod", serveErr: errors.New("access\ndenied"), policies: []api.BackupPolicy{{Store: "/backups", Version: 1}}}
		stop := w.start(nil)
		defer stop()

		time.Sleep(time.Second)
		w.change(func() {
			if s := w.offer.Stores; len(s) != 1 || s[0].Failure != "access denied" {
				t.Errorf("after a failure, the offer has %+v", s)
			}
			w.serveErr = nil
		})
		w.wantServing(t, "once the store works", 1)

		stop()
		if len(w.serving)+len(w.offer.Stores) > 0 {
			t.Errorf("after it has stopped, the agent serves %v and offers %v", w.serving, w.offer.Stores)
		}
	})
}

func TestRun_ReportsAStoreAsAheadUntilItIsBackedUpToAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{cluster: "prod", serveErr: follow.ErrStoreAhead, policies: []api.BackupPolicy{{Store: "/backups", Version: 1}}}
		w.progress.LogUntil = time.Now()
		stop := w.start(nil)
		defer stop()

		wantAhead := func(when string, want bool) {
			t.Helper()
			time.Sleep(time.Minute)
			w.change(func() {
				if s := w.offer.Stores; len(s) != 1 || s[0].Ahead != want {
					t.Errorf("%s, the offer has %+v", when, s)
				}
			})
		}

		time.Sleep(time.Second)
		w.change(func() { w.refuses = true })
		wantAhead("while the agent waits for another lease", true)

		w.change(func() { w.progress.LogUntil = time.Now() })
		wantAhead("after another agent has archived the log", false)
	})
}

func TestRun_KeepsBackingUpDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		noRoute := &client.ProblemError{Problem: api.NewProblem(api.CodeNoRoute, "")}
		w := &world{cluster: "prod", err: noRoute}
		defer w.start(&api.BackupPolicy{Store: "/backups", SetBy: api.SetByAgent})()
		w.wantServing(t, "under an old leader", 0)

		w.change(func() { w.err = nil })
		w.wantServing(t, "under a new leader", 1)

		w.change(func() { w.err = noRoute })
		w.wantServing(t, "under an old leader again", 1)

		w.change(func() {
			w.err = nil
			w.cluster = "restored"
		})
		w.wantServing(t, "after a restore", 1)
		w.change(func() {
			if w.declared != 2 {
				t.Errorf("the agent has declared its policy %d times, want once for each cluster", w.declared)
			}
		})
	})
}
