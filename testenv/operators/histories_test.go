//go:build soak

package operators

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/testenv"
)

const (
	settingKey = "outbox:\n  max_bytes: "
	maxSteps   = 24
	day        = 24 * time.Hour
)

var rotations = []string{"certificates", "authority", "peer-key", "api-key gateway", "api-key operator"}

func TestOperators_NoCopyUndoesARevocation(t *testing.T) {
	testenv.NeedsLinux(t, "modes of files")
	t.Parallel()

	seen := map[string]int{}
	base := scratch(t)
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			w := newWorld(t, base, seen)
			steps := w.steps()
			for range rapid.IntRange(4, maxSteps).Draw(t, "steps") {
				home := rapid.SampledFrom(w.homes).Draw(t, "operator")
				step := steps[rapid.SampledFrom(slices.Sorted(maps.Keys(steps))).Draw(t, "step")]
				step(home)
				if w.followAdvice(home) {
					step(home)
				}
				w.checkConnections()
				w.keepCopy(home)
			}
			w.settle()
		})
	})

	for _, event := range slices.Sorted(maps.Keys(seen)) {
		t.Logf("%s: %d times", event, seen[event])
	}
}

func TestOperators_ARefreshNamesWhatItUndoes(t *testing.T) {
	testenv.NeedsLinux(t, "modes of files")
	t.Parallel()

	base := scratch(t)
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			w := newWorld(t, base, map[string]int{})
			alice, a := w.homes[0], w.cluster["a"]
			warning := "were not installed"
			keys := w.read(keysOf(alice))
			switch rapid.SampledFrom([]string{"key", "fewer roles", "other role", "rotation"}).Draw(t, "change") {
			case "key":
				kept, _, _ := strings.Cut(keys, "contractor")
				w.write(keysOf(alice), kept)
				w.writeBundles(alice)
				warning = "still revoke the API key contractor"
			case "fewer roles":
				kept, rest, _ := strings.Cut(keys, "contractor")
				w.write(keysOf(alice), kept+"contractor read,write "+strings.Fields(rest)[1]+"\n")
				w.writeBundles(alice)
				warning = "still revoke the role operate of the API key contractor"
			case "other role": // The new role is dropped with the bundles, which leaves the key with none.
				kept, rest, _ := strings.Cut(keys, "contractor")
				w.write(keysOf(alice), kept+"contractor search "+strings.Fields(rest)[1]+"\n")
				w.writeBundles(alice)
				warning = "still revoke the API key contractor"
			case "rotation":
				w.run(alice, "rotate api-key gateway --now --yes")
			}

			isInstalled := rapid.Bool().Draw(t, "installed")
			if isInstalled {
				w.install(a, bundleOf(alice, a.name), "", "")
			}
			said := w.must(alice, "init prod --dir ~/prod --from "+a.dir+rapid.SampledFrom([]string{"", " -o json"}).Draw(t, "output"))
			if warns := strings.Contains(said, warning); warns == isInstalled {
				t.Fatalf("with the bundles installed: %t, the refresh warns: %t", isInstalled, warns)
			}
		})
	})
}

// scratch returns a directory in memory if the machine has one, because every file of a bundle is synced.
func scratch(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "operators")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // The test has its result.
	return dir
}

// newWorld starts three members. Both operators have the same directory.
func newWorld(t *rapid.T, base string, seen map[string]int) *world {
	w := &world{t: t, cluster: cluster{}, revoked: map[string]bool{}, drafts: map[string]bool{}, rotatedIn: map[string]int{}, seen: seen}
	root, err := os.MkdirTemp(base, "")
	w.check(err)
	t.Cleanup(func() { w.check(os.RemoveAll(root)) })
	w.root = root

	alice, bob := filepath.Join(root, "alice"), filepath.Join(root, "bob")
	w.homes = []string{alice, bob}
	for _, home := range w.homes {
		w.must(home, "init prod a.example b.example c.example --valid-days 3650 --dir ~/prod")
	}

	w.appendKey(alice, "gateway")
	w.appendKey(alice, "contractor")
	w.writeBundles(alice)
	started := cluster{}
	for _, name := range []string{"a", "b", "c"} {
		started[name] = &host{name: name, dir: filepath.Join(root, name), dropped: map[string]bool{}}
		w.install(started[name], bundleOf(alice, name), "", "")
	}
	w.cluster = started

	w.keepCopy(alice)
	w.takeCopy(bob, w.copies[0])
	return w
}

