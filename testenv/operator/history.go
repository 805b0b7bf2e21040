package operator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// History is a cluster, and the steps that happen to it in a crossing test.
type History struct {
	Seed   uint64 // seeds the workload
	Voters int
	Copies int // the shards' replication factor
	Steps  []Step
}

// Step is a command or a fault. It remains playable if other steps are dropped, because it chooses its target only
// when it is played.
type Step struct {
	Action string // the name of an entry in actions
	Pick   uint64 // seeds the choice of the member, collection and flags
	Manner Manner
	// Overlaps makes a second operator begin the next step while this one is running.
	Overlaps bool
}

// Manner is a mishap that accompanies a command. The zero value means none.
type Manner string

// The manners.
const (
	Interrupted Manner = "interrupted"   // the operator presses Ctrl-C after some requests
	Repeated    Manner = "repeated"      // the operator runs the command twice
	Resumed     Manner = "resumed"       // the operator interrupts the command, and then runs it again
	OutputFails Manner = "output failed" // standard output is on a full disk
)

// DrawHistory generates the history for seed.
func DrawHistory(seed uint64) History {
	r := rand.New(rand.NewPCG(seed, 3))
	h := History{Seed: seed, Voters: []int{3, 3, 3, 5}[r.IntN(4)], Copies: []int{1, 2, 2}[r.IntN(3)]}

	// This is swarm testing: each history leaves out half of the actions, so that the others meet more often.
	var deck []action
	for _, a := range actions() {
		if r.IntN(2) == 0 {
			deck = append(deck, slices.Repeat([]action{a}, a.weight)...)
		}
	}

	var previous action
	for i := range 10 + r.IntN(21) {
		a := deck[r.IntN(len(deck))]
		if i > 0 && h.Steps[i-1].Overlaps && r.IntN(2) == 0 { // Both operators follow the same runbook.
			a = previous
		}
		previous = a

		step := Step{Action: a.name, Pick: r.Uint64N(1000)}
		if a.prepare != nil {
			step.Overlaps = r.IntN(5) == 0
			if r.IntN(4) == 0 {
				step.Manner = []Manner{Interrupted, Repeated, Resumed, OutputFails}[r.IntN(4)]
			}
		}
		h.Steps = append(h.Steps, step)
	}
	return h
}

// GoString returns h as a literal that can be pasted into a test.
func (h History) GoString() string {
	var text strings.Builder
	fmt.Fprintf(&text, "History{Seed: %d, Voters: %d, Copies: %d, Steps: []Step{\n", h.Seed, h.Voters, h.Copies)
	for _, s := range h.Steps {
		fmt.Fprintf(&text, "\t{Action: %q, Pick: %d", s.Action, s.Pick)
		if s.Manner != "" {
			fmt.Fprintf(&text, ", Manner: %q", s.Manner)
		}
		if s.Overlaps {
			text.WriteString(", Overlaps: true")
		}
		text.WriteString("},\n")
	}
	return text.String() + "}}"
}

// Shrink drops steps from h for as long as fails remains true, and calls fails at most tries times. Like delta
// debugging, it first tries to drop long runs of steps, and then shorter ones.
func Shrink(h History, tries int, fails func(History) bool) History {
	for length := (len(h.Steps) + 1) / 2; length > 0; length /= 2 {
		for end := len(h.Steps); end > 0 && tries > 0; end -= length {
			tries--
			shorter := h
			shorter.Steps = slices.Concat(h.Steps[:max(end-length, 0)], h.Steps[end:])
			if fails(shorter) {
				h = shorter
			}
		}
	}
	return h
}
