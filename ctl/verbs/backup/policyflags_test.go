package backup

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/daemon/api"
)

func withFlags(t *testing.T, current api.BackupPolicy, line string) (api.BackupPolicy, error) {
	t.Helper()
	var flags policyFlags
	cmd := &cobra.Command{}
	flags.addTo(cmd)
	if err := cmd.ParseFlags(strings.Fields(line)); err != nil {
		t.Fatal(err)
	}
	return flags.applyTo(current)
}

func TestPolicyFlags_KeepTheSettingsThatTheyDoNotName(t *testing.T) {
	t.Parallel()
	var policy api.BackupPolicy
	for _, step := range []struct{ line, want string }{
		{"--keep-within 30d", "the log continuously and a full backup every 24h from 02:00 UTC; keeps the last 30d; not encrypted"},
		{"--every 7d --at sun,23:30", "the log continuously and a full backup every 7d from Sun,23:30 UTC; keeps the last 30d; not encrypted"},
		{"--follow=false --keep 3", "a full backup every 7d from Sun,23:30 UTC; keeps 3 backups and the last 30d; not encrypted"},
		{"", "a full backup every 7d from Sun,23:30 UTC; keeps 3 backups and the last 30d; not encrypted"},
		{"--keep 0 --keep-within 0", "a full backup every 7d from Sun,23:30 UTC; keeps everything; not encrypted"},
	} {
		var err error
		policy, err = withFlags(t, policy, step.line)
		if got := describePolicy(policy); err != nil || got != step.want {
			t.Fatalf("after %q: got %q and %v, want %q", step.line, got, err, step.want)
		}
	}
}

func TestPolicyFlags_RefuseBadValues(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"--every 5", "--at 25:00", "--at Sunny,02:00", "--at ,02:00", "--keep -1", "--keep-within soon", "--every 0 --follow=false"} {
		if _, err := withFlags(t, api.BackupPolicy{}, line); err == nil || !strings.Contains(err.Error(), strings.Fields(line)[0]) {
			t.Errorf("%s: got %v", line, err)
		}
	}
}

func TestHostAdvice_RepeatsTheEncryptionAndTheFlags(t *testing.T) {
	t.Parallel()
	flags := policyFlags{keep: 3, given: func(flag string) bool { return flag == "keep" }}
	policy := api.BackupPolicy{Store: "/backups", Recipients: []string{"age1x"}}

	const want = "sudo tidalctl backup enable /backups --keep=3 --recipient=age1x  #"
	if got := hostAdvice(policy, flags.arguments()); !strings.HasPrefix(got[0], want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChooseRecipients(t *testing.T) {
	t.Parallel()
	recorded := []string{"age1recorded"}
	other := []string{"age1other"}
	for name, c := range map[string]struct {
		enabled, noEncryption bool
		named, want           []string
		refused               bool
	}{
		"none are named":                  {want: recorded},
		"none are named for a policy":     {enabled: true, want: recorded},
		"the same are named for a policy": {enabled: true, named: recorded, want: recorded},
		"others are named":                {named: other, want: other},
		"encryption is turned off":        {noEncryption: true},
		"others are named for a policy":   {enabled: true, named: other, refused: true},
		"it is turned off for a policy":   {enabled: true, noEncryption: true, refused: true},
	} {
		got, err := chooseRecipients(api.BackupPolicy{Enabled: c.enabled, Recipients: recorded}, c.named, c.noEncryption)
		if !slices.Equal(got, c.want) || (err != nil) != c.refused {
			t.Errorf("%s: got %v and %v", name, got, err)
		}
	}
}
