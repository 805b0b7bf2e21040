package words_test

import (
	"testing"

	"github.com/tidaldb/tidal/ctl/base/words"
)

func TestPlural(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		n          int
		noun, want string
	}{
		{1, "write", "1 write"},
		{0, "write", "0 writes"},
		{-1, "write", "0 writes"},
		{1200, "write", "1,200 writes"},
		{1, "copy", "1 copy"},
		{2, "log entry", "2 log entries"},
		{2, "key", "2 keys"},
	} {
		if got := words.Plural(tc.n, tc.noun); got != tc.want {
			t.Errorf("Plural(%d, %q) = %q, want %q", tc.n, tc.noun, got, tc.want)
		}
	}
}
