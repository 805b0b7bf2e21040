//go:build soak && linux

package files

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestSoak_RefusedRowsCanBePrinted(t *testing.T) {
	m, dir := newMember(t, thisVersion(t)), t.TempDir()
	const refused = 7
	run := func(flags ...string) []byte {
		load := exec.Command(m.ctl, append([]string{"import", "items", "-", "--yes", "--refused", "-", "--endpoint", "http://" + m.addr}, flags...)...)
		load.Dir, load.Env = dir, []string{"HOME=" + m.dir}
		load.Stdin = strings.NewReader("sku,title\na1,stool\n" + strings.Repeat(",lamp\n", refused))

		out, err := load.Output()
		if load.ProcessState.ExitCode() != 3 {
			t.Fatalf("got %v, want the exit code 3", err)
		}
		return out
	}

	csv := string(run())
	if !strings.HasPrefix(csv, "line,reason,sku,title\n") || strings.Count(csv, ",lamp\n") != refused || strings.Count(csv, "\n") != refused+1 {
		t.Errorf("standard output has %q, want only the refused rows", csv)
	}

	var document struct {
		Result struct {
			Rows []json.RawMessage `json:"first_refused"`
		}
	}
	out := run("-o", "json")
	must(t, json.Unmarshal(out, &document))
	if len(document.Result.Rows) != refused {
		t.Errorf("the document lacks refused rows: %s", out)
	}

	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the directory has %v (%v), want no file", files, err)
	}
}
