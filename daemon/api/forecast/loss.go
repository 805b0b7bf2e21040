package forecast

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// This file predicts which data a change loses, because only one member has it.

// Queue describes the ack=local writes that a member has acknowledged but not delivered.
type Queue struct {
	// Writes is the number of writes that are not known to be in the log.
	Writes int
	// Unknown is set if the member has not reported its queue.
	Unknown bool
	// Fetchable is set if the leader can take over the queue before the member leaves.
	Fetchable bool
	// Volatile is the number of writes that only the member's current process can deliver, because its files were deleted
	// and no other member has a copy.
	Volatile int
	// URL is the member's HTTP endpoint.
	URL string
}

// UncopiedWrites returns how many of r's queued writes are neither in the log nor in the outbox of another member of s
// that keeps its data directory.
func UncopiedWrites(s api.Status, r api.Region) int {
	if r.Outbox == nil {
		return 0
	}

	// An outbox only lacks an operation before its last one of the same chain if that operation has been delivered.
	copiedUpTo := map[string]uint64{}
	for _, other := range s.Regions {
		keepsDisk := other.Quarantine == nil || other.Quarantine.EndsWith != api.EndsWithReplacement
		if other.Name == r.Name || !keepsDisk || other.Outbox == nil || other.Outbox.Error != nil {
			continue
		}
		for _, chain := range other.Outbox.Chains {
			copiedUpTo[chain.Origin] = max(copiedUpTo[chain.Origin], chain.Last)
		}
	}

	uncopied := r.Outbox.Pending
	for _, chain := range r.Outbox.Chains {
		later := chain.Last - min(chain.Last, copiedUpTo[chain.Origin])
		if later < uint64(chain.Pending) {
			uncopied -= chain.Pending - int(later)
		}
	}
	return min(uncopied, r.Outbox.Waiting())
}

// Feed is a named change feed.
type Feed struct {
	Name string
	// Unread is the number of log entries after the feed's checkpoint, or 0 if unknown.
	Unread uint64
	// Holders lists the members whose log still has those entries, and Expired the ones whose log does not. The
	// remaining members have not reported.
	Holders, Expired []string
}

// finding is one kind of data that a change loses, may lose or saves.
type finding struct {
	text string
	// lost is set if the loss is certain, and risk if it cannot be ruled out.
	lost, risk bool
	// count is the amount that is lost, in unit.
	count int
	unit  string
}

// lossChecks returns the last_copy check for c, or nothing if c puts no data at risk.
func lossChecks(c Change, p Picture) []api.Check {
	var findings []finding
	for _, m := range p.Members {
		switch {
		case c.removes(m), m.Name == c.Replaced:
			findings = slices.Concat(findings, p.shardsOnlyOn(m, c.removes(m)), p.queueOf(m), p.feedsOnlyOn(m, false))
		case m.Name == c.Drained:
			findings = append(findings, p.volatileQueueOf(m)...)
		case m.Name == c.Reseeded:
			findings = append(findings, p.feedsOnlyOn(m, false)...)
		case m.Name == c.Demoted && m.Voter:
			findings = append(findings, p.feedsOnlyOn(m, true)...)
		}
	}
	if len(findings) == 0 {
		return nil
	}

	// If there is bad news, leave out the good.
	isBad := func(f finding) bool { return f.lost || f.risk }
	if slices.ContainsFunc(findings, isBad) {
		findings = slices.DeleteFunc(findings, func(f finding) bool { return !isBad(f) })
	}

	check := api.Check{Code: api.CheckLastCopy, OK: true, Overridable: true, Warning: isBad(findings[0])}
	measured := findings[0]
	if i := slices.IndexFunc(findings, func(f finding) bool { return f.lost }); i >= 0 {
		measured = findings[i]
		check.OK = false
		check.Warning = false
	}
	if measured.unit != "" {
		check.Measured = new(float64(measured.count))
		check.Threshold = new(0.0)
		check.Unit = measured.unit
	}

	var texts []string
	for _, f := range findings {
		texts = append(texts, f.text)
	}
	check.Detail = strings.Join(slices.Compact(texts), "; ")
	return []api.Check{check}
}

// shardsOnlyOn finds the shards that have no other readable replica than the one on m. If moves is set, that replica
// is copied elsewhere first, provided that it is readable.
func (p Picture) shardsOnlyOn(m Member, moves bool) []finding {
	// Shards are assigned by name, and a learner has the name of the voter that it replaces.
	if len(p.Shards) == 0 || m.Learner {
		return nil
	}

	var last, notInLog []int
	for _, shard := range p.Shards {
		isSource := func(holder string) bool { return moves || holder != m.Name }
		if !slices.Contains(shard.Assigned, m.Name) || slices.ContainsFunc(shard.Holders, isSource) {
			continue
		}

		last = append(last, shard.Number)
		if !shard.InLog {
			notInLog = append(notInLog, shard.Number)
		}
	}
	if len(last) == 0 {
		return []finding{{text: "each shard keeps a copy", unit: "shards"}}
	}

	outcome := "the items are unavailable until they are rebuilt from the log"
	if len(notInLog) > 0 {
		outcome = "the items of " + shardNames(notInLog) + " would be lost, unless a backup has them"
	}
	return []finding{{text: "no other copy of " + shardNames(last) + " responds: " + outcome, lost: true, count: len(last), unit: "shards"}}
}

