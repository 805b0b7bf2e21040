//go:build unix

package tui

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// Real members get secrets and the data of users on every way that leads into a report. Each of those has "planted" in it.
func TestReport_HasTheIncidentAndNoData(t *testing.T) {
	testenv.Long(t)
	tidalctl := cluster.Ctl(t)
	c := cluster.Start(t, cluster.Binary(t), cluster.Options{Args: []string{"--restart", "off"}})
	first := c.Members[0]
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, r := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "/collections/films", `{"half_life":"168h","signals":{"view":{"weight":1}},"search":{"synonyms":{"plantedword":["plantedother"]}}}`, 2},
		{"POST", "/items", `{"collection":"films","id":"planted-item","title":"planted title"}`, 2},
		{"POST", "/signals", `{"collection":"films","item":"planted-item","user":"planted-user","signal":"view"}`, 2},
		{"POST", "/signals", `{"collection":"films","item":"planted-item","user":"planted-user","signal":"planted-type"}`, 4},
		{"PUT", "/feeds/mirror", `{"user":"planted-user","prefix":"planted-prefix"}`, 2},
		{"POST", "/feeds/mirror/checkpoint", `{"error":"https://hooks.example/planted-path said planted-body"}`, 2},
		{"GET", "/feeds/mirror/events?limit=1", "", 2},
		{"GET", "/search?collection=films&q=planted+query", "", 2},
		{"GET", "/search?collection=films&q=planted+query&limit=planted", "", 4},
		{"GET", "/feed?collection=films&user=planted-user", "", 2},
		{"GET", "/items/planted-missing?collection=films", "", 4},
		{"GET", "/planted-route", "", 4},
		{"DELETE", "/users/planted-user?collection=films", "", 2},
	} {
		req, err := http.NewRequest(r.method, first.HTTP+r.path, strings.NewReader(r.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Authorization", "Bearer planted-key")
		req.Header.Set("X-Request-Id", "order-77")
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if resp.StatusCode/100 != r.status {
			t.Errorf("%s %s: %s %s", r.method, r.path, resp.Status, body)
		}
	}
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("planted-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	report := func(wants ...string) string {
		t.Helper()
		file := filepath.Join(t.TempDir(), "report.ndjson")
		cmd := exec.Command(tidalctl, "report", "--out", file, "--endpoint", first.HTTP)
		cmd.Env = []string{"HOME=" + t.TempDir(), "TIDALCTL_TOKEN_FILE=" + key}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text := string(content)
		if at := strings.Index(text, "planted"); at >= 0 {
			t.Errorf("the report has %s", text[max(0, at-200):min(len(text), at+50)])
		}
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("the report lacks %s; the command said:\n%s", want, out)
			}
		}
		return file
	}
	always := []string{"version: " + first.Name, "request_id=order-77", "GET /search", `half_life\": \"168h`, `"mirror"`, `"vitals":{`, `"events":[{`}
	report(always...)
	for _, m := range c.Members[1:] {
		c.Signal(m.Name, syscall.SIGKILL)
	}
	file := report(append(always, "missing: the log of "+c.Members[1].Name, "finding: ")...)
	c.Signal(first.Name, syscall.SIGKILL)

	w := start(t, nil, tidalctl, "top", "--replay", file)
	w.resize(160, 40)
	w.await("1 of 3 voters up", "this is a report")
	w.press("alogs\r")
	w.await("INFO", "esc close")
	w.press("qasummary\r")
	w.await("version: tidalctl", "missing: ")
	w.press("qq")
	if exit := w.exit(); exit != 0 {
		t.Errorf("exit %d", exit)
	}
}
