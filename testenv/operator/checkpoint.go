package operator

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// catchUpLimit is how long outboxes and services may take to catch up with a healthy, idle cluster.
const catchUpLimit = 45 * time.Second

// checkpoint is a moment at which the cluster was healthy and idle, and its data was compared with the ledger.
type checkpoint struct {
	index uint64
	rows  expect.Rows
}

// checkpoint repairs the cluster, stops the workload, and checks the data of the cluster and of all services.
func (x *crossing) checkpoint() {
	x.repair()
	x.workload.stop()
	x.updateEndpoints()
	x.enableStores()
	for _, s := range x.services() {
		s.start(x)
	}
	for _, feed := range []string{consumerFeed, forwarderFeed} {
		x.tidalctl("feeds", "resume", feed) // If the feed was removed, its service creates it again.
	}

	rows := x.checkLedger()
	x.rows.Settle(rows)
	x.checkErasures(x.erasures, x.cluster, "the cluster", x.recent)
	for _, e := range x.erasures {
		e.isSettled = true
	}

	if !x.checkFollows(x.consumer.name, rows, x.consumer.rows) {
		x.mustRun(feedCommand(consumerFeed).line()...)
	}
	if !x.checkFollows(x.forwarder.name, rows, x.forwarder.rows) {
		x.mustRun(feedCommand(forwarderFeed).line()...)
	}
	x.checkCopy(rows)

	x.until("a write to the repaired cluster", func() bool { return x.ledger.write(replicated) })
	x.checkpoints = append(x.checkpoints, checkpoint{x.ledger.items[len(x.ledger.items)-1].index, rows})
	x.checkStores()
	tags := x.recent
	x.faultless = true
	x.recent = nil
	x.tell("checkpoint with %d rows", len(rows))

	x.createMissingCollections()
	x.checkGroups(rows, tags)
	x.checkRules(rows, tags)
	x.checkBestMatches(rows, tags)
	x.checkReceipts(rows, tags)
	x.checkRepeats(tags)
}

// updateEndpoints stops the applications that only know former members, so that they start again with the current
// ones. The runbook for moving a cluster asks this of the operator. The backup follower is part of the cluster's own
// installation, and must find the members by itself.
func (x *crossing) updateEndpoints() {
	for _, s := range []*service{&x.consumer.service, &x.forwarder.service, &x.copier.service} {
		if s.hasLostItsEndpoints(x) {
			x.tell("%s gets the addresses of the new members", s.name)
			s.stop()
		}
	}
}

// isTracked reports whether the crossing test's ledger covers row. The others come from probes and bulk loads.
func isTracked(row expect.Row) bool {
	_, ok := serialOf(row.Item)
	return ok
}

// snapshot returns the tracked rows that c has.
func (x *crossing) snapshot(c *cluster) (rows expect.Rows) {
	complete := errors.New("the snapshot is complete")
	query := client.FeedQuery{Feed: api.DefaultFeed, After: api.AfterSnapshot, Only: url.Values{"collection": {strings.Join(trackedCollections(), ",")}}}

	c.until("a snapshot", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), catchUpLimit)
		defer cancel()

		var replica expect.Replica
		err := x.client(c.endpoints()).Follow(ctx, query, func(b client.Batch) error {
			for _, change := range b.Changes {
				if change.Phase == "end" {
					return complete
				}
				replica.Apply(change)
			}
			return nil
		})

		rows = replica.Rows().Only(isTracked)
		if !errors.Is(err, complete) {
			c.note("the snapshot failed: %v", err)
			return false
		}
		return true
	})
	return rows
}

// checkLedger compares the cluster's rows with the ledger, and returns them.
func (x *crossing) checkLedger() (rows expect.Rows) {
	var differences []expect.Difference
	within(catchUpLimit, settleTime, func() bool {
		pass(5 * time.Second) // Members deliver their queued writes, including those whose responses were lost.
		rows = x.snapshot(x.cluster)
		differences = x.rows.Check(rows)
		return !slices.ContainsFunc(differences, func(d expect.Difference) bool { return d.Problem == expect.Lost })
	})

	for _, d := range differences {
		switch d.Problem {
		case expect.Lost:
			tags := slices.Concat(d.By.Tags, x.recent)
			if d.QueuedOn != "" && x.named(d.QueuedOn).removed {
				tags = append(tags, tagRemoved)
			}
			x.violate(NoSilentLoss, d.By.Name, tags, "%s %s", d.Row, d.Problem)
		case expect.NotErased: // checkErasures reports it, together with the user's interactions.
		default:
			x.violate(TrueReports, d.By.Name, d.By.Tags, "%s %s", d.Row, d.Problem)
		}
	}
	return rows
}

// checkFollows reports a violation, and returns false, unless the rows of the named service become equal to want.
func (x *crossing) checkFollows(name string, want expect.Rows, rowsOf func() expect.Rows) bool {
	var got expect.Rows
	var differing []expect.Row
	caughtUp := within(catchUpLimit, 5*time.Second, func() bool {
		got = rowsOf().Only(isTracked)
		differing = want.Differences(got)
		return len(differing) == 0
	})
	if caughtUp {
		return true
	}

	tags := x.recent
	if !slices.ContainsFunc(differing, func(row expect.Row) bool { return want[row] > 0 }) {
		tags = append(slices.Clone(tags), tagSurplus)
	}
	x.violate(NoMissedChange, name, tags, "%s", describeDifferences(differing, got, want))
	return false
}

func describeDifferences(differing []expect.Row, got, want expect.Rows) string {
	first := differing[0]
	return fmt.Sprintf("%d rows differ; it has %s %d times, want %d", len(differing), first, got[first], want[first])
}

// checkCopy checks the second cluster. If that no longer equals the first, a new one takes its place.
func (x *crossing) checkCopy(want expect.Rows) {
	c := &x.copier
	isEqual := x.checkFollows(c.name, want, func() expect.Rows {
		if c.needsNewTarget.Load() {
			return want
		}

		got := x.snapshot(c.target)
		if !c.isMerged.Load() {
			return got
		}

		// A merge keeps what the source has deleted, and adds to the signal totals that the target has.
		merged := expect.Rows{}
		for row, count := range want {
			merged[row] = min(got[row], count)
			if x.wasDeleted(row.User) { // If a recovery has lost the deletion, the target's tombstone still applies.
				merged[row] = count
			}
		}
		return merged
	})

	tags := x.recent
	if c.isMerged.Load() {
		tags = append(slices.Clone(tags), tagMerged)
		pass(5 * time.Second) // The tombstones follow the rows.
	}
	if isEqual && !c.needsNewTarget.Load() {
		x.checkErasures(x.erasures, c.target, c.name, tags)
	}

	if !isEqual || c.isMerged.Load() {
		c.stop()
		discard(c.target)
		c.begin(x)
	}
}
