package evaluate

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

func TestLatest_KeepsWhatASortOfAllWould(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, most := range []int{1, 7, 100, 2000} {
		latest := Latest{Most: most}
		var all []Event
		for i := range 1000 {
			e := Event{Signal: client.Signal{Item: strconv.Itoa(i), Time: time.Unix(random.Int64N(300), 0)}}
			all = append(all, e)
			latest.Add(e)
			if len(latest.events) > most+most/4 {
				t.Fatalf("%d events are in memory for the latest %d", len(latest.events), most)
			}
		}

		sortByTime(all)
		sameItem := func(a, b Event) bool { return a.Item == b.Item }
		if !slices.EqualFunc(latest.Events(), all[max(len(all)-most, 0):], sameItem) || latest.Seen != len(all) {
			t.Errorf("the latest %d of %d events differ from the end of all", most, latest.Seen)
		}
	}
}
