package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/testenv"
)

const asideSuffix = ".before-20260102T192146Z-pcmu"

// startWithUsers starts a cluster in which ada and bob have viewed an item, and returns a store with its backup.
func startWithUsers(t *testing.T, names ...string) (_ *regions, store string) {
	r := startRegions(t, names...)
	r.must(names[0], "POST", "/items", `{"id":"lamp"}`, nil)
	for _, user := range []string{"ada", "bob"} {
		r.must(names[0], "POST", "/signals", `{"item":"lamp","signal":"view","user":"`+user+`"}`, nil)
	}
	return r, r.saveNewStore()
}

func (r *regions) saveNewStore() string {
	store := backup.Dir{Path: r.t.TempDir()}
	r.until("a backup", func() error {
		_, err := r.save(store, func(string) error { return nil })
		return err
	})
	return store.Path
}

// stopAndSetAside stops all members and moves their data aside, as a restore does.
func (r *regions) stopAndSetAside() {
	for _, name := range r.names {
		r.stops[name]()
		dir := filepath.Join(r.dir, name)
		mustSucceed(r.t, os.Rename(dir, dir+asideSuffix))
	}
}

func (r *regions) restoreFrom(store string) {
	r.restore = store
	r.start(r.names...)
	r.agree()
}

func (r *regions) expectErasedUsers(want int) {
	r.t.Helper()
	for _, name := range r.names {
		if got := r.erasedUsers(name); got != want {
			r.t.Errorf("%s has erased %d users, want %d", name, got, want)
		}
	}
}

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRestore_RepeatsDeletionsThatOnlyOneHostsOldDataHas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, store := startWithUsers(t, "us-east", "us-west", "ap-south")
	r.must("us-west", "DELETE", "/users/ada", "", nil)
	r.until("us-west to apply the deletion", func() error {
		if r.erasedUsers("us-west") == 0 {
			return errors.New("it has no tombstone")
		}
		return nil
	})
	r.stopAndSetAside()

	// One host's old data is lost, and another's is corrupt.
	mustSucceed(t, os.RemoveAll(filepath.Join(r.dir, "us-east"+asideSuffix)))
	files, err := filepath.Glob(filepath.Join(r.dir, "ap-south"+asideSuffix, "groups", "0", "*-0*", "*"))
	mustSucceed(t, err)
	for _, file := range files {
		mustSucceed(t, os.WriteFile(file, []byte("corrupt"), 0o600))
	}

	r.restoreFrom(store)
	r.expectErasedUsers(1)
}

func TestRestore_RepeatsDeletionsThatOnlyTheOldLogHas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, store := startWithUsers(t, "us-east")
	const stateDir = "groups/0/state-000001"
	flushed := filepath.Join(t.TempDir(), "state")
	r.stops["us-east"]()
	mustSucceed(t, os.CopyFS(flushed, os.DirFS(filepath.Join(r.dir, "us-east", stateDir))))

	r.start("us-east")
	r.agree()
	r.must("us-east", "DELETE", "/users/ada", "", nil)
	r.stopAndSetAside()

	// A killed member leaves the state of its last flush.
	old := filepath.Join(r.dir, "us-east"+asideSuffix, stateDir)
	mustSucceed(t, os.RemoveAll(old))
	mustSucceed(t, os.Rename(flushed, old))

	r.restoreFrom(store)
	r.expectErasedUsers(1)
}

func TestRestore_RepeatsDeletionsOnlyFromTheBackupsLineage(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	empty := startRegions(t, "us-east").saveNewStore()
	_, unrelated := startWithUsers(t, "us-east")
	for name, store := range map[string]string{"another salt": unrelated, "no salt": empty} {
		t.Run(name, func(t *testing.T) {
			r, _ := startWithUsers(t, "us-east")
			r.must("us-east", "DELETE", "/users/ada", "", nil)
			r.stopAndSetAside()

			r.restoreFrom(store)
			r.expectErasedUsers(0)
		})
	}

	t.Run("two restores later", func(t *testing.T) {
		r := startRestored(t, startRestored(t, unrelated, "us-east").saveNewStore(), "us-east")
		r.must("us-east", "DELETE", "/users/ada", "", nil)
		r.stopAndSetAside()

		r.restoreFrom(unrelated)
		r.expectErasedUsers(1)
	})
}

func TestOldDataOfARestore_IsReportedUntilItIsCleared(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r, store := startWithUsers(t, "us-east")
	r.stopAndSetAside()
	r.settings = "replication: {erase_within: 3s}\n"
	r.restoreFrom(store)
	r.must("us-east", "DELETE", "/users/ada", "", nil)

	old, err := filepath.EvalSymlinks(filepath.Join(r.dir, "us-east"+asideSuffix))
	mustSucceed(t, err)
	if kept := r.status("us-east").Regions[0].Kept; len(kept) != 1 || kept[0].Name != old || kept[0].Bytes == 0 {
		t.Fatalf("the member keeps %+v, want %s", kept, old)
	}
	r.until("the erasure to be overdue", func() error {
		holds := r.status("us-east").Regions[0].Upkeep.OverdueErasures
		if !slices.Contains(holds, api.ErasureHold{Cause: api.HeldByKept, Name: old}) {
			return fmt.Errorf("the causes are %v", holds)
		}
		return nil
	})

	var cleared api.Cleared
	r.must("us-east", "POST", "/cluster/quarantine/clear", `{"region":"us-east","dry_run":true}`, &cleared)
	if _, err := os.Stat(old); err != nil || len(cleared.Kept) != 1 {
		t.Fatalf("the dry run lists %+v; the directory: %v", cleared.Kept, err)
	}

	// A member that was started on the old data holds its lock.
	lock, err := vfs.Default.Lock(filepath.Join(old, "LOCK"))
	mustSucceed(t, err)
	var refused api.Cleared
	r.must("us-east", "POST", "/cluster/quarantine/clear", `{"region":"us-east"}`, &refused)
	mustSucceed(t, lock.Close())
	if refused.OK || len(refused.Kept) > 0 || len(refused.Remaining) != 1 {
		t.Fatalf("clearing data that is in use returned %+v", refused)
	}

	r.must("us-east", "POST", "/cluster/quarantine/clear", `{"region":"us-east"}`, &cleared)
	if _, err := os.Stat(old); !errors.Is(err, os.ErrNotExist) || len(cleared.Kept) != 1 {
		t.Errorf("removed %+v; the directory: %v", cleared.Kept, err)
	}
	if kept := r.status("us-east").Regions[0].Kept; len(kept) > 0 {
		t.Errorf("the member still keeps %+v", kept)
	}
}

func (r *regions) erasedUsers(name string) int {
	r.t.Helper()
	replica, err := r.running[name].member.Replica()
	mustSucceed(r.t, err)

	view := replica.View()
	users, err := apply.Erasures(view, 0)
	mustSucceed(r.t, errors.Join(err, view.Close()))
	return users.Users()
}
