package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// withoutCluster are the commands that send no request to a cluster.
var withoutCluster = []string{"keys new", "keys former", "keys scope", "completion", "docs man", "explain", "schema", "context list", "context show", "context use", "context add", "context remove", "drill list", "drill show",
	"faults kill", "faults start", "faults restart", "faults pause", "faults resume", "faults empty",
	"faults slow-disk", "faults hang-disk", "faults thin-link", "faults starve", "faults crash-loop",
	"evaluate", "init", "start", "bundle add", "bundle write", "bundle remove", "bundle install"}

// Every command works through one address, whatever is at the addresses that the members advertise. A new command needs a line
// in operate, or in withoutCluster.
func TestCommands_NeedOneReachableAddress(t *testing.T) {
	testenv.Long(t)
	for name, behind := range map[string][]string{"forwarded port": {"a"}, "load balancer": {"a", "b", "c"}} {
		t.Run(name, func(t *testing.T) {
			streams := &iostreams.Streams{}
			s := &session{hidden: startHidden(t, behind...), root: ctl.NewRoot(&ctl.Factory{IO: streams, Env: func(string) string { return "" }}, verbs.All)}
			s.operate()
			var walk func(*cobra.Command)
			walk = func(cmd *cobra.Command) {
				path := strings.TrimPrefix(cmd.CommandPath(), "tidalctl ")
				if cmd.Runnable() && !cmd.HasSubCommands() && !strings.HasPrefix(path, "help ") && !slices.Contains(s.ran, path) && !slices.Contains(withoutCluster, path) {
					t.Errorf("tidalctl %s was not run", path)
				}
				for _, sub := range cmd.Commands() {
					walk(sub)
				}
			}
			walk(s.root)
		})
	}
}

// session is the commands that an operator runs against a hidden cluster.
type session struct {
	*hidden
	root *cobra.Command
	ran  []string // the paths of the commands
}