// steps returns what an operator can do. Any command may be refused, but one that succeeds must have done its job.
func (w *world) steps() map[string]func(home string) {
	return map[string]func(string){
		"take a copy": func(home string) { w.takeCopy(home, w.someCopy()) },
		"refresh":     w.refresh,
		"lose the directory": func(home string) {
			w.check(os.RemoveAll(filepath.Join(home, "prod")))
			w.refreshFromAll(home)
		},

		"add a key": func(home string) {
			w.appendKey(home, fmt.Sprint("key", w.next()))
			w.ship(home)
		},
		"revoke a key":       w.revokeKey,
		"leave an edit":      func(home string) { w.appendKey(home, fmt.Sprint("draft", w.next())) },
		"change a setting":   w.changeSetting,
		"write again":        w.ship,
		"install the bundle": func(home string) { w.installSome(home, "") },

		"rotate":           w.rotate,
		"rotate again":     w.rotate,
		"rotate once more": w.rotate,
		"abandon":          w.abandon,

		"delete a key and rotate": w.deleteAndRotate,
		"rotate in a script":      w.rotateInAScript,

		"add a member":          w.addMember,
		"remove a member":       w.removeMember,
		"replace a machine":     w.replaceMachine,
		"install an old bundle": w.installOldBundle,

		"a member stops or returns": w.toggleMember,
		"a year passes":             w.passYear,
	}
}

// followAdvice does what the last refusal asks for, unless the operator gives up. It reports whether the step is worth another try.
func (w *world) followAdvice(home string) bool {
	said := w.last
	w.last = ""
	if !strings.Contains(said, "error: ") || w.interrupted() {
		return false
	}

	switch {
	case strings.Contains(said, "install them first"):
		w.installSome(home, "")
	case strings.Contains(said, "init prod --from"), strings.Contains(said, "init --from"):
		w.refresh(home)
	case strings.Contains(said, "cannot reach"):
		for _, h := range w.cluster {
			h.down = false
		}
	default:
		return false
	}
	w.seen["an operator follows the advice"]++
	return true
}

// passYear stops before the certificates expire, which the network of the bed would not notice.
func (w *world) passYear(string) {
	if w.years < 8 {
		w.years++
		w.check(client.Sleep(w.t.Context(), 360*day))
	}
}

func (w *world) next() int {
	w.made++
	return w.made
}

func (w *world) someCopy() files {
	return w.copies[rapid.IntRange(0, len(w.copies)-1).Draw(w.t, "copy")]
}

func (w *world) someHost() *host {
	return w.cluster[rapid.SampledFrom(w.cluster.names()).Draw(w.t, "host")]
}

func (w *world) interrupted() bool { return rapid.IntRange(0, 9).Draw(w.t, "luck") == 9 }

func keysOf(home string) string { return filepath.Join(home, "prod", bundle.APIKeys) }

func (w *world) appendKey(home, name string) {
	secret := setup.NewAPIKey()
	w.drafts[secret] = true
	w.write(keysOf(home), w.read(keysOf(home))+name+" read,write,operate "+secret+"\n")
}

func (w *world) revokeKey(home string) {
	if w.deleteKey(home) != "" {
		w.ship(home)
	}
}

// deleteKey deletes a line from the file of an operator, and returns its secret; empty: there is none to delete.
func (w *world) deleteKey(home string) (secret string) {
	lines := slices.Collect(strings.Lines(w.read(keysOf(home))))
	i := slices.IndexFunc(lines, func(line string) bool {
		return !strings.HasPrefix(line, "operator") && !strings.HasPrefix(line, "gateway") && !strings.HasPrefix(line, "#")
	})
	if i >= 0 {
		secret = strings.Fields(lines[i])[2]
		w.write(keysOf(home), strings.Join(slices.Delete(lines, i, i+1), ""))
	}
	return secret
}

func (w *world) changeSetting(home string) {
	path := filepath.Join(home, "prod", bundle.Settings)
	rest, _, _ := strings.Cut(w.read(path), settingKey)
	value := fmt.Sprint(w.next(), "MiB")
	w.write(path, rest+settingKey+value+"\n")
	w.drafts[value] = true

	if w.interrupted() || !w.writeBundles(home) {
		return
	}
	for _, h := range w.installSome(home, "") {
		if got := w.setting(h); got != value {
			w.t.Fatalf("the setting is %q on %s, want %s", got, h.name, value)
		}
	}
}

