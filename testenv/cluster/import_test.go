package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// patient are the steady settings, with which reads and writes also outlast a stall of a busy machine. They stay below the time
// after which Cluster.Do gives up.
func patient() []string {
	return append(steady(), "--set", "shards.deadline=8s", "--set", "replication.quorum_timeout=8s", "--set", "forward.request=9s")
}

// importing runs tidalctl in this process, in a directory of its own.
type importing struct {
	*Cluster
	t       *testing.T
	stdin   string
	network http.RoundTripper
}

func startImporting(t *testing.T, nodes int) *importing {
	c := Start(t, Binary(t), Options{Nodes: nodes, Args: patient()})
	network := &http.Transport{}
	t.Cleanup(network.CloseIdleConnections)
	t.Chdir(t.TempDir())
	return &importing{Cluster: c, t: t, network: network}
}

func (i *importing) write(name, text string) {
	i.t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		i.t.Fatal(err)
	}
}

// run checks the exit code of a command line, and that it prints each of want. It returns standard output.
func (i *importing) run(exit int, line string, want ...string) string {
	i.t.Helper()
	var endpoints []string
	for _, m := range i.Members {
		endpoints = append(endpoints, m.HTTP)
	}
	env := map[string]string{contexts.EnvEndpoints: strings.Join(endpoints, ","), "HOME": "."}
	io, out, errs := iostreams.Test()
	io.In = strings.NewReader(i.stdin)
	got := ctl.Run(i.t.Context(), &ctl.Factory{IO: io, Env: func(name string) string { return env[name] }, Transport: i.network}, verbs.All, strings.Fields(line))
	all := errs.String() + out.String()
	if got != exit || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) }) {
		i.t.Fatalf("tidalctl %s: exit %d, want %d and %q:\n%s", line, got, exit, want, all)
	}
	return out.String()
}

func (i *importing) item(collection, id string) (item api.ItemAnswer) {
	i.t.Helper()
	i.Until("the item "+id, func() error {
		return i.Get(i.Members[0], "/items/"+id+"?consistency=linearizable&collection="+collection, &item)
	})
	return item
}

func (i *importing) views(collection, id string, want uint64) {
	i.t.Helper()
	if got := i.item(collection, id).Signals["view"].Count; got != want {
		i.t.Fatalf("item %s has %d views, want %d", id, got, want)
	}
}

// The commands are taken from the page. Odd users like the comedies, and even users the horror films, which more users have rated.
func TestImport_GettingStartedGivesAPersonalFeed(t *testing.T) {
	testenv.Slow(t)
	page, err := os.ReadFile("../../docs/start/getting-started.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Bring your own data")
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for line := range strings.Lines(section) {
		if command, ok := strings.CutPrefix(line, "$ go run ./cmd/tidalctl "); ok {
			commands = append(commands, strings.TrimSpace(command))
		}
	}
	if len(commands) != 3 {
		t.Fatalf("the page has the commands %q, want three", commands)
	}

	i := startImporting(t, 1)
	movies, ratings := "movieId,title,genres\n", "userId,movieId,rating,timestamp\n"
	for movie := 1; movie <= 12; movie++ {
		comedy := movie <= 6
		movies += fmt.Sprintf("%d,\"Film %[1]d, The (1995)\",%s\n", movie, map[bool]string{true: "Comedy|Romance", false: "Horror|Thriller"}[comedy])
		for user := 1; user <= 30; user++ {
			rating := "4.5"
			switch likes := comedy == (user%2 == 1 && user < 20); {
			case user == 1 && movie > 4:
				continue
			case !likes && user%3 != 0:
				continue
			case !likes:
				rating = "1.0"
			}
			ratings += fmt.Sprintf("%d,%d,%s,%d\n", user, movie, rating, 964982703+user*10_000_000+movie)
		}
	}
	i.write("movies.csv", movies)
	i.write("ratings.csv", ratings)

	i.run(0, commands[0]+" --yes", "imported 12 items", "id = movieId")
	i.run(0, commands[1]+" --yes", "half-life 7d", "even the newest event", "a rating above 2 becomes")
	feed := strings.Fields(i.run(0, commands[2]+" -o name"))
	if len(feed) != 8 || !slices.Equal(slices.Sorted(slices.Values(feed[:2])), []string{"5", "6"}) {
		t.Errorf("the feed of user 1 is %v, want the two comedies that they have not rated before the six horror films", feed)
	}
	i.run(0, commands[2], "Film 5, The (1995)")
	if item := i.item("movies", "5"); item.Signals["rating"].Count == 0 || string(item.Attrs) != `{"genres":["Comedy","Romance"],"title":"Film 5, The (1995)"}` {
		t.Errorf("item 5 has the score %v and the attributes %s", item.Score, item.Attrs)
	}
}

