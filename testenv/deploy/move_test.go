package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// movingHosts keeps the containers as files. The step that FAILS names ends the script in the way that HOW names.
const movingHosts = `
reach() { [ "$1" != "$FAILS" ] || [ -e failed ] || { touch failed; eval "$HOW"; }; }
address_of() { echo "$RANDOM$RANDOM"; }
take_away() { rm member; reach take_away; }
lose_disk() { reach lose_disk; }
occupy() { touch stranger; reach occupy; }
vacate() { rm stranger; }
bring_back() { touch member; }
tidalctl() ( [ "$1" != wait ] || { echo "nothing changed" >&2; reach wait; }; )
`

func TestMove_LeavesNothingBehind(t *testing.T) {
	script, err := filepath.Abs(files + "container/move.sh")
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range []string{"take_away", "lose_disk", "occupy", "wait"} {
		for _, how := range []string{"kill -TERM $$", "false"} {
			dir := t.TempDir()
			for name, text := range map[string]string{"hosts.sh": movingHosts, "member": ""} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}

			cmd := exec.CommandContext(t.Context(), "bash", script)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "MOVE_HOSTS=./hosts.sh", "FAILS="+step, "HOW="+how)
			out, err := cmd.CombinedOutput()
			if err == nil || !strings.Contains(string(out), "did not finish") || strings.Contains(string(out), "nothing changed") {
				t.Errorf("%s in %s: %v\n%s", how, step, err, out)
			}

			for name, want := range map[string]bool{"member": true, "stranger": false} {
				if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
					t.Errorf("%s in %s: the %s exists: %t, want %t", how, step, name, err == nil, want)
				}
			}
		}
	}
}
