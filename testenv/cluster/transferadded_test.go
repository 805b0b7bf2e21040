package cluster

import (
	"context"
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
	"github.com/tidaldb/tidal/testenv/ports"
)

const tenantKey = "t9Bq3xK6mZ1vC8nR4wL7hD2jF5sY0gPa"

// tenantMove is a source whose context uses a key that is limited to collections, and an empty target.
type tenantMove struct {
	*twoClusters
	source *hidden
}

func startTenantMove(t *testing.T) tenantMove {
	client := &http.Client{Timeout: 30 * time.Second, Transport: withOperatorKey{}}
	source := &hidden{Cluster: &Cluster{Dir: t.TempDir(), t: t, words: &lockedBuffer{}, http: client}, stop: map[string]func(){}}
	member := api.DevMember{Name: "a", HTTP: "http://" + ports.Addr(t), GRPC: ports.Addr(t)}
	source.Members = []api.DevMember{member}

	m := tenantMove{source: source, twoClusters: &twoClusters{t: t, dir: source.Dir, old: source.Cluster}}
	m.new = Start(t, Binary(t), Options{Nodes: 1, Args: patient()})

	m.writeKeys("posts")
	source.write("tenant.key", tenantKey)
	source.write("config.yaml", fmt.Sprintf("contexts:\n- {name: old, endpoints: [%q], token_file: tenant.key}\n- {name: new, endpoints: [%q]}\n",
		member.HTTP, m.new.Members[0].HTTP))
	source.write("tidal.yaml", fmt.Sprintf("auth: {key_file: %q}\nmembers:\n  - {name: a, grpc_addr: %q, http_addr: %q}\n",
		filepath.Join(source.Dir, "keys"), member.GRPC, strings.TrimPrefix(member.HTTP, "http://")))
	source.serve("a", "--config", "tidal.yaml", "--name", "a")
	source.Until("the source to be ready", func() error { return source.Get(member, "/readyz", nil) })
	return m
}

func (m tenantMove) writeKeys(collections ...string) {
	m.source.write("keys", "operator read,write,operate "+operatorKey+"\ntenant read:"+strings.Join(collections, ",read:")+" "+tenantKey+"\n")
}

// limitKeyTo changes the collections of the tenant's key, and returns when it can read the last one.
func (m tenantMove) limitKeyTo(collections ...string) {
	m.writeKeys(collections...)
	m.old.Until("the source to reload its keys", func() error {
		if exit, printed := m.run(m.t.Context(), nil, "-c old collections show "+collections[len(collections)-1]); exit != exitcode.OK {
			return fmt.Errorf("exit %d: %s", exit, printed)
		}
		return nil
	})
}

// fill creates a collection in the source, with enough items for several parts of a copy.
func (m tenantMove) fill(collection string) {
	m.must(m.old, "PUT", "/collections/"+collection, `{}`)

	var items []string
	for i := range transferItems {
		items = append(items, fmt.Sprintf(`{"collection":%q,"id":"f%04d"}`, collection, i))
	}
	m.must(m.old, "POST", "/items", "["+strings.Join(items, ",")+"]")
	m.viewOnce(collection)
}

func (m tenantMove) viewOnce(collection string) {
	m.must(m.old, "POST", "/signals", fmt.Sprintf(`{"collection":%q,"item":"f0000","signal":"view","user":"ann"}`, collection))
}

// awaitCopy waits until the target has all items of a collection, and the given number of views.
func (m tenantMove) awaitCopy(collection string, views uint64) {
	m.t.Helper()
	m.new.Until("the copy of "+collection, func() error {
		var found api.SearchAnswer
		if err := m.new.Get(m.new.Members[0], "/search?require=complete&limit=1&collection="+collection, &found); err != nil {
			return err
		}
		var item api.ItemAnswer
		if err := m.new.Get(m.new.Members[0], "/items/f0000?collection="+collection, &item); err != nil {
			return err
		}
		if *found.Matches != transferItems || item.Signals["view"].Count != views {
			return fmt.Errorf("it has %d items and %d views, want %d and %d", *found.Matches, item.Signals["view"].Count, transferItems, views)
		}
		return nil
	})
}

func TestTransfer_CopiesTheCollectionsThatItsKeyGains(t *testing.T) {
	testenv.Long(t)
	m := startTenantMove(t)
	const line = "-c old copy --to new"
	for _, name := range []string{"posts", "comments", "tags", "drafts", "likes", "taken"} {
		m.fill(name)
	}
	m.exits(exitcode.OK, line, "is complete")

	// The log has a change to one of the added collections, and the target has already created the other.
	m.viewOnce("comments")
	m.viewOnce("posts")
	m.must(m.new, "PUT", "/collections/tags", `{}`)
	m.limitKeyTo("posts", "comments", "tags")
	m.exits(exitcode.OK, line, `has gained the collection "comments"`)
	m.awaitCopy("posts", 2)
	m.awaitCopy("comments", 2)
	m.awaitCopy("tags", 1)

	// A change of the settings looks like a creation. Each run is killed after it has stored one part.
	m.must(m.old, "PATCH", "/collections/drafts", `{"search":{"language":"french"}}`)
	m.limitKeyTo("posts", "comments", "tags", "drafts")
	const interruptions = 4
	for range interruptions {
		m.interrupt(line, 1, func() bool { return true })
		m.viewOnce("posts")
		m.viewOnce("drafts")
	}
	m.exits(exitcode.OK, line, "is complete")
	m.awaitCopy("posts", 2+interruptions)
	m.awaitCopy("drafts", 1+interruptions)

	ctx, cancel := context.WithCancel(t.Context())
	var following sync.WaitGroup
	following.Go(func() { m.run(ctx, nil, line+" --follow") })
	defer following.Wait()
	defer cancel()

	m.viewOnce("tags")
	m.awaitCopy("tags", 2)
	m.limitKeyTo("posts", "comments", "tags", "drafts", "likes")
	m.viewOnce("likes")
	m.awaitCopy("likes", 2)
	m.viewOnce("tags")
	m.awaitCopy("tags", 3)
	cancel()
	following.Wait()

	m.must(m.new, "PUT", "/collections/taken", `{}`)
	m.must(m.new, "POST", "/items", `{"collection":"taken","id":"mine"}`)
	m.limitKeyTo("posts", "comments", "tags", "drafts", "likes", "taken")
	m.exits(exitcode.Failed, line, "has other data in it")
}
