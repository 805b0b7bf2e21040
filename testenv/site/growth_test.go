//go:build full || soak

package site

import "testing"

func TestKeepsGrowing(t *testing.T) {
	for _, c := range []struct {
		name   string
		values []float64
		noise  float64
		want   bool
	}{
		{"steady growth", []float64{1, 2, 3, 4, 5, 6, 7, 8}, 0, true},
		{"growth within the noise", []float64{1, 2, 3, 4, 5, 6, 7, 8}, 3, false},
		{"a plateau", []float64{1, 3, 5, 6, 6, 6, 7, 6}, 0, false},
		{"a late peak", []float64{5, 5, 5, 5, 5, 5, 5, 50}, 0, false},
		{"a rising sawtooth", []float64{2, 1, 4, 3, 6, 5, 8, 7}, 0, true},
	} {
		if got := keepsGrowing(c.values, c.noise); got != c.want {
			t.Errorf("%s: keepsGrowing = %v, want %v", c.name, got, c.want)
		}
	}
}
