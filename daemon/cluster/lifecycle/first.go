package lifecycle

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidaldb/tidal/daemon/replication/snapshot"
)

// Receive fetches the first data of a member that has joined its cluster. No member replays a log from its beginning, so a
// snapshot is always needed, if only that of entry after. What has arrived stays for the next attempt.
func (m *Maintainer) Receive(ctx context.Context, from Source, after uint64) (*snapshot.Artifact, error) {
	m.mu.RLock()
	first, closed := m.mu.now == nil, m.mu.closed
	m.mu.RUnlock()
	if closed {
		return nil, ErrNoData
	}
	if first {
		if err := m.files.PrepareCreate(); err != nil {
			return nil, err
		}
		m.admit(&Opening{}) // closed, and its progress can be seen
	}
	a, err := m.reseeder.fetch(ctx, source{Source: from, m: m}, snapshot.Request{From: after, Always: true})
	var awaited uint64
	if noRoom, ok := errors.AsType[*snapshot.NoRoomError](err); ok {
		awaited = noRoom.Need
	}
	m.opts.Space.Await(awaited) // so that the status shows a full disk, and not a member that catches up
	if err == nil && a == nil {
		err = errors.New("invalid response: it says that no snapshot is needed")
	}
	return a, err
}

// Stuck is how many attempts in a row brought no data.
func (m *Maintainer) Stuck() int { return m.reseeder.stuck }

// InstallFirst makes what Receive brought the first generation of the data. term is the leader's: this member takes
// part in no older one. Only this first install needs no barrier: the member has never acknowledged anything.
func (m *Maintainer) InstallFirst(a *snapshot.Artifact, term uint64) error {
	log := m.LogOptions("")
	_, err := snapshot.Install{Files: m.files, Votes: m.opts.Dir, Artifact: a, Term: term, NewLog: &log, Tail: m.reseeder.tailOf(a)}.Run()
	m.reseeder.endFetch()
	if err != nil {
		return fmt.Errorf("install artifact %s: %w", a.ID, err)
	}
	m.opts.Metrics.installs.Inc()
	return nil
}
