package verbs_test

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/testenv"
)

// storeLog stores the log of four days from the first, with 100 entries in each segment of a day, and a backup at the beginning
// of each of the first three. It returns the segments.
func storeLog(t *testing.T, store backup.Store, first time.Time) (segments []archive.Segment) {
	t.Helper()
	for day := range 4 {
		s := snapshotOf("c", fmt.Sprintf("%02d", day+1))
		s.History, s.Index, s.Until = "0123abcd", uint64(100*day+100), first.AddDate(0, 0, day)
		var err error
		if day < 3 {
			_, err = backup.Save(t.Context(), store, s, one, s.Until, nil)
		}
		entries := dayOfWrites(s.Index, s.Until, day == 3)
		sum := blake3.Sum256([]byte(entries))
		segment := archive.Segment{History: s.History, After: s.Index, Last: s.Index + 100, Until: s.Until.AddDate(0, 0, 1), Sum: hex.EncodeToString(sum[:]), Bytes: int64(len(entries))}
		if err := errors.Join(err, archive.Put(t.Context(), store, segment, strings.NewReader(entries))); err != nil {
			t.Fatal(err)
		}
		segments = append(segments, segment)
	}

	noDeletions := segments[len(segments)-1]
	noDeletions.After = 0
	if err := archive.PutErasures(t.Context(), store, noDeletions, nil); err != nil {
		t.Fatal(err)
	}
	return segments
}

// dayOfWrites returns a segment with the 100 entries after an index, the first one a minute after a time. With doubts, the clocks did
// not agree about the entries 50 to 59.
func dayOfWrites(after uint64, from time.Time, doubts bool) string {
	file := []byte(archive.EntriesHeader)
	for i := range uint64(100) {
		stamp := ident.MakeStamp(from.Add(time.Duration(i+1) * time.Minute).UnixMilli())
		if doubts && (i+1)/10 == 5 {
			stamp |= ident.Stamp(ident.MayBeLater)
		}
		data := command.EncodeWrites(stamp, nil)
		file = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(file, 2), after+i+1)
		file = append(binary.LittleEndian.AppendUint32(append(file, 0), uint32(len(data))), data...)
	}
	return string(file)
}

var newYear = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

// backupSays runs a backup command without a cluster, and checks its exit code and that it prints each text.
func backupSays(t *testing.T, args string, want int, texts ...string) {
	t.Helper()
	exit, out, errs := run(t, []string{dead(t)}, append([]string{"backup"}, strings.Fields(args)...)...)
	for _, text := range texts {
		if exit != want || !strings.Contains(out+errs, text) {
			t.Errorf("tidalctl backup %s: exit %d, want %d and %q\n%s%s", args, exit, want, text, out, errs)
		}
	}
}

func TestBackupCopy_TakesTheLogThatATargetNeeds(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: dir}, newYear)
	backupSays(t, "list "+dir, 0, "2020-01-01T00:00:00Z  2020-01-05T00:00:00Z          100         500")
	backupSays(t, "list -o json "+dir, 0, `"last_index": 500`)
	for target, covers := range map[string]string{
		"2020-01-02T12:00:00Z": "2020-01-02T00:00:00Z  2020-01-03T00:00:00Z",
		"2020-01-03T23:59:59Z": "2020-01-03T00:00:00Z  2020-01-05T00:00:00Z", // An entry of that second may be in the next segment.
		"index=400":            "2020-01-03T00:00:00Z  2020-01-04T00:00:00Z",
		"latest":               "2020-01-03T00:00:00Z  2020-01-05T00:00:00Z",
	} {
		to := t.TempDir()
		backupSays(t, "copy --dry-run "+dir+"@"+target+" "+to, 0, "log segment")
		backupSays(t, "copy "+dir+"@"+target+" "+to, 0, "log segment")
		backupSays(t, "list "+to, 0, covers)
		backupSays(t, "restore "+to+"@"+target, 0, "can be restored")
	}
	backupSays(t, "copy "+dir+"@2020-01-06T00:00:00Z "+t.TempDir(), 6, "covers 2020-01-01T00:00:00Z to 2020-01-05T00:00:00Z")
	backupSays(t, "copy "+dir+"@2020-01-02T00:00:00 "+t.TempDir(), 64, "a timestamp with a time zone")
}

