package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// The collections have enough rows for several pages of a snapshot.
const (
	transferItems = 1200
	transferUsers = 40
	// transferRivals is the number of further items, whose scores are almost equal.
	transferRivals = 12
)

// twoClusters is a source with data and an empty target, which are the contexts "old" and "new" of tidalctl.
type twoClusters struct {
	t        *testing.T
	old, new *Cluster
	dir      string
	client   *client.Client // of old
	signals  atomic.Int64   // how many were made
}

func startTwoClusters(t *testing.T, nodes int, args ...string) *twoClusters {
	// On a busy machine, the default limits would cause elections and missing shards that no test has asked for.
	o := Options{Nodes: nodes, Args: slices.Concat(patient(), []string{"--set", "shards.count=3"}, args)}
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), o), new: Start(t, Binary(t), o)}
	endpoints := func(c *Cluster) (all []string) {
		for _, m := range c.Members {
			all = append(all, m.HTTP)
		}
		return all
	}
	config := fmt.Sprintf("contexts:\n- {name: old, endpoints: ['%s']}\n- {name: new, endpoints: ['%s']}\n",
		strings.Join(endpoints(p.old), "','"), strings.Join(endpoints(p.new), "','"))
	err := os.WriteFile(filepath.Join(p.dir, "config.yaml"), []byte(config), 0o600)
	if err == nil {
		p.client, err = client.New(client.Options{Endpoints: endpoints(p.old)})
	}
	if err != nil {
		t.Fatal(err)
	}
	const settings = `"half_life":"72h","signals":{"view":{"weight":1},"less":{"means":"dislike"}},"search":{"fields":{"title":3},"synonyms":{"film":["movie"]}}`
	p.must(p.old, "PUT", "/collections/parts", `{"sharded":true,`+settings+`}`)
	p.must(p.old, "PUT", "/collections/whole", `{`+settings+`}`)
	for _, name := range []string{"parts", "whole"} {
		for _, id := range []string{"f0028", "f0025", "f0030"} { // These are older than the items with lower ids.
			p.must(p.old, "POST", "/items", fmt.Sprintf(`{"collection":%q,"id":%q}`, name, id))
		}

		var items, embeddings []string
		for i := range transferItems + transferRivals {
			items = append(items, fmt.Sprintf(`{"collection":%q,"id":"f%04d","attrs":{"title":"movie <%d> t%d","year":%d,"kind":"=x"}}`, name, i, i, i/4, 1900+i%100))
			if i < 60 {
				embeddings = append(embeddings, fmt.Sprintf(`{"collection":%q,"item":"f%04d","vector":[1,%f]}`, name, i, float64(i*i)/900))
			}
		}
		p.must(p.old, "POST", "/items?attrs=nested", "["+strings.Join(items, ",")+"]")
		p.must(p.old, "POST", "/embeddings", "["+strings.Join(embeddings, ",")+"]")
		p.must(p.old, "POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"user":"u1","item":"f0002","op":"hide"}`, name))
		// The scores of these items are a ten-millionth apart, which the rounded time of a total cannot tell.
		var rivals []string
		at := time.Now().Add(-time.Hour)
		for i := range transferRivals {
			const signal = `{"collection":%q,"item":"f%04d","signal":"view","weight":%d,"ts":%d}`
			item := transferItems + i*5%transferRivals
			rivals = append(rivals, fmt.Sprintf(signal, name, item, 999, at.UnixMilli()), fmt.Sprintf(signal, name, item, 1, at.Add(-time.Duration(i)*40*time.Second).UnixMilli()))
		}
		p.must(p.old, "POST", "/signals", "["+strings.Join(rivals, ",")+"]")
		p.must(p.old, "POST", "/signals", fmt.Sprintf(`[{"collection":%q,"user":"u2","item":"f0003","signal":"less"},{"collection":%[1]q,"user":"u3","item":"later","signal":"view"}]`, name))
	}
	// The items have years that are numbers, and were written without a start.
	p.must(p.old, "PUT", "/collections/whole", `{"attributes":{"year":"string"},"new_item_score":500,`+settings+`}`)
	if err := p.view(t.Context(), 1500); err != nil {
		t.Fatal(err)
	}
	return p
}

