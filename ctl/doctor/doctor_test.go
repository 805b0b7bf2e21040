package doctor_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// sound is the status of a cluster with nothing to find.
func sound() doctor.Input {
	now := time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)
	backups := &api.BackupRecord{SavedAt: now.Add(-26 * time.Hour)}
	region := func(name string) api.Region {
		return api.Region{
			Name: name, Role: api.RoleVoter, Reachable: true, Version: new("1.4.2"), ClockSkewMS: new(int64(0)),
			AppliedIndex: new(uint64(9)), LagEvents: new(uint64(0)), Disk: &api.Disk{TotalBytes: 100, FreeBytes: 71},
			Upkeep:   &api.Upkeep{Backups: backups, ReadMemory: &api.ReadMemory{ShortMinutes: 2}, Feeds: &api.FeedSummary{}, DiskBytesPerHour: new(int64(0)), Limits: []api.Limit{{Name: api.LimitItemNumbers, Used: 80, Limit: 100}}},
			IsLeader: name == "a", Progress: &api.MemberProgress{Condition: api.ConditionWell, InTime: true, Serves: true},
		}
	}
	return doctor.Input{Backups: doctor.Backups{Store: "/b", Newest: now.Add(-26 * time.Hour)}, Status: api.Status{
		At: now, Leader: new("a"), Consistent: true, Health: api.Health{Level: api.HealthOK}, Quorum: api.Quorum{Voters: 3, Up: 3, Needed: 2, Spare: 1},
		Regions: []api.Region{region("a"), region("b"), region("c")},
	}}
}

// failing gives member a 95 successful requests in each minute, and member b the given number of failed ones.
func failing(failed ...uint64) func(*doctor.Input) {
	return func(s *doctor.Input) {
		a, b := s.Regions[0].Upkeep, s.Regions[1].Upkeep
		for _, n := range failed {
			a.Minutes, b.Minutes = append(a.Minutes, api.RequestCount{Requests: 95}), append(b.Minutes, api.RequestCount{Requests: n, Failed: n})
		}
	}
}

// nonVoter adds a non-voter that harm has changed, with a reason of the health unless code is empty.
func nonVoter(harm func(*api.Region), code string) func(*doctor.Input) {
	return func(s *doctor.Input) {
		r := sound().Regions[0]
		r.Name, r.Role = "edge", api.RoleNonVoter
		r.IsLeader = false
		harm(&r)
		if s.Regions = append(s.Regions, r); code != "" {
			s.Health.Reasons = []api.Reason{{Code: code, Member: r.Name}}
		}
	}
}

