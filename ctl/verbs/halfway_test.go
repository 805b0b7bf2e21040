package verbs_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// failsHalfway runs a command that must fail, say what it has done, and not deny that.
func failsHalfway(t *testing.T, endpoint, args, says string) {
	t.Helper()
	exit, _, errs := run(t, []string{endpoint}, strings.Fields(args)...)
	if exit == 0 || !strings.Contains(errs, says) || strings.Contains(errs, "state  nothing changed\n") {
		t.Errorf("%s: exit %d, want a failure with %q\n%s", args, exit, says, errs)
	}
}

func TestBackupCopy_SaysWhatItHasCopied(t *testing.T) {
	t.Parallel()
	from := t.TempDir()
	segments := storeLog(t, backup.Dir{Path: from}, newYear)

	blocked := t.TempDir() // A directory has the name of the description, which is written last.
	if err := os.MkdirAll(filepath.Join(blocked, "backups", strings.Repeat("01", 16)+".json"), 0o700); err != nil {
		t.Fatal(err)
	}
	failsHalfway(t, dead(t), "backup copy "+storedBackup(t)+" "+blocked, "the store received 1 file (3 B)")

	if err := os.WriteFile(filepath.Join(from, segments[3].Name()), []byte("day X"), 0o600); err != nil {
		t.Fatal(err)
	}
	failsHalfway(t, dead(t), "backup copy "+from+"@latest "+t.TempDir(), "the store has the full backup 03030303 and 3.1 KiB of its log")

	backupSays(t, "copy "+t.TempDir()+" "+t.TempDir(), 1, "nothing changed")
}

// untilGone is a context that ends once a file is gone.
type untilGone struct {
	context.Context
	file string
}

func (c untilGone) Err() error {
	if _, err := os.Stat(c.file); err != nil {
		return context.Canceled
	}
	return nil
}

func TestBackupPrune_SaysWhatItHasRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: dir}, newYear)
	ctx := untilGone{context.Background(), filepath.Join(dir, "backups", strings.Repeat("01", 16)+".json")}
	exit, _, errs := runContext(ctx, t, nil, "backup", "prune", dir, "--keep", "2", "--yes")
	if exit == 0 || !strings.Contains(errs, "partially applied: removed 1 backup and 0 files (0 B); gone: 01010101") {
		t.Errorf("exit %d\n%s", exit, errs)
	}
}

func TestCollectionsCreate_DoesNotDenyACollectionThatItCannotRead(t *testing.T) {
	t.Parallel()
	var created atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/healthz", r.Method == http.MethodPut && !created.Swap(true):
			reply(w, http.StatusOK, struct{}{})
		case created.Load():
			reply(w, http.StatusServiceUnavailable, api.NewProblem(api.CodeNoLeader, "no leader"))
		default:
			reply(w, http.StatusNotFound, api.NewProblem(api.CodeUnknownCollection, "no such collection"))
		}
	}))
	defer s.Close()
	failsHalfway(t, s.URL, "collections create films", "the collection films was created, but")
}

func TestRecoverApply_ARefusedRepetitionSaysNothingOfTheFirstRequest(t *testing.T) {
	t.Parallel()
	var sent atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method != http.MethodPost:
			reply(w, http.StatusOK, api.RecoverView{Name: "us-west", ID: "2", ClusterID: "c0ffee"})
		case !sent.Swap(true):
			panic(http.ErrAbortHandler)
		default:
			reply(w, http.StatusServiceUnavailable, api.NewProblem(api.CodeNotReady, "the replica is being opened"))
		}
	}))
	defer s.Close()
	failsHalfway(t, s.URL, "recover apply --confirm=us-west "+survivorPlan(t, s.Listener.Addr().String()), "it is unknown whether the cluster was recovered")
}