func TestBackup_RefusesWhatAMemberRefuses(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	segments := storeLog(t, backup.Dir{Path: dir}, newYear)
	both := func(target string, exit int, texts ...string) {
		t.Helper()
		backupSays(t, "restore "+dir+"@"+target, exit, texts...)
		backupSays(t, "copy "+dir+"@"+target+" "+t.TempDir(), exit, texts...)
		backupSays(t, "copy --dry-run "+dir+"@"+target+" "+t.TempDir(), exit, texts...)
	}
	both("2020-01-04T00:55:30Z", 6, "the voters' clocks disagreed", "index=449", "index=455")
	both("2020-01-04T00:49:30Z", 0, "log segment")
	both("450", 0, "log segment")
	if err := os.Remove(filepath.Join(dir, segments[2].Name())); err != nil {
		t.Fatal(err)
	}
	both("latest", 6, "is missing the segment with entries 301 to 400", "(index 100 to 300)")
}

func TestBackup_GoesAroundDamageAsAMemberDoes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store := backup.Dir{Path: dir}
	segments := storeLog(t, store, newYear)
	if err := os.WriteFile(filepath.Join(dir, segments[3].Name()), []byte("day X"), 0o600); err != nil {
		t.Fatal(err)
	}
	const moment = "@2020-01-03T23:59:59Z" // within a minute of the damaged segment
	to := t.TempDir()
	backupSays(t, "restore "+dir+moment, 0, "can be restored", "skips "+segments[3].Name())
	backupSays(t, "copy "+dir+moment+" "+to, 0, "skips "+segments[3].Name())
	backupSays(t, "restore "+to+moment, 0, "can be restored")
	backupSays(t, "restore "+dir+"@latest", 12, "cannot be restored")
	backupSays(t, "copy "+dir+"@latest "+t.TempDir(), 1, "its BLAKE3 is")
	backupSays(t, "restore "+dir+"@ --collection films --yes", 64, "nothing follows the @")

	// This newest backup has a file of its own, which is lost.
	s := snapshotOf("c", "04")
	s.History, s.Index, s.Until = "0123abcd", 350, newYear.Add(49*time.Hour)
	sum := blake3.Sum256([]byte("two"))
	s.Files[0].Sum = hex.EncodeToString(sum[:])
	_, err := backup.Save(t.Context(), store, s, oneFile("two"), s.Until, nil)
	own, _ := filepath.Glob(filepath.Join(dir, "objects", "*", s.Files[0].Sum))
	if err != nil || len(own) != 1 {
		t.Fatalf("the backup has the files %q, %v", own, err)
	}
	if err := os.Remove(own[0]); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "restore "+dir+"@index=360", 0, "backup 03030303", "skips")
	backupSays(t, "copy "+dir+"@index=360 "+t.TempDir(), 0, "03030303", "skips")
}

