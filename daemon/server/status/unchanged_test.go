package status

import "testing"

func TestCatchesUp(t *testing.T) {
	for name, c := range map[string]struct {
		before, now position
		want        bool
	}{
		"the usual writes":     {position{10, 12}, position{50, 50}, false},
		"it begins to lag":     {position{10, 1000}, position{10, 2000}, false},
		"it stays behind":      {position{10, 2000}, position{10, 3000}, false},
		"it applies a backlog": {position{10, 3000}, position{500, 3000}, true},
		"it arrives":           {position{500, 3000}, position{3000, 3000}, true},
	} {
		if got := catchesUp([]position{c.before}, []position{c.now}); got != c.want {
			t.Errorf("%s: %t, want %t", name, got, c.want)
		}
	}
}
