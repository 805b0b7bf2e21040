package status

import (
	"strings"
	"testing"
)

func TestLagCheck_DoesNotTakeAnUnknownLagForTheWholeLog(t *testing.T) {
	const last = 50_000
	for _, tc := range []struct {
		match uint64
		ok    bool
		want  string
	}{
		{match: last - 2, ok: true, want: "b is 2 entries behind"},
		{match: 1, want: "b is 49999 entries behind"},
		{match: 0, want: "its lag is unknown"},
	} {
		got := lagCheck("b", tc.match, last)
		if got.OK != tc.ok || !strings.Contains(got.Detail, tc.want) {
			t.Errorf("match index %d: got %t and %q, want %t and %q", tc.match, got.OK, got.Detail, tc.ok, tc.want)
		}
	}
}
