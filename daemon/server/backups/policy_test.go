package backups

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	bucket    = "s3://backups/orders"
	directory = "/backups/orders"
)

var (
	noon    = time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	someKey = []string{"age1some"}
)

// cluster applies changes the way that a leader does.
type cluster struct {
	t   *testing.T
	id  string
	all api.BackupPolicies
}

func newCluster(t *testing.T) *cluster { return &cluster{t: t, id: "prod"} }

func (c *cluster) policy(store string) api.BackupPolicy {
	p, _ := c.all.Find(store)
	return p
}

func (c *cluster) try(change api.BackupPolicyChange) error {
	if err := check(change); err != nil {
		return err
	}

	before := api.BackupPolicies{Revision: c.all.Revision, Stores: slices.Clone(c.all.Stores)}
	after, err := apply(before, change, occasion{cluster: c.id, now: noon, directoryID: fmt.Sprint("id", c.all.Revision)})
	if err == nil {
		c.all = after
	}
	return err
}

func (c *cluster) set(p api.BackupPolicy) api.BackupPolicy {
	c.t.Helper()
	if p.SetBy == api.SetByOperator {
		p.Version = c.policy(p.Store).Version
	}
	if err := c.try(api.BackupPolicyChange{BackupPolicy: p}); err != nil {
		c.t.Fatal(err)
	}
	return c.policy(p.Store)
}

func enabled(store string) api.BackupPolicy {
	return api.BackupPolicy{Store: store, Enabled: true, Follow: true, Keep: 14, SetBy: api.SetByOperator}
}

func declared(store string, keep int) api.BackupPolicy {
	return api.BackupPolicy{Store: store, Enabled: true, Follow: true, Keep: keep, SetBy: api.SetByAgent, Declarer: "chart"}
}

func saved(store string, recipients []string) api.BackupPolicy {
	return api.BackupPolicy{Store: store, Recipients: recipients, SetBy: api.SetBySave}
}

func TestPolicy_KeepsRecipientsUntilTheyAreRemovedByName(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.set(saved(bucket, someKey))

	disabled := enabled(bucket)
	disabled.Enabled = false
	for _, p := range []api.BackupPolicy{saved(bucket, nil), declared(bucket, 3), enabled(bucket), disabled, enabled(bucket)} {
		if got := c.set(p); !slices.Equal(got.Recipients, someKey) {
			t.Fatalf("after %+v, the recipients are %v", p, got.Recipients)
		}
	}

	// A backup key cannot change them while the policy is enabled.
	if got := c.set(saved(bucket, []string{"age1other"})); !slices.Equal(got.Recipients, someKey) {
		t.Errorf("a save has changed the recipients to %v", got.Recipients)
	}
	if err := c.try(api.BackupPolicyChange{BackupPolicy: saved(bucket, nil), NoEncryption: true}); err != nil || len(c.policy(bucket).Recipients) == 0 {
		t.Errorf("a save has removed the recipients; error: %v", err)
	}

	plain := api.BackupPolicyChange{BackupPolicy: enabled(bucket), NoEncryption: true}
	plain.Version = c.policy(bucket).Version
	if err := c.try(plain); err != nil || len(c.policy(bucket).Recipients) > 0 {
		t.Errorf("the operator could not remove the recipients; error: %v", err)
	}
}

func TestPolicy_LearningRecipientsCallsForNoBackup(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	before := c.set(enabled(bucket))
	after := c.set(saved(bucket, someKey))
	if after.Version != before.Version || !after.Enabled || len(after.Recipients) != 1 {
		t.Errorf("%+v became %+v", before, after)
	}
}

func TestPolicy_FollowsAnAgentsFlagsUntilAnOperatorSetsIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first := c.set(declared(bucket, 3))
	if again := c.set(declared(bucket, 3)); again.Version != first.Version {
		t.Error("an agent's restart has changed the policy")
	}
	if changed := c.set(declared(bucket, 5)); changed.Keep != 5 {
		t.Error("the policy does not follow the flags")
	}

	if c.set(declared(bucket+"-2", 5)); c.policy(bucket).Enabled {
		t.Error("the former store is still enabled")
	}

	off := c.policy(bucket + "-2")
	off.Enabled = false
	off.SetBy = api.SetByOperator
	c.set(off)
	if c.set(declared(bucket+"-2", 7)).Enabled {
		t.Error("an agent has enabled a store that an operator had disabled")
	}
}

func TestPolicy_StaysPausedInARestoredCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.set(declared(bucket, 3))
	c.id = "staging"

	takeover := declared(bucket, 4)
	takeover.TakesOver = true
	if p := c.set(takeover); p.ClusterID != "prod" || p.TakesOver {
		t.Errorf("an agent's flags have resumed the policy: %+v", p)
	}
	if p := c.set(enabled(bucket)); p.ClusterID != "staging" {
		t.Errorf("the operator could not resume the policy: %+v", p)
	}
}

