//go:build soak

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv/compat"
)

// A cluster of the last release, with every kind of data, is upgraded member by member while clients write. After each step, every
// member returns the same data as before, so members of both versions read each other's shards, and both versions store the
// same for writes that they refuse. The release's tidalctl still works, and this build restores the release's backup.
func TestSoak_UpgradeFromTheRelease(t *testing.T) {
	const release = compat.Latest
	releasedCtl := compat.Program(t, release, "tidalctl")
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, compat.Program(t, release, "tidald"))
	c := Start(t, exe, Options{})
	l := NewLedger(c, 4)
	storeEveryKind(c, release)
	var want map[string]string
	c.Until("the data to be readable", func() (err error) {
		want, err = readEveryKind(c, c.Members[0])
		return err
	})
	backups := filepath.Join(t.TempDir(), "backups")
	runCtl(c, releasedCtl, "backup", "save", backups)

	dropReweighed(want)
	refused := &refusals{c: c, release: release}
	refused.send()
	install(t, exe, Binary(t))
	rollingUpgrade(c, l, release, func() {
		refused.send()
		expectEveryKind(c, want)
	})
	awaitUpgrade(c, "finalized")
	refused.send()
	signalOnce(c) // a repetition, which must not count
	expectEveryKind(c, want)
	c.Until("the data to be readable", func() (err error) {
		want, err = readEveryKind(c, c.Members[0])
		return err
	})
	expectEveryKind(c, want)
	for _, args := range [][]string{{"status"}, {"members", "list", "-o", "json"}, {"shards"}, {"verify"}} {
		runCtl(c, releasedCtl, args...)
	}
	c.Audit(l)

	restored := Start(t, Binary(t), Options{Args: []string{"--restore", backups}})
	expectEveryKind(restored, want)
}

// dropReweighed removes the responses that this version ranks differently from the releases. They must still have items throughout,
// and whole feeds must have the same ones.
func dropReweighed(want map[string]string) {
	maps.DeleteFunc(want, func(path, _ string) bool {
		return strings.Contains(path, "like=") || strings.Contains(path, "user=u1&") || strings.Contains(path, "user=u2&")
	})
}

// rollingUpgrade restarts each member under load, the leader last, and calls check after each restart. The caller has replaced
// the executable of version from. The first member is killed, so that the new version also recovers from a crash of the old one.
func rollingUpgrade(c *Cluster, l *Ledger, from string, check func()) {
	c.t.Helper()
	leader := c.Leader()
	order := slices.DeleteFunc(names(c.Members), func(name string) bool { return name == leader })
	sig := syscall.SIGKILL
	for _, name := range append(order, leader) {
		l.During(func() {
			l.WaitAcked(100)
			c.Signal(name, sig)
			c.Until(name+" to run the other version", func() error {
				var local api.LocalStatus
				if err := c.Get(c.Member(name), "/cluster/status/local", &local); err != nil {
					return err
				}
				if local.Version == from {
					return fmt.Errorf("it runs version %s", local.Version)
				}
				return nil
			})
			healthy(c)
			l.WaitAcked(100)
		})
		check()
		sig = syscall.SIGTERM
	}
}

const releaseItems = 60

// releaseCollections maps the collections of storeEveryKind to whether they are sharded.
var releaseCollections = map[string]bool{"plain": false, "parts": true}

// collectionsOf returns the collections that storeEveryKind fills in a cluster of release.
func collectionsOf(release string) []string {
	if release == compat.Prerelease {
		return []string{"plain"}
	}
	return []string{"plain", "parts"}
}

// viewedBy returns the numbers of the items that a user views in storeEveryKind.
func viewedBy(user int) (items []int) {
	for k := 1; k < 9; k++ {
		items = append(items, user*k%(releaseItems-1))
	}
	return items
}

type jsonObject = map[string]any

