package runbooks

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
)

// Limits are the service level objectives for a drill's clients. The drill fails if it exceeds any of them.
// The zero value sets no limits.
type Limits struct {
	// Pause limits the time between write acknowledgements. 0 or NoLimit disables the limit.
	Pause time.Duration
	// P99 limits the 99th percentile of write latency, including retries. 0 or NoLimit disables the limit.
	P99 time.Duration
	// Failed is the percentage of attempts that may fail, from 0 to 100. Nil disables the limit.
	Failed *float64
}

const (
	// DefaultPause is the default pause limit. It allows for several elections, so only an outage exceeds it.
	DefaultPause = 10 * time.Second
	// NoLimit disables a limit explicitly, so that no default applies.
	NoLimit time.Duration = -1
)

// Set sets the named limit (pause, p99 or failed) from a value in file or flag syntax, such as 2s, 0.5% or
// none.
func (l *Limits) Set(name, value string) (err error) {
	d := NoLimit
	switch {
	case name == "failed":
		l.Failed, err = parsePercent(value)
		return err
	case value != "none":
		d, err = parseDuration(value, time.Microsecond)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w, or none", err)
	case name == "pause":
		l.Pause = d
	case name == "p99":
		l.P99 = d
	default:
		return errors.New("expected one of the limits pause, p99 or failed")
	}
	return nil
}

// parsePercent parses a percentage. It requires the % sign, because 0.01 could be either a fraction or a
// percentage.
func parsePercent(text string) (*float64, error) {
	if text == "none" {
		return nil, nil
	}
	number, signed := strings.CutSuffix(text, "%")
	p, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || math.IsNaN(p) || p < 0 || p > 100 || !signed && p != 0 {
		return nil, errors.New("expected 0% to 100%, like 0.5%, or none")
	}
	return &p, nil
}

// Criterion is the result of evaluating a limit or a probe. Report.Steps contains a Result with the same
// name.
type Criterion struct {
	Name    string  `json:"name"`
	Kind    Kind    `json:"kind"` // KindLimit or KindProbe
	Verdict Verdict `json:"verdict"`
	// Measured is the observed value. For a probe, it is the length of the longest outage.
	Measured float64 `json:"measured"`
	Limit    float64 `json:"limit"`
	Unit     string  `json:"unit"` // unit of Measured and Limit: "ms" or "%"
}

// Names of the limits in a Report. They omit the values, so that step names stay the same when a limit
// changes.
const (
	LimitPause  = "limit: the longest pause of writes"
	LimitP99    = "limit: the p99 of writes"
	LimitFailed = "limit: the share of failed writes"
)

// judge compares a measurement with each limit that is set.
func (l Limits) judge(m Measurement) (all []Criterion) {
	add := func(name string, measured, limit float64, unit string) {
		c := Criterion{Name: name, Kind: KindLimit, Verdict: Pass, Measured: measured, Limit: limit, Unit: unit}
		if measured > limit {
			c.Verdict = Fail
		}
		all = append(all, c)
	}
	if l.Pause > 0 {
		add(LimitPause, milliseconds(m.LongestPause), milliseconds(l.Pause), "ms")
	}
	if l.P99 > 0 {
		add(LimitP99, milliseconds(m.P99), milliseconds(l.P99), "ms")
	}
	if l.Failed != nil {
		add(LimitFailed, 100*float64(m.Failed)/float64(max(1, m.Acknowledged+m.Failed)), *l.Failed, "%")
	}
	return all
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// String gives the measured value beside the limit: "412ms, at most 2s".
func (c Criterion) String() string {
	text := func(v float64) string {
		if c.Unit == "%" {
			return percentText(v)
		}
		return durationText(time.Duration(math.Round(v*1000)) * time.Microsecond)
	}
	// Three digits are enough, unless they hide that the limit was exceeded.
	measured, _ := strconv.ParseFloat(strconv.FormatFloat(c.Measured, 'g', 3, 64), 64)
	if (measured > c.Limit) != (c.Measured > c.Limit) {
		measured = c.Measured
	}
	if c.Verdict == Fail {
		return text(measured) + ", above the limit of " + text(c.Limit)
	}
	return text(measured) + ", at most " + text(c.Limit)
}

// endLimits evaluates the limits and adds the time series to the report.
func (r *Run) endLimits(ctx context.Context) {
	clients, ok := r.clients.(Metered)
	if !ok {
		return
	}
	// A pause that has not ended yet may still exceed its limit.
	for from := r.clients.Acknowledged(); r.Book.Limits.Pause > 0 && r.judgeable() && r.clients.Acknowledged() == from && !r.pausedTooLong(); {
		if client.Sleep(ctx, pollInterval/10) != nil {
			break
		}
	}
	m := clients.Measure()
	r.report.Series = m.Series
	for _, c := range r.Book.Limits.judge(m) {
		r.endCriterion(ctx, c, remark{})
	}
}

// judgeable reports whether the drill started and was not aborted, so that its limits and probes are
// meaningful.
func (r *Run) judgeable() bool { return !r.aborted && r.began }

// pausedTooLong reports whether the clients have been waiting for an acknowledgement for longer than the limit.
func (r *Run) pausedTooLong() bool {
	clients, ok := r.clients.(Metered)
	return ok && r.Book.Limits.Pause > 0 && clients.Pause() > r.Book.Limits.Pause
}

// remark is added to the detail of a criterion. For a criterion that has passed, it is a warning.
type remark struct {
	text string
	// inconclusive is set if a warning is not enough.
	inconclusive bool
}

// endCriterion adds a criterion to the report, and its Result.
func (r *Run) endCriterion(ctx context.Context, c Criterion, note remark) {
	// A slow recovery can dilute the failure rate, but a drill that skipped steps must not pass.
	if r.breach != nil && c.Kind == KindLimit && c.Name == r.breach.name && c.Verdict == Pass {
		c = r.breach.criterion
	}

	now := time.Now().UTC()
	result := Result{Name: c.Name, Kind: c.Kind, Detail: c.String() + note.text, StartedAt: now, EndedAt: now}
	l, own := r.clients.(*ledger)
	switch {
	case !r.judgeable():
		c.Verdict, result.Detail = Skipped, ""
	case c.Verdict == Pass && ctx.Err() != nil:
		c.Verdict = Aborted
	case c.Verdict == Fail && c.Kind == KindLimit && own && len(l.unreached) > 0: // These members may have been accepting writes.
		c.Verdict, result.Detail = Inconclusive, result.Detail+"; tidalctl cannot reach "+strings.Join(l.unreached, ", ")
	}
	result.Verdict = c.Verdict
	r.excuseCriterion(&result, c)

	switch {
	case c.Verdict != Pass:
	case note.inconclusive:
		result.Verdict = Inconclusive
	case note.text != "":
		result.Warning = true
	}

	c.Verdict = result.Verdict
	r.report.Criteria = append(r.report.Criteria, c)
	r.end(result)
}
