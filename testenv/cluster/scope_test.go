package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/testenv"
)

// scoped is a cluster whose only key, operatorKey, signs tokens.
type scoped struct{ *Cluster }

func startScoped(t *testing.T, o Options) scoped {
	o.Env = []string{auth.EnvKey + "=" + operatorKey}
	c := Start(t, Binary(t), o)
	c.http.Transport = withOperatorKey{}
	return scoped{c}
}

func (c scoped) token(scope api.Scope) string {
	c.t.Helper()
	token, err := client.ScopedToken(auth.EnvKey, operatorKey, scope, time.Now().Add(time.Hour))
	if err != nil {
		c.t.Fatal(err)
	}
	return token
}

func (c scoped) must(method, path string, body any) {
	c.t.Helper()
	if _, err := c.Do(method, c.Members[0], path, body, nil); err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
}

// ask sends a request to the last member, and returns the status and the decoded body.
func (c scoped) ask(key, method, path, body string, header ...string) (status int, answer map[string]any) {
	c.t.Helper()
	req, err := http.NewRequest(method, c.Members[len(c.Members)-1].HTTP+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+key)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	raw, err := io.ReadAll(resp.Body)
	if err == nil && len(bytes.TrimSpace(raw)) > 0 {
		err = json.Unmarshal(raw, &answer)
	}
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	return resp.StatusCode, answer
}

// The hidden items have the same words as the others, and words that differ from those by a letter or an ending.
var (
	commonWords = strings.Fields("chair table lantern kettle garden running spider man night nights carpet oak")
	hiddenWords = strings.Fields("chain chairman tablet lanterns kettlebell warden gardening runner spiderman knight merger layoffs couch")
)

// fillTwins stores a catalogue of two shops in the collection whole, and in part only what the shop "mine" shows to its visitors.
func (c scoped) fillTwins(rng *rand.Rand, whole, part string, sharded bool) {
	for _, name := range []string{whole, part} {
		c.must("PUT", "/collections/"+name, map[string]any{
			"sharded": sharded, "half_life": "8760h", "signals": map[string]any{"view": map[string]int{"weight": 1}},
			"search": map[string]any{"fields": map[string]int{"title": 3, "about": 1}, "synonyms": map[string][]string{"sofa": {"couch", "chair"}}},
		})
	}
	text := func(words []string, most int) string {
		var out []string
		for range 1 + rng.IntN(most) {
			out = append(out, words[rng.IntN(len(words))])
		}
		return strings.Join(out, " ")
	}
	var items, signals, vectors []map[string]any
	at := time.Now().Add(-time.Hour).UnixMilli()
	for i := range 120 {
		id, mine := fmt.Sprintf("item-%03d", i), i%3 == 0
		words, names, length := commonWords, []string{whole, part}, 8
		if !mine {
			words, names, length = append(hiddenWords, commonWords[:6]...), names[:1], 30
		}
		seen := map[string]any{"id": id, "title": text(words, 3), "about": text(words, length), "price": rng.IntN(90), "shop": "mine"}
		seen["brand"] = map[string]any{"name": text(words, 1)}
		vector, views := []float64{rng.Float64(), rng.Float64(), rng.Float64()}, rng.IntN(6)
		for _, name := range names {
			item := maps.Clone(seen)
			item["collection"] = name
			if name == whole {
				item["cost"], item["sku"], item["note"] = rng.IntN(9), fmt.Sprintf("KT-%03d", i), text(hiddenWords, 3)
				item["brand"] = map[string]any{"name": seen["brand"].(map[string]any)["name"], "margin": 3}
			}
			if !mine {
				item["shop"], item["price"], views = "other", 100+i, 20*views
			}
			items, vectors = append(items, item), append(vectors, map[string]any{"collection": name, "item": id, "vector": vector})
			for n := range min(views, 12) {
				user := fmt.Sprintf("%s-%d", item["shop"], (i*7+n*n)%11)
				signals = append(signals, map[string]any{"collection": name, "item": id, "signal": "view", "user": user, "weight": views, "ts": at + int64(20*i+n)})
			}
		}
	}
	for _, item := range items { // items of one write are equally new, and then their shards decide
		c.must("POST", "/items", item)
	}
	c.must("POST", "/embeddings", vectors)
	c.must("POST", "/signals", signals)
}

