package verbs_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// expectEntries requires that dir has exactly the named entries.
func expectEntries(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, _ := os.ReadDir(dir) // A missing directory has none.

	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has %q, want %q", dir, got, want)
	}
}

// addEnv gives f further environment variables.
func addEnv(f *ctl.Factory, env map[string]string) {
	others := f.Env
	f.Env = func(name string) string { return cmp.Or(env[name], others(name)) }
}

func expectStaged(t *testing.T, dataDir, target string) {
	t.Helper()
	expectEntries(t, dataDir, api.StagedBackupDir)

	staged := filepath.Join(dataDir, api.StagedBackupDir)
	if got, err := os.ReadFile(filepath.Join(staged, api.StagedTargetFile)); string(got) != target+"\n" {
		t.Errorf("the staged target is %q, want %s: %v", got, target, err)
	}
	backupSays(t, "restore "+staged+"@"+target, 0, "can be restored")
}

func TestBackupRestore_StagesInAnEmptyDataDirectory(t *testing.T) {
	t.Parallel()
	store, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	segments := storeLog(t, backup.Dir{Path: store}, newYear)
	into := " --data-dir " + data

	backupSays(t, "restore "+store+into+" --dry-run", 0, "@index=500", "would be staged")
	backupSays(t, "restore "+store+"@index=900"+into, 6)
	backupSays(t, "restore "+store+"@"+into, 64)
	backupSays(t, "restore "+t.TempDir()+into, 5)
	backupSays(t, "restore "+store+into+" --collection films", 64)
	expectEntries(t, filepath.Dir(data))

	backupSays(t, "restore "+store+into, 0, "staged index=500")
	expectStaged(t, data, "index=500")
	backupSays(t, "restore "+store+"@index=250"+into, 0, "staged index=250")
	expectStaged(t, data, "index=250")

	if err := os.WriteFile(filepath.Join(store, segments[3].Name()), make([]byte, segments[3].Bytes), 0o600); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "restore "+store+into, 12)

	if err := os.Mkdir(filepath.Join(data, "groups"), 0o700); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "restore "+store+"@index=150"+into, 6, `contains "groups"`)
}

func TestBackupRestore_DoesNotStageABackupFromANewerRelease(t *testing.T) {
	t.Parallel()
	store, data := t.TempDir(), t.TempDir()
	snapshot := snapshotOf("c", "01")
	snapshot.Capabilities = []string{"base", "teleport"}
	if _, err := backup.Save(t.Context(), backup.Dir{Path: store}, snapshot, one, newYear, nil); err != nil {
		t.Fatal(err)
	}

	backupSays(t, "restore "+store+" --data-dir "+data, 6, "newer release, and needs teleport;")
	expectEntries(t, data)
}

func TestBackupRestore_StagesOnlyInTheFirstPodOfANewCluster(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	storeLog(t, backup.Dir{Path: store}, newYear)
	cluster := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "tidal-1")
		_ = json.NewEncoder(w).Encode(api.Members{ClusterID: "c"})
	}))
	t.Cleanup(cluster.Close)

	for name, c := range map[string]struct {
		pod, marker, peers string
		has                string // a directory in the volume
		want               []string
		stages             bool
	}{
		"the first start":           {pod: "tidal-0", has: "restore.partial", stages: true},
		"another pod":               {pod: "tidal-1", has: "lost+found", want: []string{"lost+found"}},
		"a restart":                 {pod: "tidal-0", has: "groups", want: []string{"groups"}},
		"a restart before restored": {pod: "tidal-0", has: "restore", want: []string{"restore"}},
		"a lost volume":             {pod: "tidal-0", has: "restore.partial", peers: cluster.URL},
		"all volumes lost":          {pod: "tidal-0", has: "restore.partial", marker: "tidal-created"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			if err := os.Mkdir(filepath.Join(data, c.has), 0o700); err != nil {
				t.Fatal(err)
			}
			if c.peers == "" {
				c.peers = dead(t)
			}

			line := "backup restore --first-pod=tidal-0 --data-dir=" + data + " " + store
			if !c.stages {
				line += "/pruned --identity=" + filepath.Join(store, "deleted")
			}

			io, _, stderr := iostreams.Test()
			f := newFactory(t, io, []string{c.peers})
			addEnv(f, map[string]string{"POD_NAME": c.pod, "CLUSTER_MARKER": c.marker})
			if exit := ctl.Run(t.Context(), f, verbs.All, strings.Fields(line)); exit != 0 {
				t.Fatalf("exit %d\n%s", exit, stderr)
			}

			if c.stages {
				expectStaged(t, data, "index=500")
			} else {
				expectEntries(t, data, c.want...)
			}
		})
	}
}

func TestBackupRestore_DoesNotFetchInAPodWithoutTheBucketsSecret(t *testing.T) {
	t.Parallel()
	store, data := t.TempDir(), t.TempDir()
	storeLog(t, backup.Dir{Path: store}, newYear)
	env := map[string]string{"POD_NAME": "tidal-0", "BUCKET_SECRET_DIR": t.TempDir()}

	io, _, stderr := iostreams.Test()
	f := newFactory(t, io, []string{dead(t)})
	addEnv(f, env)
	exit := ctl.Run(t.Context(), f, verbs.All, []string{"backup", "restore", store, "--first-pod=tidal-0", "--data-dir", data})
	if exit == 0 || !strings.Contains(stderr.String(), "missing or empty") {
		t.Errorf("exit %d\n%s", exit, stderr)
	}
	expectEntries(t, data)
}
