package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/ctl/doctor"
)

// These doctor checks occasionally fail even on a well-run site.
const (
	certificateExpires = "certificate_expires"
	feedBehind         = "feed_behind"
	feedExpiring       = "feed_expiring"
)

// report is the result of `tidalctl doctor`.
type report struct {
	Checks []doctor.Finding `json:"checks"`
}

func (r report) fails(check string) bool {
	return slices.ContainsFunc(r.Checks, func(f doctor.Finding) bool { return f.Check == check && f.Bad() })
}

func (s *site) askDoctor(ctx context.Context) (r report, _ error) {
	out, exit := s.tryCtl(ctx, "doctor", "-o", "json")
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Checks) == 0 {
		return r, errors.Join(errors.New("doctor printed no checks"), exit, err)
	}
	return r, nil
}

// checkVerdict checks that doctor reports a consumer that has been offline for a day, and raises no false
// alarms.
func (s *site) checkVerdict() {
	excused := map[string]bool{
		feedBehind:         s.consumer.away(),
		feedExpiring:       s.consumer.newDisk,
		certificateExpires: s.certificateExpiry.Sub(s.clock.now()) <= mostNotice,
		// The members share their disk with everything else on this machine.
		"disk_low":            true,
		"disk_fills_in_a_day": true,
	}

	s.ctl("wait", "--for=healthy")
	s.until("the right verdict", func(ctx context.Context) error {
		report, err := s.askDoctor(ctx)
		if err != nil {
			return err
		}

		for _, f := range report.Checks {
			if f.Bad() && f.Severity != doctor.Warning && !excused[f.Check] {
				return fmt.Errorf("the check %s fails on %v: %s", f.Check, f.Members, f.Detail)
			}
		}
		if s.plan.Ages && s.consumer.away() && !report.fails(feedBehind) {
			return errors.New("doctor does not name the change feed whose consumer is away")
		}
		return nil
	})
}
