package console

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

func TestListBackups_FindsTheRecoveryPointBesideDamage(t *testing.T) {
	t.Parallel()
	store, taken := backup.Dir{Path: t.TempDir()}, time.UnixMilli(1_700_000_000_000).UTC()
	digest := blake3.Sum256([]byte("log"))
	sum := hex.EncodeToString(digest[:])
	log := archive.Segment{History: "0123456789abcdef", After: 48, Last: 50, Until: taken.Add(time.Hour), Sum: sum, Bytes: 3}
	if err := archive.Put(t.Context(), store, log, strings.NewReader("log")); err != nil {
		t.Fatal(err)
	}
	id, damaged := strings.Repeat("01", 16), "backups/"+strings.Repeat("02", 16)+".json"
	for name, text := range map[string]string{
		damaged: "{",
		"backups/" + id + ".json": `{"id":"` + id + `","cluster_id":"c","term":2,"index":48,"bytes":3,"files":[{"name":"000001.sst","bytes":3,"blake3":"` + sum + `"}],
			"history":"0123456789abcdef","until":"2023-11-14T22:13:20Z","taken_at":"2023-11-14T22:13:21Z"}`,
	} {
		if err := store.Put(t.Context(), name, strings.NewReader(text), int64(len(text))); err != nil {
			t.Fatal(err)
		}
	}
	report := stores.Report(t.Context(), store.Path)
	if b := report.For("c"); b.Err != nil || !b.RecoveryPoint().Equal(log.Until) || b.Other != "" || !slices.Equal(b.Damaged, []string{damaged}) {
		t.Errorf("of its cluster, the store has %+v", b)
	}
	if b := report.For("d"); !b.RecoveryPoint().IsZero() || b.Other != "c" {
		t.Errorf("of another cluster, the store has %+v", b)
	}
}

func TestConsole_UsesTheStoreOfTheContext(t *testing.T) {
	store, config := t.TempDir(), filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(config, []byte("current_context: prod\ncontexts: [{name: prod, endpoints: ['http://127.0.0.1:1'], backup: "+store+"}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	streams, _, _ := iostreams.Test()
	f := kit.NewFactory(&ctl.Factory{IO: streams, Env: func(name string) string { return map[string]string{"TIDALCTL_CONFIG": config}[name] }}, Tree)
	var lines []string
	for _, a := range (&consoleTool{f: f}).Actions("finding", "backup_age", nil, nil) {
		lines = append(lines, a.Line)
	}
	if want := "tidalctl backup save " + words.Command(store); !slices.Contains(lines, want) {
		t.Errorf("the actions are %q, want %q among them", lines, want)
	}
	synctest.Test(t, func(t *testing.T) {
		p := newTabPoller(f, nil)
		first := p.backups(t.Context()).ReadAt
		time.Sleep(storeFresh - time.Second)
		if at := p.backups(t.Context()).ReadAt; !at.Equal(first) {
			t.Errorf("the store was read again after %s", at.Sub(first))
		}
		time.Sleep(time.Second)
		if at := p.backups(t.Context()).ReadAt; at.Equal(first) {
			t.Errorf("the store was not read again after %s", storeFresh)
		}
	})
}
