package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

// withSetups is sound with the reports of a cluster with TLS, after change has been applied to that of the member c.
func withSetups(change func(*api.SetupReport)) doctor.Input {
	in := sound()
	in.Setups = &doctor.Setups{Reports: map[string]api.SetupReport{}, Errors: map[string]string{}}
	end := in.At.AddDate(1, 0, 0)
	for _, r := range in.Regions {
		r.Upkeep.CertificateExpiresAt = &end
		report := api.SetupReport{Restart: &api.RestartCheck{}, Setup: api.Setup{
			Settings: map[string]string{"shards.copies": "2", "state.columns": "1GiB", "state.cache": "1GiB"},
			Chain:    []api.Certificate{{Subject: "CN=" + r.Name, ExpiresAt: end}},
			APIKeys:  []api.APIKey{{Name: "shop", Roles: []string{"read"}, Fingerprint: "1111"}},
		}}
		if r.Name == "c" {
			change(&report)
		}
		report.Restart.Setup = new(report.Setup)
		in.Setups.Reports[r.Name] = report
	}
	return in
}

// notPassing returns the checks that fail or are unknown, one a line.
func notPassing(in doctor.Input) string {
	var lines []string
	for _, f := range doctor.Examine(in) {
		switch {
		case f.OK == nil:
			lines = append(lines, f.Check+" unknown")
		case f.Bad():
			lines = append(lines, f.Check+" "+f.Severity+" "+strings.Join(f.Members, ",")+": "+f.Detail)
		}
	}
	return strings.Join(lines, "\n")
}

func TestExamine_JudgesADifferenceByItsHarm(t *testing.T) {
	t.Parallel()
	set := func(key string) func(*api.SetupReport) {
		return func(r *api.SetupReport) { r.Settings[key] = "1" }
	}
	revoke := func(r *api.SetupReport) { r.APIKeys = nil }
	keep := func(r *api.SetupReport) { r.APIKeys = append(r.APIKeys, api.APIKey{Name: "old", Fingerprint: "2222"}) }
	for _, tc := range []struct {
		change   func(*api.SetupReport)
		nonVoter bool
		want     string
	}{
		{set("state.cache"), false, ""},
		{set("state.columns"), false, "settings_differ warning c: state.columns is 1GiB on a, b and 1 on c"},
		{set("shards.copies"), false, "settings_differ ticket c: shards.copies is 2 on a, b and 1 on c"},
		{set("shards.copies"), true, "settings_differ warning c: shards.copies is 2 on a, b and 1 on c"},
		{revoke, false, "keys_differ ticket c: the API key shop is only on a, b"},
		{revoke, true, "keys_differ warning c: the API key shop is only on a, b"},
		{keep, true, "keys_differ ticket c: the API key old is only on c"},
		{
			func(r *api.SetupReport) { r.APIKeys[0].Fingerprint = "3333" }, false,
			"keys_differ ticket c: the API key shop read 1111 is only on a, b; the API key shop read 3333 is only on c",
		},
		{func(r *api.SetupReport) { r.Restart.Connections = map[string]string{"a": "timeout"} }, false, "connections_fail ticket a: from c to a: timeout"},
		{
			func(r *api.SetupReport) {
				r.ClientAuthorities = []api.Certificate{{Subject: "CN=users", ExpiresAt: sound().At.Add(time.Hour)}}
			}, false,
			"keys_differ ticket c: the client authority CN=users is only on c\ncertificate_expires ticket c: CN=users expires 2026-03-04T06:06:07Z",
		},
	} {
		in := withSetups(tc.change)
		if tc.nonVoter {
			in.Regions[2].Role = api.RoleNonVoter
		}
		if got := notPassing(in); got != tc.want {
			t.Errorf("got\n%s\nwant\n%s", got, tc.want)
		}
	}
}

func TestExamine_SuspectsStaleDNSAfterARestart(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		address  string
		uptime   time.Duration
		suspects bool
	}{
		{"a.peers:9600", 10 * time.Second, true},
		{"a.peers:9600", time.Hour, false},
		{"10.0.0.1:9600", 10 * time.Second, false},
	} {
		in := withSetups(func(r *api.SetupReport) { r.Restart.Connections = map[string]string{"a": "timeout"} })
		in.Regions[0].GRPCAddr = tc.address
		in.Regions[0].UptimeMS = new(tc.uptime.Milliseconds())

		got := notPassing(in)
		if !strings.Contains(got, "connections_fail ticket") || strings.Contains(got, "DNS") != tc.suspects {
			t.Errorf("%s, up for %s: got %q, want it to suspect DNS: %t", tc.address, tc.uptime, got, tc.suspects)
		}
	}
}

func TestExamine_ClaimsNothingOfAMemberWithoutAReport(t *testing.T) {
	t.Parallel()
	in := withSetups(func(*api.SetupReport) {})
	delete(in.Setups.Reports, "c")
	in.Setups.Errors["c"] = "connection refused"
	want := "restart_fails connections_fail keys_differ settings_differ certificate_expires rotation_pending restart_pending "
	if got := notPassing(in); got+"\n" != strings.ReplaceAll(want, " ", " unknown\n") {
		t.Errorf("got\n%s", got)
	}
	for _, f := range doctor.BeforeRollingRestart(in) {
		if f.Bad() || !strings.HasSuffix(f.Detail, "not reported by c; c: connection refused") {
			t.Errorf("%s: %s", f.Check, f.Sentence())
		}
	}
}

func TestExamine_SeesTheClientCertificateOfTheCaller(t *testing.T) {
	t.Parallel()
	in := withSetups(func(*api.SetupReport) {})
	in.Setups.Own = []api.Certificate{{Subject: "CN=ada", ExpiresAt: in.At.Add(time.Hour)}}
	want := "certificate_expires ticket : CN=ada expires 2026-03-04T06:06:07Z, in this command's client certificate"
	if got := notPassing(in); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIgnoredShardCount_ComparesTheSettingWithTheShards(t *testing.T) {
	t.Parallel()
	in := withSetups(func(r *api.SetupReport) { r.Settings["shards.count"] = "16" })
	for shards, want := range map[int]string{0: "", 16: "", 8: "shards.count is 16 on c, but the cluster keeps the 8 shards"} {
		in.Shards = make([]api.Shard, shards)
		if got := in.IgnoredShardCount(); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("with %d shards: %q, want %q", shards, got, want)
		}
	}
}
