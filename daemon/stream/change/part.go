package change

import (
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

// MaxParts is the highest number of parts of a feed.
const MaxParts = 256

// Part is one of several parts into which a feed is divided by the ids of items. The zero Part is the whole feed.
type Part struct{ Number, Of uint32 }

// ParsePart reads a part like "2/4", the second of four. Empty: the zero Part.
func ParsePart(s string) (Part, error) {
	if s == "" {
		return Part{}, nil
	}
	number, of, _ := strings.Cut(s, "/")
	n, err := strconv.ParseUint(number, 10, 32)
	m, bad := strconv.ParseUint(of, 10, 32)
	if err != nil || bad != nil || n < 1 || n > m || m > MaxParts {
		return Part{}, fmt.Errorf("%q is not a part: expected a value like 2/4, of at most %d parts", s, MaxParts)
	}
	return Part{uint32(n), uint32(m)}, nil
}

// Has reports whether the changes of an item are in the part: its number is the CRC-32 of the id modulo Of, plus 1.
// Consumers have checkpoints for their parts, so this never changes.
func (p Part) Has(id string) bool {
	return p.Of == 0 || crc32.ChecksumIEEE([]byte(id))%p.Of == p.Number-1
}
