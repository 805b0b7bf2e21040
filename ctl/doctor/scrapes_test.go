package doctor_test

import (
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
)

func TestNotScraped_WarnsOfAMissingTarget(t *testing.T) {
	t.Parallel()
	ms := func(d time.Duration) *int64 { return new(d.Milliseconds()) }
	for name, tc := range map[string]struct {
		others, own, uptime *int64
		warns               bool
	}{
		"no Prometheus":        {uptime: ms(time.Hour)},
		"all scraped":          {others: ms(time.Second), own: ms(time.Second), uptime: ms(time.Hour)},
		"just started":         {others: ms(time.Second), uptime: ms(time.Minute)},
		"never scraped":        {others: ms(time.Second), uptime: ms(time.Hour), warns: true},
		"no longer scraped":    {others: ms(time.Second), own: ms(6 * time.Minute), uptime: ms(time.Hour), warns: true},
		"no member is scraped": {others: ms(time.Hour), own: ms(time.Hour), uptime: ms(time.Hour)},
	} {
		s := sound()
		for _, r := range s.Regions {
			r.Upkeep.ScrapeAgeMS = tc.others
		}
		s.Regions[1].Upkeep.ScrapeAgeMS = tc.own
		s.Regions[1].UptimeMS = tc.uptime
		if f := doctor.Named("not_scraped").Check(s); f.OK == nil || f.Bad() != tc.warns || f.Fails() {
			t.Errorf("%s: %s (%s)", name, f.Sentence(), f.Severity)
		}
	}
}
