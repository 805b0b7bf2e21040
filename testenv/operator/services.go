package operator

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// The named change feeds.
const (
	consumerFeed  = "replica"
	forwarderFeed = "archive"
)

// service is a long-running program that is restarted whenever it exits, as under systemd.
type service struct {
	name string
	run  func(context.Context) // runs the program once

	interrupt func() // nil while it is stopped
	running   sync.WaitGroup
	// startedWith is the view from which the latest run got its endpoints.
	startedWith atomic.Pointer[view]
}

// services returns the services that do not belong to a machine.
func (x *crossing) services() []*service {
	all := []*service{&x.consumer.service, &x.forwarder.service, &x.copier.service}
	if !x.history.hasAgents() {
		all = append(all, &x.backups.follower)
	}
	return all
}

// stopServices stops the services, and removes the backup agents.
func (x *crossing) stopServices() {
	for _, s := range x.services() {
		s.stop()
	}
	for _, a := range x.agents {
		a.kill()
	}
	x.agents = nil
}

// start starts the service, unless it is running.
func (s *service) start(x *crossing) {
	if s.interrupt != nil {
		return
	}

	ctx, cancel := context.WithCancelCause(x.t.Context())
	s.interrupt = func() { cancel(ctrlC()) }
	s.startedWith.Store(x.view.Load())
	s.running.Go(func() {
		s.run(ctx)
		for beat.Sleep(ctx, 3*time.Second) {
			s.startedWith.Store(x.view.Load())
			s.run(ctx)
		}
	})
}

// hasLostItsEndpoints reports whether every member whose address the service was given has left the cluster.
func (s *service) hasLostItsEndpoints(x *crossing) bool {
	current := x.view.Load().names
	isCurrent := func(name string) bool { return slices.Contains(current, name) }
	return !slices.ContainsFunc(s.startedWith.Load().names, isCurrent)
}

func (s *service) stop() {
	if s.interrupt != nil {
		s.interrupt()
		s.running.Wait()
		s.interrupt = nil
	}
}

func (s *service) toggle(x *crossing) {
	if s.interrupt == nil {
		x.tell("%s starts", s.name)
		s.start(x)
		return
	}

	x.tell("%s is stopped", s.name)
	s.stop()
}

// needsNewStart reports whether a service's exit tells its operator that it cannot continue where it was.
func (r result) needsNewStart() bool {
	return r.exit == exitcode.NotFound || r.exit == exitcode.Refused
}

// feedCommand returns the command that makes the named feed begin with a snapshot, whether or not it exists.
func feedCommand(feed string) *command {
	return newCommand("feeds create", feed, "--collection", strings.Join(trackedCollections(), ","), "--after", api.AfterSnapshot, "--yes")
}

// consumer builds a replica from a change feed with the Go client, and stores its position with the replica.
type consumer struct {
	service
	position  string
	isExpired bool // it was told to start again

	mu      sync.Mutex
	replica expect.Replica
}

func (c *consumer) begin(x *crossing) {
	c.name = "the consumer"
	c.isExpired = true
	c.run = func(ctx context.Context) {
		if c.isExpired && x.invoke(ctx, feedCommand(consumerFeed), "").exit != exitcode.OK {
			return
		}

		err := x.currentClient().Follow(ctx, client.FeedQuery{Feed: consumerFeed, After: c.position, Checkpoint: true}, c.apply)
		hasCode := func(code api.Code) bool { return client.HasCode(err, code) }
		c.isExpired = slices.ContainsFunc([]api.Code{api.CodeCompacted, api.CodeHistoryChanged, api.CodeNotFound}, hasCode)
		if c.isExpired {
			x.tell("the consumer is told to start again: %v", err)
			c.position = ""
		} else if ctx.Err() == nil {
			x.record.Logf("the consumer exits: %v", err)
		}
	}
	c.start(x)
}

func (c *consumer) apply(b client.Batch) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, change := range b.Changes {
		c.replica.Apply(change)
	}
	c.position = b.Position
	return nil
}

func (c *consumer) rows() expect.Rows {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.replica.Rows()
}

// forwarder runs "feeds forward" into a directory, where each change must appear exactly once.
type forwarder struct {
	service
	dir       string
	isExpired bool // it was told to start again
}

