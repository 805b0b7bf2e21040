package backup

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// The defaults of a new policy.
const (
	defaultEvery = "24h"
	defaultAt    = "02:00"
	defaultKeep  = 14
)

const week = 7 * 24 * time.Hour

// policyFlags holds the flags with which "backup enable" and "backup agent" describe a policy.
type policyFlags struct {
	every      string
	at         string
	keep       int
	keepWithin string
	follow     bool

	given func(flag string) bool
}

func (p *policyFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&p.every, "every", defaultEvery, "the `period` between full backups, such as 12h or 7d; 0 means no schedule")
	flags.StringVar(&p.at, "at", defaultAt, "the `time` in UTC from which that period is counted, such as 23:30 or Sun,02:00")
	flags.IntVar(&p.keep, "keep", defaultKeep, "the `number` of backups to keep; 0 means that only --keep-within applies, or that nothing is pruned")
	flags.StringVar(&p.keepWithin, "keep-within", "", "keep everything needed to restore to any time in this `period`, such as 30d")
	flags.BoolVar(&p.follow, "follow", true, "archive the log continuously, for point-in-time recovery")
	p.given = flags.Changed
}

// applyTo returns current with the settings that the flags name. A policy that has never had a schedule gets the
// defaults for the others.
func (p *policyFlags) applyTo(current api.BackupPolicy) (api.BackupPolicy, error) {
	isNew := current.EveryMS == 0 && !current.Follow
	sets := func(flag string) bool { return isNew || p.given(flag) }
	next := current

	if sets("every") {
		every, err := parseEvery(p.every)
		if err != nil {
			return next, err
		}
		next.EveryMS = every.Milliseconds()
	}

	if sets("at") {
		at, isValid := parseAt(p.at)
		if !isValid {
			return next, kit.BadArgument(fmt.Sprintf("--at is %q; expected a time in UTC from 00:00 to 23:59, or a weekday and a time, such as Sun,02:00", p.at))
		}
		next.AtMS = at.Milliseconds()
	}

	if p.keep < 0 {
		return next, kit.BadArgument(fmt.Sprintf("--keep is %d; expected the number of backups to keep, or 0", p.keep))
	}
	if p.given("keep") || isNew && !p.given("keep-within") {
		next.Keep = p.keep
	}

	if p.given("keep-within") {
		within := parsePeriod(p.keepWithin)
		if within == 0 && p.keepWithin != "0" {
			return next, kit.BadArgument(fmt.Sprintf("--keep-within is %q; expected 0, or a period such as 2w, 7d or 36h", p.keepWithin))
		}
		next.KeepWithinMS = within.Milliseconds()
	}

	if sets("follow") {
		next.Follow = p.follow
	}
	if next.EveryMS == 0 && !next.Follow {
		return next, kit.BadArgument("with --every=0 and --follow=false, nothing would be backed up")
	}
	return next, nil
}

// arguments returns the flags that were given, quoted for a shell.
func (p *policyFlags) arguments() (given []string) {
	for _, flag := range []struct{ name, value string }{
		{"every", p.every}, {"at", p.at}, {"keep", strconv.Itoa(p.keep)}, {"keep-within", p.keepWithin}, {"follow", strconv.FormatBool(p.follow)},
	} {
		if p.given(flag.name) {
			given = append(given, "--"+flag.name+"="+words.Quote(flag.value))
		}
	}
	return given
}

// parseAt returns the first time after the Unix epoch that matches a time of day, with an optional weekday before it.
func parseAt(text string) (time.Duration, bool) {
	weekday, clock, hasWeekday := strings.Cut(text, ",")
	if !hasWeekday {
		clock = text
	}
	parsed, err := time.Parse("15:04", clock)
	if err != nil {
		return 0, false
	}

	for day := range 7 {
		at := time.Date(1970, time.January, 1+day, parsed.Hour(), parsed.Minute(), 0, 0, time.UTC)
		if !hasWeekday || strings.EqualFold(weekday, at.Format("Mon")) {
			return at.Sub(time.Unix(0, 0)), true
		}
	}
	return 0, false
}

// describePolicy returns a policy's schedule, retention and encryption in words.
func describePolicy(p api.BackupPolicy) string {
	var parts []string
	if p.Follow {
		parts = append(parts, "the log continuously")
	}
	if p.EveryMS > 0 {
		layout := "15:04"
		if p.EveryMS%week.Milliseconds() == 0 {
			layout = "Mon,15:04"
		}
		at := time.UnixMilli(p.AtMS).UTC().Format(layout)
		parts = append(parts, fmt.Sprintf("a full backup every %s from %s UTC", periodText(p.EveryMS), at))
	}

	var kept []string
	if p.Keep > 0 {
		kept = append(kept, words.Plural(p.Keep, "backup"))
	}
	if p.KeepWithinMS > 0 {
		kept = append(kept, "the last "+periodText(p.KeepWithinMS))
	}
	if len(kept) == 0 {
		kept = []string{"everything"}
	}

	encryption := "not encrypted"
	if len(p.Recipients) > 0 {
		encryption = "encrypted for " + words.Plural(len(p.Recipients), "recipient")
	}
	return strings.Join(parts, " and ") + "; keeps " + strings.Join(kept, " and ") + "; " + encryption
}

// periodText formats a period the way that the flags accept it.
func periodText(ms int64) string {
	const day = 24 * time.Hour
	period := time.Duration(ms) * time.Millisecond
	switch {
	case period > day && period%day == 0:
		return fmt.Sprintf("%dd", period/day)
	case period%time.Hour == 0:
		return fmt.Sprintf("%dh", period/time.Hour)
	}
	return period.String()
}
