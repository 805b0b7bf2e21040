package verbs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// everyVerb returns command lines for each command, by its path, and fake members against which to run them.
func everyVerb(t *testing.T) (lines map[string][]string, endpoints []string) {
	t.Helper()
	cluster := threeWithEvents(t, time.Now())
	stored := storedBackup(t)
	initialized := initializedDir(t)
	lines = map[string][]string{
		"tidalctl status":           {"status"},
		"tidalctl doctor":           {"doctor"},
		"tidalctl top":              {"top --once"},
		"tidalctl report":           {"report --out " + filepath.Join(t.TempDir(), "report.ndjson")},
		"tidalctl members list":     {"members list"},
		"tidalctl shards reset":     {"shards", "shards reset 1 --confirm=1", "shards reset 1 --dry-run"},
		"tidalctl members show":     {"members show us-west", "members show ap-south", "members show nowhere"},
		"tidalctl members demote":   {"members demote ap-south --yes --timeout 4s", "members demote ap-south --dry-run --timeout 4s"},
		"tidalctl members undrain":  {"members undrain ap-south --dry-run --timeout 4s"},
		"tidalctl members drain":    {"members drain ap-south --dry-run --timeout 4s"},
		"tidalctl members restart":  {"members restart ap-south --exec true --dry-run", "members restart ap-south --exec true --yes --timeout 10ms", "members restart nowhere"},
		"tidalctl members promote":  {"members promote ap-south --yes --timeout 4s", "members promote ap-south --dry-run --timeout 4s"},
		"tidalctl members remove":   {"members remove ap-south --confirm=ap-south --timeout 4s", "members remove ap-south --confirm=ap-south --no-wait --timeout 4s"},
		"tidalctl members scale":    {"members scale ap --voters 1 --dry-run"},
		"tidalctl members replace":  {"members replace ap-south --confirm=ap-south --timeout 4s"},
		"tidalctl join":             {"join --seed http://a:1 --yes --stall-timeout 1ms", "join --seed http://a:1 --yes --no-wait --stall-timeout 2s"},
		"tidalctl why":              {"why eu-west", "why nowhere"},
		"tidalctl requests":         {"requests", "requests --failed", "requests order-17"},
		"tidalctl logs":             {"logs", "logs nowhere"},
		"tidalctl search":           {"search godfahter --explain"},
		"tidalctl recommend":        {"recommend --user ada"},
		"tidalctl items list":       {"items list"},
		"tidalctl items show":       {"items show 1"},
		"tidalctl items set":        {"items set 1 year=1995 --yes"},
		"tidalctl items delete":     {"items delete 1 --confirm=default"},
		"tidalctl users show":       {"users show ada"},
		"tidalctl users delete":     {"users delete ada --confirm=ada"},
		"tidalctl wait":             {"wait --for=leader --timeout 10ms", "wait --for=healthy --timeout=10ms"},
		"tidalctl promote":          {"promote us-west --yes --timeout 1s", "promote us-west --dry-run --timeout 1s", "promote us-west --yes --no-wait --timeout 1s"},
		"tidalctl leader transfer":  {"leader transfer us-west --yes --timeout 1s"},
		"tidalctl ops show":         {"ops show 5f0c2a9e7b1d4c33a8e6f901"},
		"tidalctl ops wait":         {"ops wait 5f0c2a9e7b1d4c33a8e6f901 --timeout 10ms"},
		"tidalctl ops list":         {"ops list"},
		"tidalctl partition":        {"partition --isolate us-west --for 20s --confirm us-west", "partition --isolate us-west --for 20s --dry-run", "partition --isolate us-west"},
		"tidalctl heal":             {"heal --all", "heal f-1", "heal"},
		"tidalctl faults list":      {"faults list"},
		"tidalctl drill run":        {"drill run leader-loss --yes --timeout 10ms", "drill run nothing"},
		"tidalctl rolling restart":  {"rolling restart --exec true --yes --timeout 10ms", "rolling restart --exec true --dry-run"},
		"tidalctl reconcile":        {"reconcile us-west --timeout 1s", "reconcile us-west --dry-run --timeout 1s"},
		"tidalctl backup enable":    {"backup enable nas:/orders", "backup enable /backups/orders --dry-run", "backup enable /backups/orders --timeout 10ms"},
		"tidalctl backup agent":     {"backup agent --timeout 10ms", "backup agent --dry-run", "backup agent --store nas:/orders"},
		"tidalctl backup disable":   {"backup disable --yes", "backup disable --dry-run"},
		"tidalctl upgrade status":   {"upgrade status"},
		"tidalctl upgrade finalize": {"upgrade finalize --yes", "upgrade finalize --dry-run"},
		"tidalctl version":          {"version"},
		"tidalctl bench":            {"bench --clients 1 --for 20ms"},
		"tidalctl reseed":           {"reseed ap-south --confirm=ap-south --stall-timeout 1s", "reseed ap-south --dry-run", "reseed ap-south --no-wait --confirm=ap-south"},
		"tidalctl verify":           {"verify --timeout 1s"},
		"tidalctl quarantine show":  {"quarantine show", "quarantine show nowhere"},
		"tidalctl quarantine clear": {"quarantine clear us-west --confirm=us-west", "quarantine clear us-west --dry-run"},
		"tidalctl events":           {"events", "events nowhere"},
		"tidalctl shards list":      {"shards list"},
		"tidalctl drill undo":       {"drill undo --yes"},
		"tidalctl drill list":       {"drill list"},
		"tidalctl init":             {"init prod a b c --dry-run --dir " + t.TempDir(), "init prod"},
		"tidalctl start":            {"start --dir " + t.TempDir()},
		"tidalctl bundle add":       {"bundle add d --dir " + initialized, "bundle add d --dry-run"},
		"tidalctl bundle write":     {"bundle write --dir " + initialized},
		"tidalctl bundle remove":    {"bundle remove c --dir " + initialized},
		"tidalctl bundle install":   {"bundle install " + filepath.Join(initialized, "a.bundle") + " --overwrite --dir " + t.TempDir()},
		"tidalctl context list":     {"context list"},
		"tidalctl context add":      {"context add prod http://p:1", "context add prod http://p:1 --dry-run", "context add prod"},
		"tidalctl context remove":   {"context remove prod", "context remove prod --dry-run"},
		"tidalctl context show":     {"context show"},
		"tidalctl context use":      {"context use prod", "context use prod --dry-run"},
		"tidalctl feeds show":       {"feeds show search"},
		"tidalctl feeds list":       {"feeds list"},
		"tidalctl feeds create":     {"feeds create search --kind item"},
		"tidalctl feeds pause":      {"feeds pause search", "feeds pause search --dry-run"},
		"tidalctl feeds resume":     {"feeds resume search"},
		"tidalctl feeds rewind":     {"feeds rewind search --after 7f3a91c2-2390"},
		"tidalctl feeds remove":     {"feeds remove search --confirm=search", "feeds remove search"},
		"tidalctl fleet status":     {"fleet status --by region"},
		"tidalctl fleet events":     {"fleet events pg-17", "fleet events nothing"},
		"tidalctl fleet key":        {"fleet key pg-*"},
		"tidalctl fleet forget":     {"fleet forget pg-17 --confirm=pg-17", "fleet forget pg-17"},
		"tidalctl schema":           {"schema", "schema nothing"},
		"tidalctl explain":          {"explain", "explain amnesia", "explain amnseia"},
		"tidalctl backup save":      {"backup save " + t.TempDir() + " --timeout 100ms"},
		"tidalctl backup list":      {"backup list " + stored, "backup list " + t.TempDir()},
		"tidalctl backup log":       {"backup log " + storedChanges(t), "backup log " + stored},
		"tidalctl backup verify":    {"backup verify " + stored, "backup verify " + stored + " 01"},
		"tidalctl backup copy":      {"backup copy " + stored + " " + t.TempDir(), "backup copy " + stored + "@ff " + t.TempDir()},
		"tidalctl backup restore":   {"backup restore " + stored, "backup restore " + stored + "@index=9"},
		"tidalctl backup prune":     {"backup prune " + stored + " --keep 1 --dry-run", "backup prune " + stored},
		"tidalctl recover plan":     {"recover plan --out " + filepath.Join(t.TempDir(), "plan.json")},
		"tidalctl recover apply":    {"recover apply --confirm us-west " + survivorPlan(t, "127.0.0.1:1"), "recover apply --confirm us-west " + survivorPlan(t, survivor(t).addr)},
	}
	lines["tidalctl export"] = []string{"export " + filepath.Join(t.TempDir(), "all.ndjson") + " --timeout 10ms"}
	lines["tidalctl import export"] = []string{"import export testdata/import.csv --dry-run --timeout 100ms"}
	keyFile := filepath.Join(t.TempDir(), "shop.key")
	if err := os.WriteFile(keyFile, []byte("shop search "+strings.Repeat("9f86d081", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	oldKeyFile := filepath.Join(t.TempDir(), "old.key")
	if err := os.WriteFile(oldKeyFile, []byte(strings.Repeat("884c7d65", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	lines["tidalctl keys list"] = []string{"keys list --timeout 1s"}
	lines["tidalctl config show"] = []string{"config show --timeout 1s"}
	lines["tidalctl keys new"] = []string{"keys new shop --roles search,signal", "keys new shop"}
	lines["tidalctl keys former"] = []string{"keys former --old " + oldKeyFile + " --new " + keyFile, "keys former --old " + keyFile + " --new " + keyFile}
	lines["tidalctl keys scope"] = []string{"keys scope --from " + keyFile + " --collection films"}
	lines["tidalctl evaluate"] = []string{"evaluate testdata/import.csv --trials 0"} // Its result needs a member, see testenv/cluster.
	lines["tidalctl copy"] = []string{"copy --to nowhere", "copy --to nowhere --dry-run"}
	for _, kind := range []string{"items", "signals", "embeddings"} {
		line := "import " + kind + " testdata/import.csv --timeout 100ms"
		lines["tidalctl import "+kind] = []string{line + " --dry-run"}
	}
	for _, line := range []string{"list", "show films", "create films", "set films --half-life 30d", "delete films --confirm=films"} {
		lines["tidalctl collections "+strings.Fields(line)[0]] = []string{"collections " + line + " --timeout 1s"}
	}
	for _, line := range []string{"list", "show sale", "set sale --query heist --pin 1:1 --yes", "remove sale --yes"} {
		lines["tidalctl rules "+strings.Fields(line)[0]] = []string{"rules " + line + " --timeout 1s"}
	}
	for _, line := range []string{"certificates", "authority", "peer-key", "api-key operator"} {
		lines["tidalctl rotate "+strings.Fields(line)[0]] = []string{"rotate " + line + " --dry-run"} // TestRotate_… checks the documents of a directory.
	}
	for _, line := range []string{
		"hosts list", "hosts set --reset", "hosts start", "hosts sync", "hosts fetch prod", "keys issue shop --roles read", "keys revoke shop",
		"config set drills.enabled=true", "config unset drills.enabled", "certificates renew", "members add d",
	} {
		// Without a directory of init, these reach no host. Package hosts tests their results.
		lines["tidalctl "+strings.Join(strings.Fields(line)[:2], " ")] = []string{line}
	}
	lines["tidalctl hosts restore"] = []string{"hosts restore /backups/orders"}
	lines["tidalctl backup restore-step"] = []string{"backup restore-step inspect"} // It fails without a request.
	lines["tidalctl drill show"] = []string{"drill show leader-loss", "drill show restore"}
	for _, action := range []string{"kill", "start", "restart", "pause", "resume", "empty", "slow-disk", "hang-disk", "thin-link", "starve", "crash-loop"} {
		lines["tidalctl faults "+action] = []string{"faults " + action + " us-east"}
	}
	moving := (&promoting{op: &api.Operation{State: api.OperationDone}}).start(t)
	faulted := (&faulty{faults: api.Faults{Faults: west, Acked: []string{"us-west"}, Failed: []string{}, Errors: []api.MemberError{}}}).start(t)
	exchanging := (&reconciling{answer: brings(2, 1, "0a0b")}).start(t)
	endpoints = []string{hub(t), exchanging, faulted, survivor(t).url, member(t, "ok"), member(t, "degraded"), member(t, "unknown"), refusing(t, api.CodeOverloaded), cluster.members[0].url, moving, (&changing{steps: joining()[5:]}).start(t), (&mending{verified: api.Verified{Members: []api.VerifiedRow{}}}).start(t), dead(t)}
	return lines, endpoints
}