func (f *forwarder) begin(x *crossing) {
	f.name = "the forwarder"
	f.dir = filepath.Join(x.dir, "forwarded")
	f.isExpired = true
	forward := newCommand("feeds forward", forwarderFeed, "file://"+f.dir)
	f.run = func(ctx context.Context) {
		if f.isExpired && x.invoke(ctx, feedCommand(forwarderFeed), "").exit != exitcode.OK {
			return
		}

		r := x.invoke(ctx, forward, "")
		f.isExpired = r.needsNewStart()
		if f.isExpired {
			x.tell("the forwarder is told to start again: %s", r)
		} else if ctx.Err() == nil {
			x.record.Logf("the forwarder exits: %s", r)
		}
	}
	f.start(x)
}

func (f *forwarder) rows() expect.Rows {
	files, _ := os.ReadDir(f.dir) // Until the directory exists, the replica is empty.

	// The numbered files sort before the partial one.
	var replica expect.Replica
	for _, file := range files {
		if name := file.Name(); name == "partial" || strings.HasSuffix(name, ".ndjson") {
			applyFile(&replica, filepath.Join(f.dir, name))
		}
	}
	return replica.Rows()
}

// copier runs "copy --follow" into a second cluster.
type copier struct {
	service
	target *cluster
	// mustMerge makes the next run start over. isMerged records that one did, after which the target may have surplus rows.
	mustMerge, isMerged atomic.Bool
	// needsNewTarget is set once a merged copy has told its operator that it would have to delete data in the target.
	needsNewTarget atomic.Bool
}

func (c *copier) begin(x *crossing) {
	c.name = "the copy"
	c.target = x.startOther(x.t, x.site, Incident{Voters: 1})
	c.mustMerge.Store(false)
	c.isMerged.Store(false)
	c.needsNewTarget.Store(false)

	follow := newCommand("copy", "--to", "second", "--follow")
	follow.contexts = c.target.write("contexts.yaml",
		fmt.Sprintf("version: 1\ncontexts:\n  - {name: second, endpoints: [%q]}\n", c.target.url(c.target.machines[0])))
	c.run = func(ctx context.Context) {
		var flags []string
		if c.mustMerge.Swap(false) {
			flags = []string{"--again", "--merge", "--unknown-items", "delete", "--yes"}
			c.isMerged.Store(true)
			x.tell("$ tidalctl %s %s", shorten(follow.line()), shorten(flags))
		}

		r := x.invoke(ctx, follow, "", flags...)
		switch {
		case r.Code == "deletes_target_data":
			x.tell("the copy is told to stop: %s", r)
			c.needsNewTarget.Store(true)
			<-ctx.Done()
		case r.needsNewStart():
			x.tell("the copy is told to start again: %s", r)
			c.mustMerge.Store(true)
		case ctx.Err() == nil:
			x.record.Logf("the copy exits: %s", r)
		}
	}
	c.start(x)
}

// toggleCopy stops or starts the copy. Sometimes the operator then starts it over instead of resuming it.
func (x *crossing) toggleCopy(r *rand.Rand) {
	x.copier.toggle(x)
	isStopped := x.copier.interrupt == nil
	if isStopped && r.IntN(2) == 0 {
		x.copier.mustMerge.Store(true)
	}
}

func pickFeed(r *rand.Rand) string { return oneOf(r, consumerFeed, forwarderFeed) }

func (x *crossing) recreateFeed(r *rand.Rand) *command {
	feed := pickFeed(r)
	return x.rewinding(feed, feedCommand(feed))
}

func (x *crossing) rewindFeed(r *rand.Rand) *command {
	feed := pickFeed(r)
	return x.rewinding(feed, newCommand("feeds rewind", feed, "--after", api.AfterSnapshot, "--yes"))
}

func (x *crossing) removeFeed(r *rand.Rand) *command {
	feed := pickFeed(r)
	return newCommand("feeds remove", feed, "--confirm="+feed)
}

func pauseWith(name string, paused bool) func(*crossing, *rand.Rand) *command {
	return func(x *crossing, r *rand.Rand) *command {
		feed := pickFeed(r)
		c := newCommand(name, feed)
		c.reached = func() fact {
			current, _, err := x.currentClient().CurrentFeed(x.t.Context(), feed)
			if err != nil {
				return unsure
			}
			return factOf(current.Paused == paused)
		}
		return c
	}
}
