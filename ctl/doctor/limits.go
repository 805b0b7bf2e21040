package doctor

import (
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// limitPercent is how much of a fixed limit may be used.
const limitPercent = 80

// limits measures the usage that is closest to its hard limit. Users choose how many collections and clusters
// they have, and may stay near those limits for years. Those two therefore produce only a warning, which must
// not mask a count that grows automatically.
func limits(s Input) measured {
	growing := nearestLimit(s, func(name string) bool { return name != api.LimitCollections && name != api.LimitHubClusters })
	if growing.value != nil && *growing.value > limitPercent {
		return growing
	}

	m := nearestLimit(s, func(string) bool { return true })
	m.minor = true
	return m
}

// nearestLimit returns the highest percentage used among the limits that counts selects.
func nearestLimit(s Input, counts func(name string) bool) measured {
	m := measured{detail: "no member reports it", brief: true}
	for _, r := range s.Regions {
		for _, l := range r.Upkeep.Limits {
			percent := int64(100 * l.Used / max(l.Limit, 1))
			nearer := m.value == nil || percent > *m.value
			if !counts(l.Name) || !nearer {
				continue
			}

			m.value = &percent
			m.detail = fmt.Sprintf("%s of %s %s", words.Count(l.Used), words.Count(l.Limit), strings.ReplaceAll(l.Name, "_", " "))
			if l.Collection != "" {
				m.detail += fmt.Sprintf(" in %q", l.Collection)
			}
		}
	}
	return m
}
