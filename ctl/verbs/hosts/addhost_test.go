package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/base/aside"
)

func TestMoveAside_NamesADirectoryThatTheMemberRecognizes(t *testing.T) {
	t.Parallel()
	dataDir := filepath.Join(t.TempDir(), "tidal")
	now := time.Date(2027, 1, 5, 12, 0, 0, 0, time.FixedZone("", 3600))

	command := strings.Fields(moveAside(dataDir, now))
	if err := os.MkdirAll(filepath.Join(command[len(command)-1], "groups"), 0o700); err != nil {
		t.Fatal(err)
	}
	if found := aside.Find(dataDir); len(found) != 1 || !found[0].SetAside.Equal(now) {
		t.Errorf("after %q, the member finds %v", command, found)
	}
}
