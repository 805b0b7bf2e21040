package daemon

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// readRoutes has a request for each route that takes min_index, with a replicated and a sharded collection.
var readRoutes = []string{
	"GET /items/kept?", "GET /items/kept?collection=parts&", "GET /items?", "GET /items?collection=parts&",
	"GET /feed?", "GET /feed?collection=parts&", "GET /feed?consistency=linearizable&", "GET /sharded/feed?collection=parts&",
	"GET /search?q=mug&", "GET /search?q=mug&collection=parts&require=complete&", "GET /sharded/search?q=mug&collection=parts&",
	"POST /search?", "GET /users/ada?", "GET /users/ada?collection=parts&",
	"GET /collections?", "GET /collections?salt=true&", "GET /collections/parts?", "GET /sources?",
}

// writeMug writes an item to the replicated and the sharded collection, and returns the index of the write.
func (r *regions) writeMug(name, id string) (index uint64) {
	r.t.Helper()
	body := fmt.Sprintf(`[{"id":%[1]q,"title":"mug"},{"id":%[1]q,"title":"mug","collection":"parts"}]`, id)
	r.until("a write", func() error {
		header, err := r.do(name, "POST", "/items", body, nil)
		if err == nil {
			index, err = strconv.ParseUint(header.Get(api.HeaderIndex), 10, 64)
		}
		return err
	})
	return index
}

// wantReads requires that every read route of every running member returns the error code for the indexes, or succeeds if code is empty.
func (r *regions) wantReads(code api.Code, indexes ...uint64) {
	r.t.Helper()
	for name := range r.running {
		for _, route := range readRoutes {
			for _, index := range indexes {
				if got := r.codeOfRead(name, fmt.Sprint(route, "min_index=", index)); got != code {
					r.t.Errorf("%smin_index=%d on %s has the error code %q, want %q", route, index, name, got, code)
				}
			}
		}
	}
}

// codeOfRead retries a read until it succeeds or fails permanently, and returns its error code.
func (r *regions) codeOfRead(name, request string) (code api.Code) {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	body := ""
	if method == "POST" {
		body = `{"q":"mug"}`
	}

	r.until(request, func() error {
		_, err := r.do(name, method, path, body, nil)
		if p, ok := errors.AsType[*api.Problem](err); ok && !p.Retryable {
			code = p.Code
			return nil
		}
		return err
	})
	return code
}

// recoverRunning gives up every member that is not running.
func (r *regions) recoverRunning() {
	r.t.Helper()
	r.recoverErasing(nil)
}

func (r *regions) stop(names ...string) {
	for _, name := range names {
		r.stops[name]()
	}
}

func TestMinIndex_OfALostWriteIsRefused(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := startWith(t, "", "shards: {copies: 5, deadline: 5s}\n", "a", "b", "c", "d", "e")
	r.must("a", "PUT", "/collections/parts", `{"sharded":true}`, nil)
	kept := r.writeMug("a", "kept")
	r.wantReads("", kept)

	// A majority acknowledges writes that never reach the two members from which the cluster is recovered.
	r.stop("a", "b")
	firstLost := r.writeMug("c", "lost")
	lastLost := firstLost
	for range 10 {
		lastLost = r.writeMug("c", "lost")
	}
	r.stop("c", "d", "e")
	r.start("a", "b")
	r.recoverRunning()

	// Members may still be applying the reserved entries, but every index that a read reports remains valid.
	var reported []uint64
	for _, name := range []string{"a", "b"} {
		reported = append(reported, r.feedOf(name, "").AppliedIndex, r.feedOf(name, "collection=parts").AppliedIndex)
	}

	var recovered uint64
	for range 20 {
		recovered = r.writeMug("a", "recovered")
	}
	r.wantReads(api.CodeHistoryChanged, firstLost, lastLost)
	r.wantReads("", append(reported, kept, recovered)...)

	r.stop("a", "b")
	r.start("a", "b")
	r.wantReads(api.CodeHistoryChanged, firstLost, lastLost)

	// A restore loses the writes after its backup, and still refuses those that the recovery lost.
	store := backup.Dir{Path: t.TempDir()}
	var saved backup.Backup
	r.until("a backup", func() (err error) {
		saved, err = r.save(store, func(string) error { return nil })
		return err
	})
	afterBackup := r.writeMug("a", "lost")
	r.stop("a", "b")

	restored := startRestored(t, store.Path, "x", "y")
	restored.wantReads(api.CodeHistoryChanged, lastLost, saved.Index+1, afterBackup)
	restored.wantReads("", kept, recovered, saved.Index, restored.writeMug("x", "restored"))
}