// drawRead returns a search or a feed.
func drawRead(rng *rand.Rand) (path string, q url.Values) {
	pick := func(of ...string) string { return of[rng.IntN(len(of))] }
	q = url.Values{"limit": {pick("3", "50")}, "consistency": {"linearizable"}, "require": {"complete"}}
	maybe := func(name string, of ...string) {
		if rng.IntN(3) == 0 {
			q.Set(name, pick(of...))
		}
	}
	maybe("filter", "price:20..", "shop:other", "-shop:mine", "shop:mine|other", "id:item-001|item-003", "brand.name:chain|oak")
	maybe("user", "mine-4")
	maybe("fields", "title", "*", "brand.name", "")
	maybe("explain", "true")
	maybe("offset", "2")
	if rng.IntN(4) == 0 {
		maybe("like", "item-003", "item-001", "item-003,item-006")
		if !q.Has("like") {
			maybe("order", "score", "new")
		}
		return "/feed", q
	}
	word := func() string {
		w := pick(pick(commonWords...), pick(hiddenWords...), pick(hiddenWords...))
		return pick(w, w, w[:1+rng.IntN(len(w))], w[:len(w)-1]+"x", w+"e", "-"+w, `"`+w+`"`)
	}
	q.Set("q", pick(word(), word(), word()+" "+word(), "", "sofa", "spiderman", pick("item-001", "item-003", "KT-003", "KT-001")))
	maybe("facets", "shop", "brand.name,shop")
	maybe("bounds", "price")
	maybe("selectable", "true")
	maybe("highlight", "title,about")
	maybe("match", "all")
	if name := pick("", "", "sort", "vector", "diversity"); name != "" {
		q.Set(name, map[string]string{"sort": "price:desc", "vector": "1,0.5,0", "diversity": "price:1"}[name])
	}
	return "/search", q
}

// sameAnswer compares two decoded documents. Scores decay between two requests, so numbers may differ slightly.
func sameAnswer(a, b any) bool {
	switch a := a.(type) {
	case float64:
		b, ok := b.(float64)
		return ok && math.Abs(a-b) <= 1e-4*math.Abs(a)
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, b, sameAnswer)
	case []any:
		b, ok := b.([]any)
		for i := 0; ok && i < len(a); i++ {
			ok = len(a) == len(b) && sameAnswer(a[i], b[i])
		}
		return ok && len(a) == len(b)
	}
	return reflect.DeepEqual(a, b)
}

// A token gets from a collection what a key gets from one that lacks the hidden items and attributes.
func TestScope_ShowsNothingOfWhatItHides(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Args: []string{"--set", "shards.count=3", "--set", "shards.deadline=8s"}})
	for i, kind := range []string{"replicated", "sharded"} {
		rng := rand.New(rand.NewPCG(48, uint64(i)))
		whole, part := kind+"-whole", kind+"-part"
		c.fillTwins(rng, whole, part, kind == "sharded")
		for _, name := range []string{whole, part} {
			c.Until("the index of "+name, func() error {
				return c.Get(c.Members[2], "/search?q=oak&require=complete&consistency=linearizable&collection="+name, nil)
			})
		}
		shown, failures, found := []string{"title", "about", "price", "shop", "brand.name"}, 0, 0
		for range 400 {
			filter := []string{"shop:mine", "-shop:other", "price:..99"}[rng.IntN(3)]
			token := c.token(api.Scope{Collections: []string{whole}, User: "mine-4", Filter: filter, Attributes: shown})
			path, q := drawRead(rng)
			var answers [2]map[string]any
			for side, key := range []string{token, operatorKey} {
				q.Set("collection", []string{whole, part}[side])
				if key == operatorKey && !q.Has("user") {
					q.Set("user", "mine-4") // A token's user is its default.
				}
				status, answer := c.ask(key, "GET", path+"?"+q.Encode(), "")
				answer["status"], answer["next"] = float64(status), answer["next"] != nil
				for _, varying := range []string{"applied_index", "lag_events", "age_ms", "request_id"} {
					delete(answer, varying)
				}
				answers[side] = answer
			}
			if results, _ := answers[1]["results"].([]any); len(results) > 0 {
				found++
			}
			if !sameAnswer(answers[0], answers[1]) && failures < 4 {
				failures++
				t.Errorf("%s, %s: %s?%s\n got %.900s\nwant %.900s", kind, filter, path, q.Encode(), fmt.Sprint(answers[0]), fmt.Sprint(answers[1]))
			}
		}
		if found < 150 {
			t.Errorf("%s: only %d requests have results", kind, found)
		}
	}
}

