package doctor_test

import (
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
)

const day = 24 * time.Hour

// onAll is withSetups for a change of every member.
func onAll(change func(*api.SetupReport)) doctor.Input {
	in := withSetups(func(*api.SetupReport) {})
	for name, report := range in.Setups.Reports {
		change(&report)
		report.Restart.Setup = new(report.Setup)
		in.Setups.Reports[name] = report
	}
	return in
}

func TestExamine_FindsAnUnfinishedRotation(t *testing.T) {
	t.Parallel()
	authorities := func(subjects ...string) func(*api.SetupReport) {
		return func(r *api.SetupReport) {
			for _, subject := range subjects {
				r.Authorities = append(r.Authorities, api.Certificate{Subject: subject, Fingerprint: subject})
			}
		}
	}
	secondSecret := func(r *api.SetupReport) {
		r.APIKeys = append(r.APIKeys, api.APIKey{Name: "shop+next", Fingerprint: "2222"})
	}

	for _, c := range []struct {
		change func(*api.SetupReport)
		age    time.Duration // as the directory knows it; 0: there is none
		want   string
	}{
		{authorities("CN=Root", "CN=Issuing"), 0, ""},
		{authorities("CN=Root", "CN=Tidal authority X,O=prod"), 0, "rotation_pending warning : authority"},
		{func(r *api.SetupReport) { r.PeerKeys = []string{"1", "2"} }, 0, "rotation_pending warning : peer-key"},
		{secondSecret, 0, "rotation_pending warning : api-key shop"},
		{secondSecret, day, "rotation_pending warning : api-key shop, started on 2026-03-03"},
		{secondSecret, 8 * day, "rotation_pending ticket : api-key shop, started on 2026-02-24"},
	} {
		in := onAll(c.change)
		if c.age > 0 {
			in.Setups.Rotations = []doctor.Rotation{{Name: "api-key shop", Began: in.At.Add(-c.age)}}
		}
		if got := notPassing(in); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// Only the directory knows which of two authorities of one's own is to go.
func TestExamine_FindsTheLastStepOfOwnAuthorities(t *testing.T) {
	t.Parallel()
	both := []api.Certificate{{Subject: "CN=new", Fingerprint: "2"}, {Subject: "CN=old", Fingerprint: "1"}}
	for count, want := range map[int]string{1: "", 2: "rotation_pending warning : authority, started on 2026-03-04"} {
		in := onAll(func(r *api.SetupReport) { r.Authorities = both[:count] })
		in.Setups.Rotations = []doctor.Rotation{{Name: "authority", Began: in.At, Last: true, Trusted: []string{"2"}}}
		if got := notPassing(in); got != want {
			t.Errorf("with %d authorities: got %q, want %q", count, got, want)
		}
	}
}

func TestExamine_WarnsOfAnExpiryByTheLifetime(t *testing.T) {
	t.Parallel()
	now := sound().At
	certificate := func(subject string, age, left time.Duration) api.Certificate {
		return api.Certificate{Subject: subject, ValidFrom: now.Add(-age), ExpiresAt: now.Add(left)}
	}

	for _, c := range []struct {
		chain []api.Certificate
		want  string // the subject that is named
	}{
		{[]api.Certificate{certificate("new", 0, 7*day)}, ""},
		{[]api.Certificate{certificate("at two thirds", 20*day, 10*day)}, ""},
		{[]api.Certificate{certificate("ending", 6*day, day)}, "ending"},
		{[]api.Certificate{certificate("yearly", 352*day, 13*day)}, "yearly"},
		{[]api.Certificate{certificate("new", 0, 7*day), certificate("authority", 3000*day, 10*day)}, "authority"},
		{[]api.Certificate{certificate("cut short", 0, 7*day), certificate("authority", 3000*day, 7*day)}, "authority"},
		{[]api.Certificate{certificate("yearly", 0, 365*day), certificate("new authority", 0, 2*day)}, "new authority"},
		{[]api.Certificate{certificate("cut short", 0, 10*day), certificate("new authority", 0, 10*day)}, "new authority"},
		{[]api.Certificate{certificate("daily", 0, day), certificate("weekly authority", 0, 7*day)}, ""},
	} {
		got := notPassing(onAll(func(r *api.SetupReport) { r.Chain = c.chain }))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%v: got %q, want a finding for %q", c.chain, got, c.want)
		}
	}
}
