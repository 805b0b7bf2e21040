package words

import (
	"fmt"
	"time"
)

// Seconds writes a number of seconds like Age, but with tenths below one second; Unknown for nil.
func Seconds(s *float64) string {
	switch {
	case s == nil:
		return Unknown
	case *s > 0 && *s < 1:
		return fmt.Sprintf("0.%ds", int(*s*10))
	}
	return Age(time.Duration(*s * float64(time.Second)))
}

// WholeSeconds prints a duration without the fractions that would make a screen restless. A negative one is 0s.
func WholeSeconds(d time.Duration) string {
	d = max(0, d).Round(time.Second)
	if d < 10*time.Second {
		return d.String()
	}
	return Age(d)
}
