package verbs_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/testenv"
)

const recoveredCluster = "c0ffee00c0ffee00c0ffee00c0ffee00"

var (
	knownDeletion   = entity.Erasure{Salt: entity.Salt{1}, User: entity.User{1}, Deletion: entity.Deletion{Stamp: 5}}
	lostDeletion    = entity.Erasure{Salt: entity.Salt{1}, User: entity.User{2}, Deletion: entity.Deletion{Stamp: 3}}
	foreignDeletion = entity.Erasure{Salt: entity.Salt{2}, User: entity.User{3}, Deletion: entity.Deletion{Stamp: 7}}
)

// survivorWithStores serves the last member of three. Its log ends at index 90, and it has only knownDeletion.
func survivorWithStores(t *testing.T, record api.BackupRecord, canErase bool) string {
	t.Helper()
	mux := http.NewServeMux()
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	serve := func(path string, v any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(api.HeaderMember, "a")
			w.Header().Set(api.HeaderTerm, "7")
			if err := json.NewEncoder(w).Encode(v); err != nil {
				t.Error(err)
			}
		})
	}

	self := api.Member{ID: "1", Name: "a", Role: api.RoleVoter, HTTPAddr: server.Listener.Addr().String()}
	roster := api.Roster{Members: []api.Member{self, {ID: "2", Name: "b", Role: api.RoleVoter}, {ID: "3", Name: "c", Role: api.RoleVoter}}}
	local := api.LocalStatus{Name: "a", ClusterID: recoveredCluster, Upkeep: &api.Upkeep{Backups: &record}}
	local.Outbox.Pending = 3
	serve("/healthz", struct{}{})
	serve("/cluster/members", api.Members{Roster: api.Roster{Members: []api.Member{self}}})
	serve("/cluster/status/local", local)
	serve("/cluster/recover", api.RecoverView{
		Name: "a", ID: "1", ClusterID: recoveredCluster, Group: "0", Running: true, Term: 7, Last: api.EntryRef{Term: 7, Index: 90},
		CommitIndex: 90, History: "0", Roster: roster, CanErase: canErase,
	})
	if canErase {
		serve("/cluster/recover/erasures", api.RecoverErasures{Salt: knownDeletion.Salt[:], Users: entity.Erasures{knownDeletion}.Encode()})
	}
	return server.URL
}

// storeWithErasures returns a store that has a cluster's backup at the given index, and the given deletions.
func storeWithErasures(t *testing.T, cluster string, index uint64, deletions ...entity.Erasure) string {
	t.Helper()
	store := backup.Dir{Path: t.TempDir()}
	until := time.Date(2026, 12, 25, 14, 0, 0, 0, time.UTC)

	snapshot := snapshotOf(cluster, "01")
	snapshot.History = cluster
	snapshot.Index = index
	snapshot.Stamp = until
	snapshot.Until = until
	if _, err := backup.Save(t.Context(), store, snapshot, one, until, func(backup.Progress) {}); err != nil {
		t.Fatal(err)
	}

	covers := archive.Segment{History: cluster, Last: index, Until: until}
	if err := archive.PutErasures(t.Context(), store, covers, entity.MergeErasures(deletions)); err != nil {
		t.Fatal(err)
	}
	return store.Path
}

// wantPlan runs "recover plan", and checks the deletions in the plan file and the phrases in the output.
func wantPlan(t *testing.T, endpoint string, flags []string, erased entity.Erasures, phrases ...string) (output string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "plan.json")
	exit, out, errs := run(t, []string{endpoint}, append([]string{"recover", "plan", "--out", file}, flags...)...)
	if exit != 0 {
		t.Fatalf("recover plan %v: exit %d\n%s%s", flags, exit, out, errs)
	}

	output = strings.Join(strings.Fields(out+errs), " ")
	for _, phrase := range phrases {
		if !strings.Contains(output, phrase) {
			t.Errorf("recover plan %v does not say %q:\n%s%s", flags, phrase, out, errs)
		}
	}

	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if len(erased) == 0 {
		if strings.Contains(string(text), `"erasures"`) { // 0.8.0 rejects a plan with this field.
			t.Errorf("recover plan %v erases users:\n%s", flags, text)
		}
		return output
	}

	var plan api.RecoverPlan
	if err := json.Unmarshal(text, &plan); err != nil {
		t.Fatal(err)
	}
	if got, err := entity.DecodeErasures(plan.Erasures); err != nil || !slices.Equal(got, erased) {
		t.Errorf("recover plan %v erases %v, %v; want %v", flags, got, err, erased)
	}
	return output
}

