package move

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// share is the value of --max-missing.
type share struct {
	percent float64
	isGiven bool
}

// Set implements pflag.Value. It requires the percent sign, because a bare 1 could mean one item, 1% or all of them.
func (s *share) Set(text string) error {
	digits, isPercent := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(digits, 64)
	isInRange := percent >= 0 && percent <= 100
	if !isPercent || err != nil || !isInRange {
		return errors.New("expected a percentage from 0% to 100%, such as 5%")
	}

	*s = share{percent: percent, isGiven: true}
	return nil
}

// String implements pflag.Value.
func (s *share) String() string {
	if !s.isGiven {
		return ""
	}
	return strconv.FormatFloat(s.percent, 'f', -1, 64) + "%"
}

// Type implements pflag.Value.
func (*share) Type() string { return "percentage" }

// check returns an error if missing is more than s of total. whole describes the total, as in "the collection's 20 items".
func (s *share) check(missing, total uint64, whole string) error {
	if !s.isGiven || 100*float64(missing) <= s.percent*float64(total) {
		return nil
	}

	const format = "the file lacks %s of %s (%.3g%%), and --max-missing is %s"
	return &cmderr.RefusedError{
		Code:   "too_many_missing",
		Detail: fmt.Sprintf(format, words.Count(missing), whole, 100*float64(missing)/float64(total), s),
	}
}

// checkComplete rejects --delete-missing if the file is empty, has unreadable rows or seems to be cut off, because
// items would then be deleted by mistake.
func (r *importRun) checkComplete() error {
	cause := "the file has no rows"
	switch c := r.catalog; {
	case c.Refused > 0:
		cause = fmt.Sprintf("%s would be refused, and the first is %v", words.Plural(c.Refused, "row"), c.FirstRefused)
	case r.file.BrokenEnd() > 0:
		const format = "it seems to be cut off at line %d, which is a short last row or looks like an error message; " +
			"if that row is data, add any missing delimiters, and quote its first cell"
		cause = fmt.Sprintf(format, r.file.BrokenEnd())
	case c.Len() > 0:
		return nil
	}
	return incomplete(cause)
}

func incomplete(cause string) error {
	return &cmderr.RefusedError{Code: "file_incomplete", Detail: "--delete-missing needs a complete file, but " + cause}
}

// checkMissing returns an error if the items or variants that the file lacks must not be deleted.
func (r *importRun) checkMissing(ctx context.Context) error {
	c := r.comparison
	missing := uint64(len(c.Missing))
	items := missing + c.Existing

	// A shortened value alone could be an edit, as from 12 to 1, in a file that never has a final line break.
	if lacksRows := missing+c.MissingVariants > 0; r.choices.DeleteMissing && lacksRows && c.Shortened != "" {
		return incomplete("it seems to be cut off: " + c.Shortened + ", and has no line break; if the file is whole, end it with one")
	}

	if err := r.maxMissing.check(missing, items, "the collection's "+words.Plural(items, "item")); err != nil {
		return err
	}

	if err := r.maxMissing.check(c.MissingVariants, c.Variants, "its items' "+words.Plural(c.Variants, "variant")); err != nil {
		return err
	}
	if missing == 0 {
		return nil
	}

	canKeep, err := r.cluster().CanKeepActivity(ctx)
	if err != nil || canKeep {
		return err
	}
	return &cmderr.RefusedError{
		Code:   string(api.CodeCapabilityMissing),
		Detail: "until the cluster's upgrade is finalized, deleting the missing items would erase their signals; import without --delete-missing meanwhile",
		Try:    []string{"tidalctl upgrade status"},
	}
}

// confirmDeletion requires a bound on the items to delete, so that a script given a truncated file deletes nothing. That is
// either --max-missing, or their exact number.
func (r *importRun) confirmDeletion(ctx context.Context, summary ctl.Summary) error {
	n := len(r.comparison.Missing)
	sentence := words.Plural(n, "item") + " missing from the file will be deleted"
	if r.maxMissing.isGiven && r.confirmed == "" {
		return r.f.Confirm(ctx, r.yes, r.question(), summary)
	}

	err := r.f.ConfirmName(ctx, r.confirmed, strconv.Itoa(n), func(ctx context.Context) []string { return append(summary(ctx), sentence) })
	if usage, ok := errors.AsType[*cmderr.UsageError](err); ok {
		if usage.Code == "confirmation_wrong" {
			usage.Detail = fmt.Sprintf("--confirm=%s does not match", r.confirmed)
		} else {
			usage.Detail += ", or in a regular job, a limit such as --max-missing 5% --yes"
		}
		usage.Detail = sentence + "; " + usage.Detail
	}
	return err
}

// deleteMissing deletes the items that compare found in the collection but not in the file.
func (r *importRun) deleteMissing(ctx context.Context) error {
	meter, total := r.f.Meter("deleting", showEvery), uint64(len(r.comparison.Missing))
	defer meter.Clear()
	result, err := load.Run(ctx, r.client, load.Job{
		Collection: r.choices.Collection,
		Progress:   func(so load.Result) { meter.Update(kit.Work{Unit: "items", Done: so.Lines, Total: total}) },
		Refused: func(line load.Refusal) error {
			return api.NewProblem(line.Code, fmt.Sprintf("item %q: %s", line.Raw, line.Detail))
		},
	}, r.comparison.Deletions())
	if err != nil {
		what := fmt.Sprintf("the items were imported, but the deletion stopped after %s; it is safe to run it again", words.Plural(result.Applied, "item"))
		return &ctl.ActionError{What: what, Err: err, Effect: api.EffectApplied}
	}
	r.answer.Result.Deleted, r.answer.Result.Index = result.Applied, max(r.answer.Result.Index, result.Index)
	return nil
}
