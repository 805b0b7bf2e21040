package forecast

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// cluster returns voters named a, b and so on, of which a leads.
func cluster(voters int, links ...api.BadLink) Picture {
	p := Picture{Leader: "a", Links: links}
	for i := range voters {
		p.Members = append(p.Members, Sound(string(rune('a'+i)), true))
	}
	return p
}

func down(from, to string) api.BadLink { return api.BadLink{From: from, To: to, Down: true} }

func closed(from, to string) api.BadLink {
	return api.BadLink{From: from, To: to, NewFailure: "timeout"}
}

func narrow(from, to string) api.BadLink {
	return api.BadLink{From: from, To: to, Down: true, DropsLarge: true}
}

func refuses(from, to string) api.BadLink { return api.BadLink{From: from, To: to, NoForwarding: true} }

func flaps(from, to string) api.BadLink { return api.BadLink{From: from, To: to, Failures: 4} }

func slow(from, to string) api.BadLink {
	return api.BadLink{From: from, To: to, Slow: true, DelayMS: 700}
}

func withShard(p Picture, holders ...string) Picture {
	p.Shards = append(p.Shards, Shard{Number: len(p.Shards) + 1, Holders: holders, Assigned: holders})
	return p
}

// withLagging returns p with a member that runs, but stores no entries.
func withLagging(p Picture, i int) Picture {
	p.Members[i].Stores, p.Members[i].InTime = false, false
	return p
}

func withStopped(p Picture, name string) Picture { return Change{Stopped: []string{name}}.apply(p) }

func ExampleOf() {
	r := Of(cluster(3, down("b", "c"), down("c", "b")), Removal("a", ""))
	fmt.Println(r.Now.Text)
	fmt.Println(r.After.Text)
	fmt.Println(r.Repair)
	// Output:
	// a leads; 3 of 3 accept writes; can lose 0; b and c cannot reach each other
	// b and c have no majority; writes stop
	// repair the link between b and c
}