func TestScope_RefusesWhatItDoesNotPermit(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Nodes: 1})
	c.must("POST", "/items", []map[string]any{{"id": "a", "title": "Oak", "cost": 1, "shop": "mine"}, {"id": "b", "shop": "mine"}, {"id": "secret"}})
	token := c.token(api.Scope{Collections: []string{"default", "__feeds"}, User: "ann", Filter: "shop:mine", Attributes: []string{"title"}})
	member := c.Members[0].Name
	for _, request := range []string{
		"GET /feed?user=bob", "GET /search?user=bob", `POST /search {"user":"bob"}`, "GET /feed?collection=other", `POST /search {"collection":"other"}`,
		"GET /feed?collection=__feeds", "GET /sharded/feed", "GET /feed?region=" + member, "GET /relay/" + member + "/feed",
		"GET /items/a", "GET /items", "GET /users/ann", "GET /collections", "GET /feeds/default/events", "GET /cluster/status",
		"GET /feed?filter=cost:1", "GET /feed?sort=cost:asc", "GET /feed?fields=cost", "GET /feed?diversity=cost:1", "GET /feed?filter=shop:other",
		"GET /search?facet_query=cost:1", "GET /search?snippet=cost:5", "GET /search?distinct=cost", "GET /feed?distinct=cost",
		"GET /search?facets=cost", "GET /search?bounds=cost", "GET /search?highlight=cost", `POST /search {"fields":["cost"]}`,
		"GET /search?q=oak", "GET /search?q=-oak", "GET /feed?like=a", // the collection searches every attribute
		`POST /items {"id":"c"}`, `POST /hardnegs {"item":"a","user":"bob","op":"hide"}`, "DELETE /users/ann",
		`POST /signals {"item":"a","signal":"view","user":"bob"}`, `POST /signals?ack=local {"item":"a","signal":"view","user":"bob"}`,
		`POST /signals {"item":"a","signal":"view","weight":2}`, `POST /signals {"item":"a","signal":"view","ts":"2026-01-01"}`,
		`POST /signals {"item":"a","signal":"view","collection":"other"}`, `POST /signals {"item":"a","signal":"view","key":"k"}`,
		`POST /signals [{"item":"a","signal":"view"},{"item":"a","signal":"view","user":"ann","collection":"default"}]`,
		`POST /hardnegs?ack=local {"item":"a","user":"bob","op":"hide"}`, `POST /hardnegs {"item":"a","op":"hide","collection":"other"}`,
		`POST /hardnegs {"item":"a","op":"hide","key":"k"}`, `POST /relay/` + member + `/hardnegs {"item":"a","op":"hide"}`,
		`POST /sharded/signals {"item":"a","signal":"view"}`, `POST /ingest {"kind":"signal","item":"a","signal":"view"}`,
	} {
		parts := append(strings.SplitN(request, " ", 3), "")
		if status, answer := c.ask(token, parts[0], parts[1], parts[2]); status != http.StatusForbidden {
			t.Errorf("%s: %d %v, want 403", request, status, answer)
		}
	}
	for _, params := range []string{
		`{"user":"bob"}`, `{"collection":"other"}`, `{"collection":"__feeds"}`, `{"fields":["cost"]}`, `{"filter":"cost:1"}`, `{"distinct":"cost"}`,
	} {
		body := fmt.Sprintf(`{"requests":[{"route":"search","params":%s},{"route":"feed","params":%[1]s},{"route":"feed"}]}`, params)
		_, answer := c.ask(token, "POST", "/multi", body)
		text := fmt.Sprint(answer)
		if strings.Count(text, "status:403]") != 2 || !strings.Contains(text, "title:Oak") || strings.Contains(text, "secret") || strings.Contains(text, "cost:1]") {
			t.Errorf("POST /multi with %s: %s, want two refusals and a feed within the scope", params, text)
		}
	}
	if status, _ := c.ask(token, "POST", "/signals", `{"item":"a","signal":"view"}`, "Idempotency-Key", "k"); status != http.StatusForbidden {
		t.Errorf("a signal with an idempotency key: %d, want 403", status)
	}
	broken := c.token(api.Scope{Collections: []string{"default"}, Filter: "shop = mine"})
	for _, bad := range []string{broken, token[:len(token)-4] + "AAAA"} {
		if status, answer := c.ask(bad, "GET", "/feed", ""); status != http.StatusUnauthorized {
			t.Errorf("a token that is not valid: %d %v, want 401", status, answer)
		}
	}

	// The wildcard covers only searched attributes, so it cannot locate words in a hidden one.
	c.must("PUT", "/collections/notes", map[string]any{"search": map[string]any{"fields": map[string]int{"title": 1}}})
	c.must("POST", "/items", []map[string]any{{"collection": "notes", "id": "n", "title": "Oak", "supplier": "Oak"}})
	titles := c.token(api.Scope{Collections: []string{"notes"}, Attributes: []string{"title"}})
	_, found := c.ask(titles, "GET", "/search?collection=notes&q=oak&highlight=*&require=complete", "")
	if text := fmt.Sprint(found); !strings.Contains(text, "highlights:map[title:") || strings.Contains(text, "supplier") {
		t.Errorf("highlight=* with a token: %s", text)
	}

	for _, body := range []string{`{"item":"a","signal":"view"}`, `[{"item":"b","signal":"view","user":"ann"}]`} {
		if status, answer := c.ask(token, "POST", "/signals", body); status >= 300 {
			t.Errorf("POST /signals %s: %d %v", body, status, answer)
		}
	}
	_, user := c.ask(operatorKey, "GET", "/users/ann", "")
	if seen, _ := user["interactions"].([]any); len(seen) != 2 {
		t.Errorf("the signals of the token are not those of its user: %v", user)
	}
}

