package verbs_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

type oneFile string

func (f oneFile) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(f))), nil
}

const one = oneFile("one")

// snapshotOf returns a snapshot of one file.
func snapshotOf(cluster, id string) api.Snapshot {
	sum := blake3.Sum256([]byte(one))
	return api.Snapshot{ID: strings.Repeat(id, 16), ClusterID: cluster, Member: "us-east", Version: "1", Term: 2, Index: 48, Bytes: 3,
		Files: []api.SnapshotFile{{Name: "000001.sst", Bytes: 3, Sum: hex.EncodeToString(sum[:])}}}
}

// storedBackup returns a directory with a backup of one file.
func storedBackup(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if _, err := backup.Save(t.Context(), backup.Dir{Path: dir}, snapshotOf("c", "01"), one, time.UnixMilli(1_700_000_000_000), func(backup.Progress) {}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestBackup_ListVerifyPrune(t *testing.T) {
	t.Parallel()
	dir := storedBackup(t)
	for _, c := range []struct {
		args string
		exit int
		says string
	}{
		{"list " + dir, 0, "01010101  2023-11-14T22:13:20Z     48"},
		{"verify " + dir, 0, "1 backup, all files are intact"},
		{"verify " + dir + " ffff", 5, `there is no backup "ffff"`},
		{"prune " + dir, 64, "--keep is 0"},
		{"prune " + dir + " --override=other_cluster --keep 1 --dry-run", 0, "0 backups and 0 files (0 B) would be removed"},
		{"list " + filepath.Join(dir, "nothing"), 5, "there is no backup store"},
		{"copy " + dir + "@01 " + t.TempDir(), 0, "3 B, 3 B of it new"},
		{"copy " + dir + " " + dir, 0, "3 B, 0 B of it new"},
		{"list s3://", 1, "has no bucket name"},
	} {
		exit, out, errs := run(t, []string{dead(t)}, append([]string{"backup"}, strings.Fields(c.args)...)...)
		if exit != c.exit || !strings.Contains(out+errs, c.says) {
			t.Errorf("tidalctl backup %s: exit %d, want %d and %q\n%s%s", c.args, exit, c.exit, c.says, out, errs)
		}
	}
	objects, err := filepath.Glob(filepath.Join(dir, "objects", "*", "*"))
	if err != nil || len(objects) != 1 {
		t.Fatal(objects, err)
	}
	if err := os.WriteFile(objects[0], []byte("onE"), 0o600); err != nil {
		t.Fatal(err)
	}
	if exit, out, _ := run(t, []string{dead(t)}, "backup", "verify", dir); exit != 12 || !strings.Contains(out, filepath.Base(objects[0])) {
		t.Errorf("a damaged file: exit %d\n%s", exit, out)
	}
}

func TestBackup_NamesAndRepairsDamage(t *testing.T) {
	t.Parallel()
	dir, sound := storedBackup(t), storedBackup(t)
	for _, id := range []string{"02", "03"} {
		if _, err := backup.Save(t.Context(), backup.Dir{Path: dir}, snapshotOf("c", id), one, time.Now(), func(backup.Progress) {}); err != nil {
			t.Fatal(err)
		}
	}
	sum := snapshotOf("c", "01").Files[0].Sum
	for _, name := range []string{"objects/" + sum[:2] + "/" + sum, "backups/" + strings.Repeat("03", 16) + ".json"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("onE"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		args string
		exit int
		says string
	}{
		{"verify " + dir + " 01", 12, "02020202 01010101"},
		{"verify " + dir, 12, "3 backups, 2 files corrupt"},
		{"verify " + dir + " 03", 12, "1 backup, 1 file corrupt"},
		{"list " + dir, 0, "03.json is corrupt"},
		{"copy " + sound + " " + dir, 0, "1 corrupt file repaired"},
		{"copy " + sound + " " + dir, 0, "3 B by reading the store"},
		{"verify " + dir + " 02", 0, "all files are intact"},
		{"prune " + dir + " --override=other_cluster --keep 1 --yes", 12, "1 backup and 0 files (0 B) removed; 1 file corrupt"},
	} {
		exit, out, errs := run(t, []string{dead(t)}, append([]string{"backup"}, strings.Fields(c.args)...)...)
		if exit != c.exit || !strings.Contains(out+errs, c.says) {
			t.Errorf("tidalctl backup %s: exit %d, want %d and %q\n%s%s", c.args, exit, c.exit, c.says, out, errs)
		}
	}
}

// A backup of another cluster would hide those in the store, until they are pruned. A restored cluster is another one, on purpose.
func TestBackupSave_KeepsClustersApart(t *testing.T) {
	t.Parallel()
	dir := storedBackup(t)
	now := snapshotOf("d", "02")
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "us-east")
		switch r.URL.Path {
		case "/cluster/members":
			json.NewEncoder(w).Encode(api.Members{Roster: api.Roster{Members: []api.Member{{Name: "us-east", HTTPAddr: r.Host}}}})
		case "/cluster/snapshot":
			json.NewEncoder(w).Encode(now)
		default:
			io.WriteString(w, "{}")
		}
	}))
	defer s.Close()
	for _, tc := range []struct {
		args string
		exit int
		says string
	}{
		{"", 6, "[refused: other_cluster]"},
		{" --override=other_cluster", 0, "02020202"},
		{"", 0, "02020202"},
	} {
		exit, out, errs := run(t, []string{s.URL}, strings.Fields("backup save "+dir+tc.args)...)
		if exit != tc.exit || !strings.Contains(out+errs, tc.says) {
			t.Errorf("save%s: exit %d, want %d and %s\n%s%s", tc.args, exit, tc.exit, tc.says, out, errs)
		}
	}
}

