//go:build soak

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

// storedRead is a request that shows a part of a fixture's data.
type storedRead struct {
	path  string
	since string // the first release that serves it
	// fields receives the response. It has no field that changes with time or with the ranking, because a fixture is read for years.
	fields any
}

type storedItem struct {
	Version uint64
	Attrs   jsonObject
	Signals map[string]struct{ Count, Weight float64 }
}

type storedSettings struct {
	HalfLife   string `json:"half_life"`
	Signals    map[string]struct{ Weight float64 }
	Attributes map[string]string
	Dimension  int
	Sharded    bool
}

type idList struct{ Results []struct{ ID string } }

// collectionReads returns the requests that show the collections of storeFixtureData.
func collectionReads(release string) []storedRead {
	reads := []storedRead{
		{"/collections/tuned?consistency=linearizable", compat.Prerelease, &storedSettings{}},
		{"/items/t1?collection=tuned&consistency=linearizable", compat.Prerelease, &storedItem{}},
	}

	for _, name := range collectionsOf(release) {
		in := "collection=" + name + "&consistency=linearizable"
		for i := range releaseItems - 1 {
			reads = append(reads, storedRead{fmt.Sprintf("/items/i%d?%s", i, in), compat.Prerelease, &storedItem{}})
		}

		complete := "&require=complete&" + in
		if release == compat.Prerelease { // It refuses the parameter.
			complete = "&" + in
		}
		reads = append(reads,
			storedRead{"/collections/" + name + "?consistency=linearizable", compat.Prerelease, &storedSettings{}},
			storedRead{"/collections/" + name, compat.Release060, &struct{ Analysis int }{}},
			storedRead{"/users/u1?" + in, compat.Release020, &struct{ Hidden any }{}},
			storedRead{"/feed?limit=100" + complete, compat.Prerelease, &idList{}},
			storedRead{"/search?q=quartz&limit=100" + complete, compat.Release010, &idList{}},
			storedRead{"/search?filter=genre:g2&limit=100" + complete, compat.Release010, &idList{}},
			storedRead{"/search?vector=1,2,3,1&limit=1" + complete, compat.Release010, &idList{}},
		)
	}
	return reads
}

// storedReads returns collectionReads, and the requests that show the data outside of collections.
func storedReads(release string) []storedRead {
	type feed struct {
		api.FeedSettings
		Checkpoint struct{ Note string }
	}
	type events struct {
		Events []struct{ Cluster, Kind, Text string }
	}
	return append(collectionReads(release),
		storedRead{"/feeds/mine", compat.Release010, &feed{}},
		storedRead{"/api/v1/events", compat.Release010, &events{}},
		storedRead{"/sources/lines?collection=typed", compat.Release020, &api.Source{}},
	)
}

