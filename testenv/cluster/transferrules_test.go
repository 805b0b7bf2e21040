package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// The rules are close to their size limit, so the settings are several times as large as any other line of a stream.
func TestTransfers_CarryRules(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	rules := largeRules()
	p.patchRules(rules)

	p.exits(exitcode.OK, "-c old backup save DIR/store", "")
	p.withTidald("--endpoint " + p.new.Members[0].HTTP + " backup restore store --collection parts --as restored --yes")
	p.wantRules(p.new, "restored", rules)

	imported := Start(t, Binary(t), Options{Nodes: 1})
	p.exits(exitcode.OK, "-c old export DIR/all.ndjson", "exported")
	p.tidalctlOn(imported, exitcode.OK, "import export DIR/all.ndjson --yes", "")
	p.wantRules(imported, "parts", rules)

	p.exits(exitcode.OK, "-c old copy --to new --collection parts", "")
	p.wantRules(p.new, "parts", rules)

	fed := Start(t, Binary(t), Options{Nodes: 1})
	p.must(fed, http.MethodPut, "/collections/parts", `{"sharded":true}`)
	position := p.pipeFeed(fed, api.AfterSnapshot)
	p.wantRules(fed, "parts", rules)

	passOn := func(want map[string]api.Rule) {
		t.Helper()
		p.exits(exitcode.OK, "-c old copy --to new --collection parts", "")
		p.wantRules(p.new, "parts", want)

		position = p.pipeFeed(fed, position)
		p.wantRules(fed, "parts", want)
	}

	p.patchRules(map[string]any{"rule-0": nil})
	delete(rules, "rule-0")
	passOn(rules)

	p.patchRules(nil)
	passOn(nil)
}

// A transfer replaces the settings, even those of a collection without items.
func TestTransfers_KeepTheTargetsOwnRules(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.must(p.new, http.MethodPut, "/collections/parts", `{"sharded":true,"search":{"rules":{"own":{"query":"sale","hide":["a"]}}}}`)
	p.exits(exitcode.OK, "-c old export DIR/parts.ndjson --collection parts", "exported")
	p.exits(exitcode.OK, "-c old backup save DIR/store", "")

	p.exits(exitcode.Refused, "-c old copy --to new --collection parts", "replaces the settings and rules")
	p.exits(exitcode.Refused, "-c new import export DIR/parts.ndjson --yes", "replaces the settings and rules")
	said, err := p.tryWithTidald("--endpoint " + p.new.Members[0].HTTP + " backup restore store --collection parts --yes")
	if err == nil || !bytes.Contains(said, []byte("rules that the backup lacks")) {
		t.Errorf("the restore was not refused because of the rules: %v\n%s", err, said)
	}
	p.wantRules(p.new, "parts", map[string]api.Rule{"own": {Query: new("sale"), Hide: []string{"a"}}})

	p.exits(exitcode.OK, "-c old copy --to new --collection parts --merge --yes", "")
	p.wantRules(p.new, "parts", nil)
}

