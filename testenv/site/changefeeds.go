package site

import (
	"context"
	"errors"
	"sync"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

const changeFeed = "warehouse"

// consumer follows a change feed from the very first write, and never falls back to a snapshot.
type consumer struct {
	ledger   *ledger
	position string // position of the last batch applied; owned by the running goroutine
	stop     func() // nil while the consumer is offline
	// newDisk is set if a disk has been replaced since the consumer went offline. That member's log does not
	// reach back to the checkpoint.
	newDisk bool
}

func (c *consumer) away() bool { return c.stop == nil }

func (c *consumer) handle(batch client.Batch) error {
	for _, change := range batch.Changes {
		if err := c.ledger.apply(change); err != nil {
			return err
		}
	}
	c.position = batch.Position
	return nil
}

func (s *site) createChangeFeed() {
	s.ctl("feeds", "create", changeFeed)
	s.consumer.ledger = newLedger()
}

func (s *site) startConsumer() {
	s.consumer.newDisk = false
	s.follow(s.consumer.handle)
}

// follow starts a goroutine that passes change feed batches to handle until the consumer is stopped.
func (s *site) follow(handle func(client.Batch) error) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var following sync.WaitGroup
	following.Go(func() {
		query := client.FeedQuery{Feed: changeFeed, After: s.consumer.position, Checkpoint: true}
		if err := s.operator.Follow(ctx, query, handle); ctx.Err() == nil {
			s.t.Errorf("the consumer has ended: %v", err)
		}
	})

	s.consumer.stop = func() {
		cancel()
		following.Wait()
	}
	s.t.Cleanup(s.consumer.stop)
}

func (s *site) stopConsumer() {
	s.consumer.stop()
	s.consumer.stop = nil
}

func (s *site) checkConsumer() {
	if !s.consumer.away() {
		s.until("the consumer to agree with the ledger", func(context.Context) error { return s.ledger.compare(s.consumer.ledger) })
	}
}

// checkMembers compares a different member with the ledger each day.
func (s *site) checkMembers() {
	s.awaitMembers()
	m := s.members[s.day%len(s.members)]
	s.compareSnapshot(m.name, s.connect(s.operatorKey, m.url))
}

// checkDigests verifies that all members and shard replicas agree.
func (s *site) checkDigests() { s.ctl("verify") }

// compareSnapshot reads all data through a change feed, and compares it with the ledger.
func (s *site) compareSnapshot(name string, c *client.Client) {
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience())
	defer cancel()

	snapshot := newLedger()
	complete := errors.New("the snapshot is complete")
	err := c.Follow(ctx, client.FeedQuery{Feed: api.DefaultFeed, After: "snapshot"}, func(batch client.Batch) error {
		for _, change := range batch.Changes {
			if change.Phase == "end" {
				return complete
			}
			if err := snapshot.apply(change); err != nil {
				return err
			}
		}
		return nil
	})
	if !errors.Is(err, complete) {
		s.fatalf("read a snapshot of %s: %v", name, err)
	}

	if err := s.ledger.compare(snapshot); err != nil {
		s.fatalf("%s differs from the ledger: %v", name, err)
	}
}
