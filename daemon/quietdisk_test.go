package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

// startThrottled starts three members whose disks can be made to hang.
func startThrottled(t *testing.T) *regions {
	r := &regions{
		t: t, dir: t.TempDir(), names: []string{"a", "b", "c"}, at: map[string]place{}, stops: map[string]func(){},
		running: map[string]*Daemon{}, throttleFiles: map[string]string{},
	}
	for _, name := range r.names {
		r.at[name] = place{ports.Addr(t), ports.Addr(t)}
		r.throttleFiles[name] = filepath.Join(r.dir, name+".throttle")
	}

	r.start(r.names...)
	r.agree()
	return r
}

// hangDisks makes the syncs of the named members hang, or work again.
func (r *regions) hangDisks(hang bool, names ...string) {
	r.t.Helper()
	limits, err := json.Marshal(api.Throttle{SyncsHang: hang, Until: time.Now().Add(time.Hour)})
	mustSucceed(r.t, err)
	for _, name := range names {
		mustSucceed(r.t, os.WriteFile(r.throttleFiles[name], limits, 0o600))
	}
}

// untilProbeMisses probes the voters until name does not store the entry.
func (r *regions) untilProbeMisses(through, name string) {
	r.t.Helper()
	r.until(name+" to miss a probe entry", func() error {
		var probed api.Probed
		r.must(through, "POST", "/cluster/probe", "{}", &probed)
		if !slices.Equal(probed.Unconfirmed, []string{name}) {
			return fmt.Errorf("unconfirmed: %v", probed.Unconfirmed)
		}
		return nil
	})
}

func TestQuietCluster_ChecksDoNotCountOnAHungDisk(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startThrottled(t)
	leader, followers := r.leader()
	hung, sound := followers[0], followers[1]
	isAllowed := func(verb, name string) bool {
		var changed api.MemberChanged
		r.must(leader, "POST", "/cluster/members/"+verb, fmt.Sprintf(`{"name":%q,"dry_run":true}`, name), &changed)
		return changed.OK
	}

	r.hangDisks(true, hung)
	r.untilProbeMisses(sound, hung)
	for _, verb := range []string{"remove", "demote"} {
		if isAllowed(verb, sound) {
			t.Errorf("%s %s is allowed, although the disk of %s hangs", verb, sound, hung)
		}
		if !isAllowed(verb, hung) {
			t.Errorf("%s %s is refused, although that is the repair", verb, hung)
		}
	}

	r.hangDisks(false, hung)
	r.until("the removal to be allowed again", func() error {
		if !isAllowed("remove", sound) {
			return errors.New("it is refused")
		}
		return nil
	})
}

func TestQuietCluster_ChecksProbeTheVoters(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startThrottled(t)
	leader, followers := r.leader()

	for _, request := range []struct{ path, body string }{
		{"/cluster/members/remove", `{"name":%q,"dry_run":true}`},
		{"/cluster/members/replace", `{"name":%q,"dry_run":true}`},
		{"/cluster/promote", `{"region":%q,"dry_run":true}`},
		{"/cluster/reseed", `{"region":%q,"dry_run":true}`}, // It runs on the follower, which asks the leader.
	} {
		before := *r.status(leader).RelayLogLen
		r.must(leader, "POST", request.path, fmt.Sprintf(request.body, followers[0]), nil)
		if after := *r.status(leader).RelayLogLen; after == before {
			t.Errorf("%s was checked without a probe entry", request.path)
		}
	}
}

func TestQuietCluster_ReportsAnOutageWhileAMajorityOfDisksHangs(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := startThrottled(t)
	leader, followers := r.leader()
	untilOutage := func(want bool) {
		r.until(fmt.Sprint("an outage: ", want), func() error {
			seconds := r.sumOfSeries(leader, "tidal_member_outage_seconds")
			if outage := r.status(leader).Outage; (seconds > 0) != want || (outage != nil) != want {
				return fmt.Errorf("the metric is %v, and the status has %+v", seconds, outage)
			}
			return nil
		})
	}

	r.hangDisks(true, followers...)
	untilOutage(true)

	r.hangDisks(false, followers...)
	untilOutage(false)
}