func TestCopy_KeepsTheTargetsOwnSettings(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const copyShop = "-c old copy --to new --collection shop"
	patch := func(c *Cluster, body string) { p.must(c, http.MethodPatch, "/collections/shop", body) }
	settings := func() (answer api.CollectionAnswer) {
		if err := p.new.Get(p.new.Members[0], "/collections/shop?consistency=linearizable", &answer); err != nil {
			t.Fatal(err)
		}
		return answer
	}
	own := api.Rule{Query: new("sale"), Hide: []string{"a"}}

	p.must(p.old, http.MethodPut, "/collections/shop", `{"search":{"synonyms":{"tv":["television"]},"rules":{"old":{"query":"x","hide":["b"]}}}}`)
	p.must(p.old, http.MethodPost, "/signals", `{"collection":"shop","item":"a","signal":"view"}`)
	p.exits(exitcode.OK, copyShop, "")

	patch(p.new, `{"like_min_users":5,"search":{"synonyms":{"couch":["sofa"]},"rules":{"own":{"query":"sale","hide":["a"]}}}}`)
	patch(p.old, `{"search":{"popularity":2,"synonyms":{"tv":null},"rules":{"old":null}}}`)
	patch(p.old, `{"half_life":"24h"}`) // A reweighing reaches the target by another route.
	p.exits(exitcode.OK, copyShop, "")

	p.wantRules(p.new, "shop", map[string]api.Rule{"own": own})
	got := settings()
	hasSourcesChanges := *got.Search.Popularity == 2 && got.HalfLife == "24h0m0s"
	hasOwnChanges := got.LikeMinUsers == 5 && reflect.DeepEqual(got.Search.Synonyms, map[string][]string{"couch": {"sofa"}})
	if !hasSourcesChanges || !hasOwnChanges {
		t.Errorf("the target has the settings %+v", got)
	}

	// The log has an item ahead of the conflict, and a value that the source has since replaced.
	p.must(p.old, http.MethodPost, "/items", `{"collection":"shop","id":"early","attrs":{}}`)
	patch(p.old, `{"like_min_users":3}`)
	patch(p.old, `{"like_min_users":4}`)
	for _, flags := range []string{"", " --dry-run"} {
		p.exits(exitcode.Refused, copyShop+flags, "like_min_users")
	}
	p.exits(exitcode.Refused, copyShop, "--again --merge")
	if err := p.new.Get(p.new.Members[0], "/items/early?consistency=linearizable&collection=shop", new(any)); err == nil {
		t.Error("a refused copy has written an item")
	}

	patch(p.old, `{"like_min_users":5}`)
	p.exits(exitcode.OK, copyShop, "")
	p.wantRules(p.new, "shop", map[string]api.Rule{"own": own})
	if got := settings().LikeMinUsers; got != 5 {
		t.Errorf("like_min_users is %d, want the 5 that both clusters had", got)
	}

	// The source's current value is no conflict, but the one on the way to it would replace the target's.
	patch(p.new, `{"like_min_users":7}`)
	patch(p.old, `{"like_min_users":6}`)
	patch(p.old, `{"like_min_users":5}`)
	p.exits(exitcode.Failed, copyShop, "like_min_users")
	if got := settings().LikeMinUsers; got != 7 {
		t.Errorf("like_min_users is %d, want the target's 7", got)
	}

	p.exits(exitcode.OK, copyShop+" --again --merge --yes", "")
	p.wantRules(p.new, "shop", nil)
}

// A default that is spelled out in only one of the clusters must not look like a change in the target.
func TestCopy_FindsNoConflictInAnUntouchedTarget(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const copyAll = "-c old copy --to new"
	p.must(p.old, http.MethodPut, "/collections/shop", `{}`)
	p.exits(exitcode.OK, copyAll, "")

	for _, settings := range []string{
		`{"half_life":"24h","signals":{"view":{"weight":2,"means":"seen"}},"attributes":{"price":"number"},"personal_feeds":false,` +
			`"history_retention":"100h","new_item_score":1.2345,"panel_entries":50000,"like_min_users":3,"search":{"fields":{"title":2},` +
			`"language":"german","popularity":0.12345,"links":true,"synonyms":{"TV":["Television"]},"synonym_groups":[["Couch","sofa"]],` +
			`"rules":{"r":{"query":"Sale","hide":["a"],"until":"2031-01-01T00:00:00+02:00"}}}}`,
		`{"half_life":"48h","signals":{"view":{"weight":0}},"attributes":{"price":null},"personal_feeds":true,` +
			`"history_retention":"200h","new_item_score":0,"panel_entries":60000,"like_min_users":4,"search":{"fields":{"title":3},` +
			`"language":"english","popularity":1,"links":false,"synonyms":{"TV":["telly"]},"synonym_groups":[],"rules":{"r":{"hide":["b"]}}}}`,
	} {
		for _, name := range []string{"shop", api.DefaultCollection} {
			p.must(p.old, http.MethodPatch, "/collections/"+name, settings)
		}
		p.exits(exitcode.OK, copyAll, "")
	}

	p.must(p.old, http.MethodPut, "/collections/shop", `{}`)
	p.exits(exitcode.OK, copyAll, "")
	p.must(p.old, http.MethodPatch, "/collections/shop", `{"half_life":"1h","history_retention":"300h","signals":{"like":{"weight":9}}}`)
	p.exits(exitcode.OK, copyAll, "")
}

