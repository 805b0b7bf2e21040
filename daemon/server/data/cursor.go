package data

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/fields"
	"github.com/tidaldb/tidal/daemon/query"
)

// A cursor identifies where the next page starts, and is valid on any member. It is the URL-safe base64
// encoding of a version, an 8-byte hash of the request, the version's fields, and a CRC-32 of all of these.
// It grants no access, so it is not signed.
//
//	version 1  | skip uvarint … |
//	version 3  | parts uvarint | (skip uvarint | shown uvarint) … | hashes |
//	version 4  | depth uvarint | 1 or 3 u8 | the fields of that version |
//	version 5  | count uvarint | hashes of pinned items | 1, 3 or 4 u8 | the fields of that version |
//
// The hashes are sorted and their deltas are Rice-coded, so 999 of them take fewer than 4,000 characters.
const (
	skipCursorVersion   = 1
	shownCursorVersion  = 3
	deepCursorVersion   = 4
	pinnedCursorVersion = 5
	cursorHeader        = 1 + 8
	// maxPosition ensures that a position plus a limit fits in a 32-bit int.
	maxPosition = math.MaxInt32 / 2
)

// cursor is a position in a ranked or sorted list. In a sharded collection, the list normally has one part
// per shard. It has a single part in a replicated collection, and for vector, similar-items, diversity and
// distinct queries. With distinct, its items are groups. A mixed feed has two parts per shard; see window.partOf.
type cursor struct {
	shown query.Shown // Its seed is the hash of the request.
	// skips holds, for each part, the number of items before the page, not counting those in shown.
	skips []int
	// counts holds the number of shown items in each part. It is nil if the cursor does not track items.
	counts []int
	// depth is the depth of a vector search if the first page's limit has raised it, and otherwise 0.
	depth int
	// pinned holds the pinned items before the page, which the other fields do not count. It has the same seed as shown.
	pinned query.Shown
}

// position returns the number of results before the page.
func (c cursor) position() int {
	n := c.shown.Len() + c.pinned.Len()
	for _, skip := range c.skips {
		n += skip
	}
	return n
}

// mayRemember reports whether pages starting offset items after c may track the items shown. Deep pages must
// not: a hash also excludes any skipped items that collide with it, which shifts the next page, and
// collisions become likelier with depth.
func (c cursor) mayRemember(offset int) bool {
	skipped := offset
	for _, skip := range c.skips {
		skipped += skip
	}
	return skipped < api.MaxRemembered
}

// seal appends a checksum to b and encodes it as a cursor.
func seal(b []byte) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// unseal decodes cursor and verifies its checksum. The result is longer than the header, or nil if the cursor
// is corrupt.
func unseal(cursor string) []byte {
	b, err := base64.RawURLEncoding.Strict().DecodeString(cursor)
	end := len(b) - crc32.Size
	if err != nil || end <= cursorHeader || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil
	}
	return b[:end]
}

func (c cursor) encode() string {
	if c.counts == nil {
		b := c.header(skipCursorVersion)
		for _, skip := range c.skips {
			b = binary.AppendUvarint(b, uint64(skip))
		}
		return seal(b)
	}

	b := binary.AppendUvarint(c.header(shownCursorVersion), uint64(len(c.skips)))
	for i, skip := range c.skips {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(skip)), uint64(c.counts[i]))
	}
	return seal(appendHashes(b, c.shown.Hashes))
}

// header returns the bytes that precede the fields of version.
func (c cursor) header(version byte) []byte {
	// Each optional part is a version that wraps the next one.
	var versions []byte
	if hashes := c.pinned.Hashes; len(hashes) > 0 {
		// A list reaches this limit only if its rules keep changing while a client pages through it.
		hashes = hashes[:min(len(hashes), api.MaxRemembered)]
		versions = binary.AppendUvarint(append(versions, pinnedCursorVersion), uint64(len(hashes)))
		versions = appendHashes(versions, hashes)
	}
	if c.depth != 0 {
		versions = binary.AppendUvarint(append(versions, deepCursorVersion), uint64(c.depth))
	}
	versions = append(versions, version)

	b := binary.BigEndian.AppendUint64([]byte{versions[0]}, c.shown.Seed)
	return append(b, versions[1:]...)
}

// depthOf returns the depth of the vector search that a cursor continues. A bad cursor is reported when its page is opened.
func depthOf(text string, list uint64) int {
	c, _ := decodeCursor(text, list, 1)
	return max(c.depth, query.FusedItems)
}

