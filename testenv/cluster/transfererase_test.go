package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

func (p *twoClusters) userViews(c *Cluster, collection, user, item string) {
	p.t.Helper()
	p.must(c, "POST", "/signals", fmt.Sprintf(`{"collection":%q,"user":%q,"item":%q,"signal":"view"}`, collection, user, item))
}

// userMarks hides or unhides an item.
func (p *twoClusters) userMarks(c *Cluster, collection, user, item, op string) {
	p.t.Helper()
	p.must(c, "POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"user":%q,"item":%q,"op":%q}`, collection, user, item, op))
}

// wantUser checks all of a user's records in c. Each is "viewed ITEM" or "hid ITEM".
func (p *twoClusters) wantUser(c *Cluster, collection, user string, want ...string) {
	p.t.Helper()
	var history api.UserHistory
	c.Until("the history of "+user, func() error {
		return c.Get(c.Members[0], "/users/"+user+"?consistency=linearizable&collection="+collection, &history)
	})

	var got []string
	for _, x := range history.Interactions {
		got = append(got, "viewed "+x.Item)
	}
	for _, h := range history.Hidden {
		got = append(got, "hid "+h.Item)
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("%s has %q in %s, want %q", user, got, collection, want)
	}
}

func TestMerge_AppliesTheSourcesUserDeletions(t *testing.T) {
	testenv.Long(t)
	for name, merge := range map[string][]string{
		"copy":   {"-c old copy --to new --again --merge --yes"},
		"import": {"-c old export DIR/all.ndjson", "-c new import export DIR/all.ndjson --merge --yes"},
	} {
		t.Run(name, func(t *testing.T) {
			p := startTwoClusters(t, 1)
			collections := []string{"parts", "whole"}
			for _, c := range collections {
				for _, user := range []string{"viewer", "hider", "back-in-source", "back-in-target", "viewer-back", "stays", "one-collection"} {
					p.userViews(p.old, c, user, "f0001")
				}
				for _, user := range []string{"hider", "back-in-source", "back-in-target", "stays"} {
					p.userMarks(p.old, c, user, "f0002", "hide")
				}
			}
			p.exits(exitcode.OK, "-c old copy --to new", "is complete")

			for _, user := range []string{"viewer", "hider", "back-in-source", "back-in-target", "viewer-back"} {
				p.must(p.old, "DELETE", "/users/"+user+"?collection=*", "null")
			}
			p.must(p.old, "DELETE", "/users/one-collection?collection=parts", "null")
			for _, c := range collections {
				p.userViews(p.old, c, "back-in-source", "f0003")
				p.userMarks(p.old, c, "back-in-source", "f0004", "hide")
				p.userMarks(p.old, c, "stays", "f0002", "unhide")

				p.userViews(p.new, c, "back-in-target", "f0005")
				p.userMarks(p.new, c, "back-in-target", "f0006", "hide")
				p.userViews(p.new, c, "viewer-back", "f0007")
				p.userMarks(p.new, c, "stays", "f0008", "hide")
			}

			for _, line := range merge[:len(merge)-1] {
				p.exits(exitcode.OK, line, "")
			}
			p.exits(exitcode.OK, merge[len(merge)-1], `are now deleted from "whole"`)

			for _, c := range collections {
				p.wantUser(p.new, c, "viewer")
				p.wantUser(p.new, c, "hider")
				p.wantUser(p.new, c, "back-in-source", "viewed f0003", "hid f0004")
				p.wantUser(p.new, c, "back-in-target", "viewed f0005", "hid f0006")
				p.wantUser(p.new, c, "viewer-back", "viewed f0007")
				p.wantUser(p.new, c, "stays", "viewed f0001", "hid f0008")
			}
			p.wantUser(p.new, "parts", "one-collection")
			p.wantUser(p.new, "whole", "one-collection", "viewed f0001")
		})
	}
}

// The merge must not delete the returned user's rows and write them back, because it would lose those that arrive in between.
func TestMerge_KeepsWhatAReturnedUserDoesMeanwhile(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.userViews(p.old, "whole", "ada", "f0001")
	p.userMarks(p.old, "whole", "ada", "f0002", "hide")
	p.exits(exitcode.OK, "-c old copy --to new", "is complete")
	p.must(p.old, "DELETE", "/users/ada?collection=*", "null")

	merged := make(chan struct{})
	var exit int
	var printed string
	go func() {
		defer close(merged)
		exit, printed = p.run(t.Context(), nil, "-c old copy --to new --again --merge --yes")
	}()
	defer func() { <-merged }()

	const maxViews = 900
	var want []string
	for merging := true; merging && len(want) < maxViews; {
		item := fmt.Sprintf("later%d", len(want))
		p.userViews(p.new, "whole", "ada", item)
		want = append(want, item)

		select {
		case <-merged:
			merging = false
		default:
		}
	}
	<-merged
	if exit != exitcode.OK {
		t.Fatalf("the merge exited with %d: %s", exit, printed)
	}

	var history api.UserHistory
	p.new.Until("the history of ada", func() error {
		return p.new.Get(p.new.Members[0], "/users/ada?consistency=linearizable&limit=1000&collection=whole", &history)
	})
	var got []string
	for _, x := range history.Interactions {
		got = append(got, x.Item)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || len(history.Hidden) > 0 {
		t.Errorf("ada has %d views and %d hidden items, want only her %d later views", len(got), len(history.Hidden), len(want))
	}
}

func TestCopy_ThatLagsKeepsWhatAReturnedUserHasDone(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	p.exits(exitcode.OK, "-c old copy --to new", "is complete")

	collections := []string{"parts", "whole"}
	for _, c := range collections {
		p.userViews(p.old, c, "ada", "f0001")
		p.userMarks(p.old, c, "ada", "f0002", "hide")
	}
	p.must(p.old, "DELETE", "/users/ada?collection=*", "null")
	for _, c := range collections {
		p.userViews(p.new, c, "ada", "f0003")
		p.userMarks(p.new, c, "ada", "f0004", "hide")
	}

	p.exits(exitcode.OK, "-c old copy --to new", "continuing where an earlier run stopped")
	for _, c := range collections {
		p.wantUser(p.new, c, "ada", "viewed f0003", "hid f0004")
	}
}

func TestMerge_WarnsOfDeletedUsersThatItCannotIdentify(t *testing.T) {
	testenv.Long(t)
	p := startTwoClusters(t, 1)
	const line = "-c old copy --to new --no-personal-feeds"
	p.userViews(p.new, "default", "native", "m1") // The target chooses its own salt.
	p.exits(exitcode.OK, line+" --merge --yes", "is complete")

	p.userViews(p.old, "whole", "u1", "f0001")
	p.userViews(p.old, "whole", "viewer", "f0001")
	p.exits(exitcode.OK, line, "is complete")
	p.must(p.old, "DELETE", "/users/u1?collection=*", "null")
	p.must(p.old, "DELETE", "/users/viewer?collection=*", "null")

	p.exits(exitcode.OK, line+" --again --merge --yes", `"whole" may keep the histories of users who were deleted`)
	p.wantUser(p.new, "whole", "u1") // A hidden item reveals this id.
	p.wantUser(p.new, "default", "native", "viewed m1")
}

func TestCopy_HandlesCollectionsThatTheSourceHasReplaced(t *testing.T) {
	testenv.Long(t)
	const line = "-c old copy --to new"
	replaceAll := func(t *testing.T) *twoClusters {
		p := startTwoClusters(t, 1)
		p.exits(exitcode.OK, line, "is complete")

		p.must(p.old, "PUT", "/collections/next", `{}`)
		p.userViews(p.old, "next", "ann", "n1")
		p.must(p.old, "DELETE", "/collections/parts", "null")
		p.must(p.old, "DELETE", "/collections/whole", "null")
		p.must(p.old, "DELETE", "/users/u1?collection=*", "null")
		return p
	}

	t.Run("resumed", func(t *testing.T) {
		p := replaceAll(t)
		p.exits(exitcode.OK, line, "continuing where an earlier run stopped")
		p.wantUser(p.new, "next", "ann", "viewed n1")
		for _, name := range []string{"parts", "whole"} {
			p.exits(exitcode.NotFound, "-c new collections show "+name, "")
		}
	})

	t.Run("started over", func(t *testing.T) {
		p := replaceAll(t)
		p.exits(exitcode.OK, line+" --again", `the target keeps "parts", "whole"`)
		p.wantUser(p.new, "next", "ann", "viewed n1")
		p.wantUser(p.new, "parts", "u1")
		p.wantUser(p.new, "whole", "u1")
	})

	t.Run("started over after deletions from single collections", func(t *testing.T) {
		p := startTwoClusters(t, 1)
		for _, name := range []string{"parts", "whole"} {
			for _, user := range []string{"gone-from-parts", "gone-from-whole", "stays"} {
				p.userViews(p.old, name, user, "f0001")
			}
		}
		p.exits(exitcode.OK, line, "is complete")

		for _, name := range []string{"parts", "whole"} {
			p.must(p.old, "DELETE", "/users/gone-from-"+name+"?collection="+name, "null")
			p.must(p.old, "DELETE", "/collections/"+name, "null")
		}
		p.exits(exitcode.OK, line+" --again", `the target keeps "parts", "whole"`)

		p.wantUser(p.new, "parts", "gone-from-parts")
		p.wantUser(p.new, "whole", "gone-from-whole")
		p.wantUser(p.new, "parts", "gone-from-whole", "viewed f0001")
		p.wantUser(p.new, "whole", "stays", "viewed f0001")
	})

	t.Run("started over by a script", func(t *testing.T) {
		p := replaceAll(t)
		p.exits(exitcode.OK, line+" --again -o json", `"inexact_transfer"`)
	})
}

func TestCopy_ResumesIfItsKeyHasOnlyNewCollections(t *testing.T) {
	testenv.Long(t)
	m := startTenantMove(t)
	m.fill("posts")
	m.fill("comments")
	m.exits(exitcode.OK, "-c old copy --to new", "is complete")

	m.limitKeyTo("comments")
	m.exits(exitcode.OK, "-c old copy --to new", `the target keeps "posts"`)
	m.awaitCopy("comments", 1)
	m.awaitCopy("posts", 1)
}

// grantWrites lets the tenant's key write to the collections, of which the last must exist.
func (m tenantMove) grantWrites(collections ...string) {
	roles := "read:" + strings.Join(collections, ",read:") + ",write:" + strings.Join(collections, ",write:")
	m.source.write("keys", "operator read,write,operate "+operatorKey+"\ntenant "+roles+" "+tenantKey+"\n")
	m.limitedKeyReads(collections[len(collections)-1])
}

func (m tenantMove) limitedKeyReads(collection string) {
	m.old.Until("the cluster to reload its keys", func() error {
		if exit, printed := m.run(m.t.Context(), nil, "-c old collections show "+collection); exit != exitcode.OK {
			return fmt.Errorf("exit %d: %s", exit, printed)
		}
		return nil
	})
}

func TestCopy_WithALimitedKeyChecksTheSaltBeforeWriting(t *testing.T) {
	testenv.Long(t)
	m := startTenantMove(t) // The data moves in the other direction, into the cluster with keys.
	m.must(m.old, "PUT", "/collections/drafts", `{}`)
	m.userViews(m.old, "default", "neighbour", "m1")
	m.grantWrites("posts", "drafts")

	m.must(m.new, "PUT", "/collections/posts", `{}`)
	m.userViews(m.new, "posts", "ann", "p1")

	const line = "-c new copy --to old --collection posts"
	m.exits(exitcode.Refused, line+" --dry-run", "--no-personal-feeds")
	m.exits(exitcode.Refused, line, "--no-personal-feeds")
	m.exits(exitcode.NotFound, "-c old collections show posts", "")
	m.exits(exitcode.OK, line+" --no-personal-feeds", "is complete")
}

func TestUsersDelete_WithALimitedKeyCoversMissingCollections(t *testing.T) {
	testenv.Long(t)
	m := startTenantMove(t)
	for _, name := range []string{"posts", "drafts"} {
		m.must(m.old, "PUT", "/collections/"+name, `{}`)
	}
	m.grantWrites("posts", "drafts")
	for _, user := range []string{"ada", "bob"} {
		m.userViews(m.old, "posts", user, "p1")
		m.userMarks(m.old, "posts", user, "p2", "hide")
	}
	m.exits(exitcode.OK, "-c old export --collection posts DIR/posts.ndjson", "")

	m.must(m.old, "DELETE", "/collections/posts", "null")
	m.exits(exitcode.OK, "-c old users delete ada --all-collections --confirm=ada", "")
	m.exits(exitcode.OK, "-c old import export DIR/posts.ndjson", "is complete")

	m.wantUser(m.old, "posts", "ada")
	m.wantUser(m.old, "posts", "bob", "viewed p1", "hid p2")
}
