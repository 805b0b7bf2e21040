package verbs_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
)

// lossyNetwork delivers every request, and records whether a change was accepted. From request number losesFrom on, it
// drops the responses; 0 drops none.
type lossyNetwork struct {
	next      http.RoundTripper
	losesFrom int64

	requests atomic.Int64
	changed  atomic.Bool
}

func (n *lossyNetwork) RoundTrip(req *http.Request) (*http.Response, error) {
	number := n.requests.Add(1)
	isChange := asksForChange(req)
	resp, err := n.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}

	if isChange && resp.StatusCode < http.StatusMultipleChoices {
		n.changed.Store(true)
	}
	if n.losesFrom > 0 && number >= n.losesFrom {
		return nil, errors.Join(io.ErrUnexpectedEOF, resp.Body.Close())
	}
	return resp, nil
}

func asksForChange(req *http.Request) bool {
	if req.Method == http.MethodGet || strings.HasSuffix(req.URL.Path, "/cluster/backups") || req.URL.Query().Has("dry_run") {
		return false
	}
	if req.Method == http.MethodPost && req.URL.Path == "/search" {
		return false
	}
	if req.GetBody == nil {
		return true
	}

	body, _ := req.GetBody() // It is a copy in memory.
	text, _ := io.ReadAll(body)
	return !bytes.Contains(text, []byte(`"dry_run":true`))
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

// runAndCheckDenial runs line against endpoint, and fails if it denies a change that the member accepted.
func runAndCheckDenial(t *testing.T, line, endpoint string, network *lossyNetwork, out io.Writer) {
	t.Helper()
	streams, _, stderr := iostreams.Test()
	streams.Out = out
	f := newFactory(t, streams, []string{endpoint})
	network.next = f.Transport
	f.Transport = network

	args := append(strings.Fields(line), "-o", "json")
	if network.losesFrom > 0 {
		args = append(args, "--timeout", "150ms") // It would retry until then.
	}
	ctl.Run(t.Context(), f, verbs.All, args)

	var last struct{ Effect api.Effect }
	for text := range strings.Lines(stderr.String()) {
		_ = json.Unmarshal([]byte(text), &last) // Other lines report progress.
	}
	if network.changed.Load() && last.Effect == api.EffectNone {
		t.Errorf("tidalctl %s denies its change, with responses lost from request %d on:\n%s", line, network.losesFrom, stderr)
	}
}

func TestEveryCommand_AdmitsItsChangeWhateverFailsAfterwards(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const maxRequests = 8 // Any further requests only poll.
	lines, endpoints := everyVerb(t)
	endpoints = append(endpoints, agreeable(t))
	streams, _, _ := iostreams.Test()

	changing := map[string]bool{}
	walk(ctl.NewRoot(newFactory(t, streams, nil), verbs.All), func(_ []string, cmd *cobra.Command) {
		if impact, _ := ctl.ImpactOf(cmd); impact == ctl.ImpactRead {
			return
		}
		for _, line := range lines[cmd.CommandPath()] {
			for _, endpoint := range endpoints {
				sound := &lossyNetwork{}
				runAndCheckDenial(t, line, endpoint, sound, fullDisk{})
				if !sound.changed.Load() {
					continue
				}

				changing[cmd.CommandPath()] = true
				var retrying sync.WaitGroup
				for from := range min(sound.requests.Load(), maxRequests) {
					retrying.Go(func() { runAndCheckDenial(t, line, endpoint, &lossyNetwork{losesFrom: from + 1}, io.Discard) })
				}
				retrying.Wait()
				break
			}
		}
	})

	if len(changing) < 20 { // The others need a real cluster or hosts. The crossing test covers the former.
		t.Errorf("only %d commands got as far as a change: %v", len(changing), changing)
	}
}

// agreeable starts a member that accepts every request.
func agreeable(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(api.HeaderMember, "us-west")
		_, _ = io.WriteString(w, `{"ok":true}`) // The client may have gone.
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestStoreCommands_AdmitTheirWorkIfTheOutputFails(t *testing.T) {
	t.Parallel()
	stored := storedBackup(t)
	for line, want := range map[string]string{
		"backup copy " + stored + " " + t.TempDir():                           "any changes that it made remain",
		"backup copy " + stored + " " + t.TempDir() + " --dry-run":            "nothing changed",
		"backup prune " + stored + " --keep 1 --yes --override=other_cluster": "any changes that it made remain",
	} {
		streams, _, stderr := iostreams.Test()
		streams.Out = fullDisk{}
		ctl.Run(t.Context(), newFactory(t, streams, []string{dead(t)}), verbs.All, strings.Fields(line))

		if !strings.Contains(stderr.String(), want) {
			t.Errorf("tidalctl %s does not say %q:\n%s", line, want, stderr)
		}
	}
}