func (s *session) operate() {
	s.post("/sharded/items", `{"id":"in-a-shard"}`)
	s.post("/items", `{"id":"godfather","title":"The Godfather"}`)
	s.post("/api/v1/events", `{"cluster":"pg-17","kind":"failover","health":"degraded"}`)
	s.healthy()
	s.run("promote a --yes --timeout 1m")

	s.run("status", "3 of 3 voters up")
	s.run("version")
	s.doctor()
	s.run("config show shards", "shards.copies", "3 members")
	s.run("keys list", "3 members")
	for _, credential := range []string{"certificates", "authority", "peer-key", "api-key gateway"} {
		s.exits(exitcode.Usage, "rotate "+credential, "tidalctl init") // It reads what keys list reads, and needs a cluster of init.
	}
	for _, job := range []string{
		"keys issue shop --roles read", "keys revoke shop", "config set drills.enabled=true", "config unset drills.enabled", "members add d",
		"certificates renew", "hosts list", "hosts set --via false", "hosts start", "hosts sync", "hosts restore /store",
	} {
		s.exits(exitcode.Usage, job, "tidalctl init") // So do these.
	}
	s.exits(exitcode.Usage, "members restart c", "--exec")
	s.exits(exitcode.Unreachable, "hosts fetch other a --via false --dir other", "no host could be read")
	s.run("top --once", "3 of 3 voters up")
	s.run("report --out report.ndjson", "wrote")
	s.run("members list")
	s.run("members show b")
	s.run("why c")
	s.run("requests --all", "GET /cluster/status")
	s.run("logs c --limit 10000", "listening")
	s.run("shards")
	s.run("shards list")
	s.run("search godfather")
	s.run("rules set classics --query mafia --pin godfather:1 --yes", "saved the rule classics")
	s.run("rules list", "1 active")
	s.run("rules show classics", "The Godfather")
	s.run("rules remove classics --yes", "removed the rule classics")
	s.run("items set heat title=Heat --replace --yes", "Heat")
	s.run("items set heat year=1995 --yes", "Heat", "1995")
	s.run("items show godfather", "The Godfather")
	s.run("items list", "godfather")
	s.run("items delete --filter year:1995 --confirm=default", "deleted 1 item")
	s.run("recommend --user ada", "The Godfather", "not personalized")
	s.run("users show ada", "no interactions")
	s.run("users delete ada --collection default --confirm=ada")
	s.importTables()
	s.run("export all.ndjson", "exported")
	s.exits(exitcode.Refused, "import export all.ndjson", "has data")
	s.exits(exitcode.NotFound, "copy --to none", "no context") // the tests of copy have two clusters
	s.run("bench --clients 2 --for 200ms")
	s.run("verify --timeout 1m")
	s.run("upgrade status", "finalized")
	s.run("upgrade finalize --yes", "finalized")
	for _, name := range []string{"a", "b", "c"} {
		s.run("events "+name+" -o json", `"member":"`+name+`"`, s.clusterIDOf(name))
		s.run("reconcile " + name)
	}

	s.run("backup save store")
	s.run("backup list store")
	s.run("backup follow store --timeout 3s", "the store covers writes up to")
	s.run("backup restore store@latest", "can be restored")
	s.run("backup log store")
	s.run("backup verify store")
	s.run("backup copy store copy")
	s.run("backup prune copy --keep 1 --dry-run")
	s.run("backup agent --store store --timeout 3s", "the store covers writes up to")
	s.run("backup disable --yes", "backups are off")
	s.exits(exitcode.Usage, "backup enable nas:/orders", "another machine")
	s.exits(exitcode.Usage, "backup restore-step inspect --dry-run", "only a whole restore")

	s.run("collections create songs --half-life 30d", "30d")
	s.run("collections set songs --signal like=5", "like=5")
	s.run("collections list", "default")
	s.run("collections show default", "view=1")
	s.run("collections delete songs --confirm=songs")

	s.run("feeds create changes --collection default --after snapshot")
	s.healthy()
	s.run("feeds list", "changes")
	s.run("feeds show changes")
	s.until("feeds follow changes", func(out string) bool { return strings.Contains(out, "godfather") })
	s.until("feeds forward changes file://"+s.Dir+"/changes", func(string) bool { return s.contains("changes", "godfather") })
	newest := s.run("feeds list -o template={{(index·.feeds·0).newest}}")
	s.run("feeds rewind changes --yes --after " + newest)
	s.post("/items", `{"id":"unread"}`)
	s.healthy()
	s.run("feeds pause changes")
	for _, m := range s.Members { // The next command keeps the pause that it reads, on whichever member.
		s.Until("the pause on "+m.Name, func() error {
			var f api.Feed
			if err := s.Get(m, "/feeds/changes", &f); err != nil || f.Paused {
				return err
			}
			return fmt.Errorf("the feed is %s", f.State)
		})
	}
	s.run("feeds create changes --mode low-latency", "paused")
	s.run("feeds resume changes")
	s.exits(exitcode.Usage, "feeds follow changes --item a --item b", "--item is given 2 times")
	s.until("feeds follow changes --kind item --kind delete", func(out string) bool { return strings.Contains(out, `"unread"`) })
	s.run("feeds remove changes --confirm=changes")

	s.run("fleet status", "pg-17")
	s.run("fleet events pg-17", "failover")
	s.exits(exitcode.Usage, "fleet top", "terminal") // it shows what fleet status reads
	s.run("fleet key pg-17")
	s.run("fleet forget pg-17 --confirm=pg-17")

	s.run("leader transfer b --yes --timeout 1m")
	operation, _, _ := strings.Cut(s.run("ops list -o name"), "\n")
	s.run("ops list -o json", `"failed": []`)
	s.run("ops show " + operation)
	s.run("ops wait " + operation)
	s.run("reseed c --confirm=c")
	s.healthy()
	s.run("quarantine show c")
	s.run("quarantine clear c --confirm=c")
	s.exits(exitcode.Refused, "shards reset 1 --confirm=1")
	s.run("members promote c --yes")
	s.run("members demote c --dry-run")
	s.run("members drain c --dry-run")
	s.run("members undrain c --dry-run")
	s.run("members remove c --dry-run")
	s.exits(exitcode.Usage, "members scale db --voters 3 --dry-run", "db-0") // It has read the members, which have no numbers.
	s.exits(exitcode.Refused, "members replace c --dry-run")
	s.run("join --seed "+s.Member("b").HTTP+" --endpoint "+s.Member("a").HTTP, "already a voter")

	s.run("partition --isolate a --for 5m --yes --confirm=a")
	s.run("faults list")
	s.run("events b c")
	s.run("heal --all")
	s.healthy()
	s.awaitSuccess("promote a --dry-run") // After a short partition, the cluster is healthy before a's next heartbeat.
	s.run("promote a --yes --timeout 1m") // so the drill cuts off the member behind the forwarded port
	s.run("drill run leader-loss --yes --timeout 1m")
	s.run("drill undo --yes")
	s.run("rolling restart --yes --exec kill·$(cat·{name}.pid)")

	s.stop["b"]()
	s.stop["c"]()
	s.Until("the leader to step down", func() error {
		var v api.RecoverView
		if err := s.Get(s.Member("a"), "/cluster/recover", &v); err != nil || v.Leader == nil {
			return err
		}
		return fmt.Errorf("%s leads", *v.Leader)
	})
	s.run("recover plan --out plan.json")
	s.run("recover apply plan.json --confirm=a")
	s.run("wait --for=leader=a --timeout 1m")
}

