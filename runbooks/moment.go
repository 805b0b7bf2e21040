package runbooks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Archive is a temporary backup store for a drill's local cluster.
type Archive interface {
	// Save saves a full backup.
	Save(ctx context.Context) error
	// Follow starts copying the log, and keeps doing so until the drill ends.
	Follow(ctx context.Context) error
	// Reached waits until the store can restore an index.
	Reached(ctx context.Context, index uint64) error
	// Restore starts a new cluster with the old one's state at moment, and returns a client for it.
	Restore(ctx context.Context, moment time.Time) (*client.Client, error)
}

const (
	// mistakes is the number of ledger items that restore-to-a-moment deletes.
	mistakes = 2 * enough
	// entryRest is the pause between ledger writes. It keeps the ledger short, because the audit reads every
	// item.
	entryRest = 25 * time.Millisecond
	// clockDoubt is the allowed skew between a local cluster's clock and this machine's clock.
	clockDoubt = 200 * time.Millisecond
)

// RestoreToMoment returns the point-in-time recovery drill, which undoes an accidental deletion. It starts a
// second cluster, so it requires Args.Mistake and is not part of `drill run all`.
func RestoreToMoment() Runbook {
	return Runbook{
		Name: "restore-to-a-moment", Goal: "Show that point-in-time recovery to just before an accidental deletion keeps all earlier writes and no later ones",
		Runs: "tidalctl drill run restore-to-a-moment --local", Drill: true, Sharded: true,
		Plan: func(_ api.Status, a Args) ([]Step, error) {
			m := a.Mistake
			if m == nil {
				return nil, errors.New("this drill needs its own local cluster")
			}
			return []Step{
				{Name: "save a full backup", Do: m.Archive.Save, Writes: enough, Within: time.Minute},
				{Name: "follow the log", Do: m.Archive.Follow, Writes: enough, Within: time.Minute},
				{Name: "delete items of the ledger by mistake", Do: m.delete, Writes: enough, Within: time.Minute},
				{Name: "the store has the deletion", Do: m.archived, Within: time.Minute},
				{Name: "restore to the second before the deletion", Do: m.restore, Within: 2 * time.Minute},
			}, nil
		},
	}
}

// Mistake is the client for the restore-to-a-moment drill. It writes numbered items one at a time,
// alternating between a replicated and a sharded collection, and keeps a ledger of when each was sent and
// acknowledged. It implements Writes and can be used for only one run.
type Mistake struct {
	Client  *client.Client
	Archive Archive

	place        client.Place
	stop         context.CancelFunc
	running      sync.WaitGroup
	acknowledged atomic.Uint64
	entries      []entry // owned by the writer goroutine until it exits
	last         uint64  // highest log index acknowledged to the writer

	moment   time.Time
	restored *client.Client
}

// entry is one write of a ledger.
type entry struct {
	sent, acknowledged time.Time // acknowledged is zero if the write failed
	restored           bool
}

// entryOf returns the collection and the id of item n of a ledger.
func entryOf(n int) (string, string) {
	return []string{collection, shardedCollection}[n%2], fmt.Sprint("entry-", n)
}

// Start creates the collections and starts writing. Use it as Run.Write.
func (m *Mistake) Start(ctx context.Context) (Writes, error) {
	places, err := m.Client.Places(ctx)
	if err != nil {
		return nil, err
	}
	m.place = places[0]
	for _, name := range []string{collection, shardedCollection} {
		schema := api.Schema{HalfLife: "24h", Signals: map[string]api.SignalType{signal: {Weight: 1}}, Sharded: name == shardedCollection}
		if err := m.insist(ctx, http.MethodPut, "collections/"+name, schema); err != nil {
			return nil, fmt.Errorf("create the collection %s: %w", name, err)
		}
	}
	ctx, m.stop = context.WithCancel(context.WithoutCancel(ctx))
	m.running.Go(func() { m.write(ctx) })
	return m, nil
}

// insist sends an idempotent write, retrying for up to a minute while the cluster is unavailable. An election
// should not fail this drill.
func (m *Mistake) insist(ctx context.Context, method, path string, record any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return client.Retry(ctx, func(ctx context.Context) error {
		_, err := m.Client.WriteAt(ctx, m.place, method, path, record)
		return err
	})
}

