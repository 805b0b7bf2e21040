package cluster

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// writeCounter counts the requests that are neither reads nor marked as dry runs.
type writeCounter struct {
	http.Transport
	writes atomic.Int64
}

func (c *writeCounter) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/cluster/probe" { // It is part of the safety check, and its entry has no effect.
		return c.Transport.RoundTrip(r)
	}
	if r.URL.Path == "/search" { // It is a read, even with POST.
		return c.Transport.RoundTrip(r)
	}

	if r.GetBody == nil && r.Method != http.MethodGet {
		c.writes.Add(1)
	} else if r.Method != http.MethodGet {
		var body struct {
			DryRun bool `json:"dry_run"`
		}
		copied, err := r.GetBody()
		if err != nil || json.NewDecoder(copied).Decode(&body) != nil || !body.DryRun {
			c.writes.Add(1)
		}
	}
	return c.Transport.RoundTrip(r)
}

// Every command that changes something has a dry run, which says what would happen, exits as the command would, and leaves the
// cluster and the operator's files as they were, even if it is confirmed.
func TestCluster_DryRunsChangeNothing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := Start(t, Binary(t), Options{Args: patient()}) // An election would look like an effect of a dry run.
	healthy(c)
	leader := c.Member(c.Leader())
	follower := c.Members[slices.IndexFunc(c.Members, func(m api.DevMember) bool { return m.Name != leader.Name })].Name
	dir := t.TempDir()
	env := map[string]string{contexts.EnvEndpoints: leader.HTTP, "HOME": dir, "TIDALCTL_CONFIG": filepath.Join(dir, "config.yaml")}
	network := &writeCounter{}
	t.Cleanup(network.CloseIdleConnections)
	factory := func(io *iostreams.Streams) *ctl.Factory {
		return &ctl.Factory{IO: io, Env: func(name string) string { return env[name] }, Transport: network}
	}
	run := func(line string) (exit int, out, errs string) {
		io, stdout, stderr := iostreams.Test()
		line = strings.NewReplacer("FOLLOWER", follower, "LEADER", leader.Name, "DIR", dir, "URL", leader.HTTP).Replace(line)
		exit = ctl.Run(t.Context(), factory(io), verbs.All, strings.Fields(line))
		return exit, stdout.String(), stderr.String()
	}
	must := func(line string) {
		c.Until(line, func() error {
			if exit, out, errs := run(line); exit != 0 {
				return fmt.Errorf("exit %d: %s%s", exit, out, errs)
			}
			return nil
		})
	}
	for name, text := range map[string]string{
		"plan.json":   `{"schema":"` + api.RecoverPlanSchema + `","survivor":{"name":"` + leader.Name + `","http_addr":"` + strings.TrimPrefix(leader.HTTP, "http://") + `"}}`,
		"rows.csv":    "item,user,vector\na,1,1 2\n",
		"config.yaml": "contexts: [{name: here, endpoints: ['" + leader.HTTP + "']}]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must("init prod a=127.0.0.1 --dir DIR/prod")
	must("feeds create search")
	must("backup save DIR/store")
	must("export DIR/all.ndjson")
	must("items set kept title=Kept --replace --yes")
	must("rules set sale --query kept --pin kept:1 --yes")
	must("feeds create paused")
	must("feeds pause paused")
	must("backup save DIR/store")
	for _, w := range []struct{ method, path, body string }{
		{"PUT", "/collections/archive", `{"sharded":true}`},
		{"POST", "/api/v1/events", `{"cluster":"pg-17","kind":"status","health":"ok"}`},
	} {
		c.Until(w.path, func() error {
			_, err := c.Do(w.method, leader, w.path, json.RawMessage(w.body), nil)
			return err
		})
	}
	must("partition --isolate FOLLOWER --delay 1ms --for 1s --confirm=FOLLOWER")
	must("heal --all")
	must("wait --for=healthy")

	// lines has the arguments of each command, with their exit codes.
	lines := map[string]map[string]int{
		"backup copy":        {"DIR/store DIR/copy": 0, "DIR/store@ffffffffffff DIR/copy": 1},
		"backup prune":       {"DIR/store --keep 1": 0},
		"backup follow":      {"DIR/store": 0, "DIR/new": 0},
		"backup restore":     {"DIR/store --collection default": 6, "DIR/store --collection __events": 64},
		"backup save":        {"DIR/store": 0, "DIR/new": 0},
		"bench":              {"--for 10ms": 0, "--collection none": 5, "--clients 0": 64},
		"collections create": {"new --half-life 30d": 0, "archive": 6, "new --half-life 30": 64, "new --language klingon": 64},
		"collections delete": {"archive --confirm=archive": 0, "none --confirm=none": 5},
		"collections set":    {"archive --half-life 30d": 0, "none --half-life 30d": 5, "archive": 64, "archive --language klingon": 64},
		"context add":        {"new URL": 0},
		"context remove":     {"here": 0, "none": 5},
		"context use":        {"here": 0, "none": 5},
		"copy":               {"--to here": 6, "--to none": 5, "": 64},
		"import export":      {"DIR/all.ndjson --merge": 0, "DIR/plan.json": 6},
		"drill undo":         {"--forget": 0},
		"drill run":          {"leader-loss reseed --junit DIR/junit": 0, "all --exec touch": 0, "all": 64, "none": 5},
		"feeds create":       {"new --kind item": 0, "search --after snapshot": 0, "new --kind none": 64, "new --part 5/4": 64, "new --mode none": 64, "default": 64},
		"feeds forward":      {"search file://DIR/changes": 0, "none file://DIR/changes": 5},
		"feeds pause":        {"search": 0, "none": 5},
		"feeds remove":       {"search --confirm=search": 0, "none --confirm=none": 5},
		"feeds resume":       {"paused": 0},
		"feeds rewind":       {"search --after snapshot": 0, "search --after none": 64},
		"fleet forget":       {"pg-17 --confirm=pg-17": 0, "none --confirm=none": 5},
		"heal":               {"--all": 0},
		"items delete":       {"--filter id:* --confirm=default": 0, "kept --confirm=default": 0, "--filter year:": 64, "kept --collection none": 5},
		"items set":          {"kept year=1": 0, "new year=1 --replace": 0, "none year=1": 5, "kept year": 64},
		"rules remove":       {"sale": 0, "none": 5},
		"rules set":          {"new --query kept --hide kept": 0, "sale --until 7d": 0, "sale --pin kept": 64, "sale --until 7d --collection none": 5},
		"users delete":       {"ada --collection default --confirm=ada": 0, "ada": 64, "ada --all-collections": 0, "ada --collection none": 5},
		"join":               {"": 0, "--name none": 64},
		"leader transfer":    {"FOLLOWER": 0},
		"members demote":     {"FOLLOWER": 0, "none": 5},
		"members undrain":    {"FOLLOWER": 0},
		"members drain":      {"FOLLOWER": 0, "none": 5},
		"members promote":    {"FOLLOWER": 0},
		"members remove":     {"FOLLOWER --confirm=FOLLOWER": 0, "none --confirm=none": 5},
		"members replace":    {"FOLLOWER --confirm=FOLLOWER": 6},
		"members restart":    {"FOLLOWER --exec false": 0, "FOLLOWER": 64, "none --exec false": 5},
		"members scale":      {"db --voters 3 --confirm=db": 64}, // The members have no numbers.
		"partition":          {"--isolate FOLLOWER --for 1m --confirm=FOLLOWER": 0},
		"promote":            {"FOLLOWER": 0, "LEADER": 0, "none": 5},
		"quarantine clear":   {"FOLLOWER --confirm=FOLLOWER": 0},
		"reconcile":          {"FOLLOWER": 0},
		"recover apply":      {"DIR/plan.json --confirm=LEADER": 6},
		"reseed":             {"FOLLOWER --confirm=FOLLOWER": 0, "FOLLOWER --shard 99": 5},
		"rolling restart":    {"--exec false": 0},
		"shards reset":       {"1 --confirm=1": 6, "99": 5},
		"upgrade finalize":   {"": 0, "--override responding": 0},
		"verify":             {"": 0, "--trust LEADER --confirm=LEADER": 0, "--trust none": 5},
	}
	maps.Copy(lines, map[string]map[string]int{
		"init":           {"new a b c --dir DIR/new": 0, "new a --dir DIR/prod": 6, "new a a --dir DIR/new": 64},
		"start":          {"--dir DIR/host": 64, "DIR/plan.json --dir DIR/host": 78},
		"bundle add":     {"b --dir DIR/prod": 0, "a --dir DIR/prod": 6, "b": 64},
		"bundle install": {"DIR/prod/a.bundle --dir DIR/host": 0, "DIR/plan.json --dir DIR/host": 78},
		"bundle remove":  {"a --dir DIR/prod": 0, "none --dir DIR/prod": 5},
		"bundle write":   {"--dir DIR/prod": 0},
		"backup disable": {"": 0},
		"backup enable":  {"nas:/orders": 64, "DIR/new": 6}, // No agent is running.
		"backup agent":   {"": 0, "--store DIR/new": 0},
		"hosts fetch":    {"other a --via false --dir DIR/other": 7},
		// The cluster is not one of init. The tests of ctl/verbs/hosts have such a cluster.
		"certificates renew":  {"": 64},
		"config set":          {"drills.enabled=true": 64},
		"config unset":        {"drills.enabled": 64},
		"backup restore-step": {"inspect": 64},
		"hosts restore":       {"DIR/store": 64},
		"hosts set":           {"--via false": 64},
		"members add":         {"d": 64},
		"hosts start":         {"": 64},
		"hosts sync":          {"": 64},
		"keys issue":          {"shop --roles read": 64},
		"keys revoke":         {"shop": 64},
		"rotate api-key":      {"operator": 64},
		"rotate authority":    {"": 64},
		"rotate certificates": {"": 64},
		"rotate peer-key":     {"": 64},
	})
	for _, kind := range []string{"items", "signals", "embeddings"} {
		lines["import "+kind] = map[string]int{"DIR/rows.csv": 0, "DIR/rows.csv --collection new": 0, "DIR/none.csv": 5, "DIR/rows.csv --half-life 0s": 64}
	}
	for _, action := range []string{"kill", "start", "restart", "pause", "resume", "empty"} {
		lines["faults "+action] = map[string]int{"FOLLOWER": 6} // The cluster is not that of a local drill.
	}
	for _, sickness := range []string{"slow-disk", "hang-disk", "thin-link", "starve", "crash-loop"} {
		lines["faults "+sickness] = map[string]int{"FOLLOWER --for 10s": 6}
	}

	// The leader appends entries of its own, such as periodic checks, so the index of the log is no part of the state.
	state := func() string {
		var b strings.Builder
		fmt.Fprintln(&b, network.writes.Load(), "requests that write")
		for _, line := range []string{
			"status -o template={{.leader}}{{.term}}{{range .regions}}{{.name}}{{.role}}{{.boot_epoch}}{{.reseed}}{{.kept}}{{end}}",
			"feeds list -o template={{range .feeds}}{{.name}}{{.state}}{{.checkpoint}}{{end}}",
			"faults list -o name", "fleet status -o name", "search -o name",
		} {
			io, out, errs := iostreams.Test()
			command, format, _ := strings.Cut(line, " -o ")
			if exit := ctl.Run(t.Context(), factory(io), verbs.All, append(strings.Fields(command), "-o", format)); exit != 0 {
				t.Fatalf("%s: exit %d: %s", line, exit, errs)
			}
			b.WriteString(out.String())
		}
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err == nil {
				fmt.Fprintln(&b, path, info.Size(), info.ModTime())
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return b.String()
	}

	before := state()
	var walk func(*cobra.Command)
	walk = func(cmd *cobra.Command) {
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
		if impact, _ := ctl.ImpactOf(cmd); impact == ctl.ImpactRead && cmd.Flags().Lookup("dry-run") == nil {
			return
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "tidalctl ")
		if len(lines[path]) == 0 {
			t.Errorf("%s changes something, and this test has no line for it", path)
		}
		for args, want := range lines[path] {
			line := path + " " + args + " --yes --dry-run -o json"
			exit, out, errs := run(line)
			var d struct{ Checks []api.Check }
			if err := json.Unmarshal([]byte(out), &d); err != nil || exit != want || len(d.Checks) == 0 {
				t.Errorf("%s: exit %d, want %d and checks\n%s%s", line, exit, want, out, errs)
				continue
			}
			failed := slices.ContainsFunc(d.Checks, func(c api.Check) bool { return !c.OK && c.Detail != "" })
			if failed != (want != 0) || !failed && d.Checks[len(d.Checks)-1].Code != "effect" {
				t.Errorf("%s: the checks do not explain exit %d\n%s", line, exit, out)
			}
		}
		if after := state(); after != before {
			t.Fatalf("a dry run of %s has changed\n%s\nto\n%s", path, before, after)
		}
	}
	io, _, _ := iostreams.Test()
	walk(ctl.NewRoot(factory(io), verbs.All))

	for _, line := range []string{
		"members remove FOLLOWER", "members replace FOLLOWER", "reseed FOLLOWER", "feeds remove search", "collections delete default", "fleet forget pg-17", "shards reset 1",
		"quarantine clear FOLLOWER", "partition --isolate FOLLOWER --for 1m", "verify --trust LEADER", "recover apply DIR/plan.json",
	} {
		if exit, _, errs := run(line + " --yes"); exit != exitcode.Usage || !strings.Contains(errs, "pass --confirm=") {
			t.Errorf("%s --yes: exit %d, want that it asks for --confirm\n%s", line, exit, errs)
		}
	}
	if _, _, errs := run("shards reset 99"); !strings.Contains(errs, "numbered from 1 to ") {
		t.Errorf("shards reset 99 does not give the range: %s", errs)
	}
}