// decodeCursor decodes a cursor for the given list hash, which must have one of the given numbers of parts.
// Errors are of type *api.Problem.
func decodeCursor(text string, list uint64, parts ...int) (c cursor, err error) {
	b := unseal(text)
	if b == nil {
		return c, damagedCursor()
	}
	c.shown.Seed = binary.BigEndian.Uint64(b[1:])
	d := fields.MakeReader(b[cursorHeader:])
	number := func(most int) int {
		n := d.Uvarint()
		if n > uint64(most) {
			d.Failf("%d is above %d", n, most)
			return 0
		}
		return int(n)
	}

	version := b[0]
	if version == pinnedCursorVersion {
		c.pinned.Hashes = readHashes(&d, number(api.MaxRemembered))
		version = d.U8()
	}
	if version == deepCursorVersion {
		c.depth, version = number(api.MaxDepth), d.U8()
	}

	switch version {
	case skipCursorVersion:
		for d.Len() > 0 && d.Err() == nil {
			c.skips = append(c.skips, number(maxPosition))
		}
	case shownCursorVersion:
		shown := 0
		for i := range d.Count(2) {
			c.skips = append(c.skips, number(maxPosition))
			c.counts = append(c.counts, number(api.MaxRemembered-1-shown))
			shown += c.counts[i]
		}
		c.shown.Hashes = readHashes(&d, shown)
	default:
		return c, damagedCursor()
	}

	switch {
	case d.End() != nil:
		return c, damagedCursor()
	case c.shown.Seed != list || !slices.Contains(parts, len(c.skips)):
		return c, foreignCursor()
	}
	return c, nil
}

// riceBits returns the Rice parameter for count sorted hashes: the number of low bits of each delta that are
// stored verbatim. The rest is small and is stored in unary.
func riceBits(count int) int { return 32 - bits.Len(uint(count)) }

// appendHashes appends the Rice code of the sorted hashes, least significant bit first.
func appendHashes(b []byte, hashes []uint32) []byte {
	written := 8 * len(b)
	write := func(bit uint32) {
		if written%8 == 0 {
			b = append(b, 0)
		}
		b[written/8] |= byte(bit << (written % 8))
		written++
	}

	low, last := riceBits(len(hashes)), uint32(0)
	for _, hash := range hashes {
		gap := hash - last
		for range gap >> low {
			write(1)
		}
		write(0)
		for i := range low {
			write(gap >> i & 1)
		}
		last = hash
	}
	return b
}

// readHashes decodes count hashes written by appendHashes. Errors are recorded in d.
func readHashes(d *fields.Reader, count int) (hashes []uint32) {
	var current byte
	done := 0
	read := func() uint64 {
		if done%8 == 0 {
			current = d.U8()
		}
		done++
		return uint64(current >> ((done - 1) % 8) & 1)
	}

	low, hash := riceBits(count), uint64(0)
	for range count {
		for read() == 1 {
			hash += 1 << low
		}
		for i := range low {
			hash += read() << i
		}
		if hash > math.MaxUint32 {
			d.Failf("a hash is too large")
		}
		hashes = append(hashes, uint32(hash))
	}
	return hashes
}

func damagedCursor() error {
	return api.BadField("next", "the cursor is damaged; pass the value of next from the previous response unchanged")
}

func foreignCursor() error {
	return api.BadField("next", "the cursor belongs to another query; send the same parameters for selecting and ordering the items, or start again without next")
}

// A cursor for a list in id order has its own version, followed by one position and the last id examined.
const idCursorVersion = 2

func encodeIDCursor(list uint64, position int, id string) string {
	b := binary.BigEndian.AppendUint64([]byte{idCursorVersion}, list)
	b = append(binary.AppendUvarint(b, uint64(position)), id...)
	return seal(b)
}

// decodeIDCursor is the inverse of encodeIDCursor. An empty cursor means the start of the list. Errors are of
// type *api.Problem.
func decodeIDCursor(cursor string, list uint64) (position int, id string, err error) {
	if cursor == "" {
		return 0, "", nil
	}
	b := unseal(cursor)
	if b == nil {
		return 0, "", damagedCursor()
	}
	if b[0] != idCursorVersion || binary.BigEndian.Uint64(b[1:]) != list {
		return 0, "", foreignCursor()
	}
	p, n := binary.Uvarint(b[cursorHeader:])
	if n <= 0 || p > maxPosition {
		return 0, "", damagedCursor()
	}
	return int(p), string(b[cursorHeader+n:]), nil
}