func TestOf(t *testing.T) {
	apart := cluster(3, down("b", "c"))
	for name, c := range map[string]struct {
		picture     Picture
		change      Change
		after, harm string
	}{
		"a promotion":                   {cluster(3), Change{Leader: "c"}, "c leads; 3 of 3 accept writes; can lose 1", ""},
		"a promotion that cuts one off": {apart, Change{Leader: "b"}, "b leads; 2 of 3 accept writes, not c; can lose 0", "under b, c would not accept writes"},
		"a promotion that cures":        {cluster(3, down("a", "b")), Change{Leader: "c"}, "c leads; 3 of 3 accept writes; can lose 0", ""},
		"a promotion that would not last": {
			cluster(3, closed("a", "b"), closed("c", "b")), Change{Leader: "b"}, "b leads; 3 of 3 accept writes; can lose 1", "b would hand over to a",
		},
		"a promotion that is undone":               {apart, Change{Leader: "b"}, "can lose 0; then a takes over", "would not accept writes"},
		"a reseed that would wait, too":            {apart, Reseed("a"), "the reseed waits until another voter is back", "would not accept writes"},
		"only a slow link remains":                 {cluster(3, slow("b", "c")), Removal("a", ""), "can lose 0; each write waits for a slow link", ""},
		"four voters that reach each other":        {cluster(5, down("b", "c"), down("b", "d")), Change{}, "5 of 5 accept writes; can lose 1", ""},
		"a delay that may cause an election":       {cluster(3), Change{Links: Cut([][]string{{"a"}, {"b", "c"}}, true)}, "b or c is elected", ""},
		"a reseed of the leader":                   {apart, Reseed("a"), "b leads; 2 of 3 accept writes, not c", "under b, c would not accept writes"},
		"a reseed without a connection":            {cluster(3, closed("b", "a"), closed("c", "b")), Reseed("b"), "a leads", "b could not connect to the leader a"},
		"a reseed of a voter that is needed":       {cluster(3, down("a", "c"), slow("b", "c")), Reseed("b"), "a leads", "a needs b for its majority"},
		"a reseed beside a voter that lags":        {withLagging(cluster(3), 2), Reseed("b"), "the reseed may wait until c has caught up", ""},
		"a reseed beside a dead voter":             {withStopped(cluster(3), "c"), Reseed("b"), "the reseed waits until another voter is back", ""},
		"a reseed beside a narrow link":            {cluster(3, narrow("a", "c"), narrow("b", "c")), Reseed("b"), "the reseed may wait until the links are repaired", "a needs b"},
		"a reseed of the best leader":              {cluster(3, closed("b", "c")), Reseed("a"), "a leads; 3 of 3 accept writes", ""},
		"a demotion of the leader":                 {apart, Demotion("a", false), "b and c have no majority; writes stop", "b and c have no majority"},
		"a removal of a follower":                  {apart, Removal("c", ""), "a leads; 2 of 2 accept writes; can lose 0", ""},
		"the successor with best links":            {cluster(5, down("b", "c")), Removal("a", ""), "d leads; 4 of 4 accept writes; can lose 0", ""},
		"a successor that does not flap":           {cluster(5, flaps("c", "b")), Stop("a"), "d leads; 4 of 5 accept writes, not a; can lose 0", ""},
		"a successor that is not to blame":         {cluster(3, closed("a", "b"), closed("c", "b")), Stop("a"), "c leads", ""},
		"only a link that flaps remains":           {cluster(3, flaps("b", "c")), Removal("a", ""), "writes depend on the link between b and c", "may be slow or stop"},
		"only a narrow link remains":               {cluster(3, narrow("b", "c")), Removal("a", ""), "writes stop", "b and c have no majority"},
		"only a link that has lost writes remains": {cluster(3, refuses("b", "c")), Stop("a"), "writes depend on the link between b and c", "may be slow or stop"},
		"only a closed link remains":               {cluster(3, closed("b", "c")), Stop("a"), "the link between b and c, where new connections fail", ""},
		"a dead voter is no bad link":              {withStopped(cluster(3), "c"), Stop("a"), "1 of 3 voters up, need 2; writes stop", ""},
		"a crash of the leader":                    {cluster(3), Change{Stopped: []string{"a"}}, "b or c is elected; 2 of 3 accept writes, not a; can lose 0", ""},
		"an election that decides who takes writes": {
			cluster(5, down("b", "c"), down("d", "e")), Change{Stopped: []string{"a"}}, "3 of 5 accept writes at best, and the election decides which", "would not accept writes",
		},
		"a leader that has not handed over": {cluster(5, down("a", "b")), Stop("c"), "a leads; 3 of 5 accept writes, not b and c", ""},
		"a slow majority":                   {cluster(3), Change{Slowed: []string{"b", "c"}}, "can lose 0; writes depend on b and c, and may be slow or stop", ""},
		"a cut at the leader":               {cluster(3), Change{Links: Links{down("a", "b")}}, "c leads; 3 of 3 accept writes", ""},
		"the only copy stops":               {withShard(cluster(3), "b"), Stop("b"), "can lose 0; shard 1 cannot be read", ""},
		"the only copy moves":               {withShard(cluster(3), "b"), Removal("b", ""), "a leads; 2 of 2 accept writes; can lose 0", ""},
		"a copy that cannot move": {
			withShard(cluster(3, closed("a", "b"), closed("a", "c")), "b", "c"), Removal("b", ""), "2 of 2 accept writes", "a could not fetch shard 1 from b",
		},
		"a copy that has another source": {withShard(cluster(3, closed("a", "b")), "b", "c"), Removal("b", ""), "2 of 2 accept writes", ""},
		"a copy that stays with a non-voter": {
			withShard(cluster(3, closed("a", "b"), closed("a", "c")), "b", "c"), Demotion("b", true), "3 of 3 accept writes", "",
		},
		"copies limit the spare": {withShard(cluster(7), "b", "c"), Change{}, "can lose 1", ""},
	} {
		r := Of(c.picture, c.change)
		check := r.LinksCheck()
		if !strings.Contains(r.After.Text, c.after) || check.OK != (c.harm == "") || !strings.Contains(check.Detail, c.harm) {
			t.Errorf("%s: %q and the check %+v, want %q and the harm %q", name, r.After.Text, check, c.after, c.harm)
		}
		if !check.OK && check.Overridable != (len(r.After.Writers) > 0) {
			t.Errorf("%s: the check is %+v, and may be overridden only if writes go on", name, check)
		}
	}
}

func TestBlame(t *testing.T) {
	for want, links := range map[string]Links{
		"":        nil,
		"b c":     {down("c", "b"), slow("b", "c")},
		"a":       {down("b", "a"), closed("c", "a")},
		"c":       {flaps("c", "a"), slow("b", "c")},
		"a b c":   {down("a", "b"), down("b", "c"), down("c", "a")},
		"a b c d": {down("a", "b"), down("c", "d")},
	} {
		if got := strings.Join(links.Blame(), " "); got != want {
			t.Errorf("%+v: the blame is on %q, want %q", links, got, want)
		}
	}
}

func TestBlame_NonVotersHideNoVoter(t *testing.T) {
	isVoter := func(name string) bool { return name != "reader" }
	links := Links{down("b", "a"), down("c", "a"), down("reader", "b")}
	if got := Blame(links, isVoter); !slices.Equal(got, []string{"a"}) {
		t.Errorf("the blame is on %v, want a", got)
	}
	if got := Answerable(links, isVoter); !slices.Equal(got, []string{"a", "reader"}) {
		t.Errorf("the links count against %v, want a and the non-voter", got)
	}
}

func TestBlame_ANonVoterShowsWhichEndIsAtFault(t *testing.T) {
	isVoter := func(name string) bool { return name != "reader" }
	links := Links{slow("a", "c"), slow("reader", "c")}
	if got := Blame(links, isVoter); !slices.Equal(got, []string{"c"}) {
		t.Errorf("the blame is on %v, want c", got)
	}
	if got := Answerable(links, isVoter); !slices.Equal(got, []string{"c"}) {
		t.Errorf("the links count against %v, want c", got)
	}
}

