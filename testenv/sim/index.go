package sim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/querytest"
	"github.com/tidaldb/tidal/daemon/state"
)

// indexEvery is how often a member that leads checks whether items are pending for the search index.
const indexEvery = 500 * time.Millisecond

// index has a member that leads append the next index record, if one is due.
func (m *member) index() {
	m.after(m.c.around(indexEvery), m.index)
	if m.drive.Index(m.c.catalogue.step()) {
		m.c.sometimes("pending items indexed")
	}
	if !m.dark() {
		m.look()
	}
}

// padding returns the text of an item, about size bytes: the same for the same write.
func padding(write uint64, size int) string {
	words := strings.Fields("dark night nights alien godfather runner running the heat heatwave")
	var b strings.Builder
	for i := write; b.Len() < size; i += 1 + write%7 {
		b.WriteString(words[i%uint64(len(words))])
		b.WriteByte(' ')
	}
	return b.String()
}

// searches are compared between members: members with the same applied index return the same results.
func searches() []query.SearchRequest {
	hits := filter.Filter{{Attribute: "op", Values: []string{"0"}, Not: true}}
	vector := make([]byte, 4*entity.FloatBytes)
	binary.LittleEndian.PutUint32(vector, math.Float32bits(1))
	return []query.SearchRequest{
		{Text: "dark night"}, {Text: "godfahter"}, {Text: "the ru"}, {Text: "alien heat", Filter: hits}, {Text: "nihgts running", Limit: 3}, {Filter: hits, Facets: []string{"op"}},
		{Vector: vector}, {Text: "dark night", Vector: vector, Filter: hits},
		// Each member derives its columns in its own way, and a scope depends on the changes of pending items.
		{Sort: query.Sort{{Attribute: "op"}, query.Newest}}, {Text: "dark night", Scope: query.Scope{Filter: hits}},
	}
}

// foldSearches adds the results of all searches of a collection to the hash h.
func foldSearches(h uint64, view *state.View, collection string) (uint64, error) {
	for _, r := range searches() {
		if r.Collection = collection; r.Limit == 0 {
			r.Limit = 20
		}
		found, err := querytest.Search(view, r)
		if _, other := errors.AsType[*query.DimensionError](err); other {
			continue // the first embedding of this run had another dimension
		}
		if err != nil {
			return h, err
		}
		h = fold(fold(h, uint64(found.Matches)), found.Unindexed)
		h = foldBytes(h, fmt.Append(nil, found.Corrections, found.Facets))
		for _, hit := range found.Hits {
			h = fold(foldBytes(h, []byte(hit.ID)), math.Float64bits(hit.Score))
		}
	}
	return h, nil
}