// from returns the fields of m's response as JSON.
func (r storedRead) from(c *Cluster, m api.DevMember) string {
	c.t.Helper()
	c.Until(r.path+" at "+m.Name, func() error { return c.Get(m, r.path, r.fields) })
	if list, isList := r.fields.(*idList); isList {
		slices.SortFunc(list.Results, func(a, b struct{ ID string }) int { return strings.Compare(a.ID, b.ID) })
	}

	text, err := json.Marshal(r.fields)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// storeFixtureData stores every kind of data that a release supports, including a collection without default settings.
func storeFixtureData(c *Cluster, release string) {
	c.t.Helper()
	storeEveryKind(c, release)

	m := c.Members[0]
	c.sendOnce(m, http.MethodPut, "/collections/tuned", jsonObject{
		"half_life":  "36h",
		"dimension":  2,
		"signals":    jsonObject{"buy": jsonObject{"weight": 7}},
		"attributes": jsonObject{"year": "number"},
	})
	c.sendOnce(m, http.MethodPost, "/items", jsonObject{
		"collection": "tuned", "id": "t1", "year": 1995, "title": "Masło \"extra\"\n東京", "size": jsonObject{"cm": []float64{0.5, 12}},
	})
	c.sendOnce(m, http.MethodPost, "/signals", jsonObject{"collection": "tuned", "item": "t1", "signal": "buy", "user": "u1"})
}

// recordResponses returns the responses of m, which runs release, to those of reads that it serves.
func recordResponses(c *Cluster, m api.DevMember, release string, reads []storedRead) map[string]string {
	c.t.Helper()
	responses := map[string]string{}
	for _, read := range reads {
		if compat.AtLeast(release, read.since) {
			responses[read.path] = read.from(c, m)
		}
	}
	return responses
}

// currentResponses returns the responses of m to the requests that a fixture has recorded.
func currentResponses(c *Cluster, m api.DevMember, fixture storedFixture) map[string]string {
	c.t.Helper()
	responses := map[string]string{}
	for _, read := range storedReads(fixture.release) {
		if _, isRecorded := fixture.Responses[read.path]; isRecorded {
			responses[read.path] = read.from(c, m)
		}
	}
	return responses
}

func expectResponses(c *Cluster, m api.DevMember, got, want map[string]string) {
	c.t.Helper()
	if len(want) == 0 {
		c.t.Fatal("the fixture has no responses")
	}
	for _, path := range slices.Sorted(maps.Keys(want)) {
		if got[path] != want[path] {
			c.t.Errorf("%s at %s = %s, was %s", path, m.Name, got[path], want[path])
		}
	}
}

// expectWhole fails the test unless the upgrade finishes, and every member then has all data of the fixture.
func expectWhole(c *Cluster, fixture storedFixture) {
	c.t.Helper()
	awaitUpgrade(c, "finalized")
	for _, m := range c.Members {
		expectResponses(c, m, currentResponses(c, m, fixture), fixture.Responses)
		expectWritten(c, m, fixture.release)
	}
	expectEqualStates(c)
}

// expectWritten compares m's data with the writes of storeEveryKind. It covers deletions, and the data that the first releases
// stored but had no route to show.
func expectWritten(c *Cluster, m api.DevMember, release string) {
	c.t.Helper()
	for _, name := range collectionsOf(release) {
		in := "collection=" + name + "&consistency=linearizable"
		expectNoItem(c, m, "/items/i59?"+in)

		var nearest idList
		c.Until("a vector search", func() error { return c.Get(m, "/search?vector=1,2,3,1&limit=1&require=complete&"+in, &nearest) })
		if len(nearest.Results) != 1 || nearest.Results[0].ID != "i52" {
			c.t.Errorf("the nearest item of %s at %s is %v, want i52", name, m.Name, nearest.Results)
		}

		viewed, hidden := historyOf(c, m, name, "u1")
		if !slices.Equal(hidden, []string{"i58"}) {
			c.t.Errorf("u1 hides %q of %s at %s, want i58", hidden, name, m.Name)
		}
		if release == compat.Prerelease { // It stores no histories.
			continue
		}

		var want []string
		for _, i := range viewedBy(1) {
			want = append(want, fmt.Sprint("i", i))
		}
		slices.Sort(want)
		if !slices.Equal(viewed, want) {
			c.t.Errorf("u1 has viewed %q of %s at %s, want %q", viewed, name, m.Name, want)
		}
		if viewed, _ := historyOf(c, m, name, "u3"); len(viewed) > 0 {
			c.t.Errorf("the deleted user has viewed %q of %s at %s", viewed, name, m.Name)
		}
	}
}

func expectNoItem(c *Cluster, m api.DevMember, path string) {
	c.t.Helper()
	c.Until(path+" at "+m.Name, func() error {
		err := c.Get(m, path, nil)
		if err == nil {
			c.t.Errorf("%s has the deleted item %s", m.Name, path)
		}
		if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Status == http.StatusNotFound {
			return nil
		}
		return err
	})
}

// historyOf returns the sorted ids of the items that a user has viewed and hidden.
func historyOf(c *Cluster, m api.DevMember, collection, user string) (viewed, hidden []string) {
	c.t.Helper()
	var history api.UserHistory
	path := "/users/" + user + "?consistency=linearizable&collection=" + collection
	c.Until(path+" at "+m.Name, func() error { return c.Get(m, path, &history) })

	for _, interaction := range history.Interactions {
		viewed = append(viewed, interaction.Item)
	}
	slices.Sort(viewed)
	for _, item := range history.Hidden {
		hidden = append(hidden, item.Item)
	}
	return viewed, hidden
}
