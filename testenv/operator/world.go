package operator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidaldb/tidal/testenv/simnet"
)

// greatestRoundTrip is the longest round-trip time that the default settings must support.
const greatestRoundTrip = 300 * time.Millisecond

// DeadAddress is the position of an unresponsive address in each member's DNS records.
type DeadAddress string

// The possible positions. The zero value means that there is no dead address.
const (
	DeadFirst DeadAddress = "first"
	DeadLast  DeadAddress = "last"
)

// World describes a cluster's baseline network, before any faults. The zero World is a single rack.
type World struct {
	// RoundTrips has a row for each machine, in the order of their names, with its round trip to each earlier machine.
	RoundTrips  [][]time.Duration
	DeadAddress DeadAddress
}

// Apart returns a world in which all machines have the same distance from each other.
func Apart(machines int, roundTrip time.Duration) World {
	var w World
	for i := range machines {
		w.RoundTrips = append(w.RoundTrips, slices.Repeat([]time.Duration{roundTrip}, i))
	}
	return w
}

// drawWorld generates a random World with the given number of machines.
func drawWorld(r *rand.Rand, machines int) World {
	// Pick the maximum often, because that is where fixed timeouts fail first.
	distance := func() time.Duration {
		return min(time.Duration(r.IntN(350))*time.Millisecond, greatestRoundTrip)
	}

	var w World
	switch r.IntN(6) {
	case 0: // a single rack
	case 1:
		w = Apart(machines, distance())
	case 2:
		w = inRegions(r.Perm(machines), distance)
	default:
		regions := make([]int, machines)
		for i := range regions {
			regions[i] = r.IntN(3)
		}
		w = inRegions(regions, distance)
	}

	w.DeadAddress = []DeadAddress{"", "", "", "", DeadFirst, DeadLast}[r.IntN(6)]
	return w
}

// inRegions returns a World in which machine i is in regions[i]. It calls distance for each pair of regions.
func inRegions(regions []int, distance func() time.Duration) World {
	w := Apart(len(regions), 0)
	drawn := map[[2]int]time.Duration{}
	for i, row := range w.RoundTrips {
		for j := range row {
			pair := [2]int{min(regions[i], regions[j]), max(regions[i], regions[j])}
			if _, known := drawn[pair]; !known && pair[0] != pair[1] {
				drawn[pair] = distance()
			}
			row[j] = drawn[pair]
		}
	}
	return w
}

// roundTrip returns the distance between two machines.
func (w World) roundTrip(a, b *machine) time.Duration {
	if w.RoundTrips == nil || a == b {
		return 0
	}
	return w.RoundTrips[max(a.number, b.number)][min(a.number, b.number)]
}

// farthest returns the longest round trip.
func (w World) farthest() time.Duration {
	return slices.Max(append(slices.Concat(w.RoundTrips...), 0))
}

func (w World) String() string {
	return fmt.Sprintf("round trips %v, dead address %q", w.RoundTrips, w.DeadAddress)
}

// buildWorld gives the site the distances and the names of the world.
func (c *cluster) buildWorld() {
	c.site.SetDeadAddress(c.World.DeadAddress)
	if c.World.RoundTrips == nil {
		return
	}

	for _, m := range c.machines {
		c.setLinks(m, simnet.Link{})
	}
}

// setLink sets the quality of the path on which one machine sends to another. Its delay adds to their distance.
func (c *cluster) setLink(from, to *machine, link simnet.Link) {
	link.Delay += c.World.roundTrip(from, to) / 2
	c.site.SetLink(from.name, to.name, link)
}
