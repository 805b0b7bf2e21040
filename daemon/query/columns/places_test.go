package columns

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/column"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

var geoJSON = filter.Spelling{GeoJSON: "at"}

// locationFormats holds each spelling's format string, which takes a latitude and a longitude.
var locationFormats = map[filter.Spelling]string{
	geoJSON:                        `{"coordinates":[%[2]v,%[1]v],"type":"Point"}`,
	{Lat: "at.lat", Lon: "at.lon"}: `{"lat":%v,"lon":%v}`,
	{Text: "at"}:                   `"%v,%v"`,
}

// manyLocations is more locations than a cell can hold.
const manyLocations = 200

// locatedItem returns item i with count random locations. Short lists use few distinct values, so that an update
// often only rearranges them.
func locatedItem(rng *rand.Rand, spelling filter.Spelling, i, count int) command.Item {
	degrees := func() float64 {
		if count == manyLocations {
			return 1 + rng.Float64()
		}
		return float64(rng.IntN(3))
	}

	var locations []string
	for range count {
		locations = append(locations, fmt.Sprintf(locationFormats[spelling], degrees(), degrees()))
	}
	return command.Item{ID: fmt.Sprint("i", i), Attrs: fmt.Appendf(nil, `{"at":[%s]}`, strings.Join(locations, ","))}
}

func withLocations(t *testing.T, rng *rand.Rand, spelling filter.Spelling, items, each int) *group {
	g := newGroup(t, 64<<20)
	g.number()
	for i := range items {
		g.write(locatedItem(rng, spelling, i, each))
	}
	return g
}

// checkLocations compares the first block's locations with its items.
func checkLocations(t *testing.T, c *Columns, spelling filter.Spelling) {
	t.Helper()
	setOf := func(spots []spot) map[spot]bool {
		set := map[spot]bool{}
		for _, s := range spots {
			set[s] = true
		}
		return set
	}

	p := c.placeColumn(spelling)
	got := p.locations(0).spots
	want := p.appendFromItems(nil, 0, new(new(column.Bits).Not()))
	if !slices.IsSortedFunc(got, southToNorth) || !maps.Equal(setOf(got), setOf(want)) {
		t.Fatalf("%v: the %d locations are unsorted, or differ from the items' %d", spelling, len(got), len(want))
	}
}

func TestLocations_FollowWritesAndEvictionsInEveryView(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const items = 6
	for spelling := range locationFormats {
		rng := rand.New(rand.NewPCG(1, 2))
		g := withLocations(t, rng, spelling, items+1, 1)

		var views []*state.View
		for range 300 {
			counts := []int{0, 1, 1, 1, 1, 2, 2, manyLocations}
			g.write(locatedItem(rng, spelling, rng.IntN(items), counts[rng.IntN(len(counts))]))
			views = append(views, g.view())

			c := g.columns(views[max(0, len(views)-1-rng.IntN(3))])
			checkLocations(t, c, spelling)

			if rng.IntN(10) == 0 {
				inputs := c.placeColumn(spelling).inputs.all()
				c.cache.account.Lock()
				inputs[rng.IntN(len(inputs))].entry.Drop()
				c.cache.account.Unlock()
			}
		}
	}
}

func TestLocations_OfUnmovedItemsAreNotParsedAgain(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(1, 2))
	g := withLocations(t, rng, geoJSON, 10, 1)

	// A deleted item's location stays cached until the whole block is parsed again.
	g.columns(g.view()).placeColumn(geoJSON).locations(0)
	g.write(command.Delete{ID: "i0"}, locatedItem(rng, geoJSON, 1, 3))

	if spots := g.columns(g.view()).placeColumn(geoJSON).locations(0).spots; len(spots) != 12 {
		t.Errorf("the block has %d locations, want 9 cached and 3 new ones", len(spots))
	}
}

func TestLocations_InLongListsAreCachedOnce(t *testing.T) {
	t.Parallel()
	for spelling := range locationFormats {
		g := withLocations(t, rand.New(rand.NewPCG(1, 2)), spelling, 3, manyLocations)
		c := g.columns(g.view())
		checkLocations(t, c, spelling)

		if parts := c.placeColumn(spelling).inputs.own.parts; len(parts) > 0 {
			t.Errorf("%v: the cache also holds the unparsed values", spelling)
		}
	}
}