func TestScope_CountsASignalOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Nodes: 2, Args: patient()})
	post := func(want int, key, path, body string) {
		t.Helper()
		if status, answer := c.ask(key, "POST", path, body); status != want {
			t.Fatalf("POST %s %s: %d %v, want %d", path, body, status, answer, want)
		}
	}

	for name, sharded := range map[string]bool{"whole": false, "parts": true} {
		c.must("PUT", "/collections/"+name, api.Schema{HalfLife: "1h", Signals: map[string]api.SignalType{"view": {Weight: 1}, "like": {Weight: 1}, "buy": {Weight: 9}}, Sharded: sharded})
		c.must("POST", "/items", []map[string]any{{"collection": name, "id": "a"}, {"collection": name, "id": "b"}})
		token := func(user string, types ...string) string {
			return c.token(api.Scope{Collections: []string{name}, User: user, Signals: types})
		}
		signal := func(typ string) string { return fmt.Sprintf(`{"collection":%q,"item":"a","signal":%q}`, name, typ) }
		hide := fmt.Sprintf(`{"collection":%q,"item":"b","op":"hide"}`, name)

		nobody := token("")
		for range 3 {
			for _, key := range []string{token("ann"), token("ann", "view"), token("bob"), nobody, operatorKey} {
				post(http.StatusNoContent, key, "/signals", signal("view"))
			}
			post(http.StatusOK, token("ann"), "/signals", "["+signal("like")+","+signal("view")+"]")
		}
		post(http.StatusForbidden, token("ann", "view", "like"), "/signals", signal("buy"))
		post(http.StatusForbidden, token("ann", []string{}...), "/signals", signal("view"))
		post(http.StatusForbidden, nobody, "/hardnegs", hide)
		post(http.StatusNoContent, token("ann"), "/hardnegs", hide)
		if !sharded {
			post(http.StatusAccepted, token("ann"), "/signals?ack=local", signal("view"))
			post(http.StatusAccepted, token("ann"), "/signals?ack=local", signal("buy"))
		} else {
			post(http.StatusNoContent, token("ann"), "/signals", signal("buy"))
		}

		var item api.ItemAnswer
		c.Until("the purchase", func() error {
			if err := c.Get(c.Members[0], "/items/a?consistency=linearizable&collection="+name, &item); err != nil || item.Signals["buy"].Count == 0 {
				return fmt.Errorf("%v: %w", item.Signals, err)
			}
			return nil
		})
		if views, likes := item.Signals["view"].Count, item.Signals["like"].Count; views != 3+3 || likes != 1 {
			t.Errorf("%s: %d views and %d likes, want one view of each of three tokens' users, three of the backend, and one like", name, views, likes)
		}
		_, feed := c.ask(token("ann"), "GET", "/feed?user=ann&seen=include&consistency=linearizable&collection="+name, "")
		if results, _ := feed["results"].([]any); len(results) != 1 {
			t.Errorf("%s: the feed of a user who hides one of two items is %v", name, feed)
		}
	}
}