// writeBundles asks for the edits of an operator.
func (w *world) writeBundles(home string) bool {
	if exit, _ := w.run(home, "bundle write"); exit != 0 {
		return false
	}

	w.takeDrafts(home)
	return true
}

// takeDrafts notes that the edits of an operator are in bundles.
func (w *world) takeDrafts(home string) {
	for _, file := range []string{bundle.APIKeys, bundle.Settings} {
		for word := range strings.FieldsSeq(w.read(filepath.Join(home, "prod", file))) {
			delete(w.drafts, word)
		}
	}
}

func (w *world) ship(home string) {
	if w.writeBundles(home) {
		w.installSome(home, "")
	}
}

// installSome takes the bundles of an operator to the hosts, and may miss some. It returns those that have taken theirs.
func (w *world) installSome(home, asked string) (took []*host) {
	for _, name := range w.cluster.names() {
		h := w.cluster[name]
		_, err := os.Stat(bundleOf(home, name))
		if err != nil || h.down || w.interrupted() {
			continue
		}

		before := w.setting(h)
		if w.install(h, bundleOf(home, name), "", asked) {
			took = append(took, h)
		}
		if after := w.setting(h); after != before && w.drafts[after] {
			w.t.Fatalf("%s has the setting %s, which is an unfinished edit", name, after)
		}
	}
	return took
}

// rotate repeats a command and installs its bundles, until it is finished, fails, or the operator leaves.
func (w *world) rotate(home string) {
	asked := rapid.SampledFrom(rotations).Draw(w.t, "rotation")
	line := "rotate " + asked + " --yes"
	if asked != "certificates" && rapid.Bool().Draw(w.t, "now") {
		line += " --now"
	}

	_, said := w.run(home, line+" --dry-run -o name")

	// Whatever is left of earlier rotations, one that ends a year after them must have replaced every credential of its kind.
	fresh := strings.HasPrefix(said, "planned") || w.rotatedIn[asked] < w.years
	w.rotatedIn[asked] = w.years
	before := w.credentials(asked)
	if w.repeat(home, line, asked) {
		w.seen["a rotation is finished"]++
		kept := slices.ContainsFunc(w.credentials(asked), func(c string) bool { return slices.Contains(before, c) })
		if fresh && kept {
			w.t.Fatalf("the rotation of %s is finished, and a member still has the old one", asked)
		}
	}
}

func (w *world) abandon(home string) {
	asked := rapid.SampledFrom(rotations[1:]).Draw(w.t, "rotation")
	w.rotatedIn[asked] = w.years
	before := w.credentials(asked)
	for range rapid.IntRange(0, 2).Draw(w.t, "steps before") {
		if exit, _ := w.run(home, "rotate "+asked+" --yes --now --timeout 1s"); exit == 0 {
			w.installSome(home, asked)
		}
	}

	if w.repeat(home, "rotate "+asked+" --abandon --yes", asked) {
		w.seen["a rotation is abandoned"]++
		if after := w.credentials(asked); len(before) == 1 && len(after) != 1 {
			w.t.Fatalf("the members had %q for %s, and now have %q", before, asked, after)
		}
	}
}

// repeat reports whether the command has come to its end.
func (w *world) repeat(home, line, asked string) bool {
	for range 12 {
		exit, said := w.run(home, line+" --timeout 1s -o name")
		state, _, _ := strings.Cut(said, "\n")
		if exit == 0 && (state == "finished" || state == "abandoned") {
			if asksBack := strings.Contains(line, "--abandon"); asksBack != (state == "abandoned") {
				w.t.Fatalf("%s has ended as %s", line, state)
			}
			return true
		}
		if exit != 0 || state != "awaiting_bundles" || w.interrupted() {
			return false
		}

		w.keepCopy(home)
		w.installSome(home, asked)
		w.checkConnections()
	}
	w.t.Fatalf("%s does not end", line)
	return false
}

func (w *world) addMember(home string) {
	if len(w.cluster) == 5 {
		return
	}

	w.added++
	name := fmt.Sprint("n", w.added)
	if exit, _ := w.run(home, "bundle add "+name+".example"); exit == 0 {
		w.checkList(home, name, true)
		w.newHost(name, bundleOf(home, name))
	}
}

