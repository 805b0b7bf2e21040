package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/testenv"
)

// opinionCollections maps the collections of declareOpinions to whether they are sharded.
var opinionCollections = map[string]bool{"whole": false, "parts": true}

// declareOpinions creates collections with the item "lamp", which users can like and dislike.
func (c scoped) declareOpinions() {
	c.t.Helper()
	signals := map[string]api.SignalType{"like": {Weight: 1}, "dislike": {Means: "dislike"}}
	for name, sharded := range opinionCollections {
		c.must("PUT", "/collections/"+name, api.Schema{HalfLife: "168h", Signals: signals, Sharded: sharded})
		c.must("POST", "/items", map[string]any{"collection": name, "id": "lamp"})
	}
}

// opine sends signals for the lamp of each collection, with a token of user.
func (c scoped) opine(user string, signals ...string) {
	c.t.Helper()
	for name := range opinionCollections {
		token := c.token(api.Scope{Collections: []string{name}, User: user})
		for _, signal := range signals {
			body := fmt.Sprintf(`{"collection":%q,"item":"lamp","signal":%q}`, name, signal)
			if status, answer := c.ask(token, "POST", "/signals", body); status != http.StatusNoContent {
				c.t.Fatalf("%s sends %s: %d %v", user, body, status, answer)
			}
		}
	}
}

// expectOpinion waits until the lamp of each collection has a number of likes, and the history of user has a meaning or none.
func (c scoped) expectOpinion(user, meaning string, likes uint64) {
	c.t.Helper()
	for name := range opinionCollections {
		c.Until(fmt.Sprintf("%d likes in %s, and the history %q of %s", likes, name, meaning, user), func() error {
			in := "?consistency=linearizable&collection=" + name
			var item api.ItemAnswer
			if err := c.Get(c.Members[0], "/items/lamp"+in, &item); err != nil {
				return err
			}
			var history struct{ Interactions []api.UserInteraction }
			if err := c.Get(c.Members[0], "/users/"+user+in, &history); err != nil {
				return err
			}

			have := ""
			for _, x := range history.Interactions {
				have += x.Means
			}
			if item.Signals["like"].Count != likes || have != meaning {
				return fmt.Errorf("there are %d likes, and the history is %q", item.Signals["like"].Count, have)
			}
			return nil
		})
	}
}

// start starts tidalctl with the contexts of config, and returns a function that waits for its success. A signal other than 0 ends it first.
func (c scoped) start(tidalctl, config, line string) (wait func(syscall.Signal)) {
	c.t.Helper()
	var printed bytes.Buffer
	cmd := exec.CommandContext(c.t.Context(), tidalctl, strings.Fields(line)...)
	cmd.Env = []string{"HOME=" + c.t.TempDir(), "TIDALCTL_CONFIG=" + config}
	cmd.Stdout = &printed
	cmd.Stderr = &printed
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}

	return func(sig syscall.Signal) {
		c.t.Helper()
		_ = cmd.Process.Signal(sig) // Wait reports a process that has ended.
		err := cmd.Wait()
		endedBySignal := sig != 0 && cmd.ProcessState.ExitCode() == 128+int(sig)
		if err != nil && !endedBySignal {
			c.t.Fatalf("tidalctl %s: %v\n%s", line, err, &printed)
		}
	}
}

// hasReceiptsOf reports whether a file below dir contains the beginning of the keys of a user's receipts.
func hasReceiptsOf(t *testing.T, dir, user string) (found bool) {
	t.Helper()
	prefix := command.UserPrefix(user)
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		found = found || bytes.Contains(content, prefix[:])
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// The last opinion of a user holds and each counts once, also in a running copy and in what is restored from a followed log.
func TestScope_RepeatedSignalReachesTheHistory(t *testing.T) {
	testenv.Long(t)
	o := Options{Nodes: 1, Args: append(patient(), "--set", "shards.count=2")}
	source := startScoped(t, o)
	target := startScoped(t, o)
	tidalctl := Ctl(t)
	dir := t.TempDir()

	config := filepath.Join(dir, "config.yaml")
	keyFile := filepath.Join(dir, "operator.key")
	contexts := "contexts:\n"
	for name, c := range map[string]scoped{"source": source, "target": target} {
		contexts += fmt.Sprintf("- {name: %s, endpoints: ['%s'], token_file: '%s'}\n", name, c.Members[0].HTTP, keyFile)
	}
	if err := errors.Join(os.WriteFile(keyFile, []byte(operatorKey), 0o600), os.WriteFile(config, []byte(contexts), 0o600)); err != nil {
		t.Fatal(err)
	}
	run := func(line string) { source.start(tidalctl, config, line)(0) }

	source.declareOpinions()
	followed := filepath.Join(dir, "followed")
	run("-c source backup save " + followed)
	stopFollowing := source.start(tidalctl, config, "-c source backup follow "+followed)
	stopCopying := source.start(tidalctl, config, "-c source copy --to target --follow --yes")
	target.expectOpinion("ann", "", 0)

	source.opine("ann", "like", "dislike", "like")
	source.opine("bob", "dislike", "like", "dislike")
	for _, c := range []scoped{source, target} {
		c.expectOpinion("ann", "interest", 2)
		c.expectOpinion("bob", "dislike", 2)
	}

	source.coveredUntil(followed, time.Now())
	stopFollowing(syscall.SIGTERM)
	restored := startScoped(t, Options{Nodes: 1, Args: append(patient(), "--restore", followed+"@latest")})
	restored.expectOpinion("ann", "interest", 2)
	restored.opine("bob", "like")
	restored.expectOpinion("bob", "interest", 2)

	t.Log("the receipts of a deleted user are in no later backup")
	before := filepath.Join(dir, "before")
	run("-c source backup save " + before)
	if !hasReceiptsOf(t, before, "ann") {
		t.Fatal("this test cannot find receipts in a backup")
	}
	source.must("DELETE", "/users/ann?collection=*", nil)
	target.expectOpinion("ann", "", 2)
	for _, name := range []string{"source", "target"} {
		after := filepath.Join(dir, name)
		run("-c " + name + " backup save " + after)
		if hasReceiptsOf(t, after, "ann") {
			t.Errorf("a backup of the %s has receipts of the deleted user", name)
		}
	}

	t.Log("the signal of a user who returns counts again, once")
	source.opine("ann", "like", "like")
	source.expectOpinion("ann", "interest", 3)
	target.expectOpinion("ann", "interest", 3)

	t.Log("the copy has the receipts")
	stopCopying(syscall.SIGTERM)
	target.opine("bob", "like")
	target.expectOpinion("bob", "interest", 3)

	t.Log("the restore of a collection does not bring the receipts of a deleted user back")
	source.must("DELETE", "/users/ann?collection=*", nil)
	run("-c source backup restore " + before + " --collection whole --as renamed --yes")
	afterRestore := filepath.Join(dir, "restored")
	run("-c source backup save " + afterRestore)
	if hasReceiptsOf(t, afterRestore, "ann") {
		t.Error("the restored collection has receipts of the deleted user")
	}
}
