package daemon

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

const (
	blogSecret = "0123456789abcdef0123456789abcdef-blog"
	blogLine   = "blog read:parts,read:posts,write:parts,write:posts " + blogSecret + "\n"
	blogScope  = `the key blog is limited to the collections \"parts\", \"posts\"`
)

// sharedCluster is a cluster in which the key blog is limited to the collections posts and parts, which is
// sharded. The key shop is its operator.
type sharedCluster struct {
	rotatingShop
	leader int
}

func startSharedCluster(t *testing.T) sharedCluster {
	c := sharedCluster{rotatingShop: startRotatingShop(t)}
	c.install(oldLine + blogLine)

	transport := c.client("").Transport.(*http.Transport)
	transport.DisableKeepAlives = false // Handshakes would take most of the test's time.
	c.job = &http.Client{Transport: transport}
	t.Cleanup(transport.CloseIdleConnections)

	c.create("posts", `{}`)
	c.create("parts", `{"sharded":true}`)
	c.operate("PUT", "/feeds/unclaimed", `{"collections":["posts"]}`)
	c.healthy(c.job, 0, "Authorization", "Bearer "+oldSecret)

	var members api.Members
	if err := json.Unmarshal([]byte(c.operate("GET", "/cluster/members", "")), &members); err != nil || members.Leader == nil {
		t.Fatalf("no leader: %v", err)
	}
	c.leader = strings.Index("abc", *members.Leader)
	return c
}

func (c sharedCluster) operate(method, path, body string) string {
	c.t.Helper()
	return c.send(c.leader, oldSecret, method, path, body)
}

// create adds a collection with some data, and a change feed of the same name.
func (c sharedCluster) create(name, settings string) {
	c.operate("PUT", "/collections/"+name, settings)
	c.operate("PUT", "/feeds/"+name, fmt.Sprintf(`{"collections":[%q],"consumers":["blog"]}`, name))
	c.operate("POST", "/items", fmt.Sprintf(`{"collection":%q,"id":"a"}`, name))
	c.operate("POST", "/signals", strings.ReplaceAll(probeSignal, "COLL", name))
}

// others returns everything that the key blog must not change.
func (c sharedCluster) others() string {
	const snapshot = "/feeds/default/events?after=snapshot&include=all&applied&collection=default,payroll,ledger,sharded"
	return stableJSON(c.t, c.operate("GET", snapshot, "")+c.operate("GET", "/feeds/payroll", "")+c.operate("GET", "/feeds/unclaimed", ""))
}

// try sends p with the key blog, through the leader if hop is 0 and otherwise through a follower.
func (c sharedCluster) try(hop int, p probe, header ...string) (int, string) {
	c.t.Helper()
	member := (c.leader + hop) % len(c.members)
	method, _, _ := strings.Cut(p.route, " ")
	if method == "GET" { // Not every route has a consistency parameter.
		c.send(member, oldSecret, "GET", "/items/i?consistency=linearizable", "")
	}

	header = append([]string{"Authorization", "Bearer " + blogSecret}, header...)
	status, body, err := c.ask(c.job, member, method, p.path, p.body, header...)
	if err != nil {
		c.t.Fatalf("%v: %v", p, err)
	}
	return status, body
}

// volatileFields depend on log positions, timing or a cluster's identity.
var volatileFields = strings.Fields(`index term version applied_index as_of epoch sequence lag_events lag_entries
	at ts updated_at age_ms lag_ms lag_at checkpoint_lag_seconds resolved_lag_seconds state held_by score mantissa
	replicated_to pending bytes indexing request_id origin salt user_hash created_index`)

var feedPosition = regexp.MustCompile(`"[0-9a-f]{8}-\d+[-@0-9a-f]*"`)

