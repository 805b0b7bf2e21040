package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Explain returns w with the member's bad links from s added.
func Explain(w api.Why, s api.Status) api.Why {
	w.Questions = slices.Clone(w.Questions)
	if bad := Links(s.BadLinks).Of(w.Member); len(bad) > 0 {
		w.Questions = append(w.Questions, api.Question{Question: api.WhyLinks, Detail: bad.Describe(), Checks: []api.Check{}})
	}
	w.Forecasted = true
	return w
}
