package doctor_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/doctor"
)

func TestSentence(t *testing.T) {
	n := func(v int64) *int64 { return &v }
	good, bad := new(true), new(false)
	for want, f := range map[string]doctor.Finding{
		"Whether requests succeed is unknown: no member reports it.": {Check: "requests_fail", Detail: "no member reports it"},
		"a cannot be reached: refused.":                              {Check: "unreachable", OK: bad, Measured: n(1), Members: []string{"a"}, Detail: "refused"},
		"a and b are 2,000 log entries behind.":                      {Check: "behind", OK: bad, Measured: n(2000), Members: []string{"a", "b"}},
		"3 members have full disks.":                                 {Check: "disk_full", OK: bad, Measured: n(3), Members: []string{"a", "b", "c"}},
		"{value} is in quarantine.":                                  {Check: "quarantined", OK: bad, Measured: n(1), Members: []string{"{value}"}},
		"1 change feed has expired.":                                 {Check: "feed_expired", OK: bad, Measured: n(1)},
		"The fullest disk has 46% free.":                             {Check: "disk_low", OK: good, Measured: n(46), Unit: doctor.Percent},
		"No member uses TLS.":                                        {Check: "certificate_expires", OK: good, Detail: "no member uses TLS"},
		"No backup was found: denied.":                               {Check: "backup_age", OK: bad, Detail: "denied"},
	} {
		if got := f.Sentence(); got != want {
			t.Errorf("%s reads %q, want %q", f.Check, got, want)
		}
	}
}

// A new check of doctor needs a wording.
func TestClaim_EveryCheckReadsAsASentence(t *testing.T) {
	sentence := regexp.MustCompile(`^[A-Z0-9][^{}|?_]+ [^{}|?_]+\.$`)
	for _, c := range doctor.Symptoms() {
		for _, ok := range []*bool{nil, new(true), new(false)} {
			f := doctor.Finding{Check: c.Name, OK: ok, Unit: c.Unit, Measured: new(int64(2))}
			if got := f.Claim(); !sentence.MatchString(got) || strings.Contains(got, "he check ") {
				t.Errorf("%s reads %q", c.Name, got)
			}
		}
	}
}
