package forecast

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// withQueue returns three voters, of which c has the queue q.
func withQueue(q Queue) Picture {
	p := cluster(3)
	q.URL = "http://c:9500"
	p.Members[2].Queue = q
	return p
}

// withFeed returns three voters and a change feed. holders and expired are the names of members, run together.
func withFeed(holders, expired string) Picture {
	p := cluster(3)
	p.Feeds = []Feed{{Name: "search", Unread: 40, Holders: strings.Split(holders, ""), Expired: strings.Split(expired, "")}}
	return p
}

// lastCopy returns the outcome of the last_copy check ("", "passes", "warns" or "fails"), and its detail.
func lastCopy(p Picture, c Change) (outcome, detail string) {
	checks := Of(p, c).Checks()
	i := slices.IndexFunc(checks, func(c api.Check) bool { return c.Code == api.CheckLastCopy })
	switch {
	case i < 0:
		return "", ""
	case !checks[i].Overridable:
		return "cannot be overridden", checks[i].Detail
	case !checks[i].OK:
		return "fails", checks[i].Detail
	case checks[i].Warning:
		return "warns", checks[i].Detail
	}
	return "passes", checks[i].Detail
}

func TestOf_NamesWhatOnlyTheMemberHas(t *testing.T) {
	remove := Removal("c", "")
	deadHolder := withStopped(cluster(3), "c")
	deadHolder.Shards = []Shard{{Number: 1, Assigned: []string{"c"}}}

	for name, c := range map[string]struct {
		picture       Picture
		change        Change
		outcome, says string
	}{
		"nothing": {cluster(3), remove, "", ""},

		"a queue that is handed over": {withQueue(Queue{Writes: 3, Fetchable: true}), remove, "passes", "first hands over its 3 queued"},
		"a queue that is cut off":     {withQueue(Queue{Writes: 3}), remove, "fails", "tidalctl --endpoint http://c:9500 reconcile a"},
		"an unknown queue":            {withQueue(Queue{Unknown: true}), remove, "warns", "any queued ack=local writes stay on its disk"},
		"a queue in a replacement":    {withQueue(Queue{Writes: 1}), Replacement("c"), "fails", "1 queued ack=local write,"},
		"a queue survives a reseed":   {withQueue(Queue{Writes: 3}), Reseed("c"), "", ""},
		"a queue survives a drain":    {withQueue(Queue{Writes: 3}), Drain("c"), "", ""},
		"a volatile queue in a drain": {withQueue(Queue{Writes: 3, Volatile: 3, Fetchable: true}), Drain("c"), "fails", "could not deliver its 3 queued"},

		"a feed that others have":        {withFeed("bc", "a"), remove, "", ""},
		"a feed that has expired":        {withFeed("", "abc"), remove, "", ""},
		"a feed in a removal":            {withFeed("c", "ab"), remove, "fails", "search would expire, because only c has its unread changes (40 in the log)"},
		"a feed in a reseed":             {withFeed("c", "ab"), Reseed("c"), "fails", "search would expire"},
		"a feed in a demotion":           {withFeed("c", "ab"), Change{Demoted: "c"}, "warns", "could then only be read from c"},
		"a feed beside a silent member":  {withFeed("c", "a"), remove, "warns", "unless b comes back"},
		"a feed on a member that is off": {withFeed("", "ab"), remove, "warns", "c may still have its unread changes"},

		"a shard that moves first":    {withShard(cluster(3), "c"), remove, "passes", "each shard keeps a copy"},
		"a shard in a replacement":    {withShard(cluster(3), "c"), Replacement("c"), "fails", "shard 1 would be lost"},
		"a shard whose holder is off": {deadHolder, remove, "fails", "shard 1 would be lost"},
	} {
		outcome, detail := lastCopy(c.picture, c.change)
		if outcome != c.outcome || !strings.Contains(detail, c.says) {
			t.Errorf("%s: the check %s with %q, want that it %s with %q", name, outcome, detail, c.outcome, c.says)
		}
	}
}

func TestUncopiedWrites(t *testing.T) {
	holding := func(origin string, last uint64) *api.Outbox {
		return &api.Outbox{Pending: int(last), Chains: []api.OutboxChain{{Origin: origin, Last: last, Pending: int(last)}}}
	}
	failed := holding("x", 5)
	failed.Error = new("input/output error")

	for name, c := range map[string]struct {
		other api.Region
		want  int
	}{
		"no report":                 {api.Region{}, 5},
		"another chain":             {api.Region{Outbox: holding("y", 5)}, 5},
		"an earlier copy":           {api.Region{Outbox: holding("x", 3)}, 2},
		"a complete copy":           {api.Region{Outbox: holding("x", 5)}, 0},
		"a copy in a failed outbox": {api.Region{Outbox: failed}, 5},
		"a copy on a disk that must be emptied": {
			api.Region{Outbox: holding("x", 5), Quarantine: &api.Quarantine{EndsWith: api.EndsWithReplacement}}, 5,
		},
	} {
		r := api.Region{Name: "c", Outbox: holding("x", 5)}
		if got := UncopiedWrites(api.Status{Regions: []api.Region{c.other, r}}, r); got != c.want {
			t.Errorf("%s: %d writes have no copy, want %d", name, got, c.want)
		}
	}
}

func TestOf_NamesALimitedNumberOfFeeds(t *testing.T) {
	p := cluster(3)
	for i := range 50 {
		p.Feeds = append(p.Feeds, Feed{Name: fmt.Sprint("feed", i), Holders: []string{"c"}, Expired: []string{"a", "b"}})
	}

	objections := Of(p, Removal("c", "")).Objections()
	if len(objections) != 1 || *objections[0].Measured != 50 || strings.Count(objections[0].Detail, "would expire") != mostNamed {
		t.Errorf("the objections are %+v", objections)
	}
}
