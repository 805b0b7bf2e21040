// Package history records what clients read from and write to registers, and checks it for linearizability with Porcupine.
//
// Every write has a value of its own, and a register is replaced by a new one after a fixed number of operations. So the cost of
// one check is small, and neither it nor the memory grows with the length of a run.
//
// Callers: runbooks, for the drills that ask for the check.
package history

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
)

// Op is a read that has returned a value, or a write that was not refused.
type Op struct {
	Member string // that received the request
	Write  bool
	// Value was written or read. A register begins with 0, and no two writes have the same value.
	Value uint64
	// Unknown marks a write without a clear response. It may take effect at any time after Call, also after Return, or never.
	Unknown      bool
	Call, Return time.Duration // since the start of the clients
}

// Violation is a history that is not linearizable.
type Violation struct {
	At  time.Duration // since the start of the clients; the history up to here has the violation
	Why string        // a sentence
}

// Check checks the operations on one register. It returns nil if they are linearizable, or if limit has passed first, in which case
// decided is false. limit must be positive.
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

// model is a register whose values have so many reads each. No value comes back, so a write has to wait for all reads of the value
// that it replaces. Without that rule the search would notice a wrong order only much later.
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

// settle gives the writes of unknown outcome an end, because each one that stays open doubles the search. One whose value was read
// took effect before the first such read returned. One whose value was never read fits behind all other operations, and is left out.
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

// essential returns the writes, and of the reads of each value the one that returned first and the one that began last. The register
// had the value without a break from one of these two to the other, so every other read of it fits in between. That matters when a
// fault ends: the search would try every subset of the many reads that return together.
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

// firstReturns returns for each value when a response first showed that the register had it.
func firstReturns(ops []Op) map[uint64]time.Duration {
	first := map[uint64]time.Duration{}
	for _, op := range ops {
		if at, seen := first[op.Value]; !op.Unknown && (!seen || op.Return < at) {
			first[op.Value] = op.Return
		}
	}
	return first
}

// explain describes a history that is not linearizable by its first read that is wrong in a simple way.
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

// whyWrong says what contradicts a read of a value that the register had at the time since, or before it. Empty: no single operation does.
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
