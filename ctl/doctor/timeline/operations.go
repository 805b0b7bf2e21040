package timeline

import (
	"cmp"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// atOnce is the duration up to which one line describes both the start and the end of an operation.
const atOnce = 3 * time.Second

// operations holds the outcomes of the operations that have ended, by the line key of their start.
type operations map[string]journal.OperationEnded

// operations pairs the start of each operation with its end.
func (l Log) operations() operations {
	type identity struct{ member, op, verb, name string }
	running := map[identity]string{}

	all := operations{}
	for _, r := range l.records {
		switch f := r.fact.(type) {
		case journal.OperationStarted:
			running[identity{r.Member, f.Op, f.Verb, f.Name}] = r.line().Key
		case journal.OperationEnded:
			id := identity{r.Member, f.Op, f.Verb, f.Name}
			if start, found := running[id]; found {
				all[start] = f
				delete(running, id)
			}
		}
	}
	return all
}

// endsAtOnce reports whether the operation whose start is in r has ended within atOnce.
func (o operations) endsAtOnce(r record) bool {
	outcome, hasEnded := o[r.line().Key]
	return hasEnded && milliseconds(outcome.DurationMS) <= atOnce
}

// lastOutcomes returns the line key of the last outcome for each operation id. A leader that hands over in order to be
// removed or demoted fails the operation, and its successor runs it again with the same id.
func (l Log) lastOutcomes() map[string]string {
	last := map[string]string{}
	for _, r := range l.records {
		if f, ok := r.fact.(journal.OperationEnded); ok && f.Op != "" {
			last[f.Op] = r.line().Key
		}
	}
	return last
}

// PendingTransfer returns the member to which an operator is transferring leadership at the given time, or "". A
// transfer that has taken more than three seconds no longer counts.
func (l Log) PendingTransfer(at time.Time) (successor string) {
	// The members' clocks differ slightly.
	const slack = time.Second

	outcomes := l.operations()
	for _, r := range l.records {
		started, ok := r.fact.(journal.OperationStarted)
		age := at.Sub(r.At)
		if !ok || started.Verb != "promote" || age <= -slack || age >= atOnce {
			continue
		}

		// The status that was read at that time may be older than the event for a successful end.
		outcome, hasEnded := outcomes[r.line().Key]
		if !hasEnded || outcome.State == api.OperationDone && !outcome.Unchanged {
			successor = started.Name
		}
	}
	return successor
}

// describeOperation returns the member that an operation is listed under, and the operation's description. name
// is what the operation is about.
func (n *narration) describeOperation(id, verb, name string) (member, what string) {
	if verb == "promote" && strings.HasPrefix(id, api.DrainOperationPrefix) { // Nobody ran promote.
		return name, "leadership transfer for a drain"
	}

	// A removed member no longer appears in the status.
	isAboutMember := verb == "promote" || strings.HasPrefix(verb, "members ") || n.isMember(name)
	if isAboutMember {
		return name, verb
	}
	return WholeCluster, strings.TrimSpace(verb + " " + name)
}

// byKey returns " by KEY" if r was caused by an API key, and "" otherwise.
func byKey(r record) string {
	if r.KeyName == "" {
		return ""
	}
	return " by " + r.KeyName
}

// outcomeOf says how an operation has ended.
func outcomeOf(f journal.OperationEnded) string {
	why := cmp.Or(f.Detail, plainCode(f.Code))
	took := milliseconds(f.DurationMS)
	switch {
	case f.State == api.OperationFailed:
		return "failed: " + why
	case f.State != api.OperationDone:
		return "has an unknown outcome: " + why
	case f.Unchanged:
		return "changed nothing"
	case f.Verb == "partition": // The operation ends when the fault begins.
		return "is in place"
	case took < time.Second:
		return "finished"
	}
	return "finished after " + lasted(took)
}
