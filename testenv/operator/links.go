package operator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// LinkState is what is wrong with one direction of a link.
type LinkState string

// The ways in which a link can be faulty.
const (
	Slow     LinkState = "slow"     // delayed by slowLinkDelay
	Lossy    LinkState = "lossy"    // a fifth of the packets is sent twice
	Cut      LinkState = "cut"      // permanently down
	Flapping LinkState = "flapping" // it is cut for flapDown, and then works for flapUp
	Closed   LinkState = "closed"   // blocks new connections
	Narrow   LinkState = "narrow"   // it drops the packets above largestPacket
)

// LinkFault is a fault in one direction of a link. From and To are numbered like Fault.Machine.
type LinkFault struct {
	From, To int
	State    LinkState
}

// LinkIncident describes a cluster with network faults, and the command that an operator then runs.
type LinkIncident struct {
	Incident // without faults
	Links    []LinkFault
	// Sick is the machine whose links all have one fault, if the others have none; otherwise -1.
	Sick int

	Heavy  bool // the clients write 700 kB a second or more
	Steady bool // otherwise, they write 60 kB a second or more
	// These must do no harm.
	SlowLookups bool // DNS lookups of member names are slow
	IdleClients bool // idle clients exhaust the first leader's connections
	ThinLinks   bool // all links are equally throttled, and an import saturates them

	// Command is the command line. {} is a placeholder for the member that it acts on: either the current
	// leader or Target.
	Command     string
	AboutLeader bool
	Target      int
}

// linkCommands are the commands that have a forecast, with their confirmations.
var linkCommands = []string{
	"promote {} --yes",
	"members remove {} --confirm={}",
	"members demote {} --yes",
	"members drain {} --yes",
	"reseed {} --confirm={} --stall-timeout 30s",
	"partition --isolate {} --for 5m --keep-quorum --confirm={}",
}

// DrawLinks generates the network incident for seed.
func DrawLinks(seed uint64) LinkIncident {
	r := rand.New(rand.NewPCG(seed, 3))
	in := LinkIncident{Sick: -1, Heavy: r.IntN(4) == 0, SlowLookups: r.IntN(4) == 0, IdleClients: r.IntN(4) == 0}
	in.Incident = Incident{Seed: seed, Voters: []int{3, 3, 5}[r.IntN(3)], NonVoters: r.IntN(4) / 3, Shards: r.IntN(3) == 0, Secure: r.IntN(3) == 0}

	in.World = drawWorld(r, in.Voters+in.NonVoters)
	in.Steady = r.IntN(2) == 0 && !in.Heavy

	in.Command = linkCommands[r.IntN(len(linkCommands))]
	in.AboutLeader = r.IntN(2) == 0 && !strings.HasPrefix(in.Command, "promote")
	in.Target = r.IntN(in.Voters)

	states := []LinkState{Slow, Lossy, Cut, Cut, Flapping, Closed, Narrow}
	switch kind := r.IntN(10); {
	case kind < 2:
		in.ThinLinks = r.IntN(4) == 0
	case kind < 6:
		in.Sick = r.IntN(2) // It is the leader or a follower.
		in.Links = linksOf(in.Sick, in.Voters+in.NonVoters, states[r.IntN(len(states))], r.IntN(3))
	default:
		for range 1 + r.IntN(3) {
			from := r.IntN(in.Voters + in.NonVoters)
			to := (from + 1 + r.IntN(in.Voters+in.NonVoters-1)) % (in.Voters + in.NonVoters)
			state := states[r.IntN(len(states))]

			// No probe shows that only the large packets to a non-voter are dropped, until their sender leads.
			unseen := state == Narrow && to >= in.Voters
			in.add(LinkFault{from, to, state}, r.IntN(2) == 0 || unseen)
		}
	}
	return in
}

// The directions of the links of a sick machine.
const (
	inward = iota
	outward
	bothWays
)

// linksOf returns the faults of all links of a machine.
func linksOf(sick, machines int, state LinkState, direction int) (links []LinkFault) {
	if state == Lossy { // In one direction, the losses are too rare to slow most writes.
		direction = bothWays
	}

	for other := range machines {
		if other != sick && direction != outward {
			links = append(links, LinkFault{other, sick, state})
		}
		if other != sick && direction != inward {
			links = append(links, LinkFault{sick, other, state})
		}
	}
	return links
}

// add gives a link a fault, unless it has one already.
func (in *LinkIncident) add(f LinkFault, alsoBack bool) {
	if slices.ContainsFunc(in.Links, func(other LinkFault) bool { return other.joins(f.From, f.To) }) {
		return
	}

	in.Links = append(in.Links, f)
	if alsoBack {
		in.Links = append(in.Links, LinkFault{f.To, f.From, f.State})
	}
}

func (f LinkFault) joins(a, b int) bool { return f.From == a && f.To == b || f.From == b && f.To == a }

// has reports whether any link is in one of these states.
func (in LinkIncident) has(states ...LinkState) bool {
	return slices.ContainsFunc(in.Links, func(f LinkFault) bool { return slices.Contains(states, f.State) })
}

func (in LinkIncident) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s, %s, heavy %t, steady %t", in.Incident, in.World, in.Heavy, in.Steady)
	fmt.Fprintf(&text, ", slow look-ups %t, idle clients %t, thin links %t", in.SlowLookups, in.IdleClients, in.ThinLinks)
	for _, f := range in.Links {
		fmt.Fprintf(&text, "; %d to %d is %s", f.From, f.To, f.State)
	}
	return text.String()
}
