package doctor

import (
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/drift"
	"github.com/tidaldb/tidal/daemon/api"
)

// expiring is a certificate that a member needs. The subject is empty if only its time is known.
type expiring struct {
	member string // empty: it is the caller's own
	api.Certificate
}

// noticeShare is the share of its lifetime for which a short-lived certificate is reported: the last quarter. Tools that renew
// certificates begin at the last third, so they come first.
const noticeShare = 4

// notice returns for how many milliseconds before its expiry a certificate is reported.
func (c expiring) notice() int64 {
	if c.ValidFrom.IsZero() {
		return certificateNotice
	}
	return max(min(certificateNotice, c.ExpiresAt.Sub(c.ValidFrom).Milliseconds()/noticeShare), 1)
}

// certificates measures the time until the first certificate expires on which connections depend, of those that are due if there are any.
// Every member that has one within its limit is named, because certificates that were issued together differ by seconds.
func certificates(s Input) measured {
	all, unknown := neededCertificates(s)
	if len(all) == 0 {
		return measured{passes: true, detail: "no member uses TLS"}
	}
	slices.SortStableFunc(all, func(a, b expiring) int { return a.ExpiresAt.Compare(b.ExpiresAt) })
	left := func(c expiring) int64 { return max(c.ExpiresAt.Sub(s.At), 0).Milliseconds() }
	due := func(c expiring) bool { return left(c) < c.notice() }

	first := all[max(slices.IndexFunc(all, due), 0)]
	if first.member != "" { // A certificate often ends with its authority, and then renewing it does not help. Issuers come later.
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

// neededCertificates also returns the members with TLS that were asked for their chains and have not reported them. The
// time in the status of an earlier release is only that of the member's own certificate.
func neededCertificates(s Input) (all []expiring, unknown []string) {
	for _, r := range s.Regions {
		switch end := r.Upkeep.CertificateExpiresAt; {
		case end == nil:
		case s.Setups.has(r.Name):
			m := drift.Member{Name: r.Name, Setup: s.Setups.Reports[r.Name].Setup}
			for i, c := range drift.Needed(m, s.Setups.members()) {
				// The chain comes first. No renewal of the member's certificate helps if an issuer ends no later than it does, so
				// that one gets the full notice, however short its life is.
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
