package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// changePage returns a page of the default feed: its changes, its text and its last line.
func (r *regions) changePage(name, query string) (changes []api.Change, text string, last api.Change) {
	r.t.Helper()
	st, text := request(r.t, "GET", "http://"+r.at[name].http+"/feeds/default/events?"+query, "")
	if st != http.StatusOK {
		r.t.Fatalf("changes of %s with %s: %d %s", name, query, st, text)
	}
	for line := range strings.Lines(text) {
		last = api.Change{}
		if err := json.Unmarshal([]byte(line), &last); err != nil {
			r.t.Fatalf("%s: %v", line, err)
		}
		if !last.IsMessage() {
			changes = append(changes, last)
		}
	}
	return changes, text, last
}

// wholePage is changePage for a page that must reach its end. It asks again if a shard or the majority has responded too late.
func (r *regions) wholePage(name, query string) (changes []api.Change, text string, last api.Change) {
	r.t.Helper()
	r.until("a page with "+query, func() error {
		changes, text, last = r.changePage(name, query)
		if last.Problem != nil && last.Problem.Retryable {
			return last.Problem
		}
		return nil
	})
	if last.Kind != api.KindResolved {
		r.t.Fatalf("the page of %s with %s ends with %+v", name, query, last.Problem)
	}
	return changes, text, last
}

// ingestLines writes lines through the first member, and returns its answer.
func (r *regions) ingestLines(query, lines string) string {
	r.t.Helper()
	st, body := request(r.t, "POST", "http://"+r.at[r.names[0]].http+"/ingest"+query, lines)
	if st != http.StatusOK || !strings.Contains(body, `"done":true`) {
		r.t.Fatalf("ingest: %d %s", st, body)
	}
	return body
}

// tastes returns the data of a collection and the personal feeds of its users.
func (r *regions) tastes(collection string) (all []string) {
	r.t.Helper()
	for u := range 12 {
		f := r.feedOf(r.names[0], fmt.Sprintf("consistency=linearizable&require=complete&collection=%s&user=u%d", collection, u))
		all = append(all, fmt.Sprintf("u%d: %v", u, ids(f)))
	}
	rows, _, _ := r.wholePage(r.names[0], "after=snapshot&limit=1000&include=interactions&collection="+collection)
	var data []string
	for _, c := range rows {
		if c.Kind != api.KindSchema {
			data = append(data, fmt.Sprintf("%s %s %s %s %s %d", c.Kind, c.Item, c.Attrs, c.User, c.UserHash, c.Totals["view"].Count))
		}
	}
	slices.Sort(data)
	return append(all, data...)
}

// A snapshot in small pages from alternating members, with writes between them, and then the log, make a copy with the same
// items, totals and personal feeds. Later signals and deletions of users have the same effect in both clusters.
func TestFeeds_ASnapshotCopiesEverything(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	source, other := startWith(t, "", patient, "us-east", "us-west", "ap-south"), startWith(t, "", patient, "eu-west")
	collections := []string{"parts", "whole"}
	source.must("us-east", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	source.must("us-east", "PUT", "/collections/whole", `{}`, nil)
	other.must("eu-west", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	source.untilCopies(0)
	other.feedOf("eu-west", "require=complete&collection=parts") // Its shards are open.
	both := func(format string, args ...any) (lines string) {
		for _, c := range collections {
			lines += fmt.Sprintf(`{"collection":%q,`, c) + fmt.Sprintf(format, args...) + "}\n"
		}
		return lines
	}
	view := func(user, item int) string { // the weights keep the scores of items apart
		return both(`"kind":"signal","signal":"view","user":"u%d","item":"f%d","weight":%.3f`, user, item, 1+float64(item*item)/997)
	}
	write := func(to *regions, query, lines string) {
		t.Helper()
		if body := to.ingestLines(query, lines); !strings.Contains(body, `"refused":0`) {
			t.Fatalf("lines were refused: %s", body)
		}
	}
	var lines string
	for i := range 31 { // nobody views the last one, which is deleted: a copy has no interactions with deleted items
		lines += both(`"kind":"item","id":"f%d","title":"<%d>"`, i, i)
	}
	for n := range 60 {
		lines += view(n%12, (n%12*2+n/12*3)%30)
	}
	write(source, "", lines+both(`"kind":"hardneg","user":"u1","item":"f20","op":"hide"`))

	var feed string
	for n, after, inSnapshot := 0, api.AfterSnapshot, true; ; n++ {
		name := "us-east" // which has applied every write
		if inSnapshot {
			name = source.names[n%3]
		}
		source.feedOf(name, "consistency=linearizable&collection=whole")
		changes, text, last := source.wholePage(name, "limit=17&include=interactions&collection=parts,whole&after="+after)
		feed, after = feed+text, last.ID
		if !inSnapshot && len(changes) == 0 {
			break
		}
		inSnapshot = strings.Contains(after, "@")
		if inSnapshot && n < 12 {
			lines = view(n%12, n*7%30)
			if n == 1 {
				lines = both(`"kind":"delete_user","user":"u3"`) + view(3, 29) + both(`"kind":"delete","item":"f30"`)
			}
			write(source, "", lines)
		}
	}
	write(other, "?lines=feed", feed)
	compare := func(when string) {
		t.Helper()
		for _, c := range collections {
			have, want := other.tastes(c), source.tastes(c)
			if !reflect.DeepEqual(have, want) || len(want) < 120 {
				t.Errorf("%s, the copy of %s has\n%s\nthe source\n%s", when, c, strings.Join(have, "\n"), strings.Join(want, "\n"))
			}
		}
	}
	compare("after the snapshot")
	for _, r := range []*regions{source, other} {
		write(r, "", view(2, 17)+both(`"kind":"delete_user","user":"u5"`))
	}
	compare("after more writes")

	if _, text, _ := source.wholePage("us-west", "after=snapshot&limit=1000"); strings.Contains(text, api.KindInteraction) {
		t.Error("a request that does not ask for interactions gets them")
	}
	zeros := strings.Repeat("0", 31)
	foreign := fmt.Sprintf(`{"id":"7f3a91c2-9-0","kind":"interaction","collection":"whole","item":"f1","user_hash":"%s1","salt":"%s1"}`, zeros, zeros)
	if body := other.ingestLines("?lines=feed", foreign); !strings.Contains(body, `"refused":1`) {
		t.Errorf("an interaction with another salt: %s", body)
	}
}

// With one copy of each shard, a member can fail with its shards while the majority goes on.
func TestFeeds_ASnapshotDoesNotEndWithoutAShard(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startWith(t, "", patient+"shards: {copies: 1, deadline: 5s}\n", "us-east", "us-west", "ap-south")
	r.must("us-east", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	down := "us-west"
	if leader := r.status(down).Leader; leader != nil && *leader == down { // An election would only make the test slower.
		down = "us-east"
	}
	r.feedOf("ap-south", "consistency=linearizable")
	r.stops[down]()
	if _, text, last := r.changePage("ap-south", "after=snapshot&limit=1000&collection=parts"); last.Problem == nil ||
		last.Problem.Code != api.CodeShardUnavailable || !last.Problem.Retryable || strings.Contains(text, `"phase":"end"`) {
		t.Errorf("a snapshot without some shards: %s", text)
	}
}