func TestBackupCopy_DoesNotHideARecoveredHistory(t *testing.T) {
	t.Parallel()
	storeWith := func(id string, history ident.History, until time.Time) string {
		s := snapshotOf("c", id)
		s.History = history.Name(ident.ClusterID{})
		s.Until = until

		dir := t.TempDir()
		if _, err := backup.Save(t.Context(), backup.Dir{Path: dir}, s, one, until, nil); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	beforeRecovery := storeWith("01", ident.History{}, newYear)
	recovered := storeWith("02", ident.History{Epoch: 1, Nonce: 7}, newYear.Add(time.Hour))
	fromGivenUpMembers := storeWith("03", ident.History{}, newYear.Add(2*time.Hour))

	backupSays(t, "copy "+beforeRecovery+" "+recovered, 0, "01010101")
	backupSays(t, "copy --dry-run "+fromGivenUpMembers+" "+recovered, 6, "abandoned_history")
	backupSays(t, "copy "+fromGivenUpMembers+" "+recovered, 6, "abandoned_history")
	backupSays(t, "restore "+recovered, 0, "backup 02020202")
}

func TestBackupPrune_RespectsTheRanges(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := time.Now().UTC().Truncate(time.Second).AddDate(0, 0, -4)
	storeLog(t, backup.Dir{Path: dir}, first)
	day := func(n int) string { return first.AddDate(0, 0, n).Format(time.RFC3339) }
	backupSays(t, "prune --override=other_cluster --keep 1 --dry-run "+dir, 0, "2 backups and 2 files", day(0)+" to ", "(index 100 to 299)", "would be removed: 02020202, 01010101")
	backupSays(t, "prune --override=other_cluster --keep 3 --keep-within 1h --yes "+dir, 0, "0 backups and 0 files")
	backupSays(t, "prune --override=other_cluster --keep-within 2d12h --yes "+dir, 0, "1 backup and 1 file", "(index 100 to 199)")
	backupSays(t, "list "+dir, 0, day(1)+"  "+day(4))
	backupSays(t, "verify "+dir, 0, "2 backups and 3 log segments, all files are intact")
	for _, period := range []string{"7", "0d", "-1h", "1d-25h", "999999d", "d"} {
		backupSays(t, "prune --yes --keep-within="+period+" "+dir, 64, "expected a period")
	}
	backupSays(t, "prune --yes --keep=-1 --keep-within=1d "+dir, 64, "--keep is -1")
}

func TestBackupVerify_NamesTheMomentsThatDamageSpoils(t *testing.T) {
	t.Parallel()
	dir, sound := t.TempDir(), t.TempDir()
	segments := storeLog(t, backup.Dir{Path: dir}, newYear)
	storeLog(t, backup.Dir{Path: sound}, newYear)
	if err := os.WriteFile(filepath.Join(dir, segments[1].Name()), []byte("day X"), 0o600); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "verify "+dir, 12, "2020-01-02T00:00:01Z to 2020-01-02T23:59:59Z (index 201 to 299)")
	backupSays(t, "verify "+dir+" 03", 0, "all files are intact")
	backupSays(t, "restore "+dir+"@index=250", 12, "cannot be restored")
	backupSays(t, "restore "+dir+"@index=350", 0, "can be restored")
	backupSays(t, "copy "+dir+"@index=250 "+t.TempDir(), 1, "its BLAKE3 is")
	backupSays(t, "copy "+sound+"@index=250 "+dir, 0, "1 corrupt file repaired")
	if err := os.Remove(filepath.Join(dir, segments[2].Name())); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "verify "+dir, 12, "the entries from 301 to 400 are missing", "(index 301 to 500)")
}

func TestBackup_AStoreMeansItsLatestPoint(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	offsite := t.TempDir()
	segments := storeLog(t, backup.Dir{Path: dir}, newYear)
	backupSays(t, "restore "+dir, 0, "index=500 can be restored")
	backupSays(t, "restore "+dir+"@03030303", 0, "backup 03030303 and 0 log segments")
	backupSays(t, "copy "+dir+" "+offsite, 0, "with 2 log segments")
	backupSays(t, "restore "+offsite, 0, "index=500 can be restored")

	// A repeated copy does not need the segments that it already has.
	if err := os.WriteFile(filepath.Join(dir, segments[3].Name()), make([]byte, segments[3].Bytes), 0o600); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "copy "+dir+" "+offsite, 0, "with 2 log segments")

	const intact = "@index=400:0123abcd"
	backupSays(t, "restore "+dir, 12, "restore "+intact)
	backupSays(t, "copy "+dir+" "+t.TempDir(), 1, "restore "+intact)
	backupSays(t, "restore "+dir+intact, 0, "can be restored")
}