func (s *session) healthy() { s.run("wait --for=healthy --timeout 1m") }

// awaitSuccess repeats a command until it exits with 0.
func (s *session) awaitSuccess(line string) {
	s.t.Helper()
	err := testenv.Poll(Budget(), pollEvery, func() error {
		cmd, _, _ := s.tidalctl(s.t.Context(), s.arguments(line))
		return cmd.Run()
	})
	if err != nil {
		s.t.Fatalf("tidalctl %s: %v", line, err)
	}
}

// doctor fails the test if a check fails, except those of the disk: it is that of this machine, which may be nearly full
// whatever the test does.
func (s *session) doctor() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*Budget())
	defer cancel()
	cmd, out, notes := s.tidalctl(ctx, s.arguments("doctor -o json"))
	err := cmd.Run()
	var report struct{ Checks []doctor.Finding }
	if err := json.Unmarshal([]byte(out.String()), &report); err != nil || len(report.Checks) == 0 {
		s.t.Fatalf("tidalctl doctor reports no checks (%v):\n%s%s", err, out, notes)
	}
	want := exitcode.OK
	for _, f := range report.Checks {
		switch {
		case !f.Fails():
		case f.Check == "disk_low" || f.Check == "disk_fills_in_a_day":
			want = exitcode.Degraded
		default:
			s.t.Errorf("tidalctl doctor: the check %s fails: %s", f.Check, f.Detail)
		}
	}
	if cmd.ProcessState.ExitCode() != want || strings.Contains(out.String()+notes.String(), "cannot reach") {
		s.t.Errorf("tidalctl doctor: %v, want exit %d:\n%s%s", err, want, out, notes)
	}
}

// clusterIDOf returns the id of the cluster, which tells the events of a member from those of its namesake in the other cluster.
func (s *session) clusterIDOf(name string) string {
	s.t.Helper()
	var members api.Members
	if err := s.Get(s.Member(name), "/cluster/members", &members); err != nil {
		s.t.Fatal(err)
	}
	return members.ClusterID
}

// post sends a write, until the cluster accepts it.
func (s *session) post(path, body string) {
	s.Until("a write to "+path, func() error {
		_, err := s.Do(http.MethodPost, s.Members[0], path, rawJSON(body), nil)
		return err
	})
}

type rawJSON string

func (r rawJSON) MarshalJSON() ([]byte, error) { return []byte(r), nil }

// arguments splits a command line, in which "·" is a space within an argument, and notes its command.
func (s *session) arguments(line string) []string {
	s.t.Helper()
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "·", " ")
	}
	cmd, _, err := s.root.Find(args)
	if err != nil {
		s.t.Fatalf("tidalctl %s: %v", line, err)
	}
	s.ran = append(s.ran, strings.TrimPrefix(cmd.CommandPath(), "tidalctl "))
	return args
}

// run runs a command that must succeed and print each of want, and returns its standard output.
func (s *session) run(line string, want ...string) string {
	s.t.Helper()
	return s.exits(exitcode.OK, line, want...)
}

func (s *session) exits(code int, line string, want ...string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*Budget())
	defer cancel()
	cmd, out, notes := s.tidalctl(ctx, s.arguments(line))
	err := cmd.Run()
	all := out.String() + notes.String()
	missing := slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(all, text) })
	if cmd.ProcessState.ExitCode() != code || missing || strings.Contains(all, "cannot reach") {
		s.t.Errorf("tidalctl %s: %v, want exit %d and %q:\n%s", line, err, code, want, all)
	}
	return strings.TrimSpace(out.String())
}

// until runs a command that does not end by itself, until done holds.
func (s *session) until(line string, done func(out string) bool) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	cmd, out, notes := s.tidalctl(ctx, s.arguments(line))
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	defer func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}()
	s.Until("tidalctl "+line, func() error {
		if done(out.String()) {
			return nil
		}
		return fmt.Errorf("it has printed:\n%s%s", out, notes)
	})
}
