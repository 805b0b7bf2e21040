//go:build soak

package cluster

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	encryption "filippo.io/age"

	"github.com/tidaldb/tidal/testenv/compat"
)

// oneMemberFixtures contain dev, the directory of a cluster of one member that was killed. From 0.1.0 on they also contain store,
// a full backup. From 0.2.0 on that store has the log after the backup, and encrypted is another full backup.
var oneMemberFixtures = fixtureKind{since: compat.Prerelease, record: recordOneMember}

// The very bytes that a release wrote open whole, also when that release can no longer be built.
func TestSoak_UpgradeOpensStoredDataAndBackups(t *testing.T) {
	oneMemberFixtures.forEachRelease(t, func(t *testing.T, fixture storedFixture) {
		t.Run("data directory", func(t *testing.T) {
			adopt(t, fixture.path("dev", fixture.Member))
			expectWhole(Start(t, Binary(t), Options{Nodes: 1, Dir: fixture.path("dev")}), fixture)
		})

		expectRestored := func(t *testing.T, target string) {
			expectWhole(Start(t, Binary(t), Options{Nodes: 1, Args: []string{"--restore", target}}), fixture)
		}
		if fixture.release == compat.Release010 {
			t.Run("backup", func(t *testing.T) { expectRestored(t, fixture.path("store")) })
		}
		if !compat.AtLeast(fixture.release, compat.Release020) {
			return
		}

		t.Run("backup and log", func(t *testing.T) { expectRestored(t, fixture.path("store")+"@latest") })
		t.Run("encrypted backup", func(t *testing.T) {
			identity := fixture.path("identity.key")
			failOn(t, os.WriteFile(identity, []byte(fixture.Identity+"\n"), 0o600))
			runProgram(t, Ctl(t), "backup", "copy", fixture.path("encrypted"), fixture.path("decrypted"), "--identity", identity)
			expectRestored(t, fixture.path("decrypted"))
		})
	})
}

// adopt lets a member use an unpacked data directory, which it would otherwise refuse as a copy.
func adopt(t *testing.T, dataDir string) {
	t.Helper()
	runProgram(t, Binary(t), "adopt", "--data-dir", dataDir)
}

// startRelease starts a cluster of a release in dir/dev, and stores the data of a fixture in it. Killed members stay down.
func startRelease(t *testing.T, release, dir string, nodes int) *Cluster {
	t.Helper()
	args := []string{"--restart", "off", "--set", "election.election_ticks=150"}
	if compat.AtLeast(release, compat.Release010) {
		args = append(args, "--set", "shards.count=2")
	}

	c := Start(t, compat.Program(t, release, "tidald"), Options{Nodes: nodes, Dir: filepath.Join(dir, "dev"), Args: args})
	if release == compat.Release010 {
		// This release is ready before it has activated its capabilities, and stores no histories until then.
		c.Until("the capabilities", func() error {
			log := runProgram(t, Binary(t), "wal", "dump", c.Members[0].Dir)
			if !strings.Contains(string(log), "feature=") {
				return errors.New("no log entry activates them")
			}
			return nil
		})
	}
	storeFixtureData(c, release)
	return c
}

func recordOneMember(t *testing.T, release, dir string) (storedFixture, []string) {
	c := startRelease(t, release, dir, 1)
	m := c.Members[0]
	fixture := storedFixture{Member: m.Name}
	paths := []string{filepath.Join("dev", m.Name)}

	tidalctl := compat.Program(t, release, "tidalctl")
	store := filepath.Join(dir, "store")
	if compat.AtLeast(release, compat.Release010) {
		runCtl(c, tidalctl, "backup", "save", store)
		paths = append(paths, "store")
	}

	if compat.AtLeast(release, compat.Release020) {
		// These writes are only in the log of the store.
		stop := c.followLogWith(tidalctl, store)
		(&refusals{c: c, release: release}).send()
		for name := range releaseCollections {
			c.sendOnce(m, http.MethodPost, "/items", jsonObject{"collection": name, "id": "i7", "title": "quartz, later"})
		}
		c.coveredUntil(store, time.Now())
		stop()

		identity, err := encryption.GenerateHybridIdentity()
		failOn(t, err)
		runCtl(c, tidalctl, "backup", "save", filepath.Join(dir, "encrypted"), "--recipient", identity.Recipient().String())
		fixture.Identity = identity.String()
		paths = append(paths, "encrypted")
	}

	fixture.Responses = recordResponses(c, m, release, storedReads(release))
	c.Signal(m.Name, syscall.SIGKILL)
	c.Stop()
	return fixture, paths
}

// exportFixtures contain exportFile, an export of all collections.
var exportFixtures = fixtureKind{suffix: "-export", since: compat.Release020, record: recordExport}

const exportFile = "all.ndjson"

func TestSoak_UpgradeOpensStoredExports(t *testing.T) {
	exportFixtures.forEachRelease(t, func(t *testing.T, fixture storedFixture) {
		c := Start(t, Binary(t), Options{Nodes: 1})
		m := c.Members[0]
		runProgram(t, Ctl(t), "--endpoint", m.HTTP, "import", "export", fixture.path(exportFile))

		expectResponses(c, m, withoutVersions(currentResponses(c, m, fixture)), withoutVersions(fixture.Responses))
		expectWritten(c, m, fixture.release)
	})
}

var itemVersion = regexp.MustCompile(`^\{"Version":\d+,`)

// withoutVersions returns responses without the items' versions, which are log indexes and so differ after an import.
func withoutVersions(responses map[string]string) map[string]string {
	stripped := map[string]string{}
	for path, response := range responses {
		stripped[path] = itemVersion.ReplaceAllString(response, "{")
	}
	return stripped
}

func recordExport(t *testing.T, release, dir string) (storedFixture, []string) {
	c := startRelease(t, release, dir, 1)
	runCtl(c, compat.Program(t, release, "tidalctl"), "export", filepath.Join(dir, exportFile))

	reads := collectionReads(release)
	if !compat.AtLeast(release, compat.Release040) {
		// These exports do not say when an item was hidden. expectWritten still checks that it is hidden.
		reads = slices.DeleteFunc(reads, func(read storedRead) bool { return strings.HasPrefix(read.path, "/users/") })
	}
	return storedFixture{Responses: recordResponses(c, c.Members[0], release, reads)}, []string{exportFile}
}
