// Package history records clients' reads and writes on registers, and checks them for linearizability with
// Porcupine.
//
// Every write uses a unique value, and each register is retired after a fixed number of operations. This
// keeps each check cheap, and neither its cost nor memory use grows with the length of a run.
package history

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
)

// Op is a read that has returned a value, or a write that was not refused.
type Op struct {
	Member string // the member that received the request
	Write  bool
	// Value is the value written or read. Registers start at 0, and no two writes use the same value.
	Value uint64
	// Unknown marks a write with an indeterminate outcome. It may take effect at any time after Call, even
	// after Return, or never.
	Unknown      bool
	Call, Return time.Duration // time since the clients started
}

// Violation is a history that is not linearizable.
type Violation struct {
	At  time.Duration // time since the clients started; the history up to this point contains the violation
	Why string        // human-readable explanation
}

// Check checks ops, the history of one register, and returns nil if it is linearizable. If the check takes
// longer than limit, which must be positive, v is nil and decided is false.
func Check(ops []Op, limit time.Duration) (v *Violation, decided bool) {
	ops = settle(ops)
	var history []porcupine.Operation
	reads := map[uint64]int{}
	for _, op := range essential(ops) {
		history = append(history, porcupine.Operation{Input: op, Call: int64(op.Call), Return: int64(op.Return)})
		if !op.Write {
			reads[op.Value]++
		}
	}
	result := porcupine.CheckOperationsTimeout(model(reads), history, limit)
	if result == porcupine.Illegal {
		return explain(ops), true
	}
	return nil, result == porcupine.Ok
}

// model returns the Porcupine model of a register, where reads gives the number of reads of each value.
// Values never repeat, so a write must come after all reads of the value that it replaces. Enforcing this
// prunes invalid orderings early.
func model(reads map[uint64]int) porcupine.Model {
	type state struct {
		value  uint64
		unread int
	}
	return porcupine.Model{
		Init: func() any { return state{0, reads[0]} },
		Step: func(before, input, _ any) (bool, any) {
			s, op := before.(state), input.(Op)
			if op.Write {
				return s.unread == 0, state{op.Value, reads[op.Value]}
			}
			return op.Value == s.value, state{s.value, s.unread - 1}
		},
	}
}

// settle assigns a return time to each indeterminate write, because every open write doubles the search
// space. If its value was read, it took effect before the first such read returned. Otherwise it can be
// ordered after all other operations, so it is dropped.
func settle(ops []Op) []Op {
	read := firstReturns(ops)
	settled := make([]Op, 0, len(ops))
	for _, op := range ops {
		if op.Unknown {
			at, seen := read[op.Value]
			if !seen {
				continue
			}
			op.Return = max(op.Call, at)
		}
		settled = append(settled, op)
	}
	return settled
}

// essential returns all writes and two reads per value: the first to return and the last to start. The
// register held the value continuously between those two, so every other read of it fits in between. This
// matters when a fault ends and many reads return at once, because the search would otherwise try every
// subset of them.
func essential(ops []Op) (kept []Op) {
	first, last := map[uint64]int{}, map[uint64]int{} // indexes in ops
	for i, op := range ops {
		if op.Write {
			continue
		}
		if j, seen := first[op.Value]; !seen || op.Return < ops[j].Return {
			first[op.Value] = i
		}
		if j, seen := last[op.Value]; !seen || op.Call > ops[j].Call {
			last[op.Value] = i
		}
	}
	for i, op := range ops {
		if op.Write || first[op.Value] == i || last[op.Value] == i {
			kept = append(kept, op)
		}
	}
	return kept
}

// firstReturns maps each value to the time of the first response that proved it had been written.
func firstReturns(ops []Op) map[uint64]time.Duration {
	first := map[uint64]time.Duration{}
	for _, op := range ops {
		if at, seen := first[op.Value]; !op.Unknown && (!seen || op.Return < at) {
			first[op.Value] = op.Return
		}
	}
	return first
}

// explain describes a non-linearizable history, using the earliest read that is clearly wrong.
func explain(ops []Op) *Violation {
	first := firstReturns(ops)
	first[0] = -1
	var found *Violation
	var end time.Duration
	for _, op := range ops {
		end = max(end, op.Return)
		if op.Write || found != nil && found.At <= op.Return {
			continue
		}
		if why := whyWrong(op, first[op.Value], ops); why != "" {
			found = &Violation{At: op.Return, Why: why}
		}
	}
	if found == nil {
		return &Violation{At: end, Why: fmt.Sprintf("no ordering of the %d reads and writes of one item explains their responses", len(ops))}
	}
	return found
}

// whyWrong explains why read contradicts ops, given that its value was written no later than since. It
// returns "" if no single operation contradicts it.
func whyWrong(read Op, since time.Duration, ops []Op) string {
	got := fmt.Sprintf("the value %d", read.Value)
	if read.Value == 0 {
		got = "no value"
	}
	written := read.Value == 0
	for _, op := range ops {
		written = written || op.Write && op.Value == read.Value && op.Call <= read.Return
		if op.Value == read.Value || op.Unknown || op.Call <= since || op.Return >= read.Call {
			continue
		}
		did := "returned"
		if op.Write {
			did = "acknowledged"
		}
		return fmt.Sprintf("a stale read: %s returned %s, although %s had %s the newer value %d, %s before the read began",
			read.Member, got, op.Member, did, op.Value, (read.Call - op.Return).Round(10*time.Microsecond))
	}
	if !written {
		return fmt.Sprintf("%s returned %s, whose write was refused or had not begun", read.Member, got)
	}
	return ""
}