// must repeats a write that can be repeated, until it is acknowledged.
func (p *twoClusters) must(c *Cluster, method, path, body string) {
	p.t.Helper()
	repeated := false
	c.Until(method+" "+path, func() error {
		_, err := c.Do(method, c.Member(c.Leader()), path, json.RawMessage(body), nil)
		if refusal, ok := errors.AsType[*api.Problem](err); ok && repeated && method == http.MethodDelete && refusal.Status == http.StatusNotFound {
			return nil
		}
		repeated = true
		return err
	})
}

// view sends n signals to each collection of the source. Weights and times differ, so that there are no ties.
func (p *twoClusters) view(ctx context.Context, n int64) error {
	var signals []client.Signal
	last := p.signals.Add(n)
	for i := last - n; i < last; i++ {
		s := client.Signal{Item: fmt.Sprintf("f%04d", i*7%transferItems), Type: "view", Weight: 1 + float64(i*i*7919%999983)/1000}
		if user := i / 5 % transferUsers; i%5 == 0 {
			s.User, s.Item = fmt.Sprint("u", user), fmt.Sprintf("f%04d", (user+i/200*i/200)%50)
		}
		s.Time = time.Now().Add(time.Duration(i)*time.Millisecond - time.Hour)
		signals = append(signals, s)
	}
	for _, name := range []string{"parts", "whole"} {
		if _, err := client.NewCollection[struct{}](p.client, name).AddSignals(ctx, signals); err != nil {
			return err
		}
	}
	return nil
}

// whileViewing runs do while the source gets signals.
func (p *twoClusters) whileViewing(do func()) {
	done := make(chan struct{})
	var writer sync.WaitGroup
	defer writer.Wait()
	defer close(done)
	writer.Go(func() {
		for {
			select {
			case <-done:
				return
			default:
			}
			ctx, cancel := context.WithTimeout(p.t.Context(), 5*Budget())
			err := p.view(ctx, 10)
			if cancel(); err != nil {
				p.t.Error(err)
				return
			}
		}
	})
	do()
}

func (p *twoClusters) run(ctx context.Context, network http.RoundTripper, line string) (exit int, printed string) {
	streams, out, errs := iostreams.Test()
	env := map[string]string{"TIDALCTL_CONFIG": filepath.Join(p.dir, "config.yaml")}
	f := &ctl.Factory{IO: streams, Env: func(name string) string { return env[name] }, Transport: network}
	exit = ctl.Run(ctx, f, verbs.All, strings.Fields(strings.ReplaceAll(line, "DIR", p.dir)))
	return exit, out.String() + errs.String()
}

func (p *twoClusters) exits(want int, line, text string) {
	p.t.Helper()
	if exit, printed := p.run(p.t.Context(), nil, line); exit != want || !strings.Contains(printed, text) {
		p.t.Fatalf("tidalctl %s: exit %d, want %d and %q:\n%s", line, exit, want, text, printed)
	}
}

// cursorPath matches the source that takes the lines of a transfer, and not its notes.
var cursorPath = regexp.MustCompile(`^/sources/(copy|export)-[0-9a-f]+$`)

// killAt is a network on which a run of tidalctl dies after some parts were stored, before it learns of the last one.
type killAt struct {
	http.Transport
	parts atomic.Int64
	kill  func()
}

func (k *killAt) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := k.Transport.RoundTrip(r)
	isPart := r.Method == http.MethodPost && cursorPath.MatchString(r.URL.Path)
	if err != nil || !isPart || k.parts.Add(-1) != 0 {
		return resp, err
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	k.kill()
	return nil, errors.Join(io.ErrUnexpectedEOF, resp.Body.Close())
}

// interrupt runs a command up to its part with this number, and calls then there. If then returns true, the command is killed;
// otherwise it has only lost a response.
func (p *twoClusters) interrupt(line string, part int64, then func() bool) (exit int, printed string) {
	ctx, cancel := context.WithCancel(p.t.Context())
	defer cancel()
	network := &killAt{kill: func() {
		if then() {
			cancel()
		}
	}}
	defer network.CloseIdleConnections()
	network.parts.Store(part)
	return p.run(ctx, network, line)
}

// answer is one thing that a cluster says about a collection.
type answer struct {
	text string
	// share is the score of an item in a feed by score, divided by the first one. Unlike a score, it does not depend on the time.
	share float64
}

func (a answer) String() string { return fmt.Sprintf("%s (share %.14f)", a.text, a.share) }