func (m *Mistake) write(ctx context.Context) {
	for ctx.Err() == nil {
		in, id := entryOf(len(m.entries))
		e := entry{sent: time.Now()}
		if index, err := m.Client.WriteAt(ctx, m.place, http.MethodPost, "items", map[string]string{"collection": in, "id": id}); err == nil {
			e.acknowledged, m.last = time.Now(), max(m.last, index)
			m.acknowledged.Add(1)
		}
		m.entries = append(m.entries, e)
		_ = client.Sleep(ctx, entryRest) // the loop ends with ctx
	}
}

// Acknowledged implements Writes.
func (m *Mistake) Acknowledged() uint64 { return m.acknowledged.Load() }

// delete picks the next whole second as the recovery target, and deletes the first items one second later.
// The client therefore writes on both sides of the target.
func (m *Mistake) delete(ctx context.Context) error {
	m.moment = time.Now().Truncate(time.Second).Add(time.Second)
	if err := client.Sleep(ctx, time.Until(m.moment.Add(time.Second))); err != nil {
		return err
	}
	for n := range mistakes {
		in, id := entryOf(n)
		// An item is missing if its write has failed, or if an earlier attempt has deleted it. The audit finds those that were lost.
		if err := m.insist(ctx, http.MethodDelete, "items/"+id+"?collection="+in, nil); err != nil && !client.IsNotFound(err) {
			return fmt.Errorf("delete %s: %w", id, err)
		}
	}
	return nil
}

// archived stops the writer and waits until the store contains its last write, which comes after the
// deletion.
func (m *Mistake) archived(ctx context.Context) error {
	m.stop()
	m.running.Wait()
	return m.Archive.Reached(ctx, m.last)
}

func (m *Mistake) restore(ctx context.Context) (err error) {
	m.restored, err = m.Archive.Restore(ctx, m.moment)
	return err
}

// Audit implements Writes. It compares the restored cluster with the ledger, reading from its members in
// round-robin order.
func (m *Mistake) Audit(ctx context.Context) (Count, error) {
	m.stop()
	m.running.Wait()
	if m.restored == nil {
		return Count{Acknowledged: m.Acknowledged()}, errors.New("no cluster was restored")
	}
	members, _, err := m.restored.Members(ctx)
	if err != nil {
		return Count{}, err
	}
	for n := range m.entries {
		name := members.Roster.Members[n%len(members.Roster.Members)].Name
		m.entries[n].restored, err = m.has(ctx, name, n)
		if err != nil {
			return Count{}, fmt.Errorf("could not read the writes back from %s: %w", name, err)
		}
	}
	return judgeLedger(m.entries, m.moment), nil
}

// has reports whether a restored member has item n.
func (m *Mistake) has(ctx context.Context, member string, n int) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	in, id := entryOf(n)
	err := client.Retry(ctx, func(ctx context.Context) error {
		_, _, err := m.restored.Item(ctx, in, id, member, 0)
		return err
	})
	if client.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// judgeLedger counts the writes that a restore to moment must contain, and those that it contains but should
// not. A write close to moment may be present or absent, unless a later write was restored.
func judgeLedger(entries []entry, moment time.Time) (c Count) {
	newest := -1 // index of the newest entry that was correctly restored
	for n, e := range entries {
		if e.restored && !e.sent.After(moment.Add(clockDoubt)) {
			newest = n
		}
	}
	var last time.Time
	for n, e := range entries {
		switch {
		case e.sent.After(moment.Add(clockDoubt)):
			if e.restored {
				c.Extra++
			}
		case e.acknowledged.IsZero():
			c.Unknown++
		case n <= newest || e.acknowledged.Before(moment.Add(-clockDoubt)):
			c.Acknowledged++
			if !e.restored {
				c.Lost++
			}
			if !last.IsZero() {
				c.LongestPauseMS = max(c.LongestPauseMS, e.acknowledged.Sub(last).Milliseconds())
			}
			last = e.acknowledged
		}
	}
	return c
}
