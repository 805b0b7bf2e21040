//go:build unix

package forward

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

func TestCommand_AKilledChildIsNoDelivery(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for _, text := range []string{
		"cat >/dev/null; sleep 600 &",
		"cat >/dev/null; sleep 600 >/dev/null 2>&1 &",
		"cat >/dev/null; trap 'exit 0' TERM; sleep 600 & wait",
		"cat >/dev/null; kill -KILL $$",
	} {
		t.Run(text, func(t *testing.T) {
			t.Parallel()
			if err := script(t, CommandOptions{Timeout: commandGrace + time.Second}, text).send(t.Context(), someChanges(1)); err == nil {
				t.Error("the batch counts as delivered")
			}
		})
	}
}

// The child writes to the output after commandGrace, which would kill it if the pipe were closed by then.
func TestCommand_WaitsForItsChildren(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	var out strings.Builder
	file := filepath.Join(t.TempDir(), "stored")
	to := script(t, CommandOptions{Output: &out}, `batch=$(cat); (sleep 3; echo late; echo "$batch" >"$1") &`, file)
	must(t, to.send(t.Context(), someChanges(1)))
	if got, err := os.ReadFile(file); err != nil || len(got) == 0 || out.String() != "late\n" {
		t.Errorf("the child has stored %q (%v), with the output %q", got, err, &out)
	}
}
