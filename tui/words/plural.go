package words

import "strings"

// Plural prints a number of things: "1 write", "1,200 writes", "2 log entries". noun is in the singular, and its plural must be
// regular. A negative number is printed as 0.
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
