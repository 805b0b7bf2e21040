package kit

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// FilterFlag adds --filter. If it is repeated, combined becomes a filter that requires all of its values.
func FilterFlag(flags *pflag.FlagSet, combined *string, usage string) {
	flags.Var(&filterValue{combined: combined}, "filter", usage+" (repeatable; all must match)")
}

type filterValue struct {
	combined *string
	given    []string
}

// Type implements pflag.Value.
func (*filterValue) Type() string { return "string" }

// String implements pflag.Value.
func (v *filterValue) String() string { return *v.combined }

// Accumulates implements ctl.Accumulator.
func (*filterValue) Accumulates() {}

// Set implements pflag.Value.
func (v *filterValue) Set(text string) error {
	if !slices.Contains(v.given, text) {
		v.given = append(v.given, text)
	}

	combined, err := conjunction(v.given)
	if err != nil {
		return &cmderr.UsageError{Code: "bad_flag", Detail: err.Error()}
	}
	*v.combined = combined
	return nil
}

// conjunction returns a filter that matches the items that all of filters match.
func conjunction(filters []string) (string, error) {
	if len(filters) == 1 {
		return filters[0], nil // The members check it, and they may be newer than this program.
	}

	var parts []string
	var want filter.Filter
	for _, text := range filters {
		conditions, err := filter.Parse(text)
		if err != nil {
			return "", fmt.Errorf("--filter %q: %w", text, err)
		}
		if len(conditions) == 0 {
			return "", fmt.Errorf("one of the %d --filter flags is empty", len(filters)) // An unset variable must not widen a deletion.
		}

		// An OR needs parentheses beside other conditions.
		if _, err := filter.Parse(text + ",id:*"); err != nil && len(conditions) == 1 {
			text = "(" + text + ")"
		}
		parts = append(parts, text)
		want = append(want, conditions...)
	}

	// Brackets in unquoted names and values could pair up across the parts, so check that each kept its meaning.
	combined := strings.Join(parts, ",")
	got, err := filter.Parse(combined)
	if err != nil {
		return "", fmt.Errorf("the --filter flags cannot be combined as %q: %w", combined, err)
	}
	if !reflect.DeepEqual(got, want) {
		return "", fmt.Errorf("the --filter flags cannot be combined as %q; quote the names and values that contain brackets", combined)
	}
	return combined, nil
}
