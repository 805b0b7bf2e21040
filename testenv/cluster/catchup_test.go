package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// eventSender sends a growing sequence of events in three ways, each for an item of its own: as a file, with a key for each
// record, and with a key for each request. Event n is of the user "visitor-n".
type eventSender struct {
	*twoClusters
	began time.Time
}

func startEventSender(t *testing.T, args ...string) eventSender {
	s := eventSender{startTwoClusters(t, 1, args...), time.Now().Add(-time.Hour)}
	for _, name := range []string{"parts", "whole"} {
		s.addItems(s.old, name)
		s.must(s.old, "POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"user":"visitor-1","item":"file","op":"hide"}`, name))
		s.send("old", name, 10)
	}
	return s
}

func (s eventSender) addItems(c *Cluster, collection string) {
	for _, id := range []string{"file", "record", "request"} {
		s.must(c, "POST", "/items", fmt.Sprintf(`{"collection":%q,"id":%q}`, collection, id))
	}
}

func (s eventSender) cluster(side string) *Cluster {
	return map[string]*Cluster{"old": s.old, "new": s.new}[side]
}

// importLine writes the first count events to a file, and returns the command line that imports it.
func (s eventSender) importLine(side, collection string, count int) string {
	rows := "user,item,timestamp\n"
	for n := range count {
		rows += fmt.Sprintf("visitor-%d,file,%d\n", n, s.began.Unix()+int64(n))
	}
	if err := os.WriteFile(filepath.Join(s.dir, "events.csv"), []byte(rows), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprintf("-c %s import signals DIR/events.csv --collection %s --signal view --yes", side, collection)
}

// send sends the first count events, and checks that the collection has each of them once.
func (s eventSender) send(side, collection string, count int) {
	s.t.Helper()
	s.exits(0, s.importLine(side, collection, count), "")
	s.sendKeyed(side, collection, count)
	if err := s.counted(side, collection, count); err != nil {
		s.t.Fatal(err)
	}
}

func (s eventSender) sendKeyed(side, collection string, count int) {
	s.t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{s.cluster(side).Members[0].HTTP}})
	if err != nil {
		s.t.Fatal(err)
	}
	target := client.NewCollection[struct{}](c, collection)
	stream, _, _ := strings.Cut(collection, "-") // The events keep their ids under another name.
	for n := range count {
		signal := client.Signal{Item: "request", Type: "view", User: fmt.Sprint("visitor-", n), Time: s.began}
		_, requestErr := target.AddSignals(s.t.Context(), []client.Signal{signal}, client.WithKey(fmt.Sprint(stream, "-request-", n)))
		signal.Item = "record"
		signal.Key = fmt.Sprint(stream, "-record-", n)
		_, recordErr := target.AddSignals(s.t.Context(), []client.Signal{signal})
		if err := errors.Join(requestErr, recordErr); err != nil {
			s.t.Fatalf("event %d in %s: %v", n, collection, err)
		}
	}
}

func (s eventSender) counted(side, collection string, want int) error {
	c := s.cluster(side)
	for _, id := range []string{"file", "record", "request"} {
		var item api.ItemAnswer
		_, err := c.Do(http.MethodGet, c.Members[0], "/items/"+id+"?consistency=linearizable&collection="+collection, nil, &item)
		if got := item.Signals["view"].Count; err != nil || got != uint64(want) {
			return fmt.Errorf("%s in %s of %s has %d views, want %d: %v", id, collection, side, got, want, err)
		}
	}
	return nil
}

// lacks checks that a collection has nothing of these visitors, and all of visitor 0.
func (s eventSender) lacks(side, collection string, visitors ...int) {
	s.t.Helper()
	c := s.cluster(side)
	for _, n := range append(visitors, 0) {
		var history api.UserHistory
		_, err := c.Do(http.MethodGet, c.Members[0], fmt.Sprintf("/users/visitor-%d?consistency=linearizable&collection=%s", n, collection), nil, &history)
		want := 0
		if n == 0 {
			want = 3
		}
		if err != nil || history.Interests != want || len(history.Hidden) > 0 {
			s.t.Errorf("visitor %d in %s of %s: %+v, want %d interests and no hidden item: %v", n, collection, side, history, want, err)
		}
	}
}

