package api

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"30d": 30 * day, "1w": 7 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "2w3d4h5m": 17*day + 245*time.Minute,
		"168h0m0s": 7 * day, "90m": 90 * time.Minute, "-1h": -time.Hour,
	} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("ParseDuration(%q) = %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "30", "1y", "1d-1h", "-1d", "1d 12h", "1d12", "12h1d", "99999w", "15000w15000w"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("ParseDuration(%q) = %s; want an error", text, got)
		}
	}
}
