package verbs_test

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl/data/backuplog"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// changeLog is a history in which entry N is written N times 10 minutes after start.
type changeLog struct {
	dir, history string
	start        time.Time
	records      map[uint64][]command.Record
	doubt        uint64 // an entry whose time is uncertain
	newer        uint64 // an entry of a newer version
}

func (l changeLog) at(index uint64) time.Time {
	return l.start.Add(time.Duration(index) * 10 * time.Minute)
}

func (l changeLog) backup(t *testing.T, id string, index uint64) {
	t.Helper()
	s := snapshotOf("c", id)
	s.History, s.Index, s.Stamp, s.Until = l.history, index, l.at(index), l.at(index)
	if _, err := backup.Save(t.Context(), backup.Dir{Path: l.dir}, s, one, s.Until, nil); err != nil {
		t.Fatal(err)
	}
}

// segment stores the ten entries after an index, and returns the path of the file.
func (l changeLog) segment(t *testing.T, after uint64) string {
	t.Helper()
	file := []byte(archive.EntriesHeader)
	for index := after + 1; index <= after+10; index++ {
		stamp := ident.MakeStamp(l.at(index).UnixMilli())
		if index == l.doubt {
			stamp |= ident.Stamp(ident.MayBeLater)
		}
		data := command.EncodeWrites(stamp, [][]byte{command.EncodeWrite(command.Write{Records: l.records[index]})})
		if index == l.newer {
			data = command.EncodeWrites(stamp, [][]byte{{0, 1, 99}})
		}
		file = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(file, 2), index)
		file = append(binary.LittleEndian.AppendUint32(append(file, 0), uint32(len(data))), data...)
	}
	sum := blake3.Sum256(file)
	s := archive.Segment{History: l.history, After: after, Last: after + 10, Until: l.at(after + 10), Sum: hex.EncodeToString(sum[:]), Bytes: int64(len(file))}
	if err := archive.Put(t.Context(), backup.Dir{Path: l.dir}, s, bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(l.dir, s.Name())
}

// makeChanges stores the entries 11 to 60, with backups at 10 and 40, and returns the paths of the segments.
func makeChanges(t *testing.T) (l changeLog, segments []string) {
	t.Helper()
	declare := []command.Record{command.Collection{Name: "films", Schema: entity.DefaultCollection().Schema}}
	l = changeLog{dir: t.TempDir(), history: "0123abcd", start: newYear, doubt: 35, records: map[uint64][]command.Record{
		11: declare,
		25: slices.Repeat([]command.Record{command.Delete{Collection: "films", ID: "a"}}, 100),
		35: {command.DeleteCollection{Name: "bad\x1b[2Jname"}},
		52: declare,
		55: {command.DeleteCollection{Name: "films"}},
	}}
	l.backup(t, "01", 10)
	l.backup(t, "02", 40)
	for after := uint64(10); after < 60; after += 10 {
		segments = append(segments, l.segment(t, after))
	}
	return l, segments
}

func storedChanges(t *testing.T) string {
	t.Helper()
	l, _ := makeChanges(t)
	return l.dir
}

// wantChanges compares the indexes and targets of the changes, and the holes. It checks that backup restore accepts each target.
func wantChanges(t *testing.T, store string, wantExit int, want string, flags ...string) {
	t.Helper()
	exit, out, errs := run(t, []string{dead(t)}, append([]string{"backup", "log", store, "-o", "json"}, flags...)...)
	var report backuplog.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("exit %d: %v\n%s%s", exit, err, out, errs)
	}
	var got []string
	for _, c := range report.Changes {
		row := fmt.Sprint(c.Index, strings.TrimPrefix(c.Target, store))
		if !c.Exact {
			row += "!"
		}
		got = append(got, row)
		if c.Target != "" {
			backupSays(t, "restore "+c.Target, 0, "can be restored")
		}
	}
	for _, h := range report.Holes {
		got = append(got, fmt.Sprintf("%s:%d-%d", h.Cause, h.FirstIndex, h.LastIndex))
	}
	if got := strings.Join(got, " "); exit != wantExit || got != want {
		t.Errorf("backup log %q: exit %d, want %d\n got %s\nwant %s\n%s", flags, exit, wantExit, got, want, errs)
	}
}

const allChanges = "11@index=10 25@index=24 35@index=34 55@index=54"

