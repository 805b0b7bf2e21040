package words

import "strings"

// Plural formats a count: "1 write", "1,200 writes", "2 log entries". noun must be singular and have a
// regular plural. A negative n is shown as 0.
func Plural[N int | int64 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	stem, endsInY := strings.CutSuffix(noun, "y")
	if endsInY && strings.TrimRight(stem, "aeou") == stem { // "copies", but "keys"
		noun = stem + "ie"
	}
	return Count(uint64(max(n, 0))) + " " + noun + "s"
}
