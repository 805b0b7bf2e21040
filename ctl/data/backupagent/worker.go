package backupagent

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/archive/follow"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// recheckEvery is how often an agent on standby checks that it can still open a store.
	recheckEvery = 5 * time.Minute
	// After a failure, the agent waits for firstPause, and twice as long after each further one, up to longestPause.
	// The first pause gives every other agent a chance to take the lease.
	firstPause   = 2 * api.BackupOfferEvery
	longestPause = 30 * time.Second
	// maxFailureBytes is how much of an error is sent to the cluster.
	maxFailureBytes = 1000
)

// ErrNoSecret is the error of Options.Check in a pod that has not received its Kubernetes Secret.
var ErrNoSecret = errors.New("the Secret with the bucket's credentials is missing or empty")

// worker checks and serves one version of one store's policy. It has its own goroutine, so that a hung file system
// cannot hold up the other stores.
type worker struct {
	opts    *Options
	version uint64
	cluster string

	stop    context.CancelFunc
	done    chan struct{}
	granted chan struct{} // signals that the lease has been granted
	changed chan struct{} // see agent.changed

	mu        sync.Mutex
	store     api.BackupStore
	isChecked bool
	isEmpty   bool
	failure   string
	noSecret  bool   // the failure is ErrNoSecret
	owner     string // set if the failure is an *OtherClusterError
	hasLease  bool
	endLease  context.CancelFunc // set while serving

	// foundAhead is when the worker last failed with follow.ErrStoreAhead, or zero. Only serving finds that error, so it
	// outlasts a successful check, and ends when some agent has backed up to the store again.
	foundAhead time.Time
}

// offer returns what the worker has found, or false if it has not checked the store yet.
func (w *worker) offer() (api.StoreOffer, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return api.StoreOffer{
		Store: w.store.Policy.Store, Version: w.version,
		Failure: w.failure, AwaitsSecret: w.noSecret, Owner: w.owner, Ahead: !w.foundAhead.IsZero(),
		Empty: w.isEmpty, Serving: w.hasLease,
	}, w.isChecked
}

// update takes the cluster's latest response.
func (w *worker) update(store api.BackupStore, hasLease bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	// Once a directory has been created on one host, the others must find out whether they see it.
	if store.Policy.Host != w.store.Policy.Host || hasLease {
		beat.Wake(w.granted)
	}
	if !hasLease && w.endLease != nil {
		w.endLease()
	}
	if store.RecoveryPoint().After(w.foundAhead) {
		w.foundAhead = time.Time{}
	}
	w.store = store
	w.hasLease = hasLease
}

func (w *worker) run(ctx context.Context) {
	pause := firstPause
	for ctx.Err() == nil {
		began := time.Now()
		err := w.attempt(ctx)
		if err == nil || time.Since(began) > recheckEvery {
			pause = firstPause
		}
		if err == nil || ctx.Err() != nil {
			continue
		}

		w.fail(err)
		beat.Sleep(ctx, pause)
		pause = min(2*pause, longestPause)
	}
}

// attempt checks the store. It then serves it if the agent has the lease, and otherwise waits for a change.
func (w *worker) attempt(ctx context.Context) error {
	w.mu.Lock()
	store := w.store
	hadLease := w.hasLease
	w.mu.Unlock()

	isEmpty, err := w.opts.Check(ctx, store)
	if err != nil {
		return err
	}

	leased, endLease := context.WithCancel(ctx)
	defer endLease()

	w.mu.Lock()
	isNews := !w.isChecked || w.failure != ""
	serves := hadLease && w.hasLease
	w.isChecked = true
	w.isEmpty = isEmpty && !serves
	w.failure = ""
	w.noSecret = false
	w.owner = ""
	w.endLease = endLease
	w.mu.Unlock()

	if isNews {
		beat.Wake(w.changed)
	}
	if serves {
		return w.serve(leased, store)
	}

	select {
	case <-ctx.Done():
	case <-w.granted:
	case <-time.After(recheckEvery):
	}
	return nil
}

func (w *worker) serve(leased context.Context, store api.BackupStore) error {
	w.opts.Log("serving " + store.Policy.Store)
	err := w.opts.Serve(leased, store)
	if leased.Err() != nil {
		w.opts.Log("no longer serving " + store.Policy.Store)
		return nil
	}
	return err
}

// fail withdraws the worker's offer, so that another agent can take the lease.
func (w *worker) fail(err error) {
	failure := Shorten(err)
	owner := ""
	if other, ok := errors.AsType[*OtherClusterError](err); ok {
		owner = other.Owner
	}

	w.mu.Lock()
	isNews := failure != w.failure
	name := w.store.Policy.Store
	w.isChecked = true
	w.failure = failure
	w.noSecret = errors.Is(err, ErrNoSecret)
	w.owner = owner
	w.foundAhead = time.Time{}
	if errors.Is(err, follow.ErrStoreAhead) {
		w.foundAhead = time.Now()
	}
	w.hasLease = false
	w.mu.Unlock()

	if isNews {
		w.opts.Log("cannot serve " + name + ": " + err.Error())
		beat.Wake(w.changed)
	}
}

// Shorten returns the text of err on one line, cut to the length that the cluster accepts.
func Shorten(err error) string {
	text := strings.Join(strings.Fields(err.Error()), " ")
	return strings.ToValidUTF8(text[:min(len(text), maxFailureBytes)], "")
}
