package runbooks

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

var update = flag.Bool("update", false, "write the pages")

// byHand are the commands of a step as an operator types them: its own, and the one that returns when the next step may begin.
func byHand(s Step) []string {
	var lines []string
	if s.Command != "" {
		lines = append(lines, s.Command)
	}
	if len(s.Until) > 0 {
		lines = append(lines, fmt.Sprintf("tidalctl wait --for=%s --timeout %s", strings.Join(s.Until, " --for="), plain(s.Within)))
	}
	return lines
}

// plain writes a duration without units that are 0.
func plain(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// byBundle returns what starts a member of a cluster that "tidalctl init prod" has made, in the place of tidald with flags.
func byBundle(name, flags string) string {
	add := "tidalctl members add " + name + ".example"
	if strings.Contains(flags, "--non-voter") {
		add += " --non-voter"
	}
	return add + " --yes"
}

func firstMembers() []string { return []string{"us-east", "us-west", "ap-south"} }

// example says what a reader has to replace in the commands of a page.
const example = "\nThe examples assume a cluster with the members us-east (the leader), us-west and ap-south. Run the commands in the directory where you ran `tidalctl init prod`.\n"

// onPages are the commands that pages show where an operator's own belong.
func onPages() Args {
	return Args{
		Restart:      func(m api.Region) string { return "ssh -t " + m.Name + ".example sudo systemctl restart tidald" },
		RestartWaits: true,
		Start:        byBundle,
		Stop: func(name string) string {
			return "ssh -t " + name + ".example sudo systemctl disable --now tidald tidal-backup"
		},
		New: []string{"eu-west", "eu-north", "sa-east"},
	}
}

// onPage is the cluster of a page: us-east leads, and what the runbook is about has happened.
func onPage(book string) api.Status {
	s := sample()
	for i, name := range firstMembers() {
		s.Regions[i].Name, s.Regions[i].HTTPAddr = name, name+".example:9500"
	}
	s.Leader = &s.Regions[0].Name
	s.Regions[2].Reachable = book != "replace-a-lost-member" && book != "recover-a-lost-majority"
	s.Regions[1].Reachable = book != "recover-a-lost-majority"
	if book == "recover-a-lost-majority" {
		s.Shards = []api.Shard{{Shard: 5, Copies: []api.ShardCopy{{Member: "us-west", State: api.CopyUnreachable}, {Member: "ap-south", State: api.CopyUnreachable}}}}
	}
	return s
}

const generated = "<!-- Generated: go test ./runbooks -run Pages -update -->\n\n"

func page(t *testing.T, b Runbook) string {
	t.Helper()
	steps, err := b.Plan(onPage(b.Name), onPages())
	if err != nil {
		t.Fatalf("plan %s: %v", b.Name, err)
	}
	if b.Name == RollingRestart().Name {
		steps = append(steps, LeaderBack(*onPage(b.Name).Leader))
	}
	text := fmt.Sprintf("%s# %s\n\n%s %s\n", generated, capital(strings.NewReplacer("-", " ", "tls", "TLS", "api", "API").Replace(b.Name)), b.Goal, b.When)
	if b.Name != "turn-on-tls" {
		text += example
	}
	if b.Runs != "" {
		text += fmt.Sprintf("\n`tidalctl` can run the whole procedure for you, and stops at the first failure:\n\n```\n%s\n```\n\nAlternatively, follow these steps manually:\n", b.Runs)
	}
	for i, s := range steps {
		text += fmt.Sprintf("\n%d. %s:\n\n   ```\n   %s\n   ```\n", i+1, capital(s.Name), strings.ReplaceAll(strings.Join(byHand(s), "\n"), "\n", "\n   "))
	}
	return text
}

func drillsPage(t *testing.T) string {
	t.Helper()
	text := generated + `# Drills

A drill is a chaos test: it injects a fault, such as a network partition, while clients are writing. It starts once the
cluster is healthy. At the end, it checks that no fault remains, that the cluster is healthy again, and that each member
has every acknowledged write. Whether it passes or fails, it transfers leadership back to the original leader, which is
us-east in these examples.

` + "```\ntidalctl drill run all --local --junit out/     # on a temporary cluster on this machine\ntidalctl drill run leader-loss                  # on your own cluster; members need drills.enabled: true\n```\n"
	for _, d := range Drills() {
		steps, err := d.Plan(onPage(d.Name), onPages())
		if err != nil {
			t.Fatalf("plan %s: %v", d.Name, err)
		}
		if d.Fault > 0 {
			steps = append(steps, healAfter("the drill"))
		}
		steps = append(steps, LeaderBack(*onPage(d.Name).Leader))

		text += fmt.Sprintf("\n## %s\n\n%s. By hand:\n\n```\n", d.Name, d.Goal)
		for _, s := range steps {
			text += strings.Join(byHand(s), "\n") + "\n"
		}
		text += "```\n"
	}
	disks, moment, loss := ReplaceDisks(), RestoreToMoment(), RestoreCollection()
	return text + fmt.Sprintf("\n## %s\n\n%s:\n\n```\n%s\n```\n", disks.Name, disks.Goal, disks.Runs) + fmt.Sprintf(`
The drill writes %d items to a sharded collection and waits until the first of them has been compacted out of the logs.
Then, while clients are writing, it kills each member in turn, wipes its data directory and restarts it. Before moving on
to the next member, it waits only for /readyz, as Kubernetes does during a node upgrade. A missing item or a shard that
stays unavailable counts as lost writes.

This drill is not included in "all". It runs only on a cluster that it starts itself, and never deletes anything outside
the directory that it creates in $TMPDIR.
`, disks.Items) + fmt.Sprintf("\n## %s\n\n%s:\n\n```\n%s\n```\n", moment.Name, moment.Goal, moment.Runs) + fmt.Sprintf(`
A client writes a ledger of numbered items to a replicated collection and a sharded one. The drill saves a full backup in
$TMPDIR, starts copying the log, and deletes the first %d items. It then [restores](../docs/operate/restore.md) a second
cluster to the second before the deletion, and looks up every ledger item there. A write made within %s of the recovery
target may be either included or excluded. This drill is not included in "all".
`, mistakes, clockDoubt) + fmt.Sprintf("\n## %s\n\n%s:\n\n```\n%s\n```\n", loss.Name, loss.Goal, loss.Runs) + fmt.Sprintf(`
The drill loads %d items into each of two collections, one replicated and one sharded, along with embeddings, user signals
and hidden items. It writes half of them before saving a full backup in $TMPDIR, and the other half while it copies the
log. It then deletes both collections, [restores them](../docs/operate/restore.md#restore-one-collection), and checks that
their settings, rows and feeds are the same as before. Clients keep writing to two other collections throughout. This
drill is not included in "all".
`, 2*lossItems)
}

func TestPages_AreCurrent(t *testing.T) {
	pages := map[string]string{"drills.md": drillsPage(t)}
	for _, b := range Books() {
		pages[b.Name+".md"] = page(t, b)
	}
	for name, want := range pages {
		if *update {
			if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(name); err != nil || string(got) != want {
			t.Errorf("%s is not what the runbook says (%v): go test ./runbooks -run Pages -update", name, err)
		}
	}
}

// What `tidalctl wait` does not take cannot be waited for by hand.
func TestSteps_HaveConditionsThatParse(t *testing.T) {
	for _, b := range append(Books(), Drills()...) {
		steps, err := b.Plan(onPage(b.Name), onPages())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range steps {
			for _, text := range s.Until {
				if _, err := ParseCondition(text); err != nil {
					t.Errorf("%s: %s: %q: %v", b.Name, s.Name, text, err)
				}
			}
			if s.Within <= 0 {
				t.Errorf("%s: %s has no limit", b.Name, s.Name)
			}
		}
	}
}

// After `kill -9` of tidalctl, a fault lasts 30s at most, and no drill costs the majority.
func TestDrills_BoundTheirFaults(t *testing.T) {
	for _, d := range Drills() {
		steps, err := d.Plan(onPage(d.Name), onPages())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range steps {
			_, cut, faulty := strings.Cut(s.Command, "tidalctl partition ")
			_, lasts, _ := strings.Cut(cut, "--for ")
			lasts, _, _ = strings.Cut(lasts, " ")
			if limit, err := time.ParseDuration(lasts); faulty && (err != nil || limit > 30*time.Second || limit > d.Fault || !strings.Contains(cut, "--keep-quorum")) {
				t.Errorf("%s: %s", d.Name, s.Command)
			}
		}
	}
}

// The number of a start differs from cluster to cluster, so a wait for the number of an example never ends, or ends too early.
func TestPages_WaitForNoNumberOfAStart(t *testing.T) {
	pages := drillsPage(t)
	for _, b := range Books() {
		pages += page(t, b)
	}
	for line := range strings.Lines(pages) {
		if strings.Contains(line, ":boot=") {
			t.Errorf("a page has the line %q", line)
		}
	}
}