func TestRelief(t *testing.T) {
	for name, c := range map[string]struct {
		picture Picture
		want    string
	}{
		"no bad link":                 {cluster(3), ""},
		"between the followers":       {cluster(3, down("b", "c")), ""},
		"all links of a follower":     {cluster(3, down("a", "b"), down("c", "b")), ""},
		"one link of the leader":      {cluster(3, down("b", "a")), "c"},
		"all links of the leader":     {cluster(3, closed("b", "a"), closed("c", "a")), "b"},
		"one slow link":               {cluster(3, slow("b", "a")), ""},
		"two thin links of five":      {cluster(5, api.BadLink{From: "a", To: "b", Thin: true}, api.BadLink{From: "a", To: "c", Thin: true}), "d"},
		"a slow and a closed link":    {cluster(3, slow("b", "a"), closed("a", "c"), closed("c", "a")), "c"},
		"slow links at two distances": {cluster(3, api.BadLink{From: "b", To: "a", Slow: true, DelayMS: 950}, slow("c", "a")), "c"},
		"two slow links of five":      {cluster(5, slow("b", "a"), slow("c", "a")), "d"},
		"all links of all members":    {cluster(3, closed("a", "b"), closed("b", "c"), closed("c", "a")), ""},
		"the links of a dead voter":   {withStopped(cluster(3, down("a", "b")), "b"), ""},
	} {
		if got := c.picture.Relief(); got != c.want {
			t.Errorf("%s: the leader hands over to %q, want %q", name, got, c.want)
		}
	}
}

func drawPicture(r *rand.Rand) Picture {
	p := cluster(3 + r.IntN(5))
	faults := []func(from, to string) api.BadLink{down, down, closed, flaps, slow}
	for range r.IntN(6) {
		ends := r.Perm(len(p.Members))
		p.Links = append(p.Links, faults[r.IntN(len(faults))](p.Members[ends[0]].Name, p.Members[ends[1]].Name))
	}
	return p
}

func TestRelief_ComesToRest(t *testing.T) {
	testenv.Slow(t)
	r := rand.New(rand.NewPCG(1, 1))
	for range 3000 {
		p := drawPicture(r)
		led := []string{p.Leader}
		for next := p.Relief(); next != ""; next = p.Relief() {
			if slices.Contains(led, next) {
				t.Fatalf("with %+v, the leadership goes from %v to %s again", p.Links, led, next)
			}
			led, p.Leader = append(led, next), next
		}
	}
}

func TestSide_WritesOutlastTheSpareVoters(t *testing.T) {
	testenv.Slow(t)
	r := rand.New(rand.NewPCG(2, 1))
	for range testenv.Cases(3000) {
		p := drawPicture(r)
		now := Of(p, Change{}).Now

		var lost []string
		for _, i := range r.Perm(len(p.Members))[:now.Quorum.Spare] {
			lost = append(lost, p.Members[i].Name)
		}
		if after := Of(p, Change{Stopped: lost}).After; len(now.Writers) > 0 && len(after.Writers) == 0 {
			t.Fatalf("%s, and without %v: %s", now.Text, lost, after.Text)
		}
	}
}

func TestDescribe(t *testing.T) {
	for want, links := range map[string]Links{
		"the link between b and c drops large packets, so its MTU may be wrong": {narrow("b", "c"), down("c", "b")},
		"b cannot reach c":                                   {down("b", "c")},
		"new connections from b and c to a fail":             {closed("b", "a"), closed("c", "a")},
		"a cannot reach b and c":                             {down("a", "b"), down("a", "c")},
		"a and each of b and c cannot reach each other":      {down("a", "b"), down("b", "a"), down("a", "c")},
		"a keeps pausing or losing its links":                {flaps("b", "a"), flaps("c", "a")},
		"b cannot reach a; the link between c and a is slow": {down("b", "a"), slow("c", "a")},
		"a cannot reach b; new connections from c to d fail": {down("a", "b"), closed("c", "d")},
	} {
		if got := links.Describe(); got != want {
			t.Errorf("%+v: %q, want %q", links, got, want)
		}
	}
}

// With TLS, a link that drops large packets fails every handshake, so no probe gets far enough to show the cause. The idle stream of Raft
// stays open, and would stall at the first entry of a new leader.
func TestSide_ReliesOnNoLinkThatLosesForwardedWrites(t *testing.T) {
	handshakeFails := api.BadLink{From: "b", To: "c", NoForwarding: true, NewFailure: "timeout"}
	for name, c := range map[string]struct {
		picture Picture
		spare   int
	}{
		"between the only two followers": {cluster(3, handshakeFails), 0},
		"between two of four followers":  {cluster(5, handshakeFails), 1},
		"to the leader, which has Raft":  {cluster(3, refuses("b", "a")), 1},
	} {
		if q := c.picture.Side("a"); q.Spare != c.spare || q.Up != q.Voters {
			t.Errorf("%s: %+v, want all voters up, and %d to spare", name, q, c.spare)
		}
	}
}
