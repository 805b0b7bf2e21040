package doctor

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
)

// refusedFiles counts the key and certificate files that members have failed to reload.
func refusedFiles(s Input) measured {
	var found tally
	for _, r := range s.Regions {
		for _, f := range r.Upkeep.RefusedFiles {
			found.add(r.Name, strings.ReplaceAll(f.Detail, "\n", "; "))
		}
	}
	return found.measured()
}

// failedSnapshots counts the members whose last attempt to make a snapshot has failed.
func failedSnapshots(s Input) measured {
	var found tally
	for _, r := range s.Regions {
		if r.Upkeep.SnapshotFailure != "" {
			found.add(r.Name, strings.ReplaceAll(r.Upkeep.SnapshotFailure, "\n", "; "))
		}
	}
	return found.measured()
}

// diskTrends measures the time until the first disk reaches its reserve, if each continues to fill as it has.
func diskTrends(s Input) measured {
	const horizon = 10 * 365 * 24 // hours; a later time means nothing, and could overflow a time.Duration
	known := false
	m := least(s, func(r api.Region) *int64 {
		rate := r.Upkeep.DiskBytesPerHour
		if rate == nil || r.Disk == nil {
			return nil
		}
		known = true
		hours := math.Max(float64(r.Disk.FreeBytes)-float64(r.Disk.ReserveBytes), 0) / float64(*rate)
		if *rate <= 0 || hours > horizon {
			return nil
		}
		return new(int64(hours * hour))
	})
	switch {
	case !known:
		return measured{detail: "a trend needs an hour of uptime"}
	case m.value == nil:
		return measured{passes: true, detail: "no disk is filling"}
	}
	m.detail = words.Bytes(*m.row.Upkeep.DiskBytesPerHour) + " less free space per hour"
	m.command = "tidalctl members show {member}"
	return m
}

// scrapes measures the time since Prometheus last scraped any member. Like the alert, it concerns only a cluster that
// was scraped within a day.
func scrapes(s Input) measured {
	m := least(s, func(r api.Region) *int64 { return r.Upkeep.ScrapeAgeMS })
	if m.value == nil || *m.value > 24*hour {
		return measured{passes: true, detail: "Prometheus does not scrape this cluster"}
	}
	return measured{value: m.value, certain: true, command: "tidalctl explain not_measured"}
}

// scrapeLimit is how long Prometheus may go without scraping a member.
const scrapeLimit = 5 * minute

// missedScrapes measures the longest time for which a member has run without being scraped. It passes if no member is
// scraped, which is the subject of not_measured.
func missedScrapes(s Input) measured {
	if newest := scrapes(s).value; newest == nil || *newest > scrapeLimit {
		return measured{passes: true, detail: "Prometheus does not scrape this cluster"}
	}
	m := worst(s, func(r api.Region) *int64 { return cmp.Or(r.Upkeep.ScrapeAgeMS, r.UptimeMS) })
	m.minor = true
	return m
}

// hubSource measures how overdue an event hub's leader is in polling MySQL.
func hubSource(s Input) measured {
	if !slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Upkeep.HubSource != nil }) {
		return measured{passes: true, detail: "no member copies from MySQL"}
	}
	m := worst(s, func(r api.Region) *int64 {
		if r.Upkeep.HubSource == nil {
			return nil
		}
		return r.Upkeep.HubSource.OverdueMS
	})
	if m.value == nil {
		return measured{detail: "no member that copies from MySQL is the leader"}
	}
	m.detail = m.row.Upkeep.HubSource.Error
	m.certain = true
	return m
}

// failingMinutes counts how many of the last five minutes had an error rate above failedPercent. A single
// rate over all five minutes would flag a quiet cluster for one election or drill. The alerts make the same
// calculation in failingExpr.
func failingMinutes(s Input) measured {
	m := measured{value: new(int64(0))}
	var minutes [api.VitalsSeconds / 60]api.RequestCount
	var total api.RequestCount
	for _, r := range s.Regions {
		before := total.Failed
		for i, c := range r.Upkeep.Minutes[:min(len(minutes), len(r.Upkeep.Minutes))] {
			minutes[i].Requests, minutes[i].Failed = minutes[i].Requests+c.Requests, minutes[i].Failed+c.Failed
			total.Requests, total.Failed = total.Requests+c.Requests, total.Failed+c.Failed
		}
		if total.Failed > before {
			m.members = append(m.members, r.Name)
		}
	}
	for _, c := range minutes {
		if c.Failed*100 > c.Requests*failedPercent {
			*m.value++
		}
	}
	m.detail = "no request failed in 5 minutes"
	if total.Failed > 0 {
		m.detail = fmt.Sprintf("%s of %s requests failed, over %d%% in %d of the last 5 minutes",
			words.Count(total.Failed), words.Count(total.Requests), failedPercent, *m.value)
	}
	if c := causeAmong(s, func(row api.RequestRow, _ time.Time) bool { return traffic.ServerFault(row.Status) }); c.words != "" {
		m.detail = c.words + "; " + m.detail
	}
	return m
}

// failingMinutesLimit is how many of the last five minutes may have a high error rate.
const failingMinutesLimit = 2

// shortMinutesLimit is how many of the last five minutes the read caches may spend thrashing. A single large
// export is no reason to add memory.
const shortMinutesLimit = 2

// shortMinutes counts how many of the last five minutes the worst member's read caches were too small.
func shortMinutes(s Input) measured {
	m := worst(s, func(r api.Region) *int64 {
		if r.Upkeep.ReadMemory == nil {
			return nil
		}
		return &r.Upkeep.ReadMemory.ShortMinutes
	})
	if m.value == nil {
		return measured{detail: "no member reports it"}
	}

	m.detail = fmt.Sprintf("state.columns is %s, and was too small in %d of the last 5 minutes", words.Bytes(m.row.Upkeep.ReadMemory.LimitBytes), *m.value)
	m.brief = true
	return m
}
