package rank

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode/utf8"
)

// needle is a short text that is looked for in long ones.
//
// bytes.Index stops at each occurrence of the first byte, which for most letters is every twentieth byte of a text. A needle stops only
// where its rarest byte is or, if even that is common, where its two rarest bytes both are.
type needle struct {
	text           []byte
	rarest, second int // places in text
	isRare         bool
}

// The bytes by their frequency in texts. Those from rareRank on are at most one of a hundred.
const (
	byFrequency = "etaoinsrlhdcumfpgwybvkxjqz"
	rareRank    = len("etaoinsrlhdcumfpgwyb")
)

// rarityOf returns a rank that is the higher the less often texts probably have a byte.
func rarityOf(b byte) int {
	switch {
	case b >= utf8.RuneSelf && utf8.RuneStart(b): // It is the same for most of its alphabet.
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

// indexIn returns what bytes.Index does.
func (n needle) indexIn(s []byte) int {
	starts := len(s) - len(n.text) + 1 // how many places the needle may begin at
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

// indexOfBoth returns the first place at which a has the byte x and b has the byte y, or -1. Both slices have the same length.
func indexOfBoth(a, b []byte, x, y byte) int {
	const (
		stride      = 32
		ones, highs = 0x0101010101010101, 0x8080808080808080
	)
	xs, ys := ones*uint64(x), ones*uint64(y)

	// The lowest bit of the result is in the first of eight bytes that matches in both. This is the known test for a zero byte in a word.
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
