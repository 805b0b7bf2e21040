package runbooks

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/runbooks/history"
)

// StepLinearizable is the name of the step that checks the history when Runbook.Linearizable is set.
const StepLinearizable = "reads and writes are linearizable"

// registers are items of a drill's collections that clients overwrite and read. It implements history.Store.
type registers struct {
	ledger  *ledger
	run     string // prefix of the item ids
	places  map[string]client.Place
	began   time.Time
	clients *history.Clients
}

// startHistory starts the linearizability check's clients on each reachable member and in each drill
// collection.
func (l *ledger) startHistory(ctx context.Context, sharded bool) {
	r := &registers{ledger: l, run: client.NewOperationID(), places: map[string]client.Place{}, began: time.Now()}
	var members []string
	for _, p := range l.places {
		r.places[p.Member] = p
		members = append(members, p.Member)
	}
	spaces := []string{collection}
	if sharded {
		spaces = append(spaces, shardedCollection)
	}
	r.clients = history.Start(ctx, r, members, spaces)
	l.registers = r
}

func (r *registers) id(k history.Key) string { return fmt.Sprintf("%s-register-%d", r.run, k.Number) }

// Write implements history.Store.
func (r *registers) Write(ctx context.Context, member string, k history.Key, value uint64) history.Outcome {
	_, err := r.ledger.write(ctx, r.places[member], http.MethodPost, "items", map[string]any{"collection": k.Space, "id": r.id(k), "value": value})
	switch {
	case err == nil:
		return history.Acknowledged
	case unknown(err):
		return history.Unknown
	}
	return history.Refused
}

// readPatience is the read timeout. It exceeds the time that a member waits for a quorum, so that the history
// includes whatever the member returns after giving up.
const readPatience = 5 * time.Second

// Read implements history.Store.
func (r *registers) Read(ctx context.Context, member string, k history.Key) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	item, err := r.ledger.client.CurrentItemAt(ctx, r.places[member], k.Space, r.id(k))
	if client.IsNotFound(err) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	var attrs struct{ Value uint64 }
	err = json.Unmarshal(item.Attrs, &attrs)
	return attrs.Value, err
}

// remove deletes the register items, stopping at the first error. Any leftovers are tiny, and no application
// reads them.
func (r *registers) remove(ctx context.Context, counts map[string]int) {
	ctx, cancel := context.WithTimeout(ctx, cleanWithin)
	defer cancel()
	for space, count := range counts {
		var ids []string
		for n := range count {
			ids = append(ids, r.id(history.Key{Space: space, Number: n}))
			if len(ids) < 500 && n < count-1 {
				continue
			}
			if _, err := r.ledger.client.WriteAt(ctx, r.ledger.places[0], http.MethodPost, "deletions", map[string]any{"collection": space, "ids": ids}); err != nil {
				return
			}
			ids = nil
		}
	}
}

// registers returns the run's registers, or nil if it does not record a history.
func (r *Run) registers() *registers {
	if l, ok := r.clients.(*ledger); ok {
		return l.registers
	}
	return nil
}

// violated reports whether the history is already known not to be linearizable. More faults would then only hide the cause.
func (r *Run) violated() bool { return r.registers() != nil && r.registers().clients.Violated() }

// endHistory stops the linearizability check's clients and records its result. A violation is timestamped
// with the moment it became visible.
func (r *Run) endHistory(ctx context.Context) {
	if !r.Book.Linearizable {
		return
	}
	start := time.Now()
	var s history.Summary
	at := start
	if x := r.registers(); x != nil {
		s = x.clients.Stop()
		x.remove(ctx, s.Registers)
		if s.Violation != nil {
			at = x.began.Add(s.Violation.At)
		}
	}
	result := Result{Name: StepLinearizable, StartedAt: at.UTC(), EndedAt: at.UTC(), TookMS: time.Since(start).Milliseconds()}
	result.Verdict, result.Detail = judgeHistory(s)
	r.end(result)
}

// judgeHistory passes only a history that has reads and writes, and that was checked completely.
func judgeHistory(s history.Summary) (Verdict, string) {
	counts := fmt.Sprintf("%s reads, %s writes, %s of unknown outcome", words.Count(s.Reads), words.Count(s.Writes+s.Unknown), words.Count(s.Unknown))
	switch {
	case s.Violation != nil:
		return Fail, s.Violation.Why
	case s.Undecided > 0:
		return Inconclusive, fmt.Sprintf("the check timed out for %d of the items; %s", s.Undecided, counts)
	case s.Reads == 0 || s.Writes == 0:
		return Inconclusive, "there are too few operations to check: " + counts
	}
	return Pass, counts
}