func TestTransfers_KeepTheSynonymsOfAnEmptyTarget(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.must(p.old, http.MethodPut, "/collections/shop", `{"search":{"synonyms":{"tv":["television"]}}}`)
	p.must(p.new, http.MethodPut, "/collections/shop", `{"search":{"synonyms":{"tv":["telly"]}}}`)
	p.exits(exitcode.OK, "-c old export DIR/shop.ndjson --collection shop", "exported")

	p.exits(exitcode.Refused, "-c old copy --to new --collection shop", "search.synonyms.tv")
	p.exits(exitcode.Refused, "-c new import export DIR/shop.ndjson --yes", "--merge")
	p.exits(exitcode.OK, "-c old copy --to new --collection shop --merge --yes", "")
}

// tidalctl 0.8.0 stored no merge base, so this test erases it.
func TestCopy_ContinuesWithoutAMergeBase(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const copyShop = "-c old copy --to new --collection shop"
	patch := func(c *Cluster, body string) { p.must(c, http.MethodPatch, "/collections/shop", body) }

	p.must(p.old, http.MethodPut, "/collections/shop", `{"half_life":"72h","signals":{"view":{"weight":1}}}`)
	p.must(p.old, http.MethodPost, "/signals", `{"collection":"shop","item":"a","signal":"view"}`)
	p.exits(exitcode.OK, copyShop, "")
	p.eraseMergeBase("shop")

	patch(p.new, `{"like_min_users":5}`)
	patch(p.old, `{"search":{"synonyms":{"tv":["television"]}}}`)
	p.exits(exitcode.Refused, copyShop, "like_min_users, search.synonyms.tv")

	patch(p.old, `{"like_min_users":5}`)
	patch(p.new, `{"search":{"synonyms":{"tv":["television"]}}}`)
	p.exits(exitcode.OK, copyShop, "")
	p.eraseMergeBase("shop")

	// A run that meets no schema line stores the base too.
	p.exits(exitcode.OK, copyShop, "")
	patch(p.new, `{"like_min_users":6}`)
	patch(p.old, `{"search":{"popularity":3}}`)
	p.exits(exitcode.OK, copyShop, "")

	var got api.CollectionAnswer
	if err := p.new.Get(p.new.Members[0], "/collections/shop?consistency=linearizable", &got); err != nil {
		t.Fatal(err)
	}
	if got.LikeMinUsers != 6 || *got.Search.Popularity != 3 || len(got.Search.Synonyms) != 1 {
		t.Errorf("the target has the settings %+v", got)
	}
}

func (p *twoClusters) eraseMergeBase(collection string) {
	p.t.Helper()
	target, err := client.New(client.Options{Endpoints: []string{p.new.Members[0].HTTP}})
	if err != nil {
		p.t.Fatal(err)
	}
	var notes struct{ Sources []api.Source }
	if err := p.new.Get(p.new.Members[0], "/sources?consistency=linearizable&collection="+collection, &notes); err != nil {
		p.t.Fatal(err)
	}

	baseNote := regexp.MustCompile(`^copy-[0-9a-f]{32}-0000$`)
	i := slices.IndexFunc(notes.Sources, func(s api.Source) bool { return baseNote.MatchString(s.Name) })
	if i < 0 {
		p.t.Fatalf("there is no merge base among %v", notes.Sources)
	}
	if err := target.ForgetSource(p.t.Context(), notes.Sources[i]); err != nil {
		p.t.Fatal(err)
	}
}

// olderAnalyzer is a network on which the collections of one member seem to have analyzer version 1.
type olderAnalyzer struct {
	http.Transport
	endpoint string
}

func (o *olderAnalyzer) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := o.Transport.RoundTrip(r)
	if err != nil || !strings.HasPrefix(r.URL.String(), o.endpoint+"/collections/") {
		return response, err
	}

	body, err := io.ReadAll(response.Body)
	body = regexp.MustCompile(`"analysis":\d`).ReplaceAll(body, []byte(`"analysis":1`))
	err = errors.Join(err, response.Body.Close())
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, err
}