func TestBackupLog_SelectsChanges(t *testing.T) {
	t.Parallel()
	l, _ := makeChanges(t)
	wantChanges(t, l.dir, 0, allChanges)
	wantChanges(t, l.dir, 0, "11@index=10 55@index=54", "--collection=films", "--min-deleted=101")
	wantChanges(t, l.dir, 0, "55@index=54", "--limit=1")
	wantChanges(t, l.dir, 0, "55@index=54", "--since", l.at(50).Format(time.RFC3339)) // Entry 52 repeats settings from long before.
	wantChanges(t, l.dir, 0, "", "--since=1h")
	backupSays(t, "log "+l.dir, 0, "4 changes", "delete 100 items", "2020-01-01T05:50:00Z?", `bad\x1b[2Jname`, l.dir+"@index=54", "does not record whether")
	for name, want := range map[string]string{"flims": `no collection "flims"; did you mean: films`, "orders": "it has: ", "films": ""} {
		if exit, _, errs := run(t, nil, "backup", "log", l.dir, "--collection", name, "--min-deleted=1000"); exit != 0 || !strings.Contains(errs, want) || want == "" && errs != "" {
			t.Errorf("--collection %s: exit %d, stderr %q, want %q", name, exit, errs, want)
		}
	}
	wantChanges(t, l.dir, 0, allChanges, "--since=2000w")
	backupSays(t, "log --limit 1 "+l.dir, 0, "3 older changes left out")
	backupSays(t, "log "+storedBackup(t), 6, "the store has no log")
	for _, flag := range []string{"--since=14:02", "--since=", "--since=latest", "--min-deleted=0", "--pause=0", "--limit=0"} {
		backupSays(t, "log "+flag+" "+l.dir, 64, "expected")
	}
}

func TestBackupLog_GoesOnAfterAHole(t *testing.T) {
	t.Parallel()
	l, segments := makeChanges(t)
	if err := os.Remove(segments[1]); err != nil {
		t.Fatal(err)
	}
	// The settings may have changed in the gap, so entry 52 is listed.
	wantChanges(t, l.dir, 12, "11@index=10 35@index=20! 52@index=51 55@index=54 missing:21-30")
	wantChanges(t, l.dir, 0, "55@index=54", "--since", l.at(54).Format(time.RFC3339))
	if err := os.WriteFile(segments[1], []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantChanges(t, l.dir, 12, "11@index=10 35@index=20! 52@index=51 55@index=54 damaged:21-30")
	backupSays(t, "log "+l.dir, 12, "there may be more", "damaged: entries 21 to 30", "@index=20 (earlier)")

	l, segments = makeChanges(t)
	l.newer = 61
	l.segment(t, 60)
	if err := os.Remove(segments[0]); err != nil {
		t.Fatal(err)
	}
	wantChanges(t, l.dir, 12, "25@index=10! 35@index=10! 52@index=51 55@index=54 missing:11-20 unknown:61-61")
}

// After a recovery, an index means the newer history, so the changes of the older one need other targets.
func TestBackupLog_NamesTargetsInTheRightHistory(t *testing.T) {
	t.Parallel()
	l, _ := makeChanges(t)
	recovered := changeLog{dir: l.dir, history: "0000ffff", start: newYear.AddDate(0, 0, 1), records: map[uint64][]command.Record{33: {command.DeleteCollection{}}}}
	recovered.backup(t, "03", 20)
	recovered.segment(t, 20)
	recovered.segment(t, 30)
	wantChanges(t, l.dir, 0, "11@index=10:0123abcd 25@2020-01-01T04:09:59.999Z 35@"+strings.Repeat("01", 16)+"! 55@index=54:0123abcd 33@index=32")
	backupSays(t, "log "+l.dir, 0, "HISTORY", "0000ffff")
}

func TestBackupLog_ReadsAnEncryptedStore(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	identity, store := filepath.Join(t.TempDir(), "key"), t.TempDir()
	if err := os.WriteFile(identity, []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	backupSays(t, "copy "+storedChanges(t)+"@latest "+store+" --recipient "+key.Recipient().String(), 0, "encrypted")
	backupSays(t, "log "+store, 1, "pass --identity")
	wantChanges(t, store, 0, "52@index=51 55@index=54", "--identity", identity)
	segments, err := filepath.Glob(filepath.Join(store, "encrypted", "log", "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(segments[0], 300); err != nil {
		t.Fatal(err)
	}
	wantChanges(t, store, 12, "52@index=40! 55@index=40! damaged:41-50", "--identity", identity)
}
