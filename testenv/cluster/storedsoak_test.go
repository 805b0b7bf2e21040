//go:build soak

package cluster

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	encryption "filippo.io/age"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/testenv/compat"
)

var recordStored = flag.String("record", "", "run the release with this `commit`, and keep its data and backups as a fixture")

// storedFixture describes the files of a fixture, which are beside it in the archive: dev, the directory of a cluster of one member
// that was killed; store, a full backup and the log after it; and encrypted, another full backup.
type storedFixture struct {
	Member string
	// Inode is that of the file "member" when it was written. A member refuses a copy of its directory.
	Inode    uint64
	Identity string // that decrypts the encrypted store, and protects nothing else
	// Responses are those of readStored from the release.
	Responses map[string]string
}

func storedArchive(commit string) string { return "../compat/testdata/" + commit + ".tar.gz" }

// The very bytes that a release wrote open whole, also when that release can no longer be built.
func TestSoak_UpgradeOpensStoredDataAndBackups(t *testing.T) {
	if *recordStored != "" {
		writeStoredFixture(t, *recordStored)
	}

	releases := []string{
		compat.Release020, compat.Release030, compat.Release040, compat.Release050, compat.Release060, compat.Release070, compat.Release080,
	}
	for _, release := range releases {
		dir := t.TempDir()
		runTar(t, "-xzf", storedArchive(release), "-C", dir)
		var fixture storedFixture
		text, err := os.ReadFile(filepath.Join(dir, "fixture.json"))
		if err == nil {
			err = json.Unmarshal(text, &fixture)
		}
		if err != nil {
			t.Fatal(err)
		}
		opens := func(t *testing.T, o Options) {
			o.Nodes = 1
			c := Start(t, Binary(t), o)
			got := readStored(c)
			for _, path := range slices.Sorted(maps.Keys(fixture.Responses)) {
				if got[path] != fixture.Responses[path] {
					t.Errorf("%s = %s, was %s", path, got[path], fixture.Responses[path])
				}
			}
			awaitUpgrade(c, "finalized")
			expectEqualStates(c)
		}
		t.Run(release+" data directory", func(t *testing.T) {
			adopt(t, filepath.Join(dir, "dev", fixture.Member), fixture)
			opens(t, Options{Dir: filepath.Join(dir, "dev")})
		})
		t.Run(release+" backup and log", func(t *testing.T) {
			opens(t, Options{Args: []string{"--restore", filepath.Join(dir, "store") + "@latest"}})
		})
		t.Run(release+" encrypted backup", func(t *testing.T) {
			identity, plain := filepath.Join(dir, "identity.key"), filepath.Join(dir, "decrypted")
			if err := os.WriteFile(identity, []byte(fixture.Identity+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			decrypt := exec.Command(Ctl(t), "backup", "copy", filepath.Join(dir, "encrypted"), plain, "--identity", identity)
			decrypt.Env = []string{"HOME=" + t.TempDir()}
			if out, err := decrypt.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", decrypt, err, out)
			}
			opens(t, Options{Args: []string{"--restore", plain}})
		})
	}
}

// adopt opens an unpacked data directory once as the file that it was, and leaves it without the identity of a file.
func adopt(t *testing.T, path string, fixture storedFixture) {
	dir, err := datadir.Open(datadir.Options{Path: path, Name: fixture.Member, FileID: func(file string) (datadir.FileID, error) {
		if filepath.Base(file) == "member" {
			return datadir.FileID{Inode: fixture.Inode}, nil
		}
		return datadir.FileID{}, nil
	}})
	if err == nil {
		err = dir.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func runTar(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command("tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("tar %q: %v\n%s", args, err, out)
	}
}

// readStored returns what the cluster has stored by the request that shows it. It leaves out what changes with time or with the
// ranking, because a fixture is read for years.
func readStored(c *Cluster) (seen map[string]string) {
	c.t.Helper()
	c.Until("the stored data", func() error {
		seen = map[string]string{}
		read := func(path string, fields any) error {
			if err := c.Get(c.Members[0], path, fields); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			if list, ok := fields.(*idList); ok {
				slices.SortFunc(list.Results, func(a, b struct{ ID string }) int { return strings.Compare(a.ID, b.ID) })
			}
			text, err := json.Marshal(fields)
			seen[path] = string(text)
			return err
		}
		requests := map[string]any{
			"/feeds/mine": &struct {
				api.FeedSettings
				Checkpoint struct{ Note string }
			}{},
			"/api/v1/events": &struct {
				Events []struct{ Cluster, Kind, Text string }
			}{},
			"/sources/lines?collection=typed": &api.Source{},
		}
		for name := range releaseCollections {
			in := "collection=" + name + "&consistency=linearizable"
			for i := range releaseItems - 1 {
				requests[fmt.Sprintf("/items/i%d?%s", i, in)] = &struct {
					Version uint64
					Attrs   jsonObject
					Signals map[string]struct{ Count, Weight float64 }
				}{}
			}
			requests["/users/u1?"+in] = &struct{ Hidden any }{}
			for _, query := range []string{"/feed?limit=100", "/search?q=quartz&limit=100", "/search?filter=genre:g2&limit=100", "/search?vector=1,2,3,1&limit=1"} {
				requests[query+"&require=complete&"+in] = &idList{}
			}
		}
		for path, fields := range requests {
			if err := read(path, fields); err != nil {
				return err
			}
		}
		return nil
	})
	return seen
}

type idList struct{ Results []struct{ ID string } }

func writeStoredFixture(t *testing.T, commit string) {
	dir, tidalctl := t.TempDir(), compat.Program(t, commit, "tidalctl")
	c := Start(t, compat.Program(t, commit, "tidald"), Options{Nodes: 1, Dir: filepath.Join(dir, "dev"), Args: []string{"--restart", "off", "--set", "shards.count=2"}})
	storeEveryKind(c)
	store := filepath.Join(dir, "store")
	runCtl(c, tidalctl, "backup", "save", store)

	// These writes are only in the log of the store.
	stop := c.followLogWith(tidalctl, store)
	(&refusals{c: c, release: commit}).send()
	for name := range releaseCollections {
		c.Until("a later item", func() error {
			_, err := c.Do(http.MethodPost, c.Members[0], "/items", jsonObject{"collection": name, "id": "i7", "title": "quartz, later"}, nil)
			return err
		})
	}
	c.coveredUntil(store, time.Now())
	stop()

	identity, err := encryption.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	runCtl(c, tidalctl, "backup", "save", filepath.Join(dir, "encrypted"), "--recipient", identity.Recipient().String())
	m := c.Members[0]
	fixture := storedFixture{Member: m.Name, Identity: identity.String(), Responses: readStored(c)}
	c.Signal(m.Name, syscall.SIGKILL)
	c.Stop()
	var stat syscall.Stat_t
	if err := syscall.Stat(filepath.Join(m.Dir, "member"), &stat); err != nil {
		t.Fatal(err)
	}
	fixture.Inode = stat.Ino
	text, err := json.MarshalIndent(fixture, "", " ")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "fixture.json"), text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	runTar(t, "-czf", storedArchive(commit), "--owner=0", "--group=0", "-C", dir, "fixture.json", "store", "encrypted", filepath.Join("dev", m.Name))
}
