package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
)

// expiring is a certificate that a member depends on. Subject is empty if only the validity period is known.
type expiring struct {
	member string // empty for the caller's own client certificate
	api.Certificate
}

// noticeShare makes a short-lived certificate due in the last quarter of its lifetime. Renewal tools start in
// the last third, so they get to act first.
const noticeShare = 4

// notice returns for how many milliseconds before its expiry a certificate is reported.
func (c expiring) notice() int64 {
	if c.ValidFrom.IsZero() {
		return certificateNotice
	}
	return max(min(certificateNotice, c.ExpiresAt.Sub(c.ValidFrom).Milliseconds()/noticeShare), 1)
}

// certificates measures the time until the first required certificate expires, preferring those that are
// already due for renewal. It lists every member with a certificate that is due, because certificates that
// were issued together expire seconds apart.
func certificates(s Input) measured {
	all, unknown := neededCertificates(s)
	if len(all) == 0 {
		return measured{passes: true, detail: "no member uses TLS"}
	}
	slices.SortStableFunc(all, func(a, b expiring) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	left := func(c expiring) int64 { return max(c.ExpiresAt.Sub(s.At), 0).Milliseconds() }
	due := func(c expiring) bool { return left(c) < c.notice() }

	first := all[max(slices.IndexFunc(all, due), 0)]
	if first.member != "" { // If a certificate expires with its CA, renewing it does not help. Report the issuer, which sorts later.
		for _, c := range all {
			if c.member == first.member && c.ExpiresAt.Equal(first.ExpiresAt) && c.notice() >= first.notice() {
				first = c
			}
		}
	}
	if len(unknown) > 0 && !due(first) {
		return measured{detail: "the CAs are " + s.Setups.missing(unknown)}
	}

	var found tally
	for _, c := range all {
		if c.ExpiresAt.Equal(first.ExpiresAt) || due(c) {
			found.add(c.member, "")
		}
	}

	detail := "expires "
	if left(first) == 0 {
		detail = "expired "
	}
	detail += first.ExpiresAt.UTC().Format(time.RFC3339)
	if first.Subject != "" {
		detail = first.Subject + " " + detail
	}
	if first.member == "" {
		detail += ", in this command's client certificate"
	}
	return measured{value: new(left(first)), limit: first.notice(), members: found.members, detail: detail}
}

// neededCertificates returns the certificates that connections depend on, and the TLS members that were asked
// for their chains but did not report them.
func neededCertificates(s Input) (all []expiring, unknown []string) {
	for _, r := range s.Regions {
		switch end := r.Upkeep.CertificateExpiresAt; {
		case end == nil:
		case s.Setups.has(r.Name):
			m := drift.Member{Name: r.Name, Setup: s.Setups.Reports[r.Name].Setup}
			for i, c := range drift.Needed(m, s.Setups.members()) {
				// The chain comes first in the list. Renewing the member's certificate does not help if an
				// issuer expires no later than it does, so such an issuer gets the full notice period,
				// however short its lifetime.
				if isIssuer := i > 0 && i < len(m.Chain); isIssuer && !c.ExpiresAt.After(m.Chain[0].ExpiresAt) {
					c.ValidFrom = time.Time{}
				}
				all = append(all, expiring{r.Name, c})
			}
		default:
			all = append(all, expiring{r.Name, api.Certificate{ValidFrom: r.Upkeep.CertificateValidFrom, ExpiresAt: *end}})
			if s.Setups != nil {
				unknown = append(unknown, r.Name)
			}
		}
	}
	if s.Setups != nil && len(all) > 0 {
		for _, c := range s.Setups.Own {
			all = append(all, expiring{Certificate: c})
		}
	}
	return all, unknown
}