func TestBackupPrune_ReportsCorruption(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	segments := storeLog(t, backup.Dir{Path: dir}, newYear)
	if err := os.WriteFile(filepath.Join(dir, segments[3].Name()), []byte("day X"), 0o600); err != nil {
		t.Fatal(err)
	}

	backupSays(t, "prune --override=other_cluster --keep 1 --dry-run "+dir, 12, "would be removed: 01010101", "1 file corrupt or missing")
	backupSays(t, "prune --override=other_cluster --keep 1 --yes "+dir, 12, "removed: 01010101", "(index 401 to 500)", "(index 200 to 400)")
	backupSays(t, "prune --override=other_cluster --keep 1 --yes -o json "+dir, 12, segments[3].Name())
	backupSays(t, "restore "+dir+"@index=250", 0, "can be restored")
}

func TestBackupRestore_PrintsStepsThatAShellReads(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), `it's $HOME; "x"`)
	storeLog(t, backup.Dir{Path: dir}, newYear)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderMember, "us-east")
		_ = json.NewEncoder(w).Encode(api.Members{ClusterID: "c", Roster: api.Roster{Members: []api.Member{{Name: "us-east", HTTPAddr: r.Host}}}})
	}))
	defer s.Close()
	exit, out, errs := run(t, []string{s.URL}, "backup", "restore", dir+"@latest")
	if exit != 0 || !strings.HasPrefix(out, "index=500 can be restored: backup 03030303 and 2 log segments") || !strings.Contains(out, "each member (us-east)") {
		t.Fatalf("exit %d\n%s%s", exit, out, errs)
	}
	if !strings.Contains(out, "tidalctl start --new-cluster") {
		t.Errorf("the steps would not start a cluster of init:\n%s", out)
	}
	t.Log(out)
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	_, source, _ := strings.Cut(out, "sudo tidalctl backup restore ")
	source, _, _ = strings.Cut(source, " --data-dir")
	got, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+source).Output()
	if want := dir + "@index=500"; err != nil || string(got) != want {
		t.Errorf("the steps would stage %q, want %q: %v", got, want, err)
	}
}

func TestBackupRestore_TellsAnUnknownIDFromAnAmbiguousOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: dir}, newYear)
	for id, want := range map[string]string{
		"ffffffff": `there is no backup "ffffffff"; the newest are 03030303, 02020202, 01010101`,
		"0":        `"0" matches several backups: 03030303, 02020202, 01010101`,
	} {
		exit, out, errs := run(t, []string{dead(t)}, "backup", "restore", dir+"@"+id, "-o", "json")
		if exit == 0 || !strings.Contains(errs, strings.ReplaceAll(want, `"`, `\"`)) {
			t.Errorf("%s: exit %d, want a failure with %q\n%s%s", id, exit, want, out, errs)
		}
	}
}

// The damaged description may be that of the newest backup, so no older backup is restored in its place.
func TestBackupRestore_ExitsWithTheCodeOfDamageForADescription(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: dir}, newYear)
	descriptions, err := filepath.Glob(filepath.Join(dir, "backups", "*.json"))
	if err != nil || len(descriptions) == 0 {
		t.Fatalf("the descriptions are %q: %v", descriptions, err)
	}
	for _, path := range descriptions {
		if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for _, target := range []string{"", "@latest", "@03030303"} {
		exit, out, errs := run(t, []string{dead(t)}, "backup", "restore", dir+target)
		if exit != exitcode.Differs || !strings.Contains(errs, "tidalctl backup verify") {
			t.Errorf("target %q: exit %d, want %d and the advice to verify\n%s%s", target, exit, exitcode.Differs, out, errs)
		}
		if strings.Contains(errs, "has no log") {
			t.Errorf("target %q: the store has a log\n%s", target, errs)
		}
	}
}

// The steps are often printed on a host with sudo, because only root can read the store there.
func TestBackupRestore_SendsCommandsForAllHostsToTheClusterDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	storeLog(t, backup.Dir{Path: dir}, newYear)

	const mark = "  # where you ran init"
	backupSays(t, "restore "+dir, 0, "hosts restore "+dir+"@index=500"+mark, "hosts sync"+mark, "hosts start"+mark)
}
