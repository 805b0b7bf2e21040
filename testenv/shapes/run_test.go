//go:build full || soak

package shapes

import (
	"slices"
	"testing"
)

func TestReport_ChargesAFlushToTheOperationsThatItMayWrite(t *testing.T) {
	report := Report{
		Operations: []string{"write", "replace", "patch", "filter", "sort", "restore", "delete_one", "delete"},
		Work: map[string]Work{
			"write":      {Committed: 100},
			"replace":    {Committed: 100},
			"patch":      {Committed: 1, Flushes: 1},
			"filter":     {},
			"sort":       {Flushes: 1},
			"restore":    {Committed: 100, Flushes: 2},
			"delete_one": {Committed: 1},
			"delete":     {Committed: 10, Flushes: 1},
		},
	}
	for operation, want := range map[string][]string{
		"replace":    {"replace"},
		"patch":      {"write", "replace", "patch"},
		"sort":       {"write", "replace", "patch", "sort"},
		"restore":    {"restore"},
		"delete_one": {"delete_one"},
		"delete":     {"restore", "delete_one", "delete"},
	} {
		if got := report.chargedTo(operation); !slices.Equal(got, want) {
			t.Errorf("chargedTo(%q) = %v, want %v", operation, got, want)
		}
	}
}