// sendOnce sends a write to m until it succeeds. Only a request without an effect is repeated, because signals count.
func (c *Cluster) sendOnce(m api.DevMember, method, path string, body any) {
	c.t.Helper()
	c.Until(method+" "+path, func() error {
		_, err := c.Do(method, m, path, body, nil)
		problem, isProblem := errors.AsType[*api.Problem](err)
		mayHaveEffect := !isProblem || problem.Effect != api.EffectNone
		if err != nil && mayHaveEffect && method != http.MethodPut {
			c.t.Fatalf("%s %s: %v", method, path, err)
		}
		return err
	})
}

// storeEveryKind stores items, embeddings, signals, hard negatives and deletions in a plain and in a sharded collection, and also
// a write from an outbox, an idempotency key, a named feed with a checkpoint and an event of a fleet. It leaves out the kinds
// that release does not support.
func storeEveryKind(c *Cluster, release string) {
	c.t.Helper()
	m := c.Member(c.Leader())
	send := func(method, path string, body any) {
		c.t.Helper()
		c.sendOnce(m, method, path, body)
	}

	isPrerelease := release == compat.Prerelease
	if !isPrerelease {
		send("PUT", "/feeds/mine", jsonObject{"kinds": []string{"item"}, "prefix": "i"})
	}
	words := strings.Fields("harbour lantern meadow quartz velvet walnut zephyr café 東京")
	for _, name := range collectionsOf(release) {
		var items, embeddings, signals []jsonObject
		for i := range releaseItems {
			id := fmt.Sprint("i", i)
			items = append(items, jsonObject{"collection": name, "id": id, "title": words[i%9] + " " + words[i%7], "genre": []string{fmt.Sprint("g", i%5)}, "year": 1900 + i})
			embeddings = append(embeddings, jsonObject{"collection": name, "item": id, "vector": []int{i % 3, i % 5, i % 7, 1}})
		}
		for user := 1; user < 40; user++ {
			for _, i := range viewedBy(user) {
				signals = append(signals, jsonObject{"collection": name, "item": fmt.Sprint("i", i), "signal": "view", "user": fmt.Sprint("u", user), "weight": 1 + i})
			}
		}
		settings := jsonObject{"sharded": releaseCollections[name]}
		if isPrerelease { // It has no default settings.
			settings = jsonObject{"half_life": "168h", "signals": jsonObject{"view": jsonObject{"weight": 1}}}
		}
		send("PUT", "/collections/"+name, settings)
		send("POST", "/items", items)
		send("POST", "/embeddings", embeddings)
		send("POST", "/signals", signals)
		send("POST", "/hardnegs", jsonObject{"collection": name, "user": "u1", "item": "i58", "op": "hide"})
		send("DELETE", "/items/i59?collection="+name, nil)
		if !isPrerelease {
			send("DELETE", "/users/u3?collection="+name, nil)
		}
	}
	send("POST", "/signals?ack=local", jsonObject{"collection": "plain", "item": "i1", "signal": "view"})
	delivered(c, c.Members...)
	signalOnce(c)
	if isPrerelease {
		return
	}

	var feed api.Feed
	c.Until("the named feed", func() error { return c.Get(m, "/feeds/mine", &feed) })
	send("POST", "/feeds/mine/checkpoint", api.Checkpoint{After: feed.Newest, Note: "consumed"})
	send("POST", "/api/v1/events", jsonObject{"cluster": "pg-1", "kind": "failover", "health": "degraded", "text": "standby missing"})
}

// signalOnce sends a signal with an idempotency key that is always the same.
func signalOnce(c *Cluster) {
	c.t.Helper()
	c.Until("the signal with an idempotency key", func() error {
		req, err := http.NewRequest(http.MethodPost, c.Members[0].HTTP+"/signals", strings.NewReader(`{"collection":"plain","item":"i0","signal":"view"}`))
		if err != nil {
			return err
		}
		req.Header.Set("Idempotency-Key", "once")
		resp, err := c.http.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		if resp.StatusCode != http.StatusNoContent {
			return errors.New(resp.Status)
		}
		return nil
	})
}

