package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor/timeline"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
)

// coverage describes how much of the cluster's history the members have returned.
type coverage struct {
	from     time.Time   // nothing earlier is known; zero if nothing that was asked for is missing
	created  bool        // whether from is when the cluster was created
	gaps     []api.Event // the unreadable parts
	unstored []string    // the members that do not measure outages
	// upgraded is when the last member began to keep a history, if that is later than from. Until then, it probably
	// ran a version that does not measure outages.
	upgraded time.Time

	// quorate is when half of the voters' histories have begun, if that is later than from. An outage is recorded
	// by the majority that ends it, so before then every member that recorded it may be gone.
	quorate time.Time
	// minority is set if the pages of fewer than half of the voters were read.
	minority bool
	// undercounts is set if a member was not read, or may run a version that does not count failed writes.
	undercounts bool
}

// votersAmong returns the members that status does not list as non-voters. status may be nil.
func votersAmong(members []string, status *api.Status) []string {
	if status == nil {
		return members
	}

	return slices.DeleteFunc(slices.Clone(members), func(name string) bool {
		return slices.ContainsFunc(status.Regions, func(r api.Region) bool { return r.Name == name && r.Role == api.RoleNonVoter })
	})
}

// coverageOf combines the pages that were read from a cluster with the given voters.
func coverageOf(pages []page, voters []string) coverage {
	var c coverage
	var starts []time.Time
	var votersRead []page
	for _, p := range pages {
		if p.err != nil {
			c.undercounts = true
			continue
		}

		starts = append(starts, p.from)
		c.gaps = append(c.gaps, p.gaps...)
		c.created = c.created || p.isFounder()
		if p.unstored {
			c.unstored = append(c.unstored, p.member)
		}
		if slices.Contains(voters, p.member) {
			votersRead = append(votersRead, p)
		}
	}

	if len(starts) > 0 {
		c.from = slices.MinFunc(starts, time.Time.Compare)
	}
	for _, p := range pages {
		if p.beginsWithRestart() && p.from.After(c.from) && p.from.After(c.upgraded) {
			c.upgraded = p.from
		}
	}

	half := (len(voters) + 1) / 2
	c.minority = len(votersRead) < half

	late := startsAfter(votersRead, c.from)
	lacking := half - (len(votersRead) - len(late))
	if lacking > 0 && !c.minority {
		c.quorate = late[lacking-1]
	}
	return c
}

// startsAfter returns the starts of the histories that begin after from, in order. Founders are left out, because
// they may have started one by one, but nothing happened until the cluster was created.
func startsAfter(pages []page, from time.Time) (starts []time.Time) {
	for _, p := range pages {
		if p.from.After(from) && !p.isFounder() {
			starts = append(starts, p.from)
		}
	}

	slices.SortFunc(starts, time.Time.Compare)
	return starts
}

// warnings describes the parts of p for which events are missing.
func (c coverage) warnings(p period) (all []string) {
	reachesBeyond := !p.since.IsZero() && p.since.Before(c.from) || p.endsBefore(c.from)
	if reachesBeyond && !c.created {
		all = append(all, "the available history begins at "+eventTime(c.from, time.Time{})+"; earlier events are only in the members' logs")
	}

	if caveat := c.missingOutages(p, time.Time{}); caveat != "" && !p.since.IsZero() {
		all = append(all, caveat)
	}

	for i, gap := range c.gaps {
		isMembersLast := i == len(c.gaps)-1 || c.gaps[i+1].Member != gap.Member
		if isMembersLast && !gap.At.Before(p.since) {
			all = append(all, fmt.Sprintf("some of %s's events before %s may be missing, because its history file is corrupt or inaccessible",
				gap.Member, eventTime(gap.At, time.Time{})))
		}
	}
	return all
}

// missingOutages explains why p may have had outages that the histories lack, or returns "" if there is no reason.
func (c coverage) missingOutages(p period, now time.Time) string {
	switch {
	case c.quorate.After(p.since) && c.quorate.After(c.upgraded):
		return "outages before " + eventTime(c.quorate, now) + " may be missing, because most voters have no record of that time"
	case c.upgraded.After(p.since):
		return "outages before " + eventTime(c.upgraded, now) + " may be missing, because not all members were recording them yet"
	}
	return ""
}

// summarize returns the timeline's last line: the number of outages in lines, their total duration, and the number
// of failed writes.
func summarize(lines []timeline.Line, p period, known coverage, now time.Time) string {
	if p.endsBefore(known.from) {
		return "Nothing is known about this period; the history begins at " + eventTime(known.from, now) + "."
	}

	var outages []timeline.Outage
	for _, line := range lines {
		if line.Outage != nil && line.Kind == string(journal.KindOutageBegun) {
			outages = append(outages, *line.Outage)
		}
	}

	text := fmt.Sprintf("%d outages", len(outages))
	switch len(outages) {
	case 0:
		text = "No outages"
	case 1:
		text = "1 outage"
	}

	var caveat string
	switch missing := known.missingOutages(p, now); {
	case len(known.unstored) > 0:
		caveat = "; upgrade " + timeline.List(known.unstored, 3) + " to measure all outages"
	case missing != "":
		caveat = "; " + missing
	case known.minority:
		caveat = "; the members that were not read may have recorded others"
	case slices.ContainsFunc(lines, func(line timeline.Line) bool { return line.MayBeOutage }):
		caveat = "; members also rejected writes during an upgrade, when outages could not be measured"
	}
	if caveat != "" {
		text += " recorded"
	}
	return text + describeSpan(p, known, now) + describeTotal(outages) + describeDamage(lines, known) + caveat + "."
}

// describeSpan describes the part of p that is known.
func describeSpan(p period, known coverage, now time.Time) (text string) {
	switch {
	case known.from.After(p.since) && known.created:
		text = " since the cluster was created at " + eventTime(known.from, now)
	case known.from.After(p.since):
		text = " since " + eventTime(known.from, now)
	case !p.since.IsZero():
		text = " since " + eventTime(p.since, now)
	}

	if !p.until.IsZero() {
		text += ", up to " + eventTime(p.until, now)
	}
	return text
}

func describeTotal(outages []timeline.Outage) string {
	if len(outages) == 0 {
		return ""
	}

	var total time.Duration
	bound := ""
	for _, o := range outages {
		total += o.Rounded()
		if o.UpperBound {
			bound = "at most "
		}
	}

	if outages[len(outages)-1].Ongoing {
		return fmt.Sprintf(": %s%s so far, and writes have not resumed", bound, total)
	}
	return fmt.Sprintf(": %s%s in total", bound, total)
}

// mixesVersions reports whether the members in status, which may be nil, run different versions.
func mixesVersions(status *api.Status) bool {
	if status == nil {
		return false
	}

	versions := map[string]bool{}
	for _, r := range status.Regions {
		if r.Version != nil {
			versions[*r.Version] = true
		}
	}
	return len(versions) > 1
}

func describeDamage(lines []timeline.Line, known coverage) string {
	var failed uint64
	bound := ""
	for _, line := range lines {
		failed += line.Damage.Failed
		if known.undercounts || line.Damage.Failed > 0 && line.Damage.Partial {
			bound = "at least "
		}
	}

	if failed == 0 {
		return ""
	}
	return "; " + bound + words.Plural(failed, "write") + " failed"
}