func TestCatchUp_AfterARestore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	r := collectionRestorer{s.twoClusters, t.TempDir()}
	s.exits(0, "-c old backup save DIR/store", "")
	for _, name := range []string{"parts", "whole"} {
		s.send("old", name, 15)
		s.must(s.old, "DELETE", "/users/visitor-1?collection="+name, "null")

		r.restores(0, fmt.Sprintf("DIR/store --collection %s --as %[1]s-before --yes", name), "stay deleted")
		s.send("old", name+"-before", 15)
		s.lacks("old", name+"-before", 1)

		s.must(s.old, "DELETE", "/collections/"+name, "null")
		s.must(s.old, "DELETE", "/users/visitor-2?collection=*", "null")
		r.restores(0, "DIR/store --yes --collection "+name)
		s.send("old", name, 15)
		s.lacks("old", name, 1, 2)

		s.must(s.old, "DELETE", "/collections/"+name, "null")
		s.must(s.old, "PUT", "/collections/"+name, "{}")
		s.addItems(s.old, name)
		s.send("old", name, 20)
		s.lacks("old", name, 1, 2)
	}
}

func TestCatchUp_AfterACopy(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	const copying = "-c old copy --to new"
	s.must(s.old, "DELETE", "/users/visitor-1?collection=*", "null")
	s.interrupt(copying+" --collection whole", 1, func() bool { return true })
	s.exits(exitcode.Refused, s.importLine("new", "whole", 10), "was interrupted")
	s.exits(0, copying+" --collection whole", "")
	s.exits(0, copying+" --collection parts", "")

	for _, name := range []string{"parts", "whole"} {
		s.send("old", name, 15) // These events reach the copy through the log.
		s.must(s.old, "DELETE", "/users/visitor-17?collection="+name, "null")
		s.exits(0, copying+" --collection "+name, "continuing")
		s.must(s.new, "DELETE", "/users/visitor-3?collection="+name, "null")
		s.send("new", name, 20)
		s.lacks("new", name, 1, 3, 17)
	}

	// The target has these events already.
	s.sendKeyed("old", "parts", 20)
	s.exits(0, copying+" --collection parts", "continuing")
	s.send("old", "parts", 20)
	s.exits(exitcode.Failed, copying+" --collection parts", "on both sides")
	if err := s.counted("new", "parts", 20); err != nil {
		t.Fatal(err)
	}

	s.must(s.new, "DELETE", "/collections/whole", "null")
	s.must(s.new, "PUT", "/collections/whole", "{}")
	s.addItems(s.new, "whole")
	s.exits(exitcode.Refused, copying+" --collection whole", "recreated or restored")
}