func TestRecoverPlan_TakesTheMissingDeletionsFromEachRecordedStore(t *testing.T) {
	t.Parallel()
	store := storeWithErasures(t, recoveredCluster, 95, knownDeletion, lostDeletion, foreignDeletion)
	at := time.Now()

	for name, record := range map[string]api.BackupRecord{
		"followed":  {Followed: &[]api.FollowedStore{{Store: store, At: at, Following: true}}},
		"retired":   {Followed: &[]api.FollowedStore{{Store: store, At: at}}},
		"saved":     {SavedIn: api.SavedStore{At: at, Store: store}},
		"directory": {Store: api.BackupDirectory{At: at, Directory: store}},
	} {
		t.Run(name, func(t *testing.T) {
			wantPlan(t, survivorWithStores(t, record, true), nil, entity.Erasures{lostDeletion},
				"erases 1 user ", "deletions up to 2026-12-25T14:00:00Z", "up to index 95", "tidalctl backup restore "+store+"@01",
				"If you restore instead, the queued ack=local writes on a,")
		})
	}
}

func TestRecoverPlan_OffersNoRestoreFromAStoreThatIsBehind(t *testing.T) {
	t.Parallel()
	store := storeWithErasures(t, recoveredCluster, 90, knownDeletion)

	output := wantPlan(t, survivorWithStores(t, api.BackupRecord{}, true), []string{"--store", store}, nil, "erases no users")
	if strings.Contains(output, "backup restore") {
		t.Errorf("the plan offers a restore: %s", output)
	}
}

func TestRecoverPlan_RefusesIfTheStoreHasALaterRecovery(t *testing.T) {
	t.Parallel()
	store := storeWithErasures(t, recoveredCluster, 90)

	// The index is below the survivor's, which proves nothing across a recovery.
	recovered := snapshotOf(recoveredCluster, "02")
	recovered.History = recoveredCluster + "00000001" + "0000000000000007"
	recovered.Index = 80
	recovered.Until = time.Date(2026, 12, 26, 14, 0, 0, 0, time.UTC)
	if _, err := backup.Save(t.Context(), backup.Dir{Path: store}, recovered, one, recovered.Until, nil); err != nil {
		t.Fatal(err)
	}

	record := api.BackupRecord{SavedIn: api.SavedStore{At: time.Now(), Store: store}}
	survivor := []string{survivorWithStores(t, record, false)}
	file := filepath.Join(t.TempDir(), "plan.json")
	restore := "tidalctl backup restore " + store + "@02"

	exit, out, errs := run(t, survivor, "recover", "plan", "--out", file)
	if exit != exitcode.Refused || !strings.Contains(errs, "split_brain") || !strings.Contains(errs, restore) {
		t.Fatalf("recover plan: exit %d\n%s%s", exit, out, errs)
	}

	exit, out, errs = run(t, survivor, "recover", "plan", "--out", file, "--override=split_brain")
	if exit != exitcode.OK || !strings.Contains(out, restore) {
		t.Fatalf("recover plan with the override: exit %d\n%s%s", exit, out, errs)
	}
	if exit, out, errs := run(t, survivor, "recover", "apply", file, "--dry-run"); exit != exitcode.OK {
		t.Errorf("recover apply --dry-run: exit %d\n%s%s", exit, out, errs)
	}
}

func TestRecoverPlan_SaysWhyItCannotErase(t *testing.T) {
	t.Parallel()
	store := storeWithErasures(t, recoveredCluster, 95, lostDeletion)

	wantPlan(t, survivorWithStores(t, api.BackupRecord{}, false), []string{"--store", store}, nil, "cannot erase those users", "up to index 95")
	wantPlan(t, survivorWithStores(t, api.BackupRecord{}, true), nil, nil, "no backup store is known")
}

