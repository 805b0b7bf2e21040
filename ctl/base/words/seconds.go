package words

import (
	"fmt"
	"time"
)

// Seconds formats s like Age, but uses tenths below one second. It returns Unknown if s is nil.
func Seconds(s *float64) string {
	switch {
	case s == nil:
		return Unknown
	case *s > 0 && *s < 1:
		return fmt.Sprintf("0.%ds", int(*s*10))
	}
	return Age(time.Duration(*s * float64(time.Second)))
}

// WholeSeconds formats d without fractions of a second, which would make the screen flicker. A negative
// duration is shown as 0s.
func WholeSeconds(d time.Duration) string {
	d = max(0, d).Round(time.Second)
	if d < 10*time.Second {
		return d.String()
	}
	return Age(d)
}
