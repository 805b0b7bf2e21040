package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Clients can write to a collection while a transfer fills it. An item's transferred totals overwrite any
// signals that arrived before them, but those signals' idempotency receipts remain, so the clients cannot
// resend them. The transfer therefore finds them in the log and reapplies them.

// Meanwhile describes the signals that clients have sent to collections while a transfer filled them.
type Meanwhile struct {
	Signals uint64
	// Kept is true if every signal counts exactly once. Otherwise, Doubt returns the reason.
	Kept bool
	// Lost counts the signals that were overwritten by totals and not reapplied. The totals may already
	// include them.
	Lost uint64
	// Twice counts the signals that are also in the input, and that arrived after their totals but before
	// their receipts.
	Twice uint64
	// Unknown is the reason why the log was not read, or nil.
	Unknown error
}

// Doubt explains why counts may be wrong. It returns an empty string if every signal counts exactly once.
func (m Meanwhile) Doubt() string {
	const used = "resending a lost signal with the same key has no effect"
	if m.Unknown != nil {
		return fmt.Sprintf("it is unknown whether clients sent signals that the totals have replaced (%v); %s", m.Unknown, used)
	}

	var doubts []string
	if m.Lost > 0 {
		doubts = append(doubts, fmt.Sprintf("the totals have replaced %s that clients sent during the transfer; %s", words.Plural(int(m.Lost), "signal"), used))
	}
	if m.Twice > 0 {
		doubts = append(doubts, fmt.Sprintf("%s that clients sent during the transfer also came with the data, and counted twice", words.Plural(int(m.Twice), "signal")))
	}
	return strings.Join(doubts, "; ")
}

// clientSignal is a signal that a client sent during a transfer. Its sequence number is the same in every
// run.
type clientSignal struct {
	api.Change
	number   uint64
	replaced bool // overwritten by totals
}

// inCollection identifies an item or a key hash within a collection.
type inCollection struct{ collection, id string }

// ledger replays the log to determine what happened to the clients' signals. Its memory use depends only on
// how many there are.
type ledger struct {
	resends bool // see watch.resends
	count   uint64
	byItem  map[inCollection][]clientSignal
	inInput map[inCollection]bool // by key hash; true if the input contains the receipt, and therefore the signal
}

func newLedger(resends bool) *ledger {
	return &ledger{resends: resends, byItem: map[inCollection][]clientSignal{}, inInput: map[inCollection]bool{}}
}

// ledgerKinds are the kinds of changes that ledger.add needs.
var ledgerKinds = strings.Join([]string{api.KindSignal, api.KindTotals, api.KindDelete, api.KindDeleteCollection, api.KindApplied}, ",")

// add processes the next change in the log.
func (l *ledger) add(c api.Change) {
	item := inCollection{c.Collection, c.Item}
	switch c.Kind {
	case api.KindSignal:
		l.count++
		c.Applied = nil
		l.byItem[item] = append(l.byItem[item], clientSignal{Change: c, number: l.count})
		l.inInput[inCollection{c.Collection, c.KeyHash}] = false
	case api.KindTotals:
		for i := range l.byItem[item] {
			l.byItem[item][i].replaced = true
		}
	case api.KindDelete:
		if !c.KeepActivity { // The signals of an item are deleted with it.
			delete(l.byItem, item)
		}
	case api.KindDeleteCollection:
		l.forget(c.Collection)
	case api.KindApplied:
		// The watch starts before a merge does. A signal in between would count twice if it were both reapplied and resent.
		if l.resends && beginsMerge(c) {
			l.forget(c.Collection)
		}

		// A signal that arrives after its receipt is skipped, so earlier receipts do not matter.
		if !isReceipt(c) {
			return
		}
		key := inCollection{c.Collection, c.Applied[0].Key.Hash}
		if _, used := l.inInput[key]; used {
			l.inInput[key] = true
		}
	}
}

// forget drops the signals that a collection has received so far.
func (l *ledger) forget(collection string) {
	maps.DeleteFunc(l.byItem, func(item inCollection, _ []clientSignal) bool { return item.collection == collection })
}

// beginsMerge reports whether c, a change of api.KindApplied, announces a merge.
func beginsMerge(c api.Change) bool {
	source := c.Applied[0].Source
	return source != nil && source.Name == mergeSource && source.Mark != ""
}

// balance returns the signals that were lost, in log order, and the number that count twice.
func (l *ledger) balance() (lost []clientSignal, twice uint64) {
	for _, signals := range l.byItem {
		for _, s := range signals {
			inInput := l.inInput[inCollection{s.Collection, s.KeyHash}]
			switch {
			case s.replaced && !inInput:
				lost = append(lost, s)
			case !s.replaced && inInput:
				twice++
			}
		}
	}
	slices.SortFunc(lost, func(a, b clientSignal) int { return cmp.Compare(a.number, b.number) })
	return lost, twice
}

// settle reapplies, exactly once, each signal that totals have overwritten. All rows and facts must already
// be decided.
func (w *watch) settle(ctx context.Context) (Meanwhile, error) {
	// Most collections receive no signals during a transfer, so check for that before reading all their
	// totals.
	found := false
	_, err := w.scan(ctx, api.KindSignal, func(api.Change) { found = true })

	l := newLedger(w.resends)
	if err == nil && found {
		_, err = w.scan(ctx, ledgerKinds, l.add)
	}
	switch {
	case err == nil:
	case logIsGone(err):
		return Meanwhile{Unknown: err}, nil
	default:
		return Meanwhile{}, err
	}

	lost, twice := l.balance()
	m := Meanwhile{Signals: l.count, Lost: uint64(len(lost)), Twice: twice}
	if w.carries && len(lost) > 0 { // Without the receipts of the input, the totals may include these signals.
		m.Lost, err = w.applyAgain(ctx, lost)
	}
	m.Kept = err == nil && m.Doubt() == ""
	return m, err
}

// applyAgain sends the signals that no earlier run has sent, and returns how many were refused in all runs.
func (w *watch) applyAgain(ctx context.Context, signals []clientSignal) (refused uint64, err error) {
	stored, err := w.cluster.storedSource(ctx, w.again.Collection, w.again.Source)
	if err != nil {
		return 0, err
	}
	last, _ := strconv.ParseUint(stored.Mark, 10, 64) // A new source has no mark.
	signals = slices.DeleteFunc(signals, func(s clientSignal) bool { return s.number <= last })

	job := w.again
	job.From = &stored.SourcePosition
	job.Feed = true
	result, err := load.Run(ctx, w.cluster.Client, job, func(yield func(load.Line, error) bool) {
		for _, signal := range signals {
			// With its original key, the signal would be dropped as a duplicate. The user is omitted because
			// the interaction was not overwritten.
			signal.KeyHash = ownKeyHash
			signal.User = ""

			text, err := json.Marshal(signal.Change)
			if !yield(load.Line{Text: text, Cursor: strconv.FormatUint(signal.number, 10)}, err) {
				return
			}
		}
	})
	if err != nil {
		return 0, fmt.Errorf("apply the signals that clients sent during the transfer: %w", err)
	}
	return stored.Refused + result.Refused, nil
}
