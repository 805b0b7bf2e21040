package cluster

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// tidalctlOn runs tidalctl against c, checks its exit code and that it prints text, and returns what it has printed.
func (p *twoClusters) tidalctlOn(c *Cluster, want int, line, text string) string {
	p.t.Helper()
	exit, printed := p.run(p.t.Context(), nil, "--endpoint "+c.Members[0].HTTP+" "+line)
	if exit != want || !strings.Contains(printed, text) {
		p.t.Fatalf("tidalctl %s: exit %d, want %d and %q:\n%s", line, exit, want, text, printed)
	}
	return printed
}

// hasHistory reports whether user has interacted with anything in the default collection.
func (c *Cluster) hasHistory(user string) bool {
	var history api.UserHistory
	_ = c.Get(c.Members[0], "/users/"+user+"?consistency=linearizable", &history) // An unknown user has no history.
	return len(history.Interactions) > 0
}

// The cluster is restored to a point before a user's deletion, while the old cluster keeps running.
func TestRestore_TheStoreChangesHandsAndUsersStayDeleted(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := &twoClusters{t: t, dir: t.TempDir(), old: Start(t, Binary(t), Options{Nodes: 1})}
	store := filepath.Join(p.dir, "store")
	view := func(c *Cluster, user string) {
		p.must(c, http.MethodPost, "/signals", fmt.Sprintf(`{"user":%q,"item":"dune","signal":"view"}`, user))
	}

	p.must(p.old, http.MethodPost, "/items", `{"id":"dune"}`)
	view(p.old, "ada")
	view(p.old, "bob")
	stopFollower := sync.OnceFunc(p.old.followLog(store))
	defer stopFollower()
	_, base := p.old.coveredUntil(store, time.Now())
	p.tidalctlOn(p.old, exitcode.OK, "backup copy DIR/store DIR/offsite", "")

	p.tidalctlOn(p.old, exitcode.OK, "users delete ada --collection default --confirm=ada", "")
	for range 10 {
		view(p.old, "eve")
	}
	p.old.coveredUntil(store, time.Now())

	source := "DIR/store@" + base.Short()
	p.tidalctlOn(p.old, exitcode.OK, "backup restore "+source, "the restore erases 1 user deleted after this point; the store knows of deletions up to")

	p.new = Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", store + "@" + base.ID}})
	if p.new.hasHistory("ada") || !p.new.hasHistory("bob") {
		t.Error("want only ada to be deleted")
	}
	var members api.Members
	if err := p.new.Get(p.new.Members[0], "/cluster/members", &members); err != nil {
		t.Fatal(err)
	}

	// A copy must not take a store away from its cluster.
	p.tidalctlOn(p.new, exitcode.OK, "backup save DIR/other", "")
	p.tidalctlOn(p.new, exitcode.Refused, "backup copy DIR/other DIR/offsite", "other_cluster")
	p.tidalctlOn(p.new, exitcode.Refused, "backup copy DIR/other DIR/offsite --dry-run", "other_cluster")

	// No override takes the store from a cluster that is still writing to it.
	for _, command := range []string{"save", "follow", "copy DIR/other"} {
		p.tidalctlOn(p.new, exitcode.Refused, "backup "+command+" DIR/store --override=other_cluster", "is still backing up")
	}
	stopFollower()

	// Once the new cluster has taken the store over, its off-site copy follows, and so does @latest.
	p.tidalctlOn(p.new, exitcode.OK, "backup save DIR/store --override=other_cluster", "")
	p.tidalctlOn(p.new, exitcode.OK, "backup copy DIR/store DIR/offsite", "")
	view(p.old, "eve")
	p.tidalctlOn(p.new, exitcode.OK, "backup restore DIR/store@latest -o json", `"cluster_id": "`+members.ClusterID)

	// A follower that takes the store back does so with a full backup, although its log could simply continue.
	p.tidalctlOn(p.old, exitcode.OK, "backup follow DIR/store --override=other_cluster --timeout 3s", "from another history")
}
