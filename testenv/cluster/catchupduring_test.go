//go:build soak && linux

package cluster

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/datadir"
)

const (
	// firstTotals matches the request with which a transfer sends its first totals.
	firstTotals = `"kind":"totals"`
	// secondSchema matches the request that a transfer of all collections sends when the rows of "parts" are decided.
	secondSchema = `^PUT /collections/whole`
)

// pauseAt is a network that calls before ahead of the first request whose method, URI and body match, and after when that has ended.
type pauseAt struct {
	http.Transport
	pattern       *regexp.Regexp
	once          sync.Once
	before, after func()
}

func (p *pauseAt) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // It is in memory.
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	if p.pattern.MatchString(fmt.Sprintf("%s %s %s", r.Method, r.URL.RequestURI(), body)) {
		p.once.Do(p.before)
		defer p.after()
	}
	return p.Transport.RoundTrip(r)
}

// pause runs a command, and calls meanwhile before its first request that matches. With kill, the command dies after that request.
func (p *twoClusters) pause(line, pattern string, kill bool, meanwhile func()) (exit int, printed string) {
	ctx, cancel := context.WithCancel(p.t.Context())
	defer cancel()
	network := &pauseAt{pattern: regexp.MustCompile(pattern), before: meanwhile, after: func() {}}
	if kill {
		network.after = cancel
	}
	defer network.CloseIdleConnections()
	return p.run(ctx, network, line)
}

func (s eventSender) hasViews(side, collection, id string, want uint64) {
	s.t.Helper()
	c := s.cluster(side)
	var item api.ItemAnswer
	err := c.Get(c.Members[0], "/items/"+id+"?consistency=linearizable&collection="+collection, &item)
	if got := item.Signals["view"].Count; err != nil || got != want {
		s.t.Errorf("%s in %s of %s has %d views, want %d: %v", id, collection, side, got, want, err)
	}
}

// dropLog makes the only member of c drop the log that it has now. The restart ends what it keeps for snapshots.
func dropLog(c *Cluster) {
	member := c.Members[0]
	c.offline(member.Name, func(datadir.Contents) {})
	var settings api.CollectionAnswer
	c.Until("a read after the restart", func() error { return c.Get(member, "/collections/default?consistency=linearizable", &settings) })
	c.compactPast(member, settings.AppliedIndex)
}

func TestCatchUp_DuringACopy(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	s.exits(0, "-c old export DIR/parts.ndjson --collection parts", "")
	s.exits(0, "-c old export DIR/whole.ndjson --collection whole", "")

	// The input has the first ten events, and only the target gets the next three.
	for _, c := range []struct {
		line, collection string
		kill             bool
	}{
		{"-c old copy --to new --collection whole", "whole", false},
		{"-c old copy --to new --collection parts", "parts", true},
		{"-c new import export DIR/whole.ndjson", "whole", true},
		{"-c new import export DIR/parts.ndjson", "parts", false},
	} {
		line := c.line + " --no-personal-feeds"
		exit, printed := s.pause(line, firstTotals, c.kill, func() { s.sendKeyed("new", c.collection, 13) })
		if (exit != 0) != c.kill {
			t.Fatalf("tidalctl %s: exit %d\n%s", line, exit, printed)
		}
		s.exits(0, line, "continuing")
		s.hasViews("new", c.collection, "record", 13)
		s.hasViews("new", c.collection, "request", 13)
		s.send("new", c.collection, 14)
		s.must(s.new, "DELETE", "/collections/"+c.collection, "null")
	}
}

func TestCatchUp_ACopyReportsSignalsThatCountTwice(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	const copying = "-c old copy --to new --no-personal-feeds"
	exit, printed := s.pause(copying, secondSchema, false, func() { s.sendKeyed("new", "parts", 3) })
	if exit != exitcode.Partial || !strings.Contains(printed, "6 signals") || !strings.Contains(printed, "twice") {
		t.Errorf("the copy exits with %d, want a report of 6 signals that count twice:\n%s", exit, printed)
	}

	// Both remedies in the message work.
	s.exits(0, copying, "continuing")
	s.exits(0, copying+" --again --merge --yes", "is complete")
	s.send("new", "parts", 11)
}

func TestCatchUp_WhenTheLogOfTheTargetIsGone(t *testing.T) {
	t.Parallel()
	s := startEventSender(t, "--set", "replication.log_keep=256KiB", "--set", "replication.log_segment=64KiB")
	const unknown = "it is unknown whether clients"

	const copying = "-c old copy --to new --collection whole --no-personal-feeds"
	s.pause(copying, firstTotals, true, func() { s.sendKeyed("new", "whole", 12) })
	dropLog(s.new)
	if exit, printed := s.run(t.Context(), nil, copying); exit != exitcode.Partial || !strings.Contains(printed, unknown) {
		t.Errorf("the copy exits with %d, want a report of the lost log:\n%s", exit, printed)
	}

	// A transfer that is running keeps the log, however much is written.
	const other = "-c old copy --to new --collection parts --no-personal-feeds"
	exit, printed := s.pause(other, firstTotals, false, func() {
		s.sendKeyed("new", "parts", 12)
		fill(s.new, s.new.Members[0], 64)
	})
	if exit != 0 {
		t.Errorf("the copy exits with %d:\n%s", exit, printed)
	}
	s.hasViews("new", "parts", "record", 12)

	r := collectionRestorer{s.twoClusters, t.TempDir()}
	s.exits(0, "-c old backup save DIR/store", "")
	const restoring = "DIR/store --yes --collection whole --as whole-restored"
	r.killedBefore(restoring, firstTotals)
	s.sendKeyed("old", "whole-restored", 12)
	dropLog(s.old)
	r.restores(exitcode.Partial, restoring, unknown, "delete the collection")
}

