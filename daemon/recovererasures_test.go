package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/recovery"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

var erasedCollections = []string{"default", "parts"}

// act makes a user view items in every shard and hide one, in a replicated and a sharded collection.
func (r *regions) act(name, user string, items ...string) {
	r.t.Helper()
	for _, collection := range erasedCollections {
		var signals []map[string]string
		for _, item := range items {
			signals = append(signals, map[string]string{"collection": collection, "user": user, "item": item, "signal": "view"})
		}
		body, err := json.Marshal(signals)
		if err != nil {
			r.t.Fatal(err)
		}

		r.retry(name, "POST", "/signals", string(body))
		r.retry(name, "POST", "/hardnegs", fmt.Sprintf(`{"collection":%q,"user":%q,"item":"hidden-%s","op":"hide"}`, collection, user, items[0]))
	}
}

func (r *regions) retry(name, method, path, body string) {
	r.t.Helper()
	r.until(method+" "+path, func() error {
		_, err := r.do(name, method, path, body, nil)
		return err
	})
}

// wantRows requires that every running member has the given number of interactions and hidden items for a user.
func (r *regions) wantRows(user string, want int) {
	r.t.Helper()
	for name := range r.running {
		for _, collection := range erasedCollections {
			var history api.UserHistory
			r.read(name, "/users/"+user+"?consistency=linearizable&collection="+collection, &history)
			if got := len(history.Interactions) + len(history.Hidden); got != want {
				r.t.Errorf("%s has %d rows of %s in %s, want %d", name, got, user, collection, want)
			}
		}
	}
}

// recoverErasing gives up every member that is not running, and repeats the given deletions.
func (r *regions) recoverErasing(erasures []byte) {
	r.t.Helper()
	r.until("a recovery", func() error {
		var views []api.RecoverView
		for name := range r.running {
			var view api.RecoverView
			if _, err := r.do(name, "GET", "/cluster/recover", "", &view); err != nil {
				return err
			}
			views = append(views, view)
		}

		plan, err := recovery.Plan(views, 7, time.Now())
		if err != nil {
			return err
		}
		plan.Erasures = erasures
		body, err := json.Marshal(plan)
		if err != nil {
			return err
		}
		_, err = r.do(plan.Survivor.Name, "POST", "/cluster/recover", string(body), nil)
		return err
	})
}

func TestRecover_ErasesTheUsersInThePlan(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startWith(t, "", "shards: {copies: 5, deadline: 5s}\n", "a", "b", "c", "d", "e")
	r.must("a", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	items := []string{"i1", "i2", "i3", "i4", "i5", "i6"}
	for _, item := range items {
		r.writeMug("a", item)
	}
	for _, user := range []string{"ada", "bob", "eve"} {
		r.act("a", user, items...)
	}
	r.wantRows("ada", len(items)+1)

	// b misses eve's deletion and return, which a has. Both miss ada's deletion.
	r.stop("b")
	r.retry("a", "DELETE", "/users/eve?collection=*", "")
	r.act("a", "eve", "i2")
	r.read("a", "/collections?consistency=linearizable", nil)
	r.stop("a")
	r.retry("c", "DELETE", "/users/ada?collection=*", "")

	var stored api.Erasures
	r.read("c", "/cluster/erasures", &stored)
	r.stop("c", "d", "e")
	r.start("a", "b")

	var known api.RecoverErasures
	r.read("a", "/cluster/recover/erasures", &known)
	users, err := entity.DecodeErasures(known.Users)
	if err != nil || users.Users() != 1 || !slices.Equal(known.Salt, users[0].Salt[:]) {
		t.Fatalf("without a leader, the survivor lists %v with the salt %x, %v; want only eve", users, known.Salt, err)
	}

	// Even a read that waits for nothing must not find ada once the recovery has responded.
	r.recoverErasing(stored.Users)
	var history api.UserHistory
	r.must("a", "GET", "/users/ada?collection=default", "", &history)
	if len(history.Interactions) > 0 {
		t.Errorf("right after the recovery, ada has %v", history.Interactions)
	}

	r.writeMug("a", "recovered")
	r.wantRows("ada", 0)
	r.wantRows("bob", len(items)+1)
	r.wantRows("eve", 2)

	// The tombstone survives a restart, and does not stop the user from returning.
	r.stop("a", "b")
	r.start("a", "b")
	r.act("a", "ada", "i1")
	r.wantRows("ada", 2)

	r.read("b", "/cluster/erasures", &stored)
	users, err = entity.DecodeErasures(stored.Users)
	if err != nil || users.Users() != 2 {
		t.Errorf("the recovered cluster has the tombstones %v, %v; want those of ada and eve", users, err)
	}
}

// The state has a deletion that the shard replicas have not applied, and the log that would bring it to them is corrupt.
func TestRecover_ErasesUsersFromShardsThatTheLogCannotCatchUp(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startWith(t, "", "shards: {copies: 3, deadline: 5s}\n", "a", "b", "c")
	r.must("a", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	r.act("a", "ada", "i1")
	r.act("a", "bob", "i1")
	r.writeMug("a", "i1")
	r.wantRows("ada", 2)

	shards, earlier := filepath.Join(r.dir, "a", "shards"), filepath.Join(t.TempDir(), "shards")
	r.stop("a")
	if err := os.CopyFS(earlier, os.DirFS(shards)); err != nil {
		t.Fatal(err)
	}
	r.start("a")
	r.retry("a", "DELETE", "/users/ada?collection=*", "")
	r.wantRows("ada", 0)
	r.stop("a", "b", "c")

	segments, err := filepath.Glob(filepath.Join(r.dir, "a", "groups", "0", "log-*", "*.wal"))
	if err != nil || len(segments) == 0 {
		t.Fatal(segments, err)
	}
	log, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	copy(log[600:], "corruption")
	if err := errors.Join(os.WriteFile(segments[0], log, 0o600), os.RemoveAll(shards), os.Rename(earlier, shards)); err != nil {
		t.Fatal(err)
	}

	r.start("a")
	r.recoverErasing(nil)
	r.writeMug("a", "recovered")
	r.wantRows("ada", 0)
	r.wantRows("bob", 2)
}
