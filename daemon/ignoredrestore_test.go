package daemon

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
)

func TestRestore_ThatIsIgnoredIsLogged(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startRegions(t, "us-east")
	r.stops["us-east"]()
	flags := config.Flags{Config: filepath.Join(r.dir, "tidal.yaml"), Name: "us-east", DataDir: filepath.Join(r.dir, "us-east"), Restore: t.TempDir()}
	c, err := config.Load(flags, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(r.dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	d, err := New(Options{Config: c, Version: "test", Logger: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(d.Start(), d.Stop(t.Context())); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(log.Name()); err != nil || !strings.Contains(string(text), `level=WARN msg="--restore is ignored`) {
		t.Errorf("the log: %s, %v", text, err)
	}
}