func TestRecoverPlan_NamesTheStoresThatItCannotUse(t *testing.T) {
	t.Parallel()
	survivor := survivorWithStores(t, api.BackupRecord{}, true)
	good := storeWithErasures(t, recoveredCluster, 95, lostDeletion)
	elsewhere := filepath.Join(t.TempDir(), "elsewhere")

	// A staging cluster that was restored from this one has the same salt.
	staging := storeWithErasures(t, strings.Repeat("ab", 16), 99, entity.Erasure{Salt: entity.Salt{1}, User: entity.User{9}, Deletion: entity.Deletion{Stamp: 9}})

	wantPlan(t, survivor, []string{"--store", elsewhere, "--store", staging, "--store", good}, entity.Erasures{lostDeletion},
		elsewhere+" has. It was not read", "on a machine that has this directory", staging+" has. It was not read: it belongs to another cluster")
}

// A cluster that was restored from this one has the same salt, but its users are its own.
func TestRecoverPlan_IgnoresTheDeletionsOfACloneThatUsedTheSameStore(t *testing.T) {
	t.Parallel()
	store := storeWithErasures(t, recoveredCluster, 95, lostDeletion)
	ofClone := entity.Erasures{{Salt: entity.Salt{1}, User: entity.User{9}, Deletion: entity.Deletion{Stamp: 9}}}
	covers := archive.Segment{History: strings.Repeat("ab", 16), Last: 99, Until: time.Now()}
	if err := archive.PutErasures(t.Context(), backup.Dir{Path: store}, covers, ofClone); err != nil {
		t.Fatal(err)
	}

	wantPlan(t, survivorWithStores(t, api.BackupRecord{}, true), []string{"--store", store}, entity.Erasures{lostDeletion},
		"deletions up to 2026-12-25T14:00:00Z")
}

func TestRecoverPlan_ReadsAnEncryptedStoreOnlyWithItsIdentity(t *testing.T) {
	t.Parallel()
	survivor := survivorWithStores(t, api.BackupRecord{}, true)
	newKey := func() (file, recipient string) {
		key, err := age.GenerateHybridIdentity()
		if err != nil {
			t.Fatal(err)
		}
		file = filepath.Join(t.TempDir(), "key.txt")
		if err := os.WriteFile(file, []byte(key.String()+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return file, key.Recipient().String()
	}
	right, recipient := newKey()
	wrong, _ := newKey()

	store := filepath.Join(t.TempDir(), "encrypted")
	plain := storeWithErasures(t, recoveredCluster, 95, lostDeletion)
	if exit, out, errs := run(t, []string{survivor}, "backup", "copy", plain, store, "--recipient", recipient); exit != 0 {
		t.Fatalf("backup copy: exit %d\n%s%s", exit, out, errs)
	}

	wantPlan(t, survivor, []string{"--store", store}, nil, "pass --identity", "up to index 95")
	wantPlan(t, survivor, []string{"--store", store, "--identity", wrong}, nil, "pass --identity", "the identity belongs to")
	wantPlan(t, survivor, []string{"--store", store, "--identity", right}, entity.Erasures{lostDeletion}, "--identity "+right)
}

func TestRecoverPlan_AbandonsAStoreThatHangs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	good := storeWithErasures(t, recoveredCluster, 95, lostDeletion)
	hung := storeWithErasures(t, recoveredCluster, 95)

	// Opening a FIFO blocks and ignores cancellation, like a hung network mount.
	descriptions, err := filepath.Glob(filepath.Join(hung, "backups", "*.json"))
	if err != nil || len(descriptions) != 1 {
		t.Fatal(descriptions, err)
	}
	if err := os.Remove(descriptions[0]); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(descriptions[0], 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if writer, err := os.OpenFile(descriptions[0], os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
			_ = writer.Close() // This ends the abandoned read.
		}
	})

	flags := []string{"--store", hung, "--store", good, "--timeout", "5s"}
	wantPlan(t, survivorWithStores(t, api.BackupRecord{}, true), flags, entity.Erasures{lostDeletion}, "pass a longer --timeout")
}