// readEveryKind returns the responses of m about the data of storeEveryKind by their request, without the fields that change with
// time. It fails if a read is refused, or if a result that cannot be empty is.
func readEveryKind(c *Cluster, m api.DevMember) (map[string]string, error) {
	seen := map[string]string{}
	// read decodes a response into the fields that are compared. The encoded fields must contain the text evidence.
	read := func(path string, fields any, evidence string) error {
		if err := c.Get(m, path, fields); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		text, err := json.Marshal(fields)
		seen[path] = string(text)
		if err == nil && !strings.Contains(seen[path], evidence) {
			err = fmt.Errorf("%s returns %s, without %s", path, text, evidence)
		}
		return err
	}
	type item struct {
		Version uint64
		Attrs   jsonObject
		Signals map[string]struct{ Count, Weight float64 }
	}
	type list struct {
		Results []struct{ ID string }
		Order   string
		Facets  any
	}
	var errs []error
	for name := range releaseCollections {
		in := "collection=" + name + "&consistency=linearizable"
		for i := range releaseItems - 1 {
			errs = append(errs, read(fmt.Sprintf("/items/i%d?%s", i, in), &item{}, "title"))
		}
		if p, ok := errors.AsType[*api.Problem](c.Get(m, "/items/i59?"+in, nil)); !ok || p.Status != http.StatusNotFound {
			errs = append(errs, fmt.Errorf("the deleted item of %s: %v", name, p))
		}
		for _, query := range []string{
			"/feed?limit=100", "/feed?limit=100&user=u1", "/feed?user=u2&explain=true", "/feed?limit=100&user=u3", "/feed?like=i4",
			"/feed?filter=genre:g1", "/feed?diversity=genre:1", "/search?q=quartz&facets=genre&explain=true", "/search?q=lantren",
			"/search?filter=genre:g2", "/search?vector=1,2,3,1",
		} {
			errs = append(errs, read(query+"&require=complete&"+in, &list{}, `"ID":"i`))
		}
		for _, user := range []string{"u1", "u2"} {
			var whole list
			errs = append(errs, c.Get(m, "/feed?limit=100&require=complete&user="+user+"&"+in, &whole))
			slices.SortFunc(whole.Results, func(a, b struct{ ID string }) int { return strings.Compare(a.ID, b.ID) })
			seen["the items in the feed of "+user+" in "+name] = fmt.Sprint(whole.Results)
		}
	}
	errs = append(errs, read("/feeds/mine", &struct {
		api.FeedSettings
		Checkpoint struct{ Note string }
	}{}, "consumed"))
	errs = append(errs, read("/fleet/clusters/pg-1/events", &struct {
		Events []struct{ Kind, Health, Text string }
	}{}, "standby missing"))
	return seen, errors.Join(errs...)
}

// expectEveryKind fails the test unless every member returns want.
func expectEveryKind(c *Cluster, want map[string]string) {
	c.t.Helper()
	for _, m := range c.Members {
		var got map[string]string
		c.Until("the data at "+m.Name, func() (err error) {
			got, err = readEveryKind(c, m)
			return err
		})
		for _, path := range slices.Sorted(maps.Keys(want)) {
			if got[path] != want[path] {
				c.t.Fatalf("%s at %s = %s, was %s", path, m.Name, got[path], want[path])
			}
		}
	}
}

// runCtl runs a command of tidalctl against the cluster until it succeeds.
func runCtl(c *Cluster, tidalctl string, args ...string) {
	c.t.Helper()
	env := []string{"HOME=" + c.t.TempDir(), "TIDALCTL_ENDPOINTS=" + c.Members[0].HTTP}
	c.Until("tidalctl "+strings.Join(args, " "), func() error {
		cmd := exec.Command(tidalctl, args...)
		cmd.Env = env
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
}
