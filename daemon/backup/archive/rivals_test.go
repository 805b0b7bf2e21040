package archive

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
)

// After a recovery, history bbbbbbbb reuses the indexes 70 to 90. The replaced leader's follower ran for longer.
func TestTarget_SelectsAHistoryAndReportsItsRivals(t *testing.T) {
	t.Parallel()
	original := strings.Repeat("a", 32)
	recovered := original + "00000001" + strings.Repeat("b", 16)
	backups := []backup.Backup{
		{Snapshot: api.Snapshot{ID: "02", History: recovered, Index: 70, Until: at(5)}},
		{Snapshot: api.Snapshot{ID: "01", History: original, Index: 10, Until: at(1)}},
	}
	log := []Segment{
		{History: original, After: 10, Last: 100, Until: at(9)},
		{History: recovered, After: 70, Last: 90, Until: at(6)},
	}

	for text, want := range map[string]struct{ backup, rival string }{
		"index=82":              {"02", "the earlier ones are @index=82:aaaaaaaa"},
		"index=82:aaaa":         {"01", ""},
		"index=82:bbbb":         {"02", ""},
		"index=82:" + original:  {"01", ""},
		"index=82:" + recovered: {"02", ""},
		"index=50":              {"01", ""},
		"latest":                {"02", "use @index=100:aaaaaaaa"},
	} {
		_, target, err := Split("/store@" + text)
		if err != nil || target.String() != text {
			t.Fatalf("%s is parsed as %s: %v", text, target, err)
		}
		p, err := Choose(backups, log, target)
		if err != nil || p.Backup.ID != want.backup {
			t.Errorf("%s starts from backup %s (%v), want %s", text, p.Backup.ID, err, want.backup)
		}

		warning := Location{Plan: p, Target: target, Backups: backups, Log: log}.Ambiguity()
		if (warning == "") != (want.rival == "") || !strings.HasSuffix(warning, want.rival) {
			t.Errorf("%s: the warning is %q, want %q", text, warning, want.rival)
		}
	}

	if _, err := Choose(backups, log, Target{Index: 50, History: "bb"}); err == nil {
		t.Error("an index is found in a history that lacks it")
	}
	for _, text := range []string{"index=82:", "index=82:0", "index=82:wxyz", "index=:aa"} {
		if _, _, err := Split("/store@" + text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func TestPinned_NamesTheHistoryOnlyIfThereIsANewerOne(t *testing.T) {
	t.Parallel()
	of := func(history string) backup.Backup { return backup.Backup{Snapshot: api.Snapshot{History: history}} }
	for want, backups := range map[string][]backup.Backup{
		"index=82":          {of("aaaaaaaa"), of("cccccccc")},
		"index=82:aaaaaaaa": {of("bbbbbbbb"), of("aaaaaaaa")},
	} {
		if got := Pinned(82, "aaaaaaaa", backups).String(); got != want {
			t.Errorf("the target is %s, want %s", got, want)
		}
	}
}
