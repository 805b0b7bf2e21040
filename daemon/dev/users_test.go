package dev

import (
	"maps"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/query/recommend"
)

// Feeds differ visibly: similar users suggest other films to each user.
func TestUsers_GetDifferentFilms(t *testing.T) {
	films, err := parseFilms(movies)
	if err != nil {
		t.Fatal(err)
	}
	numbers, seen := map[string]uint32{}, map[string][]uint32{}
	for i, f := range films {
		numbers[f.ID] = uint32(i + 1)
	}
	for _, s := range drawUsers(films) {
		if n := numbers[s.Item]; !slices.Contains(seen[s.User], n) {
			seen[s.User] = append(seen[s.User], n)
		}
	}
	p, requests := recommend.NewPanel(recommend.Limits{Entries: 1 << 20, Least: 2}), map[string]recommend.Request{}
	for i, user := range slices.Sorted(maps.Keys(seen)) {
		h := recommend.History{User: recommend.User(i)}
		r := recommend.Request{Requester: &h.User, Own: seen[user]}
		for _, n := range slices.Backward(seen[user]) {
			h.Items, r.Given = append(h.Items, recommend.Interest{Item: n}), append(r.Given, recommend.Given{Item: n})
		}
		p.Update(h)
		requests[user] = r
	}
	p.Index()
	suggested := map[uint32]bool{}
	for _, user := range []string{"u1", "u2", "u3", "u4", "u5", "u6", "u7", "u8"} {
		ranking := p.Rank(requests[user], &recommend.Neighbours{})
		unseen := slices.DeleteFunc(slices.Collect(ranking.All()), func(x recommend.Scored) bool { return slices.Contains(seen[user], x.Number) })
		for _, x := range unseen[:10] {
			suggested[x.Number] = true
		}
	}
	if len(suggested) < 40 {
		t.Errorf("8 users get %d different films among their first 10, want at least 40", len(suggested))
	}
}