func TestScope_LikeLeavesOutWhatItHidesOrLacks(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Nodes: 1, Args: patient()})
	for name, sharded := range map[string]bool{"whole": false, "parts": true} {
		c.must("PUT", "/collections/"+name, map[string]any{"sharded": sharded})
		for _, id := range []string{"tent", "pegs", "lamp"} {
			c.must("POST", "/items", map[string]any{"collection": name, "id": id, "sold": id != "lamp"})
		}
		for _, user := range []string{"u", "v"} {
			c.must("POST", "/signals", []api.Signal{{Collection: name, Item: "tent", Signal: "view", User: user}, {Collection: name, Item: "pegs", Signal: "view", User: user}})
		}

		path := "/feed?consistency=linearizable&require=complete&collection=" + name
		for key, unknown := range map[string]string{operatorKey: "[gone]", c.token(api.Scope{Collections: []string{name}, Filter: "sold:true"}): "[lamp gone]"} {
			status, feed := c.ask(key, "GET", path+"&like=lamp,gone,tent,gone", "")
			if status != http.StatusOK || !strings.Contains(fmt.Sprint(feed["results"]), "id:pegs") || fmt.Sprint(feed["unknown_like"]) != unknown {
				t.Errorf("%s: %d %v, want pegs, and %s unknown", name, status, feed, unknown)
			}
			if status, feed := c.ask(key, "GET", path+"&like=gone,lost", ""); status != http.StatusNotFound {
				t.Errorf("%s, like only unknown items: %d %v", name, status, feed)
			}
		}
	}
}

// What a user has seen elsewhere may shape the order of a feed, but is not named.
func TestScope_ExplainsWithVisibleItemsOnly(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Nodes: 1})
	var items, signals []map[string]any
	for _, id := range []string{"secret-1", "secret-2", "open-1", "open-2", "open-3"} {
		items = append(items, map[string]any{"id": id, "shop": id[:4]})
		for _, user := range []string{"ann", "bob", "cyd", "dan"} {
			if user != "ann" || id != "open-3" {
				signals = append(signals, map[string]any{"item": id, "user": user, "signal": "view"})
			}
		}
	}
	c.must("POST", "/items", items)
	c.must("POST", "/signals", signals)
	token := c.token(api.Scope{Collections: []string{"default"}, User: "ann", Filter: "shop:open"})
	for key, hides := range map[string]bool{operatorKey: false, token: true} {
		_, answer := c.ask(key, "GET", "/feed?user=ann&explain=true&require=complete", "")
		if text := fmt.Sprint(answer); !strings.Contains(text, "open-3") || strings.Contains(text, "secret") == hides {
			t.Errorf("with a scope %t: %s", hides, text)
		}
	}
}

// The index lags behind a large write and a change of the settings. Until it has caught up, it has words that the scope hides.
func TestScope_HidesWhatTheIndexStillHas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startScoped(t, Options{Nodes: 1})
	items := func(collection string, last map[string]any) (all []map[string]any) {
		for i := range 3000 {
			all = append(all, map[string]any{"collection": collection, "id": fmt.Sprint("i", i), "title": strings.Repeat(fmt.Sprint("oak", i, " "), 25), "shop": last["shop"]})
		}
		last["collection"], last["id"] = collection, "zz"
		return append(all, last)
	}
	for name, test := range map[string]struct {
		scope  api.Scope
		change func(collection string)
	}{
		"published": {api.Scope{Filter: "shop:mine"}, func(collection string) {
			c.must("POST", "/items", items(collection, map[string]any{"title": "plain", "shop": "mine"}))
		}},
		"narrowed": {api.Scope{Attributes: []string{"title"}}, func(collection string) {
			c.must("PATCH", "/collections/"+collection, map[string]any{"search": map[string]any{"fields": map[string]int{"title": 1}}})
		}},
	} {
		c.must("PUT", "/collections/"+name, map[string]any{})
		c.must("POST", "/items", items(name, map[string]any{"title": "plain", "note": "zebra", "shop": "other"}))
		c.Until("the index", func() error { return c.Get(c.Members[0], "/search?require=complete&collection="+name, nil) })
		test.scope.Collections = []string{name}
		token := c.token(test.scope)
		test.change(name)
		for behind := true; behind; {
			status, answer := c.ask(token, "GET", "/search?q=zebar&explain=true&collection="+name, "")
			if text := fmt.Sprint(answer); status != http.StatusOK || strings.Contains(text, "zebra") || strings.Contains(text, "zz") {
				t.Errorf("%s: %d %s", name, status, text)
				break
			}
			behind = answer["degraded"] == true
		}
	}
}
