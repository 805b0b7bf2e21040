package history

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"pgregory.net/rapid"
)

func write(value uint64, call, ret time.Duration) Op {
	return Op{Member: "a", Write: true, Value: value, Call: call * time.Millisecond, Return: ret * time.Millisecond}
}

func lost(value uint64, call, ret time.Duration) Op {
	op := write(value, call, ret)
	op.Unknown = true
	return op
}

func read(value uint64, call, ret time.Duration) Op {
	return Op{Member: "b", Value: value, Call: call * time.Millisecond, Return: ret * time.Millisecond}
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		name string
		ops  []Op
		why  string // empty: linearizable
	}{
		{"empty", nil, ""},
		{"a read during a write sees either value", []Op{write(1, 0, 9), read(0, 1, 2), read(1, 3, 4)}, ""},
		{"an unknown write never happens", []Op{write(1, 0, 1), lost(2, 2, 3), read(1, 4, 5)}, ""},
		{"an unknown write happens late", []Op{lost(1, 0, 1), write(2, 2, 3), read(2, 4, 5), read(1, 6, 7)}, ""},
		{"an unknown write is undone", []Op{write(1, 0, 1), lost(2, 2, 3), read(2, 4, 5), read(1, 7, 8)}, "b had returned the newer value 2, 2ms before"},
		{"stale", []Op{write(1, 0, 1), write(2, 2, 3), read(1, 8, 9)}, "b returned the value 1, although a had acknowledged the newer value 2, 5ms before"},
		{"missing", []Op{write(1, 0, 1), read(0, 2, 3)}, "b returned no value, although"},
		{"refused", []Op{read(7, 0, 1)}, "the value 7, whose write was refused"},
		{"read before it was sent", []Op{read(1, 0, 1), lost(1, 2, 3)}, "had not begun"},
		{"two orders", []Op{write(1, 0, 2), write(2, 0, 2), read(1, 3, 5), read(2, 3, 5)}, "no ordering of the 4"},
	} {
		v, decided := Check(c.ops, time.Minute)
		if !decided || (v == nil) != (c.why == "") || v != nil && !strings.Contains(v.Why, c.why) {
			t.Errorf("%s: %+v, decided %t; want %q", c.name, v, decided, c.why)
		}
	}
}

// The search has to try every order of these writes before it can refuse the reads.
func TestCheck_DoesNotDecideWhenItsTimeIsUp(t *testing.T) {
	ops := []Op{read(1, 3, 4), read(2, 5, 6)}
	for value := range uint64(60) {
		ops = append(ops, write(value+1, 0, 2))
	}
	if v, decided := Check(ops, time.Millisecond); v != nil || decided {
		t.Errorf("got %+v, decided %t", v, decided)
	}
}

func TestCheck_DecidesAfterManyReadsThatOverlap(t *testing.T) {
	ops := []Op{write(1, 0, 1), write(2, 200, 201), read(1, 202, 203)}
	for i := range time.Duration(60) {
		ops = append(ops, read(1, 2+i, 100+i), lost(uint64(10+i), 2+i, 100))
	}
	if v, _ := Check(ops, time.Minute); v == nil {
		t.Error("the stale read was not found")
	}
}

// A slow cluster applies many writes after their clients have given up, and not in the order in which they were sent.
func TestCheck_DecidesAfterManyLateWrites(t *testing.T) {
	var ops []Op
	for i := range time.Duration(60) {
		ops = append(ops, lost(uint64(1+i), i, i+1), read(uint64(1+i), 1000-10*i, 1001-10*i))
	}
	if v, decided := Check(ops, time.Minute); v != nil || !decided {
		t.Errorf("got %+v, decided %t", v, decided)
	}
}

// Check shortens a history before the search. That must not change the result.
func TestCheck_AgreesWithTheSearchOfTheWholeHistory(t *testing.T) {
	register := porcupine.Model{
		Init: func() any { return uint64(0) },
		Step: func(state, input, _ any) (bool, any) {
			op := input.(Op)
			return op.Write || state == any(op.Value), op.Value
		},
	}
	rapid.Check(t, func(t *rapid.T) {
		var ops []Op
		var open []porcupine.Operation
		writes := rapid.IntRange(1, 4).Draw(t, "writes")
		for i := range writes + rapid.IntRange(1, 6).Draw(t, "reads") {
			call := time.Duration(rapid.IntRange(0, 12).Draw(t, "call"))
			op := Op{Write: i < writes, Value: uint64(i + 1), Call: call, Return: call + time.Duration(rapid.IntRange(0, 4).Draw(t, "took"))}
			if op.Write {
				op.Unknown = rapid.Bool().Draw(t, "unknown")
			} else {
				op.Value = rapid.Uint64Range(0, uint64(writes)).Draw(t, "value")
			}
			end := int64(op.Return)
			if op.Unknown {
				end = math.MaxInt64
			}
			ops, open = append(ops, op), append(open, porcupine.Operation{Input: op, Call: int64(op.Call), Return: end})
		}
		if v, _ := Check(ops, time.Minute); (v == nil) != porcupine.CheckOperations(register, open) {
			t.Fatalf("%+v for %+v", v, ops)
		}
	})
}