// The other members may have gone on, and erased a user, between the plan and their loss.
func TestRecoverApply_RefusesAPlanThatAStoreHasOvertaken(t *testing.T) {
	t.Parallel()
	planned := storeWithErasures(t, recoveredCluster, 95)
	survivor := survivorWithStores(t, api.BackupRecord{SavedIn: api.SavedStore{At: time.Now(), Store: planned}}, true)
	file := filepath.Join(t.TempDir(), "plan.json")
	if exit, out, errs := run(t, []string{survivor}, "recover", "plan", "--out", file); exit != 0 {
		t.Fatalf("recover plan: exit %d\n%s%s", exit, out, errs)
	}
	if exit, out, errs := run(t, []string{survivor}, "recover", "apply", file, "--dry-run"); exit != 0 {
		t.Fatalf("the dry run of a current plan: exit %d\n%s%s", exit, out, errs)
	}

	if err := os.RemoveAll(planned); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(storeWithErasures(t, recoveredCluster, 96, lostDeletion), planned); err != nil {
		t.Fatal(err)
	}

	for _, flag := range []string{"--dry-run", "--confirm=a"} {
		exit, out, errs := run(t, []string{survivor}, "recover", "apply", file, flag)
		if exit != exitcode.Refused || !strings.Contains(out+errs, "index 96") {
			t.Errorf("recover apply %s: exit %d\n%s%s", flag, exit, out, errs)
		}
	}
}

// saveLater adds a backup of recoveredCluster to a store. history is empty for the original one.
func saveLater(t *testing.T, store, history string, index uint64, day int) {
	t.Helper()
	snapshot := snapshotOf(recoveredCluster, "02")
	snapshot.History = recoveredCluster + history
	snapshot.Index = index
	snapshot.Until = time.Date(2026, 12, day, 14, 0, 0, 0, time.UTC)
	if _, err := backup.Save(t.Context(), backup.Dir{Path: store}, snapshot, one, snapshot.Until, nil); err != nil {
		t.Fatal(err)
	}
}

// enableIn records in store that recoveredCluster also backs up to other.
func enableIn(t *testing.T, store, other string) {
	t.Helper()
	policies := backup.Policies{ClusterID: recoveredCluster}
	policies.Revision = 2
	policies.Stores = []api.BackupPolicy{
		{Store: store, ClusterID: recoveredCluster, Enabled: true},
		{Store: other, ClusterID: recoveredCluster, Enabled: true},
		{Store: "/disabled", ClusterID: recoveredCluster},
	}
	if err := backup.SavePolicies(t.Context(), backup.Dir{Path: store}, policies); err != nil {
		t.Fatal(err)
	}
}

func TestRecoverPlan_ReadsAStoreThatWasEnabledWithoutTheSurvivor(t *testing.T) {
	t.Parallel()
	former := storeWithErasures(t, recoveredCluster, 95)
	current := storeWithErasures(t, recoveredCluster, 99, lostDeletion)
	saveLater(t, current, "", 99, 26)
	enableIn(t, former, current)
	enableIn(t, current, former)

	survivor := survivorWithStores(t, api.BackupRecord{SavedIn: api.SavedStore{At: time.Now(), Store: former}}, true)
	output := wantPlan(t, survivor, nil, entity.Erasures{lostDeletion}, "backup restore "+current)
	if strings.Contains(output, "backup restore "+former) || strings.Contains(output, "/disabled") {
		t.Errorf("the plan refers to an outdated store: %s", output)
	}

	backupSays(t, "restore "+former, exitcode.OK, "backed up to "+current)
	backupSays(t, "restore "+former+" --data-dir "+filepath.Join(t.TempDir(), "data")+" --dry-run", exitcode.OK, "backed up to "+current)
}

func TestRecoverPlan_IgnoresARecoveryThatItsSurvivorHasOutlived(t *testing.T) {
	t.Parallel()
	abandoned := storeWithErasures(t, recoveredCluster, 50)
	saveLater(t, abandoned, "00000001"+"0000000000000007", 100_027, 26)
	current := storeWithErasures(t, recoveredCluster, 90, lostDeletion)
	saveLater(t, current, "", 95, 27)

	survivor := survivorWithStores(t, api.BackupRecord{SavedIn: api.SavedStore{At: time.Now(), Store: abandoned}}, true)
	output := wantPlan(t, survivor, []string{"--store", current}, entity.Erasures{lostDeletion}, "backup restore "+current)
	if strings.Contains(output, "backup restore "+abandoned) {
		t.Errorf("the plan advises restoring the abandoned history: %s", output)
	}
}