func TestPolicy_RemembersWhichChangeChoseTheRetention(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	want := func(step string, p api.BackupPolicy, version uint64) {
		t.Helper()
		if p.RetentionVersion != version || p.RetentionSetAt.IsZero() != (version == 0) {
			t.Errorf("%s: the retention is from version %d at %s, want version %d", step, p.RetentionVersion, p.RetentionSetAt, version)
		}
	}

	policy := enabled(bucket)
	want("the default", c.set(policy), 0)
	policy.Keep = 365
	want("a change", c.set(policy), 2)
	policy.Enabled = false
	want("disabling", c.set(policy), 2)
	policy.Enabled = true
	want("resuming", c.set(policy), 2)

	if err := c.try(api.BackupPolicyChange{BackupPolicy: c.policy(bucket), SetsRetention: true}); err != nil {
		t.Fatal(err)
	}
	want("a confirmation", c.policy(bucket), 5)
	want("an agent's flags", c.set(declared(directory, 14)), 6)
	want("the same flags again", c.set(declared(directory, 14)), 6)
}

func TestPolicy_AnAgentCanOnlyLengthenTheRetention(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	policy := enabled(bucket)
	policy.Keep = 10
	version := c.set(policy).Version

	for _, step := range []struct {
		keep, want int
		restarts   bool
	}{{keep: 2, want: 10}, {keep: 30, want: 30, restarts: true}} {
		found := api.BackupPolicy{Store: bucket, SetBy: api.SetBySave, Keep: step.keep}
		if err := c.try(api.BackupPolicyChange{BackupPolicy: found, SetsRetention: true}); err != nil {
			t.Fatal(err)
		}

		got := c.policy(bucket)
		if got.Keep != step.want || (got.Version != version) != step.restarts || got.SetBy != api.SetByOperator {
			t.Errorf("after a retention of %d, the policy is %+v, want %+v", step.keep, got, step)
		}
	}
}

func TestPolicy_CanBePutBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	before := c.set(declared(bucket, 3))
	c.id = "staging"
	before.Version = c.set(enabled(bucket)).Version

	if p := c.set(before); p.SetBy != api.SetByAgent || p.ClusterID != "prod" || p.Keep != 3 {
		t.Errorf("got %+v, want the paused policy from the agent's flags", p)
	}
}

func TestPolicy_RefusesAChangeToAnOldVersion(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.set(enabled(bucket))
	if err := c.try(api.BackupPolicyChange{BackupPolicy: enabled(bucket)}); api.ProblemOf(err).Code != api.CodePreconditionFailed {
		t.Errorf("got %v", err)
	}
}

func TestPolicy_GivesADirectoryOnAnotherHostAnotherID(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	p := enabled(directory)
	p.Host = "db1"
	first := c.set(p)
	p.Keep++
	same := c.set(p)
	p.Host = "db2"
	moved := c.set(p)

	if first.DirectoryID == "" || same.DirectoryID != first.DirectoryID || moved.DirectoryID == first.DirectoryID {
		t.Errorf("the ids are %q, %q and %q", first.DirectoryID, same.DirectoryID, moved.DirectoryID)
	}
}

func TestPolicy_IsBounded(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for i := range api.MaxFollowedStores {
		c.set(enabled(fmt.Sprint(bucket, i)))
	}
	if err := c.try(api.BackupPolicyChange{BackupPolicy: enabled(directory)}); err == nil {
		t.Error("there is no limit on enabled stores")
	}

	// A job that saves to a new directory every day pushes out only its own earlier ones.
	for day := range 200 {
		c.set(saved(fmt.Sprint(directory, day), someKey))
	}
	stores := c.all.With(api.BackupRecord{}, c.id)
	if len(c.all.Stores) != api.MaxBackupPolicies || len(stores) != api.MaxFollowedStores || c.policy(directory+"199").Store == "" {
		t.Errorf("there are %d policies, of which %d are enabled", len(c.all.Stores), len(stores))
	}
}

func TestCheck_NamesTheField(t *testing.T) {
	t.Parallel()
	for field, spoil := range map[string]func(*api.BackupPolicy){
		"store":          func(p *api.BackupPolicy) { p.Store = "relative/path" },
		"set_by":         func(p *api.BackupPolicy) { p.SetBy = "" },
		"every_ms":       func(p *api.BackupPolicy) { p.Follow = false },
		"at_ms":          func(p *api.BackupPolicy) { p.AtMS = -1 },
		"keep":           func(p *api.BackupPolicy) { p.Keep = -1 },
		"keep_within_ms": func(p *api.BackupPolicy) { p.KeepWithinMS = 1 << 62 },
		"host":           func(p *api.BackupPolicy) { p.Host = "db1\n" },
		"recipients":     func(p *api.BackupPolicy) { p.Recipients = []string{"AGE-SECRET-KEY-1"} },
	} {
		p := enabled(bucket)
		spoil(&p)
		err := check(api.BackupPolicyChange{BackupPolicy: p})
		if err == nil || !strings.Contains(err.Error(), field) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v", field, err)
		}
	}
}
