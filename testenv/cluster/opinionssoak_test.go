//go:build soak

package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/testenv/compat"
)

// The releases 0.3.0 and 0.4.0 treat the repeated signals of tokens differently from later versions and from each other. Members must
// have equal states at each step of an upgrade, and afterwards the last opinion holds.
func TestSoak_UpgradeWithRepeatedSignals(t *testing.T) {
	for _, release := range []string{compat.Release030, compat.Release040} {
		t.Run(release, func(t *testing.T) { upgradeWithRepeatedSignals(t, release) })
	}
}

func upgradeWithRepeatedSignals(t *testing.T, release string) {
	exe := filepath.Join(t.TempDir(), "tidald")
	install(t, exe, compat.Program(t, release, "tidald"))
	c := scoped{Start(t, exe, Options{Env: []string{auth.EnvKey + "=" + operatorKey}, Args: patient()})}
	c.http.Transport = withOperatorKey{}
	c.declareOpinions()

	install(t, exe, Binary(t))
	var likes uint64
	for _, m := range slices.Backward(c.Members) { // The last member takes the signals.
		c.opine("ann", "like", "dislike", "like")
		if release == compat.Release030 { // It counts every signal.
			likes += 2
			c.expectOpinion("ann", "interest", likes)
		} else {
			likes = 1
			c.expectOpinion("ann", "dislike", likes)
		}
		c.must("DELETE", "/users/bob?collection=*", nil)
		expectEqualStates(c.Cluster)

		c.Signal(m.Name, syscall.SIGTERM)
		c.Until(m.Name+" to run this version", func() error {
			if versionOf(c.Cluster, m) == release {
				return fmt.Errorf("it runs version %s", release)
			}
			return nil
		})
		healthy(c.Cluster)
	}

	c.Until("the capability once", func() error {
		var local api.LocalStatus
		if err := c.Get(c.Members[len(c.Members)-1], "/cluster/status/local", &local); err != nil {
			return err
		}
		if local.Upgrade == nil || !slices.Contains(local.Upgrade.Active, "once") {
			return fmt.Errorf("the upgrade is at %+v", local.Upgrade)
		}
		return nil
	})
	c.opine("ann", "like", "dislike", "like")
	c.expectOpinion("ann", "interest", likes+1)
	expectEqualStates(c.Cluster)
}