// equals allows only for the rounding of floats.
func (a answer) equals(b answer) bool { return a.text == b.text && math.Abs(a.share-b.share) < 1e-12 }

// answersOf returns what a cluster answers about a collection, without the numbers that depend on the time or on the log.
func answersOf(c *Cluster, collection string) (all []answer, err error) {
	add := func(text string) { all = append(all, answer{text: text}) }
	get := func(path string, into any) {
		if err != nil {
			return
		}
		c.Until(path, func() error { // on a busy machine, shards miss their deadline now and then
			err = c.Get(c.Members[0], path+"&consistency=linearizable&collection="+collection, into)
			if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == api.CodeShardUnavailable {
				return err
			}
			return nil
		})
	}
	var settings api.CollectionAnswer
	err = c.Get(c.Members[0], "/collections/"+collection+"?consistency=linearizable", &settings)
	text, _ := json.Marshal([]any{settings.HalfLife, settings.Signals, settings.Attributes, settings.Dimension, settings.Search, settings.Sharded, settings.NewItemScore})
	add(string(text))
	lists := []string{"/feed?limit=300", "/feed?filter=year:1950..1960", "/feed?like=f0001,f0007&limit=10", "/search?q=t3", "/search?q=film+t5&limit=4"}
	lists = append(lists, "/feed?order=new&filter=id:f0000..f0030&limit=40")
	for u := range transferUsers {
		lists = append(lists, fmt.Sprintf("/feed?user=u%d&limit=10", u))
	}
	for _, path := range lists {
		var list struct {
			Order   string
			Results []struct {
				ID    string
				Attrs json.RawMessage
				Score float64
			}
		}
		if get(path+"&require=complete", &list); err == nil && (len(list.Results) == 0 || strings.Contains(path, "user=") && list.Order != api.OrderPersonal) {
			err = fmt.Errorf("%s of %s has the order %q and %d results", path, collection, list.Order, len(list.Results))
		}
		add(fmt.Sprintf("%s: %d results in the order %s", path, len(list.Results), list.Order))
		for i, r := range list.Results {
			add(fmt.Sprintf("%s: place %d is %s %s", path, i+1, r.ID, r.Attrs))
			if path == lists[0] {
				all[len(all)-1].share = r.Score / list.Results[0].Score
			}
		}
	}
	var item api.ItemAnswer
	get("/items/f0003?min_index=1", &item)
	add(fmt.Sprintf("%s %v %v %v", item.Attrs, item.Signals["view"].Count, item.Signals["less"].Count, math.Round(item.NewItemScore)))

	// The totals of every item show a signal that is lost or counts twice.
	reader, unusable := client.New(client.Options{Endpoints: []string{c.Members[0].HTTP}})
	if err != nil || unusable != nil {
		return nil, errors.Join(err, unusable)
	}
	q := client.FeedQuery{Feed: api.DefaultFeed, After: api.AfterSnapshot, Only: map[string][]string{"collection": {collection}, "include": {api.IncludeInteractions}}}
	interactions := map[string]bool{}
	err = reader.Follow(context.Background(), q, func(b client.Batch) error {
		for _, row := range b.Changes {
			switch {
			case row.Phase == "end":
				return io.EOF
			case row.Kind == api.KindInteraction:
				interactions[row.UserHash+row.Item] = true
			default:
				add(fmt.Sprint(row.Kind, row.Item, row.User, string(row.Attrs), row.Vector, row.Totals["view"].Count, row.Totals["view"].Weight))
			}
		}
		return nil
	})
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	add(fmt.Sprint(len(interactions), " interactions"))
	return all, nil
}

// same waits until both clusters answer alike. Indexes and copies of shards follow the log a little later.
func (p *twoClusters) same(when string) {
	p.t.Helper()
	for _, name := range []string{"parts", "whole"} {
		p.new.Until("the same answers "+when, func() error {
			want, err := answersOf(p.old, name)
			if err != nil {
				return err
			}
			got, err := answersOf(p.new, name)
			if err != nil {
				return err
			}
			for i := range min(len(got), len(want)) {
				if !got[i].equals(want[i]) {
					return fmt.Errorf("%s: the target has\n%s\nand the source\n%s", name, got[i], want[i])
				}
			}
			return nil
		})
	}
}

