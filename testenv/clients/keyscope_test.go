//go:build soak && linux

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

const (
	blogKey     = "blog-0123456789abcdef0123456789abcdef"
	operatorKey = "operator-0123456789abcdef0123456789abcdef"
)

// startShared starts a cluster that accepts operatorKey, and limits blogKey to collections.
func startShared(t *testing.T, members int, collections ...string) *cluster.Cluster {
	blog := auth.Principal{Roles: []auth.Role{auth.Read, auth.Write}, Collections: collections}
	file := filepath.Join(t.TempDir(), "api.keys")
	write(t, file, "blog "+strings.Join(blog.Grants(), ",")+" "+blogKey+"\n")

	options := cluster.Options{Nodes: members, Args: []string{"--set", "auth.key_file=" + file}, Env: []string{auth.EnvKey + "=" + operatorKey}}
	return cluster.Start(t, testenv.Tidald(t), options)
}

// With a key that is limited to collections, each client fails over from a killed leader and follows its changes.
func (b bed) limitedToCollections(t *testing.T) {
	var collections []string
	for _, d := range b.drivers() {
		collections = append(collections, t.Name()+"/"+d.name)
	}
	c := startShared(t, 3, collections...)
	s := siteOf(c)
	s.key = blogKey

	operator, err := client.New(client.Options{Endpoints: s.endpoints, Token: operatorKey})
	must(t, err)
	defer operator.CloseIdleConnections()
	start, _, err := operator.Changes(patient(t), api.DefaultFeed, nil)
	must(t, err)

	// The leader only matters for coverage, so the first member will do during an election.
	status, _, err := operator.Status(patient(t))
	must(t, err)
	leader := slices.IndexFunc(c.Members, func(m api.DevMember) bool { return status.Leader == nil || m.Name == *status.Leader })
	b.killDuringWrites(t, s, leader, c.Members[leader].PID)

	endpoints := slices.Concat([]string{deadEndpoint(t)}, s.endpoints)
	for i, d := range b.drivers() {
		follow := task{Do: "follow", Endpoints: endpoints, Key: blogKey, Collection: collections[i], After: start.Position, Signals: 1}
		if r := d.run(t, follow); r.Error != "" || len(r.Users) == 0 {
			t.Errorf("%s: got %+v, want the signals from the change feed", d.name, r)
		}

		foreign := task{Do: "write", Endpoints: endpoints, Key: blogKey, Collection: api.DefaultCollection, Signals: 1, Items: 1}
		wantError(t, d.run(t, foreign), "ProblemError", "none")
	}
}

func TestSoak_TidalctlWithALimitedKey(t *testing.T) {
	// With a single member, each command reads what the previous one wrote.
	s := siteOf(startShared(t, 1, "comments", "posts"))
	tidalctl := testenv.Tidalctl(t)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"blog":      blogKey,
		"operator":  operatorKey,
		"items.csv": "id,title\na,Raft\nb,Paxos\n",
		"views.csv": "user,item\nann,a\nbob,a\nbob,b\n",
		"old.csv":   "user,item\ndee,a\n",
		"later.csv": "user,item\ncy,b\n",
	} {
		write(t, filepath.Join(dir, name), text)
	}

	for _, step := range []struct {
		key, line, want string
		exit            int
	}{
		{"operator", "import items items.csv --collection payroll --yes", "", 0},
		{"blog", "collections create comments --sharded --dry-run", "would be created", 0},
		{"blog", "collections create comments --sharded", "", 0},
		{"blog", "import items items.csv --collection comments --yes", "", 0},
		{"blog", "import items items.csv --collection posts --yes", "", 0},
		{"blog", "import signals views.csv --collection posts --yes", "", 0},
		{"blog", "collections list", "comments", 0},
		{"blog", "search raft --collection posts", "", 0},
		{"blog", "search raft", "is limited to", exitcode.Auth},
		{"blog", "recommend --user ann --collection posts", "Paxos", 0},
		{"blog", "items set a year=2014 --collection posts --yes", "", 0},
		{"blog", "items show a --collection posts", "Raft", 0},
		{"blog", "items delete b --collection comments --confirm=comments", "", 0},
		{"blog", "users show ann --collection posts", "Raft", 0},
		{"blog", "users delete ann --all-collections --confirm=ann", "limited to its own collections", 0},

		// The key cannot see this deletion, but its import must not undo it.
		{"operator", "users delete dee --all-collections --confirm=dee", "found no interactions", 0},
		{"blog", "import signals old.csv --collection posts --yes", "imported 1 signal", 0},
		{"blog", "users show dee --collection posts", "no interactions", 0},

		{"blog", "export --format csv --collection posts", "Paxos", 0},
		{"blog", "export --format csv", "this API key can read only", exitcode.NotFound},
		{"blog", "export blog.ndjson", "", 0},

		// The key loads its own export, although it cannot store a cursor in the default collection.
		{"operator", "export all.ndjson", "", 0},
		{"operator", "collections delete comments --confirm=comments", "", 0},
		{"operator", "collections delete posts --confirm=posts", "", 0},
		{"blog", "import export all.ndjson", "was not started", exitcode.Auth},
		{"blog", "import export blog.ndjson", "is complete", 0},
		{"blog", "import export blog.ndjson", "already complete", 0},
		{"blog", "export", "2014", 0},

		// The operator's cursor is out of the key's reach, which must not block later imports.
		{"operator", "import export blog.ndjson --merge --yes", "is complete", 0},
		{"blog", "import signals later.csv --collection posts --yes", "", 0},
	} {
		cmd := exec.CommandContext(patient(t), tidalctl, strings.Fields(step.line)...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "HOME="+dir, "TIDALCTL_ENDPOINTS="+s.endpoints[0], "TIDALCTL_TOKEN_FILE="+step.key)
		output, err := cmd.CombinedOutput()
		t.Logf("%s$ tidalctl %s\n%s", step.key, step.line, output)

		if cmd.ProcessState.ExitCode() != step.exit || !strings.Contains(string(output), step.want) {
			t.Errorf("%s: got %v, want exit code %d and %q", step.line, err, step.exit, step.want)
		}
		if step.key == "blog" && strings.Contains(string(output), "payroll") {
			t.Errorf("%s: the output names another application's collection", step.line)
		}

		// The key may not read the cluster status, which says nothing about the cluster's health.
		for _, alarm := range []string{"no leader", "status could not be read"} {
			if strings.Contains(string(output), alarm) {
				t.Errorf("%s: the output says %q about a healthy cluster", step.line, alarm)
			}
		}
	}
}