func (w *world) removeMember(home string) {
	h := w.someHost()
	if len(w.cluster) <= 3 {
		return
	}

	// The operator's context must keep an endpoint that responds.
	if h.name == "a" || h.name == "b" {
		return
	}
	w.retire(h.name)
	if exit, _ := w.run(home, "bundle remove "+h.name); exit == 0 {
		w.checkList(home, h.name, false)
	}
}

// checkList checks that the members which would begin a new cluster have followed a command.
func (w *world) checkList(home, name string, want bool) {
	if listed := strings.Contains(w.read(filepath.Join(home, "prod", bundle.Settings)), name+".example:9600"); listed != want {
		w.t.Fatalf("%s is in the list of members: %t, want %t", name, listed, want)
	}
}

// someOldBundle writes the bundle that a member has in any copy into a file. It returns false if that copy has none.
func (w *world) someOldBundle(name string) (path string, ok bool) {
	content, ok := w.someCopy()[name+".bundle"]
	path = filepath.Join(w.root, "old.bundle")
	w.write(path, string(content))
	return path, ok
}

func (w *world) replaceMachine(string) {
	h := w.someHost()
	if path, ok := w.someOldBundle(h.name); ok {
		wasDown := h.down
		h.down = true
		w.newHost(h.name, path)
		h.down = wasDown
	}
}

func (w *world) installOldBundle(string) {
	h := w.someHost()
	if path, ok := w.someOldBundle(h.name); ok {
		w.install(h, path, "", "")
	}
}

// toggleMember keeps a majority running.
func (w *world) toggleMember(string) {
	chosen := w.someHost()
	for _, h := range w.cluster {
		h.down = h == chosen && !h.down
	}
}

func (w *world) refresh(home string) {
	if exit, _ := w.run(home, "init prod --dir ~/prod --from "+w.someHost().dir); exit == 0 {
		w.seen["a copy is refreshed"]++
	}
}

func (w *world) refreshFromAll(home string) {
	line := "init prod --dir ~/prod"
	for _, name := range w.cluster.names() {
		line += " --from " + w.cluster[name].dir
	}

	// A colleague's rotation can overtake one whose last bundles were never installed.
	const override = "--override=revoked_credential"
	exit, said := w.run(home, line)
	if exit == 0 {
		return
	}
	if !strings.Contains(said, override) {
		w.t.Fatalf("the refresh from all hosts fails: %s", said)
	}
	w.must(home, line+" "+override)
}

// settle checks that any history can be brought to a good end, and that the cluster then has what was last asked for.
func (w *world) settle() {
	for _, h := range w.cluster {
		h.down = false
	}

	// All members have taken these, and none has been asked to drop them.
	var granted []string
	for credential, name := range w.cluster["a"].accepts {
		if w.cluster.accepting(credential) == len(w.cluster) && strings.HasPrefix(name, "api-key") {
			granted = append(granted, credential)
		}
	}
	settings := map[string]bool{}
	for _, h := range w.cluster {
		settings[w.setting(h)] = true
	}

	home := rapid.SampledFrom(w.homes).Draw(w.t, "last operator")
	w.refreshFromAll(home)
	w.appendKey(home, "last")
	if !w.writeBundles(home) {
		w.t.Fatal("a refreshed directory cannot write bundles")
	}
	w.installAll(home, "")

	for _, credential := range append(granted, w.credentials("api-key last")...) {
		if w.cluster.accepting(credential) != len(w.cluster) {
			w.t.Fatalf("%d of %d members accept a key that was asked for", w.cluster.accepting(credential), len(w.cluster))
		}
	}
	for _, h := range w.cluster {
		if !settings[w.setting(h)] || !maps.Equal(h.accepts, w.cluster["a"].accepts) {
			w.t.Fatalf("%s has the setting %q of %v, and accepts %v; a accepts %v", h.name, w.setting(h), settings, h.accepts, w.cluster["a"].accepts)
		}
	}

	// Even without the key of the authority, the operator gets control of the certificates again.
	for range 12 {
		if strings.HasPrefix(w.must(home, "rotate authority --yes --now --timeout 1s -o name"), "finished") {
			return
		}
		w.installAll(home, "authority")
	}
	w.t.Fatal("the last rotation does not end")
}

func (w *world) installAll(home, asked string) {
	for _, name := range w.cluster.names() {
		if !w.install(w.cluster[name], bundleOf(home, name), "", asked) {
			w.t.Fatalf("%s refuses the bundle of a refreshed directory", name)
		}
		w.checkConnections()
	}
}
