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
	// Policies has an element for each store that agents back the cluster up to. Without any, "backup follow" does that.
	Policies []Encryption
	Steps    []Step
}

func (h History) hasAgents() bool { return len(h.Policies) > 0 }

// Encryption says whether a backup store is encrypted.
type Encryption string

// The kinds of store.
const (
	Plain     Encryption = "plain"
	Encrypted Encryption = "encrypted"
)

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
	h.Policies = drawPolicies(seed)

	// This is swarm testing: each history leaves out half of the actions, so that the others meet more often. The actions
	// for agents are the reason for having agents, so they are never left out.
	var deck []action
	for _, a := range actions() {
		isDealt := h.hasAgents()
		if !a.needsAgents {
			isDealt = r.IntN(2) == 0
		}
		if isDealt {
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

	// The leader can only take over a queue in an otherwise healthy cluster, which the drawn steps rarely leave behind.
	if seed%2 == 0 {
		h.Steps = append(h.Steps, Step{Action: "repair"}, Step{Action: "removal with a queue", Pick: r.Uint64N(1000)})
	}
	return h
}

// drawPolicies returns one or two stores for every third seed, so that even a short run has some.
func drawPolicies(seed uint64) []Encryption {
	if seed%3 != 0 {
		return nil
	}

	r := rand.New(rand.NewPCG(seed, 5))
	policies := []Encryption{oneOf(r, Plain, Encrypted)}
	if r.IntN(3) == 0 {
		policies = append(policies, oneOf(r, Plain, Encrypted))
	}
	return policies
}

// GoString returns h as a literal that can be pasted into a test.
func (h History) GoString() string {
	var text strings.Builder
	fmt.Fprintf(&text, "History{Seed: %d, Voters: %d, Copies: %d, ", h.Seed, h.Voters, h.Copies)
	if h.hasAgents() {
		literal := fmt.Sprintf("Policies: %#v, ", h.Policies)
		text.WriteString(strings.ReplaceAll(literal, "operator.", ""))
	}
	text.WriteString("Steps: []Step{\n")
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
