package value

import (
	"strings"
	"time"
)

// A vague date is a string that looks like a date but does not identify an instant:
//
//	2005-07                  a month
//	2005-07-00, 2005-00-00   a month and a year, as MySQL writes them
//	2005-07-08T09            an hour
//	2005-07-08 09:00:00 CST  a time in an unknown zone
//	2005-02-30, 2012-13      an invalid date, or a season
//
// Its kind is KindText, so filters compare it bytewise and columns store it as a string. Sorts, however,
// place it among the timestamps, just before the first one that is not lexically smaller. Invalid dates are
// included so that seasons and codes of this form keep their order.

// monthForm is the pattern that every vague date starts with, where 0 matches any digit.
const monthForm = "0000-00"

// AbbreviateForSort is like Abbreviate, but treats vague dates as timestamps, as an Order does.
func AbbreviateForSort(raw []byte) Abbreviation {
	v := ofSort(raw)
	return v.Abbreviation()
}

// MayBeVagueDate is a cheap test of whether a may abbreviate a vague date. If not, AbbreviateForSort would
// return a as well.
func (a Abbreviation) MayBeVagueDate() bool {
	if a < textsWithDigitFirst.low || textsWithDigitFirst.high < a {
		return false
	}
	beginning := a.beginning()
	return fitsMonthForm(string(beginning[:]))
}

var textsWithDigitFirst = struct{ low, high Abbreviation }{AbbreviateText("0"), AbbreviateText(":")}

// ofSort is like Of, but treats vague dates as timestamps.
func ofSort(raw []byte) Value {
	v := Of(raw)
	if v.Kind != KindText {
		return v
	}
	if t, ok := placeVagueDate(v.Text); ok {
		v.Kind, v.time, v.vague = KindTime, t, true
	}
	return v
}

// placeVagueDate returns the instant that text sorts just before, or false if text does not look like a date.
func placeVagueDate(text string) (_ time.Time, ok bool) {
	const missingDate = "0000-00-00" // MySQL's zero date
	if len(text) < len(monthForm) || len(text) > maxTimeBytes || strings.HasPrefix(text, missingDate) {
		return time.Time{}, false
	}

	s := timeScanner{rest: text}
	year := s.field("", 4, 9999)
	month := s.field("-", 2, 99)
	var day int
	var clock time.Duration
	if s.rest != "" {
		day = s.field("-", 2, 99)
	}
	if s.rest != "" {
		clock = s.vagueClock()
	}
	if s.bad {
		return time.Time{}, false
	}

	const afterDecember = 13
	first := time.Date(year, time.Month(min(max(month, 1), afterDecember)), 1, 0, 0, 0, 0, time.UTC)
	if month == 0 || month >= afterDecember || day == 0 {
		return first, true
	}
	inMonth := time.Duration(day-1)*24*time.Hour + clock
	return first.Add(min(inMonth, first.AddDate(0, 1, 0).Sub(first))), true
}

// vagueClock reads the separator after a date, an hour, and optional minutes and seconds, ignoring anything
// after those. The hour must be followed by a colon or the end of the input.
func (s *timeScanner) vagueClock() time.Duration {
	if !s.take("T") && !s.take(" ") {
		s.bad = true
	}
	hour := s.field("", 1, 9)
	if s.seesDigit() {
		hour = 10*hour + s.field("", 1, 9)
	}
	if s.rest != "" && s.rest[0] != ':' {
		s.bad = true
	}

	clock := time.Duration(hour) * time.Hour
	for _, unit := range []time.Duration{time.Minute, time.Second} {
		if strings.HasPrefix(s.rest, ":") {
			clock += time.Duration(s.field(":", 2, 99)) * unit
		}
	}
	return min(clock, 24*time.Hour)
}

// vagueDatesWithin returns bounds on AbbreviateForSort for the vague dates whose ordinary Abbreviation is in
// [low, high]. It returns false if the range cannot contain any.
func vagueDatesWithin(low, high Abbreviation) (earliest, latest Abbreviation, ok bool) {
	low, high = max(low, textsWithDigitFirst.low), min(high, textsWithDigitFirst.high)
	if low > high {
		return 0, 0, false
	}

	first, last := low.beginning(), high.beginning()
	common := 0
	for common < len(first) && first[common] == last[common] {
		common++
	}
	if !fitsMonthForm(string(first[:common])) {
		return 0, 0, false
	}

	const longestMonth = 31 * 24 * time.Hour
	earliest, latest = KindTime.Lowest(), KindTime.Highest()
	if t, ok := placeVagueDate(string(first[:])); ok {
		earliest = abbreviateTime(t)
	}
	if t, ok := placeVagueDate(string(last[:])); ok {
		latest = abbreviateTime(t.Add(longestMonth))
	}
	return earliest, latest, true
}

// beginning returns the first bytes of the text that a abbreviates.
func (a Abbreviation) beginning() (text [len(monthForm)]byte) {
	for i := range text {
		text[i] = byte(a >> (kindShift - 8*(i+1)))
	}
	return text
}

// fitsMonthForm reports whether text can be a prefix of a vague date. text must be no longer than monthForm.
func fitsMonthForm(text string) bool {
	for i := range len(text) {
		fits := text[i] == monthForm[i] || isDigit(text[i]) && isDigit(monthForm[i])
		if !fits {
			return false
		}
	}
	return true
}