func TestExamine_FindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	reason := func(code string) func(*doctor.Input) {
		return func(s *doctor.Input) { s.Health.Reasons = []api.Reason{{Code: code, Member: "b", Detail: "d"}} }
	}
	for _, tc := range []struct {
		name string
		harm func(*doctor.Input)
		want string // check, severity, measured, command
	}{
		{"nothing", func(*doctor.Input) {}, ""},
		{"no leader", func(s *doctor.Input) { s.Leader = nil }, "no_leader page 0 tidalctl status\nwrites_slow unknown\nunsettled unknown\n"},
		{"a voter is down", func(s *doctor.Input) {
			s.Quorum.Up, s.Quorum.Spare, s.Health.Level = 2, 0, api.HealthDegraded
			s.Regions[1] = api.Region{Name: "b", Role: api.RoleVoter, LagEvents: new(uint64(5000))}
			reason("member_unreachable")(s)
		}, "none_to_spare page 0 tidalctl status\nunreachable ticket 1 tidalctl status\n"},
		{"a single voter", func(s *doctor.Input) { s.Quorum = api.Quorum{Voters: 1, Up: 1, Needed: 1} }, "none_to_spare warning 0 tidalctl status\n"},
		{"another cluster", reason("other_cluster"), "other_cluster page 1 tidalctl explain other_cluster\n"},
		{"one declared voter lacks cluster_id", func(s *doctor.Input) {
			s.ClusterID = "c1"
			s.Regions[0].Identity, s.Regions[1].Identity, s.Regions[2].Identity = &api.Identity{Declared: true}, &api.Identity{Declared: true, Configured: "c1"}, &api.Identity{}
		}, "cluster_id warning 1 tidalctl explain cluster_id\n"},
		{"a non-voter is well", nonVoter(func(*api.Region) {}, ""), ""},
		{"a non-voter is down", nonVoter(func(r *api.Region) { r.Reachable = false }, "member_unreachable"), "non_voter_reads ticket 1 tidalctl status\n"},
		{"a non-voter is cut off", nonVoter(func(r *api.Region) { r.Partitioned = true }, "member_partitioned"),
			"stuck_member unknown\nslow_member unknown\nclock_skew unknown\nnon_voter_reads ticket 1 tidalctl status\n"},
		{"a non-voter is not ready", nonVoter(func(r *api.Region) { r.Ready = new(false) }, "member_not_ready"), "non_voter_reads ticket 1 tidalctl status\n"},
		{"a non-voter is behind", nonVoter(func(r *api.Region) { r.LagEvents = new(uint64(1025)) }, "member_behind"), "non_voter_reads ticket 1 tidalctl status\n"},
		{"a non-voter is seconds behind", nonVoter(func(r *api.Region) {
			r.Progress = &api.MemberProgress{Condition: api.ConditionWell}
		}, "member_behind"), "non_voter_reads ticket 1 tidalctl status\n"},
		{"the full disk of a non-voter is no page", nonVoter(func(r *api.Region) { r.Disk.Full = true }, "disk_full"), "non_voter_reads ticket 1 tidalctl status\n"},
		{"the failed requests of a non-voter are no page", nonVoter(func(r *api.Region) {
			r.Upkeep.Minutes = []api.RequestCount{{Requests: 9, Failed: 9}, {Requests: 9, Failed: 9}, {Requests: 9, Failed: 9}}
		}, ""), "non_voter_reads ticket 1 tidalctl status\n"},
		{"keys without a name", func(s *doctor.Input) { s.Regions[1].UnnamedKeyLines = []int{1, 4} }, "unnamed_keys warning 2 tidalctl explain unnamed_keys\n"},
		{"cut off", reason("member_partitioned"), "unreachable ticket 1 tidalctl status\n"},
		{"quarantined", reason("member_quarantined"), "quarantined ticket 1 tidalctl quarantine show\n"},
		{"no majority for a digest", reason("divergence_unresolved"), "unresolved page 1 tidalctl verify\n"},
		{"disk full", reason("disk_full"), "disk_full page 1 tidalctl status\n"},
		{"shard unavailable", reason("shard_unavailable"), "shard_unavailable page 1 tidalctl shards\n"},
		{"shard short", reason("shard_short"), "shard_short ticket 1 tidalctl shards\n"},
		{"shard differs", reason("shard_differs"), "shard_differs ticket 1 tidalctl verify\n"},
		{"two leaders", reason("leaders_disagree"), "leaders_disagree ticket 1 tidalctl status\n"},
		{"not ready", reason("member_not_ready"), "not_ready ticket 1 tidalctl why b\n"},
		{"a drill", reason("fault_injected"), "faults ticket 1 tidalctl heal --all\n"},
		{"disk at its limit", func(s *doctor.Input) { s.Regions[1].Disk.FreeBytes = 10 }, ""},
		{"disk below its limit", func(s *doctor.Input) { s.Regions[1].Disk.FreeBytes = 9 }, "disk_low ticket 9 tidalctl members show b\n"},
		{"clock at its limit", func(s *doctor.Input) { s.Regions[1].ClockSkewMS = new(int64(-500)) }, ""},
		{"clock behind", func(s *doctor.Input) { s.Regions[1].ClockSkewMS = new(int64(-501)) }, "clock_skew ticket 501 tidalctl explain clock_skew\n"},
		{"lag at its limit", func(s *doctor.Input) { s.Regions[2].LagEvents = new(uint64(1024)) }, ""},
		{"lag", func(s *doctor.Input) { s.Regions[2].LagEvents = new(uint64(1025)) }, "behind ticket 1025 tidalctl why c\n"},
		{"a reseed that runs", func(s *doctor.Input) { s.Regions[2].Reseed = &api.Reseed{Phase: "fetch"} }, ""},
		{"a reseed that waits", func(s *doctor.Input) { s.Regions[2].Reseed = &api.Reseed{Refused: new("manual")} }, "reseed_stopped ticket 1 tidalctl why c\n"},
		{"a reseed that failed", func(s *doctor.Input) { s.Regions[2].Reseed = &api.Reseed{Failure: new("no source")} }, "reseed_stopped ticket 1 tidalctl why c\n"},
		{"a change of the voters", func(s *doctor.Input) { s.Settling = &api.Settling{Missing: []string{"b", "c"}} }, ""},
		{"a change of the voters that waits", func(s *doctor.Input) {
			s.Settling = &api.Settling{Missing: []string{"b", "c"}}
			s.Regions[2].Reachable = false
		}, "unsettled ticket 1 tidalctl events\n"},
		{"a quarantine that waits for an operator", func(s *doctor.Input) {
			reason("member_quarantined")(s)
			s.Regions[1].Quarantine = &api.Quarantine{EndsWith: api.EndsWithManualReseed}
		}, "quarantined ticket 1 tidalctl reseed b\n"},
		{"item numbers near their limit", func(s *doctor.Input) { s.Regions[2].Upkeep.Limits[0].Used = 81 }, "limit_near ticket 81 tidalctl explain limit_near\n"},
		{"many collections", func(s *doctor.Input) {
			s.Regions[0].Upkeep.Limits = []api.Limit{{Name: api.LimitCollections, Used: 1000, Limit: 1024}}
		}, "limit_near warning 97 tidalctl explain limit_near\n"},
		{"many collections do not hide the item numbers", func(s *doctor.Input) {
			s.Regions[0].Upkeep.Limits = []api.Limit{{Name: api.LimitCollections, Used: 1000, Limit: 1024}, {Name: api.LimitItemNumbers, Used: 9, Limit: 10}}
		}, "limit_near ticket 90 tidalctl explain limit_near\n"},
		{"a feed that delays an erasure on all members", func(s *doctor.Input) {
			for _, r := range s.Regions {
				r.Upkeep.OverdueErasures = []api.ErasureHold{{Cause: api.HeldByFeed, Name: "slow"}}
			}
		}, "erasure_overdue ticket 1 tidalctl explain erasure_overdue\n"},
		{"reads lack memory", func(s *doctor.Input) { s.Regions[2].Upkeep.ReadMemory.ShortMinutes = 3 }, "reads_lack_memory ticket 3 tidalctl explain reads_lack_memory\n"},
		{"a refused key file", func(s *doctor.Input) { s.Regions[2].Upkeep.RefusedFiles = []api.RefusedFile{{What: "peer_keys"}} }, "reload_failed ticket 1 tidalctl explain reload_failed\n"},
		{"a certificate at its limit", func(s *doctor.Input) { s.Regions[1].Upkeep.CertificateExpiresAt = new(s.At.AddDate(0, 0, 14)) }, ""},
		{"a certificate that expires", func(s *doctor.Input) { s.Regions[1].Upkeep.CertificateExpiresAt = new(s.At.Add(time.Hour)) }, "certificate_expires ticket 3600000 tidalctl explain certificate_expires\n"},
		{"a certificate that has expired", func(s *doctor.Input) { s.Regions[1].Upkeep.CertificateExpiresAt = new(s.At.Add(-time.Hour)) }, "certificate_expires ticket 0 tidalctl explain certificate_expires\n"},
		{"a disk that fills slowly", func(s *doctor.Input) { *s.Regions[1].Upkeep.DiskBytesPerHour = 2 }, ""},
		{"a disk that empties", func(s *doctor.Input) { *s.Regions[1].Upkeep.DiskBytesPerHour = -50 }, ""},
		{"a disk that reaches its reserve", func(s *doctor.Input) {
			*s.Regions[1].Upkeep.DiskBytesPerHour, s.Regions[1].Disk.ReserveBytes = 2, 51
		}, "disk_fills_in_a_day ticket 36000000 tidalctl members show b\n"},
		{"one member is still scraped", func(s *doctor.Input) {
			s.Regions[0].Upkeep.ScrapeAgeMS, s.Regions[1].Upkeep.ScrapeAgeMS = new(int64(900_000)), new(int64(300_000))
		}, "not_scraped warning 900000 tidalctl explain not_scraped\n"},
		{"scrapes have stopped", func(s *doctor.Input) { s.Regions[0].Upkeep.ScrapeAgeMS = new(int64(300_001)) }, "not_measured page 300001 tidalctl explain not_measured\n"},
		{"scrapes stopped days ago", func(s *doctor.Input) { s.Regions[0].Upkeep.ScrapeAgeMS = new((48 * time.Hour).Milliseconds()) }, ""},
		{"MySQL is not read", func(s *doctor.Input) {
			s.Regions[0].Upkeep.HubSource, s.Regions[1].Upkeep.HubSource = &api.HubSource{OverdueMS: new(int64(60_001))}, &api.HubSource{}
		}, "hub_not_copied ticket 60001 tidalctl fleet status\n"},
		{"requests failed during a drill", failing(0, 0, 0, 900, 900), ""},
		{"requests fail at the limit", failing(5, 5, 5, 5, 5), ""},
		{"requests keep failing", failing(0, 0, 6, 6, 6), "requests_fail page 3 tidalctl requests\n"},
		{"an old backup", func(s *doctor.Input) { s.Backups.Newest = s.Backups.Newest.Add(-time.Millisecond) }, "backup_age ticket 93600001 tidalctl backup save /b\n"},
		{"a store that cannot be read", func(s *doctor.Input) { s.Backups.Err = errors.New("no such bucket") }, "backup_store unknown\nbackup_age ticket -1 tidalctl backup list /b\nrecovery_point unknown\n"},
		{"a follower that keeps up", func(s *doctor.Input) { s.Backups.LogEnd = s.At.Add(-time.Minute) }, ""},
		{"a follower that is behind", func(s *doctor.Input) { s.Backups.LogEnd = s.At.Add(-61 * time.Second) }, "recovery_point ticket 61000 tidalctl backup follow /b\n"},
		{"a store that was read a while ago", func(s *doctor.Input) {
			s.Backups.LogEnd, s.Backups.ReadAgo = s.At.Add(-100*time.Second), 95*time.Second
		}, ""},
		{"a full backup after the follower stopped", func(s *doctor.Input) { s.Backups.LogEnd, s.Backups.Newest = s.At.Add(-time.Hour), s.At }, "recovery_point ticket 3600000 tidalctl backup follow /b\n"},
		{"a follower that stopped days ago", func(s *doctor.Input) { s.Backups.LogEnd = s.At.Add(-100 * time.Hour) }, "recovery_point warning 360000000 tidalctl backup follow /b\n"},
		{"a newer backup of another cluster", func(s *doctor.Input) { s.Backups.Other = "d" }, "backup_store ticket 1 tidalctl backup list /b\n"},
		{"damaged descriptions", func(s *doctor.Input) { s.Backups.Damaged = []string{"a", "b"} }, "backup_store ticket 2 tidalctl backup verify /b\n"},
		{"no backup", func(s *doctor.Input) { s.Backups.Newest = time.Time{} }, "backup_age ticket -1 tidalctl backup save /b\nrecovery_point unknown\n"},
		{"an upgrade that has stopped", func(s *doctor.Input) { s.Regions[2].Version = new("1.4.3") }, "versions_differ ticket 2 tidalctl version\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := sound()
			tc.harm(&s)
			someSilent := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return !r.Reachable })
			got := ""
			for _, f := range doctor.Examine(s) {
				// TestExamine_ClaimsNothingOfSilentMembers covers the checks that lack the report of a member.
				unreported := someSilent && strings.HasPrefix(f.Detail, "not reported by ")
				if f.OK == nil && !unreported {
					got += f.Check + " unknown\n"
				}
				if strings.Contains(f.Command, "{") {
					t.Errorf("%s: %q cannot be pasted", f.Check, f.Command)
				}
				if f.Bad() {
					value := int64(-1)
					if f.Measured != nil {
						value = *f.Measured
					}
					got += fmt.Sprintln(f.Check, f.Severity, value, f.Command)
				}
			}
			if got != tc.want {
				t.Errorf("found\n%swant\n%s", got, tc.want)
			}
		})
	}
}