// storeOf returns a directory with a backup for each "cluster/id", oldest first.
func storeOf(t *testing.T, backups ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, b := range backups {
		cluster, id, _ := strings.Cut(b, "/")
		s := snapshotOf(cluster, id)
		s.History = strings.Repeat(cluster, 32)

		// The id is also the day of the backup, so that it has the same time in every store.
		day, err := strconv.Atoi(id)
		if err != nil {
			t.Fatal(err)
		}
		s.Until = newYear.AddDate(0, 0, day)
		if _, err := backup.Save(t.Context(), backup.Dir{Path: dir}, s, one, s.Until, func(backup.Progress) {}); err != nil {
			t.Fatal(err)
		}
		if err := archive.PutErasures(t.Context(), backup.Dir{Path: dir}, archive.Segment{History: s.History, Last: s.Index, Until: s.Until}, nil); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func backupsIn(t *testing.T, dir string) int {
	t.Helper()
	catalog, err := backup.Scan(t.Context(), backup.Dir{Path: dir})
	if err != nil {
		t.Fatal(err)
	}
	return len(catalog.All())
}

func TestBackupPrune_LeavesAnotherClustersStoreAlone(t *testing.T) {
	t.Parallel()
	memberOf := func(cluster string) []string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			reply(w, http.StatusOK, api.Status{ClusterID: cluster})
		}))
		t.Cleanup(s.Close)
		return []string{s.URL}
	}

	for name, c := range map[string]struct {
		endpoints  []string
		flags      string
		exit, left int
	}{
		"the owner":                  {memberOf("c"), "", 0, 1},
		"a staging copy":             {memberOf("d"), "", 6, 2},
		"its dry run":                {memberOf("d"), "--dry-run", 6, 2},
		"a cluster that is down":     {[]string{dead(t)}, "", 6, 2},
		"an override":                {memberOf("d"), "--override=other_cluster", 0, 1},
		"a machine with no clusters": {nil, "", 0, 1},
	} {
		dir := storeOf(t, "c/01", "c/02")
		exit, out, errs := run(t, c.endpoints, strings.Fields("backup prune --keep 1 --yes "+dir+" "+c.flags)...)
		if left := backupsIn(t, dir); exit != c.exit || left != c.left {
			t.Errorf("%s: exit %d with %d backups left, want %d and %d\n%s%s", name, exit, left, c.exit, c.left, out, errs)
		}
	}
}

// A copy brings its source's deleted users along, and every later restore from the destination erases them.
func TestBackupCopy_LeavesAnotherClustersStoreAlone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		from, to   []string
		isFollowed bool // cluster c is archiving its log to the destination
		exit       int
	}{
		"a staging copy's newer backup":    {[]string{"d/03"}, []string{"c/02"}, false, 6},
		"a staging copy's older backup":    {[]string{"d/01"}, []string{"c/02"}, false, 6},
		"a store that began as a copy":     {[]string{"c/02", "d/03"}, []string{"c/02"}, true, 6},
		"the same, with its owner stopped": {[]string{"c/02", "d/03"}, []string{"c/02", "c/04"}, false, 6},
		"the same, with a later takeover":  {[]string{"c/02", "d/05"}, []string{"c/02", "c/04"}, false, 6},
		"an off-site copy after a restore": {[]string{"c/02", "d/03"}, []string{"c/02"}, false, 0},
		"a predecessor's backup":           {[]string{"b/02"}, []string{"b/01", "c/03"}, true, 0},
		"the owner's backup":               {[]string{"c/01"}, []string{"c/02"}, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			from, to := storeOf(t, c.from...), storeOf(t, c.to...)
			if c.isFollowed {
				keepFollowing(t, to, strings.Repeat("c", 32))
			}

			exit, out, errs := run(t, nil, "backup", "copy", from, to)
			if isCopied := backupsIn(t, to) > len(c.to); exit != c.exit || isCopied != (c.exit == 0) {
				t.Errorf("%s: exit %d, want %d; copied: %t\n%s%s", name, exit, c.exit, isCopied, out, errs)
			}
		})
	}
}

// keepFollowing stores a log segment now and every few seconds, as the follower of an idle cluster does.
func keepFollowing(t *testing.T, dir, history string) {
	t.Helper()
	put := func() {
		sum := blake3.Sum256([]byte(one))
		s := archive.Segment{History: history, After: 48, Last: 48, Until: time.Now().UTC(), Sum: hex.EncodeToString(sum[:]), Bytes: 3}
		if err := archive.Put(context.WithoutCancel(t.Context()), backup.Dir{Path: dir}, s, strings.NewReader(string(one))); err != nil {
			t.Error(err)
		}
	}
	put()

	var following sync.WaitGroup
	t.Cleanup(following.Wait)
	following.Go(func() {
		for {
			select {
			case <-t.Context().Done():
				return
			case <-time.After(4 * time.Second):
				put()
			}
		}
	})
}
