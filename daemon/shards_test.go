package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/testenv"
)

// feedOf reads a feed of up to 100 items from one member. It waits while the member refuses for the moment.
func (r *regions) feedOf(name, query string) (f api.FeedAnswer) {
	r.t.Helper()
	r.read(name, "/feed?limit=100&"+query, &f)
	return f
}

// read is must for a GET, which it repeats after each problem that is retryable.
func (r *regions) read(name, path string, into any) {
	r.t.Helper()
	r.until("GET "+path+" of "+name, func() error {
		_, err := r.do(name, "GET", path, "", into)
		if p, ok := errors.AsType[*api.Problem](err); err != nil && (!ok || !p.Retryable) {
			r.t.Fatalf("GET %s of %s: %v", path, name, err)
		}
		return err
	})
}

// films writes the same 40 items and their signals to a sharded and to a replicated collection, each through another
// member, and returns the index of the last write.
func (r *regions) films() (index uint64) {
	r.t.Helper()
	r.must(r.names[1], "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.untilCopies(0)
	r.must(r.names[1], "PUT", "/collections/whole", `{"half_life":"168h","signals":{"view":{"weight":1}}}`, nil)
	for i := range 40 {
		at := r.names[i%len(r.names)]
		for _, c := range []string{"parts", "whole"} {
			r.must(at, "POST", "/items", fmt.Sprintf(`{"id":"f%d","collection":%q,"genre":"g%d"}`, i, c, i%5), nil)
			h := r.must(at, "POST", "/signals", fmt.Sprintf(`{"item":"f%d","collection":%q,"signal":"view","weight":%d,"ts":1765000000000}`, i, c, 1+i*7%11), nil)
			index, _ = strconv.ParseUint(h.Get(api.HeaderIndex), 10, 64)
		}
	}
	return index
}

// untilCopies waits until every member knows of two copies of each shard that are ready, and have applied an index.
func (r *regions) untilCopies(index uint64) {
	r.t.Helper()
	behind := func(c api.ShardCopy) bool { return c.State != api.CopyReady || c.AppliedIndex < index }
	for _, name := range r.names {
		r.until("two copies of each shard", func() error {
			shards := r.status(name).Shards
			if len(shards) == 0 {
				return errors.New("there are no shards")
			}
			for _, s := range shards {
				if len(s.Copies) != 2 || slices.ContainsFunc(s.Copies, behind) {
					return fmt.Errorf("shard %d: %+v", s.Shard, s.Copies)
				}
			}
			return nil
		})
	}
}

func ids(f api.FeedAnswer) (all []string) {
	for _, x := range f.Results {
		all = append(all, x.ID)
	}
	return all
}

// A write to a sharded collection lands on the members that hold the item's shard, wherever it was sent, and every member
// finds it: item by item, and in the same feed that a replicated collection has.
func TestShards_AWriteLandsOnItsOwner(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	index := r.films()
	for _, name := range r.names {
		at := fmt.Sprintf("min_index=%d", index)
		for i := range 40 {
			var item api.ItemAnswer
			st, body := request(t, "GET", fmt.Sprintf("http://%s/items/f%d?collection=parts&%s", r.at[name].http, i, at), "")
			if err := json.Unmarshal([]byte(body), &item); st != http.StatusOK || err != nil || item.Signals["view"].Count != 1 {
				t.Fatalf("f%d on %s: %d %s", i, name, st, body)
			}
		}
		for _, query := range []string{"", "&diversity=genre:2"} {
			parts, whole := r.feedOf(name, "collection=parts&"+at+query), r.feedOf(name, "collection=whole&"+at+query)
			if parts.Degraded || !reflect.DeepEqual(ids(parts), ids(whole)) || len(parts.Results) == 0 {
				t.Errorf("the sharded feed of %s with %q is %v (degraded %t), the replicated one %v", name, query, ids(parts), parts.Degraded, ids(whole))
			}
		}
	}
	if st, body := request(t, "GET", "http://"+r.at[r.names[0]].http+"/cluster/snapshot", ""); st != http.StatusConflict {
		t.Errorf("a backup without the sharded collection: %d %.200s", st, body)
	}
}

// A search over shards finds on every member what one in a replicated collection finds, and names the shards that are missing.
func TestShards_ASearchFindsWhatAReplicatedOneFinds(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	index := r.films()
	search := func(name, collection, query string) (a api.SearchAnswer) {
		t.Helper()
		st, body := request(t, "GET", fmt.Sprintf("http://%s/search?collection=%s&%s", r.at[name].http, collection, query), "")
		if err := json.Unmarshal([]byte(body), &a); st != http.StatusOK || err != nil {
			t.Fatalf("search of %s for %s: %d %s", name, query, st, body)
		}
		return a
	}
	for _, name := range r.names {
		for _, query := range []string{"q=g3&limit=100&facets=genre", "q=g&limit=5&explain=true", "filter=genre:g1|g2", "q=nothing"} {
			query += fmt.Sprintf("&min_index=%d", index)
			parts, whole := search(name, "parts", query), search(name, "whole", query)
			parts.Reflects, whole.Reflects = api.Reflects{}, api.Reflects{}
			if parts.Next != "" && whole.Next != "" { // A cursor has a position for each shard.
				parts.Next = whole.Next
			}
			if strings.HasPrefix(query, "filter") { // signals age between the two requests
				for i := range parts.Results {
					parts.Results[i].Score, whole.Results[i].Score = 0, 0
				}
			}
			if !reflect.DeepEqual(parts, whole) {
				t.Errorf("%s finds with %s in shards %+v, replicated %+v", name, query, parts, whole)
			}
		}
		var parts, whole api.FeedAnswer
		for c, f := range map[string]*api.FeedAnswer{"parts": &parts, "whole": &whole} {
			*f = r.feedOf(name, fmt.Sprintf("like=f1&order=score&collection=%s&min_index=%d", c, index))
		}
		if len(parts.Results) == 0 || !reflect.DeepEqual(ids(parts), ids(whole)) {
			t.Errorf("on %s, %v are like f1 in shards, replicated %v", name, ids(parts), ids(whole))
		}
	}
	last := r.names[2]
	r.stops[r.names[0]]()
	r.stops[r.names[1]]()
	a := search(last, "parts", "q=g")
	if !a.Degraded || len(a.UnavailableShards) == 0 || len(a.Results) == 0 {
		t.Errorf("with two of three members stopped: %+v", a)
	}
	if st, body := request(t, "GET", "http://"+r.at[last].http+"/search?collection=parts&q=g&require=complete", ""); st != http.StatusServiceUnavailable {
		t.Errorf("require=complete: %d %s", st, body)
	}
}

// The routes below /sharded create their collection with the first write, wherever that is sent.
func TestShards_TheirRoutesNeedNoCollection(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	follower := r.names[slices.IndexFunc(r.names, func(n string) bool { return n != *r.status(r.names[0]).Leader })]
	r.must(follower, "POST", "/sharded/items", `[{"id":"a","title":"Heat"},{"id":"b","title":"Cold"}]`, nil)
	r.must(follower, "POST", "/sharded/signals", `{"item":"b","signal":"view"}`, nil)
	h := r.must(follower, "POST", "/sharded/embeddings", `{"item":"a","vector":[1,2]}`, nil)
	r.untilCopies(0) // until then, a read is degraded
	for _, name := range r.names {
		for _, path := range []string{"/sharded/feed?", "/feed?collection=sharded&", "/sharded/search?q=heat+cold&"} {
			st, body := request(t, "GET", "http://"+r.at[name].http+path+"min_index="+h.Get(api.HeaderIndex), "")
			var f api.FeedAnswer
			if err := json.Unmarshal([]byte(body), &f); st != http.StatusOK || err != nil || !slices.Equal(ids(f), []string{"b", "a"}) {
				t.Errorf("%s of %s: %d %s", path, name, st, body)
			}
		}
	}
}

// damageShard restarts all members with damaged copies of a shard.
func (r *regions) damageShard(number string) {
	r.t.Helper()
	for _, name := range r.names {
		r.stops[name]()
		files, err := filepath.Glob(filepath.Join(r.dir, name, "shards", number, "*"))
		for _, f := range files {
			err = errors.Join(err, os.WriteFile(f, []byte("damaged"), 0o600))
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.start(r.names...)
}

// A shard whose copies are all lost comes back without an operator if a log has all its writes.
func TestShards_ALostShardIsRebuiltFromTheLog(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	index := r.films()
	r.untilCopies(index)
	before := ids(r.feedOf(r.names[0], "collection=parts"))
	r.damageShard("3")
	r.untilCopies(index)
	if f := r.feedOf(r.names[0], "collection=parts"); f.Degraded || !slices.Equal(ids(f), before) {
		t.Errorf("the feed has %v (degraded %t), want %v", ids(f), f.Degraded, before)
	}
}

// A shard whose copies are all lost, and whose writes no log has, begins again when an operator says so, and not before.
func TestShards_ALostShardBeginsAgainOnRequest(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startWith(t, "", "replication: {log_keep: 64KiB, log_segment: 64KiB}\n", "us-east", "us-west", "ap-south")
	index := r.films()
	r.untilCopies(index)
	before := ids(r.feedOf(r.names[0], "collection=parts"))
	reset := func(number int) (int, string) {
		return request(t, "POST", "http://"+r.at[r.names[1]].http+"/cluster/shards/reset", fmt.Sprintf(`{"shard":%d}`, number))
	}
	if st, body := reset(3); st != http.StatusConflict { // also by a leader that is too new to conclude that there is none
		t.Errorf("a shard with copies is given up: %d %s", st, body)
	}
	r.until("all logs to be compacted", func() error {
		r.must(r.names[0], "POST", "/items", fmt.Sprintf(`{"id":"filler","pad":[%s0]}`, strings.Repeat("0,", 10_000)), nil)
		for name, d := range r.running {
			if replica, err := d.member.Replica(); err != nil || replica.FirstIndex() <= index {
				return fmt.Errorf("%s has the films in its log", name)
			}
		}
		return nil
	})
	r.damageShard("3")
	r.until("the shard to be missing", func() error {
		if f := r.feedOf(r.names[0], "collection=parts"); len(f.UnavailableShards) != 1 || f.UnavailableShards[0].Shard != 3 {
			return fmt.Errorf("unavailable: %+v", f.UnavailableShards)
		}
		return nil
	})
	r.untilGauge("tidal_shard_unavailable", 1)
	r.until("the shard to be reset", func() error {
		if st, body := reset(3); st != http.StatusOK {
			return fmt.Errorf("%d %s", st, body)
		}
		return nil
	})
	if f := r.feedOf(*r.status(r.names[0]).Leader, "collection=parts"); f.Degraded {
		t.Errorf("when the reset has returned, the leader lacks %+v", f.UnavailableShards)
	}
	r.until("a complete feed", func() error {
		if f := r.feedOf(r.names[0], "collection=parts"); f.Degraded {
			return fmt.Errorf("unavailable: %+v", f.UnavailableShards)
		}
		return nil
	})
	p := shard.New(8, nil, 0) // for its slots alone
	left := slices.DeleteFunc(slices.Clone(before), func(id string) bool { return p.Of(shard.SlotOf("parts", id)) == 3 })
	h := r.must(r.names[2], "POST", "/items", `{"id":"new","collection":"parts"}`, nil)
	if f := r.feedOf(r.names[0], "collection=parts&min_index="+h.Get(api.HeaderIndex)); f.Degraded || !slices.Equal(ids(f), append(left, "new")) {
		t.Errorf("after the reset the feed has %v, want %v and a new item", ids(f), left)
	}
	r.untilCopies(0)
	r.untilGauge("tidal_shard_unavailable", 0)
	r.untilGauge("tidal_shard_short", 0)
	_, held := copies.Status(r.running[r.names[0]].member.Copies())
	r.stops[r.names[0]]()
	r.untilGauge("tidal_shard_short", len(held))
}

// A feed of a sharded collection stays complete when a member stops, because another one holds each of its shards. When
// both are gone, it has the items of the other shards, and names what is missing.
func TestShards_AFeedDegradesHonestly(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	index := r.films()
	want := ids(r.feedOf(r.names[0], fmt.Sprintf("collection=parts&min_index=%d", index)))
	last := r.names[2]
	r.untilCopies(index)
	r.stops[r.names[0]]()
	if f := r.feedOf(last, "collection=parts"); f.Degraded || !slices.Equal(ids(f), want) {
		t.Errorf("with one member stopped, the feed is %v, %+v missing, want %v", ids(f), f.UnavailableShards, want)
	}
	sizes := func() map[string]api.CollectionSize {
		var all api.Collections
		r.must(last, "GET", fmt.Sprintf("/collections?min_index=%d", index), "", &all)
		byName := map[string]api.CollectionSize{}
		for _, c := range all.Collections {
			byName[c.Name] = c
		}
		return byName
	}
	if all := sizes(); len(all) != 3 || all["whole"].Items != 40 || all["parts"].Items != 40 || !all["parts"].Sharded || all["default"].Items != 0 {
		t.Errorf("with one member stopped, the collections are %+v, want 40 items in whole and in parts", all)
	}
	r.stops[r.names[1]]()
	f := r.feedOf(last, "collection=parts")
	if c := sizes()["parts"]; c.Items != uint64(len(f.Results)) || len(c.UnavailableShards) != len(f.UnavailableShards) {
		t.Errorf("with two members stopped, the size is %+v, want %d items and %d missing shards", c, len(f.Results), len(f.UnavailableShards))
	}
	if !f.Degraded || len(f.UnavailableShards) == 0 {
		t.Fatalf("with two of three members stopped, the feed is %v, degraded %t", ids(f), f.Degraded)
	}
	missing := map[int]bool{}
	for _, s := range f.UnavailableShards {
		if missing[s.Shard] = true; !slices.Equal(s.Members, r.names[:2]) {
			t.Errorf("shard %d is missing, and held by %v", s.Shard, s.Members)
		}
	}
	p := shard.New(8, nil, 0) // for its slots alone
	left := slices.DeleteFunc(slices.Clone(want), func(id string) bool { return missing[p.Of(shard.SlotOf("parts", id))] })
	if !slices.Equal(ids(f), left) {
		t.Errorf("without the shards %v, the feed is %v, want %v", missing, ids(f), left)
	}
	if st, body := request(t, "GET", "http://"+r.at[last].http+"/feed?collection=parts&require=complete", ""); st != http.StatusServiceUnavailable {
		t.Errorf("require=complete: %d %s", st, body)
	}
}

// Every member returns the personal feed of a replicated collection from shards, until the user is deleted. Without some shards,
// the feed is personal and degraded.
func TestShards_AFeedIsPersonal(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west", "ap-south")
	first, last := r.names[0], r.names[2]
	r.until("the log uses the capabilities of this version", func() error {
		_, err := r.do(first, "DELETE", "/users/u0", "", nil)
		return err
	})
	r.films()
	var signals []string
	for user := range 5 {
		for i := range 20 {
			for _, c := range []string{"parts", "whole"} {
				signals = append(signals, fmt.Sprintf(`{"collection":%q,"item":"f%d","user":"u%d","signal":"view"}`, c, 4*user+i, user))
			}
		}
	}
	check := func(written http.Header, query, order string) {
		t.Helper()
		query += "&min_index=" + written.Get(api.HeaderIndex)
		for _, name := range r.names {
			var parts api.FeedAnswer
			r.until("all shards respond", func() error {
				_, err := r.do(name, "GET", "/feed?limit=100&require=complete&collection=parts&"+query, "", &parts)
				return err
			})
			if whole := r.feedOf(name, "collection=whole&"+query); parts.Order != order || len(parts.Results) == 0 || !slices.Equal(ids(parts), ids(whole)) {
				t.Errorf("%s on %s: %s %v, want %s %v", query, name, parts.Order, ids(parts), order, ids(whole))
			}
		}
	}
	h := r.must(first, "POST", "/signals", "["+strings.Join(signals, ",")+"]", nil)
	check(h, "user=u0", "personal")
	check(h, "user=u0&like=f12", "like")
	r.must(first, "DELETE", "/users/u0?collection=whole", "", nil)
	check(r.must(first, "DELETE", "/users/u0?collection=parts", "", nil), "user=u0", "score")
	r.stops[first]()
	r.stops[r.names[1]]()
	r.until("the other shards give a personal feed", func() error {
		f := r.feedOf(last, "collection=parts&user=u1&explain=true")
		if !f.Degraded || len(f.UnavailableShards) == 0 || f.Order != "personal" || len(f.Results) == 0 || len(f.Results[0].Explanation.Because) == 0 {
			return fmt.Errorf("the feed is %+v", f)
		}
		return nil
	})
}

// An operator has one copy replaced, and it is equal to the other one afterwards.
func TestShards_OneCopyIsReseeded(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startRegions(t, "us-east", "us-west")
	r.must("us-east", "POST", "/sharded/items", `{"id":"a"}`, nil)
	r.untilCopies(0)
	if _, err := r.do("us-east", "POST", "/cluster/reseed", `{"region":"us-west","shard":9}`, nil); err == nil {
		t.Error("a shard that does not exist was reseeded")
	}
	n := shard.New(8, nil, 0).Of(shard.SlotOf(api.ShardedCollection, "a"))
	var done api.Reseeded
	r.must("us-east", "POST", "/cluster/reseed", fmt.Sprintf(`{"region":"us-west","shard":%d}`, n), &done)
	if !done.OK || done.Shard != n || done.Index == 0 {
		t.Errorf("reseed: %+v", done)
	}
	var v api.Verified
	if r.must("us-east", "POST", "/cluster/verify", `{"timeout_ms":20000}`, &v); !v.OK || len(v.Shards) != 8 {
		t.Errorf("verify: %+v", v)
	}
}
