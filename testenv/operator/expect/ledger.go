package expect

import (
	"math"
	"slices"
	"sync"
)

// Outcome is what a client or an operator was told about a change.
type Outcome int

// The outcomes. A change that is still in progress is Unknown.
const (
	Unknown Outcome = iota
	Done
	Refused // the response said that nothing changed
)

// Source describes who made a change. The ledger only passes it on to a Difference.
type Source struct {
	Name string
	Tags []string
}

// Write is an attempt to add a row.
type Write struct {
	Row Row
	By  Source
	// QueuedOn is the member that was asked to accept the write with ack=local, or empty for a quorum write.
	QueuedOn string
	// Index is the log index in the acknowledgement, or 0 if there was none.
	Index uint64

	attempt
	givenUp bool
}

// Deletion is an attempt to remove rows.
type Deletion struct {
	Matches func(Row) bool
	By      Source
	// Erases is set for a user's deletion. Its tombstone also applies to queued writes that reach the log later.
	Erases bool

	attempt
}

// attempt holds a change's outcome, and its duration on the ledger's logical clock.
type attempt struct {
	began, ended uint64
	outcome      Outcome
}

// precedes reports whether a is known to have taken effect before b began.
func (a attempt) precedes(b attempt) bool { return a.outcome == Done && a.ended < b.began }

// Ledger records the attempts to change a cluster's data since the last call to Settle. The zero value expects an
// empty cluster. It is safe for concurrent use.
type Ledger struct {
	mu        sync.Mutex
	clock     uint64
	writes    map[Row][]*Write
	deletions []*Deletion
}

func (l *Ledger) begin() attempt {
	l.clock++
	return attempt{began: l.clock, ended: math.MaxUint64}
}

func (l *Ledger) end(a *attempt, outcome Outcome) {
	l.clock++
	a.ended = l.clock
	a.outcome = outcome
}

// BeginWrite must be called before w is sent. The caller then passes the response to end.
func (l *Ledger) BeginWrite(w Write) (end func(outcome Outcome, index uint64)) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.writes == nil {
		l.writes = map[Row][]*Write{}
	}
	w.attempt = l.begin()
	l.writes[w.Row] = append(l.writes[w.Row], &w)

	return func(outcome Outcome, index uint64) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.end(&w.attempt, outcome)
		w.Index = index
	}
}

// BeginDeletion must be called before d is sent. The caller then passes the response to end.
func (l *Ledger) BeginDeletion(d Deletion) (end func(Outcome)) {
	l.mu.Lock()
	defer l.mu.Unlock()

	d.attempt = l.begin()
	l.deletions = append(l.deletions, &d)

	return func(outcome Outcome) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.end(&d.attempt, outcome)
	}
}

// GiveUp permits the loss of the writes so far for which lost is true, because a prompt has named them or their only
// disk was destroyed.
func (l *Ledger) GiveUp(lost func(Write) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, writes := range l.writes {
		for _, w := range writes {
			w.givenUp = w.givenUp || lost(*w)
		}
	}
}

// CutLog records a recovery that keeps the log up to the index last. A change without a known index may be lost too,
// unless it was settled.
func (l *Ledger) CutLog(last uint64) {
	l.GiveUp(func(w Write) bool { return w.began > 0 && (w.Index == 0 || w.Index > last) })

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.deletions {
		if d.outcome == Done {
			d.outcome = Unknown
		}
	}
}

// Settle replaces everything that was recorded with rows, which the cluster is known to have. No change may be in
// progress.
func (l *Ledger) Settle(rows Rows) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.deletions = nil
	l.writes = map[Row][]*Write{}
	for row, count := range rows {
		settled := &Write{Row: row, By: Source{Name: "an earlier write"}, attempt: attempt{outcome: Done}}
		for range count {
			l.writes[row] = append(l.writes[row], settled)
		}
	}
}

// Problem is the way in which a row contradicts the ledger.
type Problem string

// The problems.
const (
	Lost       Problem = "was acknowledged, and is missing"
	Denied     Problem = "was changed by a request that should have left it alone"
	NotDeleted Problem = "was deleted, and is still there"
	NotErased  Problem = "belongs to a deleted user, and is still there"
	Duplicated Problem = "was counted more often than it was sent"
	Invented   Problem = "is there, and was never written"
)

// Difference is a row that contradicts the ledger.
type Difference struct {
	Row     Row
	Problem Problem
	// By made the write that is lost or duplicated, or the change whose reported outcome is false.
	By Source
	// QueuedOn is the member that queued the lost write, or empty for a quorum write.
	QueuedOn string
}

// Check returns every contradiction between the ledger and rows.
func (l *Ledger) Check(rows Rows) (differences []Difference) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, row := range sorted(l.writes) {
		if rows[row] == 0 {
			differences = append(differences, l.checkAbsent(row)...)
		}
	}
	for _, row := range sorted(rows) {
		differences = append(differences, l.checkPresent(row, rows[row])...)
	}
	return differences
}

// checkAbsent returns at most one Difference for a row that the cluster lacks.
func (l *Ledger) checkAbsent(row Row) []Difference {
	for _, w := range l.writes[row] {
		// A queued write is checked against the collection only when it is delivered, so earlier deletions count too.
		mayRemove := func(d *Deletion) bool {
			return d.outcome != Refused && d.Matches(row) && (w.QueuedOn != "" || !d.precedes(w.attempt))
		}
		if w.outcome != Done || w.givenUp || slices.ContainsFunc(l.deletions, mayRemove) {
			continue
		}

		for _, d := range l.deletions {
			if d.outcome == Refused && d.Matches(row) && (w.QueuedOn != "" || d.ended > w.began) {
				return []Difference{{Row: row, Problem: Denied, By: d.By}}
			}
		}
		return []Difference{{Row: row, Problem: Lost, By: w.By, QueuedOn: w.QueuedOn}}
	}
	return nil
}

// checkPresent returns at most one Difference for a row that the cluster has count times.
func (l *Ledger) checkPresent(row Row, count uint64) []Difference {
	difference := Difference{Row: row, Problem: Invented}
	var possible uint64
	for _, w := range l.writes[row] {
		removes := func(d *Deletion) bool {
			isInLog := w.QueuedOn == "" || d.Erases
			return d.outcome == Done && d.Matches(row) && w.precedes(d.attempt) && isInLog
		}

		removal := slices.IndexFunc(l.deletions, removes)
		switch {
		case w.outcome == Refused:
			difference.Problem, difference.By = Denied, w.By
		case removal < 0:
			possible++
			difference.Problem, difference.By = Duplicated, w.By
		case l.deletions[removal].Erases:
			difference.Problem, difference.By = NotErased, l.deletions[removal].By
		default:
			difference.Problem, difference.By = NotDeleted, l.deletions[removal].By
		}
	}

	if count <= possible {
		return nil
	}
	return []Difference{difference}
}