func TestImport_AsAUser(t *testing.T) {
	testenv.Slow(t)
	i := startImporting(t, 1)
	i.write("items.csv", "SKU,kind,collection\n7,a,b\n007,c,d\n")
	i.run(exitcode.Usage, "import items items.csv --collection shop", "pass --yes")
	i.run(exitcode.NotFound, "import items none.csv --yes", `there is no file "none.csv"`)
	i.run(exitcode.Usage, "import items items.csv --refused ./items.csv --yes", "would be overwritten")
	i.run(exitcode.Usage, "import signals items.csv --item-column ean --yes", `there is no column "ean"`)
	i.write("dates.csv", "sku,date\n7,03/04/2025\n")
	i.run(exitcode.Usage, "import signals dates.csv --yes", "03/04/2025", "--date-order")
	i.run(0, "import signals dates.csv --date-order dmy --dry-run", "from 2025-04-03")
	i.run(0, "import items items.csv --collection shop --dry-run", "shop (new)", `{"id":"007","attrs":{"kind":"c","collection":"d"}}`)
	i.run(0, "import items items.csv --collection shop --yes", "shop (new)", "imported 2 items")

	// Events without times count once: when they are repeated, saved in another form, piped, or followed by new ones.
	const events = "user,sku\n1,007\n1,007\n2,7\n"
	i.write("events.csv", events)
	i.write("saved.csv", "\ufeffSKU;User\r\n007;1\r\n007;1\r\n\r\n7;2\r\n")
	i.run(0, "import signals events.csv --collection shop --yes", "imported 3 signals", "recorded at the current time")
	i.run(0, "import signals saved.csv --collection shop --yes", "imported 0 signals", "skipped 3")
	i.stdin = events + "3,007\n"
	i.run(0, "import signals - --collection shop --yes", "imported 1 signal into", "skipped 3")
	i.views("shop", "007", 3)
	i.views("shop", "7", 1)
	i.write("other.csv", "user,sku\n1,007\n4,7\n5,7\n6,7\n")
	i.run(exitcode.Refused, "import signals other.csv --collection shop --yes", "source_differs", "--source", "nothing changed")
	i.run(0, "import signals other.csv --collection shop --source other --yes", "imported 4 signals")
	i.run(0, "import signals other.csv --collection shop --source other --again --yes", "imported 4 signals")
	i.views("shop", "7", 7)

	i.write("old.csv", "user,sku,timestamp\n1,07,964982703\n2,07,964982703\n3,7,964982703\n")
	i.run(0, "collections set shop --half-life 1d")
	i.run(exitcode.Refused, "import signals old.csv --collection shop --yes", "events_weightless", "--half-life 1d", "nothing changed")
	i.views("shop", "7", 7)
	i.run(0, "import signals old.csv --collection shop --half-life 1d --yes", "even the newest event", `do not exist in "shop" (2 of a sample of 3, such as "07")`)
	i.views("shop", "7", 8)

	// The reader refuses line 3, and the cluster line 4.
	i.write("vectors.csv", "sku,vector,note\n7,1 2,a\n,3 4,=1+1\n007,1 2 3,b\n")
	var answer struct {
		Result struct{ Imported, Refused int }
	}
	if out := i.run(exitcode.Partial, "import embeddings vectors.csv --collection shop --yes -o json"); json.Unmarshal([]byte(out), &answer) != nil || answer.Result.Imported != 1 || answer.Result.Refused != 2 {
		t.Errorf("want one embedding and two refused rows: %s", out)
	}
	refused, err := os.ReadFile("vectors.refused.csv")
	for _, want := range []string{"line,reason,sku,vector,note\n", "\n3,the item (column sku) is empty,,3 4,'=1+1\n", "\n4,", ",007,1 2 3,b\n"} {
		if err != nil || !strings.Contains(string(refused), want) {
			t.Errorf("the refused rows lack %q: %s, %v", want, refused, err)
		}
	}
	if files, err := filepath.Glob("*refused*"); err != nil || len(files) != 1 {
		t.Errorf("the files of refused rows are %q, %v; want none for clean imports", files, err)
	}

	// A sharded collection keeps its settings when it gets a type.
	var before, after api.CollectionAnswer
	schema := json.RawMessage(`{"sharded":true,"half_life":"24h","signals":{"buy":{"weight":9}},"search":{"language":"german","synonyms":{"a":["b"]}}}`)
	if _, err := i.Do("PUT", i.Members[0], "/collections/big", schema, nil); err != nil {
		t.Fatal(err)
	}
	err = i.Get(i.Members[0], "/collections/big", &before)
	i.run(0, "import items items.csv --collection big --yes")
	for range 2 {
		i.run(0, "import signals events.csv --collection big --yes")
	}
	i.views("big", "007", 2)
	if err != nil || i.Get(i.Members[0], "/collections/big", &after) != nil || after.Signals["buy"].Weight != 9 || after.HalfLife != before.HalfLife ||
		after.Search.Language != "german" || len(after.Search.Synonyms) != 1 {
		t.Errorf("the settings were %+v, and are %+v (%v)", before, after, err)
	}
}

// afterParts calls do once, when some parts of a load have been acknowledged.
type afterParts struct {
	http.RoundTripper
	do func()

	mu    sync.Mutex
	parts int
}

func (a *afterParts) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := a.RoundTripper.RoundTrip(r)
	if err == nil && resp.StatusCode == http.StatusOK && r.ContentLength > 100_000 {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.parts++
		if a.parts == 2 {
			a.do()
		}
	}
	return resp, err
}

func TestImport_SurvivesTheLossOfTheLeader(t *testing.T) {
	testenv.Slow(t)
	const events = 60_000
	i := startImporting(t, 3)
	healthy(i.Cluster)
	i.write("items.csv", "id,title\na,A\n")
	i.write("events.csv", "user,item\n"+strings.Repeat("1,a\n", events))
	i.run(0, "import items items.csv --yes")
	leader, killed := i.Leader(), false
	i.network = &afterParts{RoundTripper: i.network, do: func() {
		i.Signal(leader, syscall.SIGKILL)
		killed = true
	}}
	i.run(0, "import signals events.csv --yes")
	if i.views("default", "a", events); !killed {
		t.Error("the import ended before the leader was killed")
	}
}

// importTables runs the imports for TestCommands_NeedOneReachableAddress.
func (s *session) importTables() {
	if err := os.WriteFile(filepath.Join(s.Dir, "rows.csv"), []byte("item,user,vector\na,1,1 2\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
	for _, kind := range []string{"items", "signals", "embeddings"} {
		s.run("import "+kind+" rows.csv --collection imported --yes", "imported 1 "+strings.TrimSuffix(kind, "s")+" into")
	}
}
