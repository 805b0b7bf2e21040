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

	patch(p.old, `{"like_min_users":3}`)
	p.exits(exitcode.OK, copyShop+" -o json", "like_min_users")
	if got := settings().LikeMinUsers; got != 3 {
		t.Errorf("after a change in both clusters, like_min_users is %d, want the source's 3", got)
	}

	p.exits(exitcode.OK, copyShop+" --again --merge --yes", "")
	p.wantRules(p.new, "shop", nil)
}

// tidalctl 0.8.0 stored no merge base, so this test erases it.
func TestCopy_ContinuesWithoutAMergeBase(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	target, err := client.New(client.Options{Endpoints: []string{p.new.Members[0].HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	baseNote := regexp.MustCompile(`^copy-[0-9a-f]{32}-0000$`)

	begin := func(name, ownSettings string) (command string) {
		command = "-c old copy --to new -o json --collection " + name
		p.must(p.old, http.MethodPut, "/collections/"+name, `{"half_life":"72h","signals":{"view":{"weight":1}}}`)
		p.must(p.old, http.MethodPost, "/signals", `{"collection":"`+name+`","item":"a","signal":"view"}`)
		p.exits(exitcode.OK, command, "")
		p.must(p.new, http.MethodPatch, "/collections/"+name, ownSettings)

		var notes struct{ Sources []api.Source }
		if err := p.new.Get(p.new.Members[0], "/sources?consistency=linearizable&collection="+name, &notes); err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(notes.Sources, func(s api.Source) bool { return baseNote.MatchString(s.Name) })
		if i < 0 {
			t.Fatalf("there is no merge base among %v", notes.Sources)
		}
		if err := target.ForgetSource(t.Context(), notes.Sources[i]); err != nil {
			t.Fatal(err)
		}
		return command
	}
	const own = `{"personal_feeds":false,"history_retention":"720h","like_min_users":5,"half_life":"48h",` +
		`"signals":{"own":{"weight":2},"view":{"weight":3}},"search":{"popularity":2,"fields":{"title":1}}}`
	const change = `{"search":{"synonyms":{"tv":["television"]}}}`

	check := func(name string, popularity float64) {
		t.Helper()
		var got api.CollectionAnswer
		if err := p.new.Get(p.new.Members[0], "/collections/"+name+"?consistency=linearizable", &got); err != nil {
			t.Fatal(err)
		}

		isPrivate := !got.PersonalFeeds && got.HistoryRetention == "720h0m0s" && got.LikeMinUsers == 5 && len(got.Search.Fields) == 1
		hasOwnWeights := got.HalfLife == "48h0m0s" && got.Signals["own"].Weight == 2 && got.Signals["view"].Weight == 3
		if !isPrivate || !hasOwnWeights || len(got.Search.Synonyms) != 1 || *got.Search.Popularity != popularity {
			t.Errorf("%s: the target has the settings %+v", name, got)
		}
	}

	command := begin("unchanged", own)
	p.exits(exitcode.OK, command, "")
	p.must(p.old, http.MethodPatch, "/collections/unchanged", change)
	p.exits(exitcode.OK, command, "")
	check("unchanged", 2)

	// The source's previous settings are gone by the time that the copy continues.
	command = begin("changed", own)
	p.must(p.old, http.MethodPatch, "/collections/changed", change)
	p.exits(exitcode.OK, command, "search.popularity")
	check("changed", 1)

	p.must(p.old, http.MethodPatch, "/collections/changed", `{"search":{"popularity":3}}`)
	p.exits(exitcode.OK, command, "")
	check("changed", 3)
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