func TestCatchUp_AfterASignalThatEqualsTheRestoredTotals(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	r := collectionRestorer{s.twoClusters, t.TempDir()}
	const signal = `{"collection":%q,"item":"once","signal":"view","ts":%d}`
	s.must(s.old, "POST", "/items", `{"collection":"whole","id":"once"}`)
	s.must(s.old, "POST", "/signals", fmt.Sprintf(signal, "whole", s.began.UnixMilli()))
	s.exits(0, "-c old backup save DIR/store", "")

	const restoring = "DIR/store --yes --collection whole --as restored"
	r.killedBefore(restoring, firstTotals)
	s.must(s.old, "POST", "/signals", fmt.Sprintf(signal, "restored", s.began.UnixMilli()))
	r.restores(0, restoring)
	s.hasViews("old", "restored", "once", 2)
}

func TestCatchUp_WhenTheSourceImportsDuringAMerge(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	s.must(s.old, "POST", "/items", `{"collection":"parts","id":"fresh"}`)
	s.exits(0, "-c old copy --to new", "")

	// The source has no totals of the item when the snapshot passes it, so those of the target stay.
	rows := fmt.Sprintf("user,item,timestamp\nvisitor-1,fresh,%d\n", s.began.Unix()-60)
	if err := os.WriteFile(filepath.Join(s.dir, "fresh.csv"), []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	const importing = " import signals DIR/fresh.csv --collection parts --signal view --yes"
	s.exits(0, "-c new"+importing, "")

	const merging = "-c old copy --to new --again --merge --yes"
	exit, printed := s.pause(merging, secondSchema, false, func() { s.exits(0, "-c old"+importing, "") })
	if exit != exitcode.Failed || !strings.Contains(printed, "on both sides") {
		t.Errorf("the merge exits with %d, want a stop before the row that the target has:\n%s", exit, printed)
	}
	s.hasViews("new", "parts", "fresh", 1)

	// The remedy in the message works.
	s.exits(0, merging, "is complete")
	s.exits(0, "-c new"+importing, "")
	s.hasViews("new", "parts", "fresh", 1)
}

// viewOnce sends a view of item in "parts" with an idempotency key.
func (s eventSender) viewOnce(side, item, key string) {
	s.t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{s.cluster(side).Members[0].HTTP}})
	if err != nil {
		s.t.Fatal(err)
	}

	signals := []client.Signal{{Item: item, Type: "view", Time: s.began}}
	if _, err := client.NewCollection[struct{}](c, "parts").AddSignals(s.t.Context(), signals, client.WithKey(key)); err != nil {
		s.t.Fatal(err)
	}
}

func TestCatchUp_WhenTheSourceReceivesTheTargetsSignalsDuringAMerge(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	s.must(s.old, "POST", "/items", `{"collection":"parts","id":"fresh"}`)
	s.exits(0, "-c old copy --to new", "")

	// The merge replaces the totals of "record", but the source has none for "fresh".
	dualWrite := func(side string) {
		s.viewOnce(side, "fresh", "first")
		s.viewOnce(side, "record", "eleventh")
	}
	dualWrite("new")
	exit, printed := s.pause("-c old copy --to new --again --merge --yes", secondSchema, false, func() {
		dualWrite("old")
		s.viewOnce("old", "fresh", "only in the source")
	})
	if exit != 0 {
		t.Errorf("the merge exits with %d:\n%s", exit, printed)
	}

	for range 2 {
		s.hasViews("new", "parts", "fresh", 2)
		s.hasViews("new", "parts", "record", 11)
		dualWrite("new")
	}
}

// The command has already checked the target when the signal arrives, but has not announced the merge yet.
func TestCatchUp_AfterASignalJustBeforeAMerge(t *testing.T) {
	t.Parallel()
	s := startEventSender(t)
	s.exits(0, "-c old copy --to new --collection parts", "")

	const merging = "-c old copy --to new --collection parts --again --merge --yes"
	sent := false
	exit, printed := s.pause(merging, `^POST .*merging-since`, false, func() {
		s.viewOnce("new", "record", "eleventh")
		sent = true
	})
	if exit != 0 || !sent {
		t.Fatalf("the merge exits with %d, and the signal was sent: %t\n%s", exit, sent, printed)
	}

	s.viewOnce("new", "record", "eleventh")
	s.hasViews("new", "parts", "record", 11)
}