// stableJSON returns the lines of a response without the parts in which two equal clusters differ.
func stableJSON(t *testing.T, body string) string {
	var lines []string
	for line := range strings.Lines(feedPosition.ReplaceAllString(body, `""`)) {
		var object map[string]any
		if err := json.Unmarshal([]byte(line), &object); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		if object["kind"] != api.KindResolved {
			dropVolatile(object)
			lines = append(lines, fmt.Sprint(object))
		}
	}
	slices.Sort(lines) // Users are ordered by their salted hashes.
	return strings.Join(lines, "\n")
}

func dropVolatile(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			dropVolatile(element)
		}
	case map[string]any:
		for _, name := range volatileFields {
			delete(value, name)
		}
		if _, isIndex := value["created"].(float64); isIndex { // In a receipt, it is a flag.
			delete(value, "created")
		}
		if _, isSize := value["items"].(float64); isSize { // The count trails the search index.
			delete(value, "items")
		}
		for _, field := range value {
			dropVolatile(field)
		}
	}
}

// twinClusters differ only outside the scope of the key blog.
type twinClusters struct {
	t              *testing.T
	alone, crowded sharedCluster
}

// compare sends p to both clusters, checks that the responses are alike, and returns one of them.
func (c twinClusters) compare(hop int, p probe, header ...string) (int, string) {
	c.t.Helper()
	wantStatus, want := c.alone.try(hop, p, header...)
	status, got := c.crowded.try(hop, p, header...)

	describesMembers := status == http.StatusOK && strings.HasPrefix(p.path, "/cluster/")
	differs := !describesMembers && stableJSON(c.t, got) != stableJSON(c.t, want)
	if status != wantStatus || differs {
		c.t.Errorf("%v, hop %d: other collections change the response from\n%d %s\nto\n%d %s", p, hop, wantStatus, want, status, got)
	}

	for _, name := range []string{"payroll", "ledger"} {
		revealed := strings.Contains(got, name) || strings.Contains(got, hex.EncodeToString([]byte(name)))
		if revealed && !strings.Contains(p.path+p.body, name) {
			c.t.Errorf("%v, hop %d reveals %s: %s", p, hop, name, got)
		}
	}
	return status, got
}

func (c twinClusters) wantRefused(hop int, p probe, header ...string) {
	c.t.Helper()
	status, body := c.compare(hop, p, header...)
	byLine := slices.Contains([]string{"POST /ingest", "POST /multi", "POST /sources/{name}", "POST /feeds/{name}/subscribe"}, p.route)
	refused := status == http.StatusForbidden || byLine
	if !refused || !strings.Contains(body, blogScope) {
		c.t.Errorf("%v, hop %d = %d %s, want a refusal that names the scope", p, hop, status, body)
	}
}

// run sends the probes for the collections in own and for foreign ones, through the leader and a follower.
func (c twinClusters) run(all []probe, own ...string) {
	for hop := range 2 {
		for _, name := range append(own, "payroll", "ledger") {
			for _, template := range all {
				p := probe{template.route, strings.ReplaceAll(template.path, "COLL", name), strings.ReplaceAll(template.body, "COLL", name)}
				if !slices.Contains(own, name) && p != template {
					c.wantRefused(hop, p)
					continue
				}

				status, body := c.compare(hop, p)
				if status >= http.StatusMultipleChoices || strings.Contains(body, `"refused":[{`) || strings.Contains(body, blogScope) {
					c.t.Errorf("%v, hop %d = %d %s, want success", p, hop, status, body)
				}
			}
		}
	}
}

