package doctor_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

func TestSymptoms_AreExplained(t *testing.T) {
	t.Parallel()
	all := api.Explanations()
	for _, s := range doctor.Symptoms() {
		i := slices.IndexFunc(all, func(x api.Explanation) bool { return x.Code == s.Name })
		if i < 0 || s.Title == "" || s.Means == "" || !strings.HasPrefix(all[i].Means, s.Means) {
			t.Errorf("%s lacks a title or a meaning, or explain has another one", s.Name)
		} else if slices.Contains(all[i].Try, "tidalctl explain "+s.Name) {
			t.Errorf("the explanation of %s refers to itself; give it Steps", s.Name)
		}
	}
}

func TestExamine_ClaimsNothingOfSilentMembers(t *testing.T) {
	t.Parallel()
	s := sound()
	s.Leader = nil
	s.Quorum = api.Quorum{Voters: 3, Up: 1, Needed: 2}
	s.Regions = append(s.Regions[:1], api.Region{Name: "former", Role: api.RoleRemoved})
	for _, name := range []string{"b", "c"} {
		s.Regions = append(s.Regions, api.Region{Name: name, Role: api.RoleVoter})
		s.Health.Reasons = append(s.Health.Reasons, api.Reason{Code: api.ReasonUnreachable, Member: name})
	}

	// The cluster has no shards, non-voters or feeds, and its backups are not on the members. Each member has the record of those.
	independent := []string{"shard_", "non_voter_", "feed_", "backup_", "backups_", "recovery_point"}
	for _, f := range doctor.Examine(s) {
		mayPass := slices.ContainsFunc(independent, func(prefix string) bool { return strings.HasPrefix(f.Check, prefix) })
		if passes := f.OK != nil && *f.OK; passes != mayPass {
			t.Errorf("%s: %s", f.Check, f.Sentence())
		}
	}
	if got, want := doctor.Named("not_ready").Check(s).Sentence(), "Whether all voters are ready is unknown: not reported by b, c."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	s.Health.Reasons = append(s.Health.Reasons, api.Reason{Code: api.ReasonPartitioned, Member: "a"})
	if got, want := doctor.Named("unreachable").Check(s).Claim(), "b and c cannot be reached."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	s.Regions[0].Disk.FreeBytes = 1
	if f := doctor.Named("disk_low").Check(s); !f.Fails() {
		t.Errorf("silent members hide the disk of the one that responds: %s", f.Sentence())
	}
}

func TestClockSkew_HasTheLimitOfTheMembers(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		configured, skew, limit int64
		reported, bad           bool
	}{
		"a wider limit":                       {configured: 5000, skew: 2000, limit: 5000},
		"a narrower limit":                    {configured: 100, skew: 200, limit: 100, reported: true, bad: true},
		"within the error of the measurement": {configured: 100, skew: 120, limit: 100},
		"an earlier version":                  {skew: 501, limit: 500, bad: true},
	} {
		s := sound()
		s.ClockLimitMS = tc.configured
		s.Regions[1].ClockSkewMS = &tc.skew
		if tc.reported {
			s.Health.Reasons = []api.Reason{{Code: api.ReasonClockSkew, Member: "b"}}
		}
		if f := doctor.Named("clock_skew").Check(s); f.OK == nil || f.Bad() != tc.bad || f.Limit != tc.limit {
			t.Errorf("%s: %s The limit is %d.", name, f.Sentence(), f.Limit)
		}
	}
}