func TestExport_AnImportAnswersAlike(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.exits(exitcode.NotFound, "-c old export DIR/none --collection whale", "did you mean: whole")
	p.exits(exitcode.OK, "-c old export --collection parts --format csv", "id,kind,title,year\nf0000,'=x,movie <0> t0,1900\n")
	p.exits(exitcode.OK, "-c old export DIR/all.ndjson.gz", "exported")
	whole, err := os.ReadFile(filepath.Join(p.dir, "all.ndjson.gz"))
	if err == nil {
		err = os.WriteFile(filepath.Join(p.dir, "cut"), whole[:len(whole)/2], 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	p.exits(exitcode.Refused, "-c new import export DIR/cut", "truncated or corrupt")
	p.exits(exitcode.Refused, "-c old import export DIR/all.ndjson.gz", `has data in "parts", "whole"`)

	target, err := client.New(client.Options{Endpoints: []string{p.new.Members[0].HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	before, _, err := target.Changes(t.Context(), api.DefaultFeed, map[string][]string{"after": {api.AfterSnapshot}})
	if err != nil {
		t.Fatal(err)
	}
	const line = "-c new import export DIR/all.ndjson.gz"
	if exit, printed := p.interrupt(line, 2, func() bool { return true }); exit == exitcode.OK {
		t.Fatalf("the import was not interrupted: %s", printed)
	}
	p.exits(exitcode.OK, line, "continuing")
	p.same("after the import")

	// Members of 0.1.0 refuse a mantissa, so only readers that ask get one: in a snapshot, and in the log of the import.
	for _, after := range []string{api.AfterSnapshot, before.Position} {
		for include, want := range map[string]bool{api.IncludeInteractions: false, api.IncludeAll: true} {
			page, _, err := target.Changes(t.Context(), api.DefaultFeed, map[string][]string{"after": {after}, "kind": {api.KindTotals}, "include": {include}, "limit": {"10"}})
			if err != nil || len(page.Changes) < 2 || (page.Changes[1].Totals["view"].Mantissa != "") != want {
				t.Errorf("after=%s&include=%s: %+v, %v", after, include, page.Changes, err)
			}
		}
	}

	// A repetition would set the totals back, and the later item would show whether its signal was imported.
	signal := fmt.Sprintf(`{"key":"once","collection":"whole","item":"f0003","signal":"view","user":"u7","ts":%d}`, time.Now().UnixMilli())
	for _, c := range []*Cluster{p.old, p.new} {
		p.must(c, "POST", "/signals", signal)
		p.must(c, "POST", "/items", `{"collection":"whole","id":"later"}`)
	}
	p.exits(exitcode.OK, line, "already complete")
	p.same("after a repeated import")
	p.exits(exitcode.Refused, line+" --again", "--merge")
	p.exits(exitcode.Usage, line+" --again --merge", "--yes")
}

func TestExport_UnderWritesIsOfOneMoment(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.whileViewing(func() { p.exits(exitcode.OK, "-c old export DIR/all.ndjson", "exported") })
	p.exits(exitcode.OK, "-c new import export DIR/all.ndjson", "is complete")
	text, err := os.ReadFile(filepath.Join(p.dir, "all.ndjson"))
	if err != nil {
		t.Fatal(err)
	}
	var last api.Change
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if err := json.Unmarshal([]byte(lines[len(lines)-2]), &last); err != nil {
		t.Fatal(err)
	}
	// With the changes after the last line, no signal is missing and none is there twice.
	for after := last.ID; ; {
		page, _, err := p.client.Changes(t.Context(), api.DefaultFeed, map[string][]string{"after": {after}, "limit": {"1000"}})
		if err != nil {
			t.Fatal(err)
		}
		after = page.Position
		if len(page.Changes) == 0 {
			break
		}
		var signals []api.Signal
		for _, c := range page.Changes {
			signals = append(signals, api.Signal{Collection: c.Collection, Item: c.Item, Signal: c.Signal, User: c.User, Weight: &c.Weight, TS: fmt.Append(nil, c.At.UnixMilli())})
		}
		if _, err := p.new.Do("POST", p.new.Members[0], "/signals", signals, nil); err != nil {
			t.Fatal(err)
		}
	}
	p.same("after the export and the rest of the log")
}

func TestCopy_ResumesExactly(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 3)
	const line = "-c old copy --to new"
	p.exits(exitcode.Refused, "-c old copy --to old", "same cluster")
	p.exits(exitcode.NotFound, "-c old copy --to neu", "did you mean: new")

	p.whileViewing(func() {
		for run := range 5 {
			if exit, printed := p.interrupt(line+" --follow", 2, func() bool { return true }); exit == exitcode.OK || !strings.Contains(printed, "run the same command to resume it") {
				t.Fatalf("run %d: exit %d: %s", run, exit, printed)
			}
			if run == 0 {
				p.must(p.old, "DELETE", "/items/f0600?collection=parts", "null")
				p.must(p.old, "DELETE", "/items/f0600?collection=whole", "null")
			}
		}
	})
	if err := p.view(t.Context(), 1000); err != nil {
		t.Fatal(err)
	}
	leaders := map[*Cluster]string{p.old: p.old.Leader(), p.new: p.new.Leader()}
	exit, printed := p.interrupt(line, 1, func() bool {
		for c, leader := range leaders {
			c.Signal(leader, syscall.SIGKILL)
		}
		return false
	})
	if exit != exitcode.OK {
		t.Fatalf("after both leaders were killed: exit %d: %s", exit, printed)
	}
	p.same("after the copy")

	ctx, stop := context.WithCancel(t.Context())
	var following sync.WaitGroup
	defer following.Wait()
	defer stop()
	following.Go(func() {
		if exit, printed := p.run(ctx, nil, line+" --follow"); ctx.Err() == nil {
			t.Errorf("copy --follow has ended with %d: %s", exit, printed)
		}
	})
	p.must(p.old, "PUT", "/collections/brief", `{}`)
	p.new.Until("the copy to follow", func() error { return p.new.Get(p.new.Members[0], "/collections/brief", nil) })
	for _, name := range []string{"parts", "whole"} {
		p.must(p.old, "PATCH", "/items/f0003?collection="+name, `{"kind":null,"year":"1903"}`)
		p.must(p.old, "DELETE", "/items/f0601?collection="+name, "null")
	}
	p.must(p.old, "DELETE", "/collections/brief", "null")
	p.must(p.old, "PUT", "/collections/brief", `{"sharded":true}`)
	p.must(p.old, "PATCH", "/collections/whole", `{"half_life":"24h","signals":{"view":{"weight":2}}}`)
	if err := p.view(t.Context(), 200); err != nil {
		t.Fatal(err)
	}
	p.same("while the copy follows")
	var brief api.CollectionAnswer
	if err := p.new.Get(p.new.Members[0], "/collections/brief", &brief); err != nil || !brief.Sharded {
		t.Errorf("the collection that was created again: %+v, %v", brief, err)
	}
}

func TestCopy_SaysWhatDoesNotFitTheTarget(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.must(p.new, "PUT", "/collections/parts", `{}`)
	p.exits(exitcode.Refused, "-c old copy --to new", `"parts" is sharded, but replicated in the target`)

	const line = "-c old copy --to new --collection whole"
	p.must(p.new, "PUT", "/collections/whole", `{}`)
	p.must(p.new, "POST", "/items", `{"collection":"whole","id":"own"}`)
	p.must(p.new, "POST", "/signals", `{"item":"m1","signal":"view","user":"ada"}`)
	p.exits(exitcode.Refused, line, `has data in "whole"`)
	p.exits(exitcode.Refused, line+" --merge --yes", "--no-personal-feeds")
	p.exits(exitcode.OK, line+" --merge --yes --no-personal-feeds", "is complete")
	for _, id := range []string{"own", "f1199"} {
		if err := p.new.Get(p.new.Members[0], "/items/"+id+"?collection=whole", nil); err != nil {
			t.Errorf("after the merge, item %s: %v", id, err)
		}
	}
}

func TestCopy_NoticesThatTheTargetHasLostACollection(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const line = "-c old copy --to new"
	p.exits(exitcode.OK, line, "is complete")
	p.exits(exitcode.OK, "-c new collections delete whole --confirm=whole", "whole")
	p.exits(exitcode.Failed, line, `"whole" was deleted in the target`)
	p.exits(exitcode.OK, line+" --again --merge --yes", "is complete")
	if err := p.new.Get(p.new.Members[0], "/items/f1199?collection=whole", nil); err != nil {
		t.Errorf("after the second copy: %v", err)
	}
}