func TestCopy_SuggestsCommandsForTheTarget(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	network := &olderAnalyzer{endpoint: p.new.Members[0].HTTP}
	defer network.CloseIdleConnections()

	exit, printed := p.run(t.Context(), network, "-c old copy --to new --collection parts")
	if want := "tidalctl -c new collections set"; exit != exitcode.OK || !strings.Contains(printed, want) {
		t.Errorf("exit %d, want 0 and %q:\n%s", exit, want, printed)
	}
}

// The fingerprints of this many settings fill several notes in the target.
func TestCopy_RemovesManySynonyms(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const copyParts = "-c old copy --to new --collection parts"

	var entries []string
	for i := range 500 {
		entries = append(entries, fmt.Sprintf(`"word%d":["other"]`, i))
	}
	p.must(p.old, http.MethodPatch, "/collections/parts", `{"search":{"synonyms":{`+strings.Join(entries, ",")+`}}}`)
	p.exits(exitcode.OK, copyParts, "")

	p.must(p.old, http.MethodPatch, "/collections/parts", `{"search":{"synonyms":null}}`)
	p.exits(exitcode.OK, copyParts, "")

	var settings api.CollectionAnswer
	if err := p.new.Get(p.new.Members[0], "/collections/parts?consistency=linearizable", &settings); err != nil {
		t.Fatal(err)
	}
	if left := len(settings.Search.Synonyms); left > 0 {
		t.Errorf("the target still has %d synonyms", left)
	}
}

// largeRules returns about 500 KiB of rules.
func largeRules() map[string]api.Rule {
	rules := map[string]api.Rule{}
	for i := range 63 {
		rule := api.Rule{Query: new(fmt.Sprint("sale ", i)), Pin: []api.Pin{{ID: "f0007", Position: 1}}}
		for j := range api.MaxRuleHidden {
			rule.Hide = append(rule.Hide, fmt.Sprintf("f%04d", 100+j))
		}
		rules[fmt.Sprint("rule-", i)] = rule
	}
	return rules
}

// patchRules applies a merge patch to the rules of the source's collection "parts".
func (p *twoClusters) patchRules(patch any) {
	p.t.Helper()
	encoded, err := json.Marshal(patch)
	if err != nil {
		p.t.Fatal(err)
	}
	p.must(p.old, http.MethodPatch, "/collections/parts", fmt.Sprintf(`{"search":{"rules":%s}}`, encoded))
}

func (p *twoClusters) wantRules(c *Cluster, collection string, want map[string]api.Rule) {
	p.t.Helper()
	var settings api.CollectionAnswer
	if err := c.Get(c.Members[0], "/collections/"+collection+"?consistency=linearizable", &settings); err != nil {
		p.t.Fatal(err)
	}
	if got := settings.Search.Rules; !reflect.DeepEqual(got, want) {
		p.t.Fatalf("the %d rules of %s differ from the source's %d", len(got), collection, len(want))
	}
}

// pipeFeed sends the source's changes to the settings of "parts" to target's /ingest. It reads from the given position to the end of
// the first batch that has any, and returns the position after that batch.
func (p *twoClusters) pipeFeed(target *Cluster, after string) (position string) {
	p.t.Helper()
	var lines bytes.Buffer
	arrived := errors.New("the settings have arrived")
	query := client.FeedQuery{Feed: api.DefaultFeed, After: after, Only: map[string][]string{"collection": {"parts"}, "kind": {api.KindSchema}}}

	isInSnapshot := after == api.AfterSnapshot
	err := p.client.Follow(p.t.Context(), query, func(b client.Batch) error {
		position = b.Position
		for _, change := range b.Changes {
			isInSnapshot = isInSnapshot && change.Phase != "end"
			if err := json.NewEncoder(&lines).Encode(change); err != nil {
				return err
			}
		}
		if lines.Len() > 0 && !isInSnapshot {
			return arrived
		}
		return nil
	})
	if !errors.Is(err, arrived) {
		p.t.Fatal(err)
	}

	response, err := target.http.Post(target.Members[0].HTTP+"/ingest?lines=feed", "application/x-ndjson", &lines)
	if err != nil {
		p.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()

	acks, err := io.ReadAll(response.Body)
	if err != nil || !bytes.Contains(acks, []byte(`"refused":0}`)) {
		p.t.Fatalf("POST /ingest: %s: %s, %v", response.Status, acks, err)
	}
	return position
}