// What no member reported is unknown, and neither good nor bad.
func TestExamine_KeepsTheUnknownApart(t *testing.T) {
	t.Parallel()
	s := sound()
	s.Backups.Pending = true
	for i := range s.Regions {
		s.Regions[i] = api.Region{Name: s.Regions[i].Name}
	}
	unknown := ""
	for _, f := range doctor.Examine(s) {
		if f.OK == nil && f.Measured == nil {
			unknown += f.Check + " "
		}
	}
	if want := "writes_stopped requests_fail not_measured clock_skew behind writes_slow feed_expired feed_failing feed_expiring feed_behind disk_low disk_fills_in_a_day limit_near reads_lack_memory erasure_overdue reload_failed snapshot_fails certificate_expires hub_not_copied backup_store backup_age recovery_point backups_stopped versions_differ not_scraped "; unknown != want {
		t.Errorf("unknown: %s, want %s", unknown, want)
	}
}

// The finding names every member whose certificate needs a renewal, and those whose certificate is unknown.
func TestExamine_NamesTheMembersOfACertificate(t *testing.T) {
	t.Parallel()
	s := sound()
	s.Regions[0].Upkeep.CertificateExpiresAt = new(s.At.Add(2 * time.Hour))
	s.Regions[1].Upkeep = nil // an earlier version
	s.Regions[2].Upkeep.CertificateExpiresAt = new(s.At.Add(time.Hour))
	all := doctor.Examine(s)
	f := all[slices.IndexFunc(all, doctor.Finding.Bad)]
	if got, want := fmt.Sprint(f.Members, " ", f.Detail), "[c a] expires 2026-03-04T06:06:07Z; not reported by b"; got != want {
		t.Errorf("%s: %s, want %s", f.Check, got, want)
	}
}

// Key files of earlier releases have no names, and scripts that run the doctor on such a cluster must keep passing.
func TestFinding_AWarningDoesNotFail(t *testing.T) {
	t.Parallel()
	s := sound()
	s.Regions[0].UnnamedKeyLines = []int{1}
	for _, f := range doctor.Examine(s) {
		if f.Fails() || f.Bad() != (f.Check == "unnamed_keys") {
			t.Errorf("%s: bad %t, fails %t", f.Check, f.Bad(), f.Fails())
		}
	}
}