// queueOf finds the queued writes that m would take with it.
func (p Picture) queueOf(m Member) []finding {
	q := m.Queue
	writes := quantity(q.Writes, "queued ack=local write")
	switch {
	case q.Unknown:
		text := m.Name + " does not respond, so any queued ack=local writes stay on its disk; if it comes back, it hands them over automatically"
		return []finding{{text: text, risk: true}}
	case q.Writes == 0:
		return nil
	case q.Fetchable:
		return []finding{{text: m.Name + " first hands over its " + writes}}
	}

	text := m.Name + " cannot hand over its " + writes + ", which would be lost unless it reaches a healthy member again, and it may accept more; " +
		"if it can reach one now, " + p.rescue(m)
	return []finding{{text: text, lost: true, count: q.Writes, unit: "writes"}}
}

// volatileQueueOf finds the queued writes that no member could deliver once m stops. They may still be on m's disk, but
// tidald does not start from a directory that has lost only some of its files.
func (p Picture) volatileQueueOf(m Member) []finding {
	if m.Queue.Volatile == 0 {
		return nil
	}

	text := "files are missing on " + m.Name + ", so once stopped it could not deliver its " + quantity(m.Queue.Volatile, "queued ack=local write") +
		", unless you have moved the files back; first copy its queue to another member with: tidalctl reconcile " + m.Name
	return []finding{{text: text, lost: true, count: m.Queue.Volatile, unit: "writes"}}
}

// rescue returns the advice for copying m's queued writes to another member. The command also works after m's removal.
func (p Picture) rescue(m Member) string {
	partner := p.Leader
	others := p.having(func(other Member) bool { return other.Runs && other.Name != m.Name })
	if (partner == "" || partner == m.Name) && len(others) > 0 {
		partner = others[0].Name
	}

	broken := p.Links.Where(api.BadLink.Broken).Peers(m.Name)

	// A partner that is itself cut off from the leader could not deliver the writes either.
	isLinked := func(other Member) bool {
		return other.Voter && !slices.Contains(broken, other.Name) && !p.Links.Apart(p.Leader, other.Name)
	}
	if i := slices.IndexFunc(others, isLinked); i >= 0 && slices.Contains(broken, partner) {
		partner = others[i].Name
	}
	return "rescue them with: tidalctl --endpoint " + m.Queue.URL + " reconcile " + partner
}

// feedsOnlyOn finds the change feeds whose unread changes no voter other than m has. If stays is set, m keeps its log
// as a non-voter, from which the other members do not relay changes.
func (p Picture) feedsOnlyOn(m Member, stays bool) (findings []finding) {
	if m.Learner {
		return nil
	}

	others := names(p.having(func(other Member) bool { return other.Voter && other.Name != m.Name }))
	for _, feed := range p.Feeds {
		holds := func(name string) bool { return slices.Contains(feed.Holders, name) }
		hasReported := func(name string) bool { return holds(name) || slices.Contains(feed.Expired, name) }
		if slices.ContainsFunc(others, holds) || slices.Contains(feed.Expired, m.Name) {
			continue
		}

		unread := "unread changes"
		if feed.Unread > 0 {
			unread = fmt.Sprintf("unread changes (%d in the log)", feed.Unread)
		}
		subject := "the change feed " + feed.Name
		unreported := slices.DeleteFunc(slices.Clone(others), hasReported)

		f := finding{risk: true}
		switch {
		case !holds(m.Name):
			f.text = subject + " has expired on all other members, but " + m.Name + " may still have its " + unread
		case stays:
			f.text = subject + " could then only be read from " + m.Name + ", because no other voter has its " + unread
		case len(unreported) > 0:
			f.text = subject + " would expire, unless " + list(unreported) + " comes back with its " + unread
		default:
			f = finding{lost: true, count: 1, unit: "feeds"}
			f.text = subject + " would expire, because only " + m.Name + " has its " + unread + "; let its consumer catch up first"
		}
		findings = append(findings, f)
	}
	return summarized(findings)
}

// summarized limits findings about change feeds to mostNamed, certain losses first, and counts the rest.
func summarized(findings []finding) []finding {
	certain := slices.DeleteFunc(slices.Clone(findings), func(f finding) bool { return !f.lost })
	possible := slices.DeleteFunc(findings, func(f finding) bool { return f.lost })
	if len(certain) > 0 {
		certain[0].count = len(certain)
	}

	findings = slices.Concat(certain, possible)
	if more := len(findings) - mostNamed; more > 0 {
		rest := finding{text: "tidalctl feeds list shows " + quantity(more, "more feed") + " at risk", risk: true}
		findings = append(findings[:mostNamed], rest)
	}
	return findings
}
