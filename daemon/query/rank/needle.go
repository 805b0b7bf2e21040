package rank

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode/utf8"
)

// needle is a short pattern prepared for substring search in long texts.
//
// bytes.Index stops at each occurrence of the first byte, which for most letters is every twentieth byte. A
// needle stops only at its rarest byte or, if even that is common, where its two rarest bytes both match.
type needle struct {
	text           []byte
	rarest, second int // offsets in text
	isRare         bool
}

// Letters in descending order of frequency. From rareRank on, each makes up at most 1% of typical text.
const (
	byFrequency = "etaoinsrlhdcumfpgwybvkxjqz"
	rareRank    = len("etaoinsrlhdcumfpgwyb")
)

// rarityOf estimates how rare b is in text. Higher is rarer.
func rarityOf(b byte) int {
	switch {
	case b >= utf8.RuneSelf && utf8.RuneStart(b): // Most letters of an alphabet share their leading byte.
		return 0
	case b >= utf8.RuneSelf:
		return rareRank / 2
	case isLowerCase(b):
		return strings.IndexByte(byFrequency, b)
	case isLowerCase(b | 0x20):
		return rareRank + strings.IndexByte(byFrequency, b|0x20)
	}
	return rareRank
}

// needleOf returns the needle for a text that is not empty.
func needleOf(text []byte) needle {
	n := needle{text: text}
	for i, b := range text {
		if rarityOf(b) > rarityOf(text[n.rarest]) {
			n.rarest = i
		}
	}

	n.second = n.rarest
	for i, b := range text {
		isFirstOther := n.second == n.rarest
		if i != n.rarest && (isFirstOther || rarityOf(b) > rarityOf(text[n.second])) {
			n.second = i
		}
	}
	n.isRare = rarityOf(text[n.rarest]) >= rareRank
	return n
}

// indexIn is equivalent to bytes.Index(s, n.text).
func (n needle) indexIn(s []byte) int {
	starts := len(s) - len(n.text) + 1 // number of possible start offsets
	for at := 0; at < starts; at++ {
		var next int
		if n.isRare {
			next = bytes.IndexByte(s[at+n.rarest:starts+n.rarest], n.text[n.rarest])
		} else {
			next = indexOfBoth(s[at+n.rarest:starts+n.rarest], s[at+n.second:starts+n.second], n.text[n.rarest], n.text[n.second])
		}
		if next < 0 {
			break
		}

		at += next
		if bytes.HasPrefix(s[at:], n.text) {
			return at
		}
	}
	return -1
}

// indexOfBoth returns the first index i at which a[i] == x and b[i] == y, or -1. The slices must have the
// same length.
func indexOfBoth(a, b []byte, x, y byte) int {
	const (
		stride      = 32
		ones, highs = 0x0101010101010101, 0x8080808080808080
	)
	xs, ys := ones*uint64(x), ones*uint64(y)

	// This is the standard SWAR test for a zero byte. The lowest set bit is in the first of the eight bytes
	// that matches in both slices.
	matches := func(a, b *[stride]byte, at int) uint64 {
		differences := (binary.LittleEndian.Uint64(a[at:]) ^ xs) | (binary.LittleEndian.Uint64(b[at:]) ^ ys)
		return (differences - ones) &^ differences & highs
	}

	b = b[:len(a)]
	at := 0
	for ; at+stride <= len(a); at += stride {
		a, b := (*[stride]byte)(a[at:at+stride]), (*[stride]byte)(b[at:at+stride])
		if matches(a, b, 0)|matches(a, b, 8)|matches(a, b, 16)|matches(a, b, 24) == 0 {
			continue
		}
		for word := 0; ; word += 8 {
			if found := matches(a, b, word); found != 0 {
				return at + word + bits.TrailingZeros64(found)/8
			}
		}
	}

	for ; at < len(a); at++ {
		if a[at] == x && b[at] == y {
			return at
		}
	}
	return -1
}