// checkOtherRoutes requires every route of the OpenAPI document to be public, to have a probe, or to refuse the key.
func (c twinClusters) checkOtherRoutes() {
	var document struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal([]byte(c.alone.operate("GET", "/openapi.json", "")), &document); err != nil || len(document.Paths) == 0 {
		c.t.Fatalf("no OpenAPI document: %v", err)
	}

	public := []string{"/openapi.json", "/healthz", "/readyz", "/readyz/writes"}
	wildcard := regexp.MustCompile(`\{\w+\}`)
	for path, operations := range document.Paths {
		for method := range operations {
			route := strings.ToUpper(method) + " " + path
			if slices.Contains(public, path) || slices.ContainsFunc(probes, func(p probe) bool { return p.route == route }) {
				continue
			}
			for hop := range 2 {
				status, body := c.compare(hop, probe{route: route, path: wildcard.ReplaceAllString(path, "posts")})
				if status != http.StatusForbidden {
					c.t.Errorf("%s = %d %s; add a probe if limited keys may use it", route, status, body)
				}
			}
		}
	}
}

func (c twinClusters) checkToken() {
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"collections": []string{"posts", "payroll"}, "exp": time.Now().Add(time.Hour).Unix()})
	token.Header["kid"] = "blog"
	signed, err := token.SignedString([]byte(blogSecret))
	if err != nil {
		c.t.Fatal(err)
	}

	c.crowded.send(0, signed, "GET", "/search?collection=posts", "")
	c.wantRefused(1, probe{"GET /search", "/search?collection=payroll", ""}, "Authorization", "Bearer "+signed)
	c.wantRefused(1, probe{"POST /multi", "/multi", `{"requests":[{"route":"feed","params":{"collection":"payroll"}}]}`}, "Authorization", "Bearer "+signed)
}

// checkFence sends the Go client's fence under the name of another collection. It must only use up its idempotency key.
func (c twinClusters) checkFence() {
	fence := probe{"POST /signals", "/signals", `[{"collection":"payroll","item":"fence","signal":"fence"}]`}
	if status, body := c.compare(1, fence, "Idempotency-Key", "payroll"); status != http.StatusOK {
		c.t.Errorf("the fence = %d %s", status, body)
	}

	late := probe{"POST /signals", "/signals", `{"collection":"posts","item":"a","signal":"view"}`}
	if status, body := c.crowded.try(1, late, "Idempotency-Key", "payroll"); status != http.StatusUnprocessableEntity {
		c.t.Errorf("a write after its fence = %d %s", status, body)
	}
}

func TestDaemon_LimitedKeyIsIsolatedOnEveryRoute(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := twinClusters{t: t, alone: startSharedCluster(t), crowded: startSharedCluster(t)}
	c.crowded.create("payroll", `{}`)
	c.crowded.create("ledger", `{"sharded":true}`)
	c.crowded.operate("PUT", "/feeds/everything", `{}`)
	c.crowded.operate("DELETE", "/users/bob?collection=payroll", "")
	c.crowded.operate("POST", "/ingest?lines=feed", `{"id":"00000000-1","collection":"parts","kind":"applied","applied":[{"origin":"ledger"}]}`)
	before := c.crowded.others()

	c.checkOtherRoutes()
	c.run(probes, "posts", "parts")
	for hop := range 2 {
		for _, p := range refusedProbes {
			c.wantRefused(hop, p)
		}
		c.wantRefused(hop, probe{"POST /items", "/items", `{"collection":"payroll","id":"a"}`}, "If-Match", "*")
	}
	c.checkToken()
	c.checkFence()

	for _, p := range []probe{
		{"POST /items", "/items", `{"collection":"posts","collection":"payroll","id":"a"}`},
		{"POST /deletions", "/deletions", `{"collection":"posts","Collection":"payroll","ids":["a"]}`},
		{"GET /items", "/items?collection=posts&collection=payroll", ""},
		{"GET /items", "/items?key_grants=read&collection=payroll&region=b", ""},
	} {
		if status, body := c.compare(1, p); status != http.StatusBadRequest {
			t.Errorf("%v = %d %s, want 400", p, status, body)
		}
	}
	c.run(localProbes, "posts") // Sharded collections do not support ack=local.

	if after := c.crowded.others(); after != before {
		t.Errorf("the other collections changed from\n%s\nto\n%s", before, after)
	}
}