func TestCatchUp_AfterAnExport(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	s.exits(0, "-c old export DIR/all.ndjson", "")
	s.exits(0, "-c new import export DIR/all.ndjson", "")
	s.send("new", "parts", 12)

	// An export of an earlier release has no facts, and no times of hidden items.
	text, err := os.ReadFile(filepath.Join(s.dir, "all.ndjson"))
	if err != nil {
		t.Fatal(err)
	}
	text = bytes.Replace(text, []byte(`,"applied":true`), nil, 1)
	text = regexp.MustCompile(`"at":"[^"]*",("kind":"hardneg")`).ReplaceAll(text, []byte("$1"))
	if err := os.WriteFile(filepath.Join(s.dir, "earlier.ndjson"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	s.must(s.new, "DELETE", "/users/visitor-1?collection=whole", "null")
	s.must(s.new, "DELETE", "/collections/whole", "null")
	s.must(s.new, "DELETE", "/collections/parts", "null")
	s.exits(0, "-c new import export DIR/earlier.ndjson", "not carried over")
	s.lacks("new", "whole", 1)
	s.exits(exitcode.Refused, s.importLine("new", "whole", 12), "without its import positions")
	s.exits(0, s.importLine("new", "whole", 12)+" --source other-events", "")
}

func TestCatchUp_AfterAMerge(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	s.exits(0, "-c old export DIR/early.ndjson", "")
	s.exits(0, "-c old copy --to new", "")
	s.exits(0, s.importLine("new", "whole", 13), "")

	// The target has loaded the file further in "whole", and as far as the input in "parts".
	for _, merge := range []string{"-c new import export DIR/early.ndjson --merge --yes", "-c old copy --to new --again --merge --yes"} {
		s.exits(0, merge, "is complete")
		s.exits(exitcode.Refused, s.importLine("new", "whole", 13), "a merge")
		s.exits(0, s.importLine("new", "parts", 10), "")
	}
	s.send("new", "parts", 12)

	// The doubt travels with the data.
	s.exits(0, "-c new export DIR/merged.ndjson --collection whole", "")
	s.must(s.new, "DELETE", "/collections/whole", "null")
	s.exits(0, "-c new import export DIR/merged.ndjson", "")
	s.exits(exitcode.Refused, s.importLine("new", "whole", 13), "a merge")

	// An input that has loaded the file further replaces all totals with events of it.
	s.send("old", "whole", 15)
	s.exits(0, "-c old copy --to new --collection whole --merge --yes", "is complete")
	s.send("new", "whole", 16)
}

func TestCatchUp_AfterACopyHasStopped(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	const copying = "-c old copy --to new"
	s.exits(0, copying, "")
	s.sendKeyed("old", "whole", 13)
	s.exits(0, s.importLine("old", "whole", 13), "")
	s.exits(0, s.importLine("new", "whole", 13), "")

	for range 2 {
		exit, printed := s.run(t.Context(), nil, copying)
		if exit != exitcode.Failed || !strings.Contains(printed, "on both sides") || strings.Contains(printed, " unknown") {
			t.Errorf("the copy exits with %d, want a deliberate stop with a known state:\n%s", exit, printed)
		}
	}
	s.send("new", "whole", 15)
	s.send("new", "parts", 15)

	// The remedy in the message works.
	s.send("old", "whole", 15)
	s.send("old", "parts", 15)
	s.exits(0, copying+" --again --merge --yes", "is complete")
	s.send("new", "whole", 16)
}

func TestCatchUp_DuringARestore(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	s := startEventSender(t)
	r := collectionRestorer{s.twoClusters, t.TempDir()}
	for _, name := range []string{"parts", "whole"} {
		var hides []string // With them, the totals and the last rows are in different parts.
		for i := range 3000 {
			hides = append(hides, fmt.Sprintf(`{"collection":%q,"user":"shy%d","item":"f0001","op":"hide"}`, name, i))
		}
		s.must(s.old, "POST", "/hardnegs", "["+strings.Join(hides, ",")+"]")
	}
	s.exits(0, "-c old backup save DIR/store", "")

	// The backup has the first ten events. Clients send them again with new ones, both before and after the totals are restored.
	for _, name := range []string{"parts", "whole"} {
		s.must(s.old, "DELETE", "/collections/"+name, "null")
		line := "DIR/store --yes --collection " + name
		r.killedBefore(line, `"kind":"totals"`)
		s.sendKeyed("old", name, 12)
		r.killedBefore(line, `"source":`)
		s.sendKeyed("old", name, 13)
		r.restores(0, line, "continuing")
		s.send("old", name, 14)
	}
}

// killedBefore runs a restore through a proxy, which passes only the parts before the first one that matches pattern.
func (r collectionRestorer) killedBefore(line, pattern string) {
	r.t.Helper()
	to, err := url.Parse(r.old.Members[0].HTTP)
	if err != nil {
		r.t.Fatal(err)
	}

	var cut atomic.Bool
	member := httputil.NewSingleHostReverseProxy(to)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		req.Body = io.NopCloser(bytes.NewReader(body))
		isPart := req.Method == http.MethodPost && req.URL.Path == "/sources/restore-rows"
		if isPart && (cut.Load() || regexp.MustCompile(pattern).Match(body)) {
			cut.Store(true)
			http.Error(w, "cut", http.StatusTeapot)
			return
		}
		member.ServeHTTP(w, req)
	}))
	defer proxy.Close()

	out, err := r.command(line + " --timeout 5s --endpoint " + proxy.URL).CombinedOutput()
	if err == nil || !cut.Load() {
		r.t.Fatalf("backup restore %s was not cut before %s: %v\n%s", line, pattern, err, out)
	}
}
