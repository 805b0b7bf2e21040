package data

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/tidaldb/tidal/daemon/api"
)

// A cursor says how many items of a list precede the next page: one position, or one for each shard. It contains nothing that is
// particular to a member. Its bytes, in URL-safe base64, are the version, the hash of the request (8 bytes), the positions as
// varints, and a CRC-32 of all that. It grants no access, so it is not signed.
const (
	cursorVersion = 1
	cursorHeader  = 1 + 8
	// maxPosition keeps the sum of a position and a limit within an int of 32 bits.
	maxPosition = math.MaxInt32 / 2
)

// seal returns the cursor with these bytes and their checksum.
func seal(b []byte) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// unseal returns the bytes of a cursor, which are more than its header; nil: it is damaged.
func unseal(cursor string) []byte {
	b, err := base64.RawURLEncoding.Strict().DecodeString(cursor)
	end := len(b) - crc32.Size
	if err != nil || end <= cursorHeader || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return nil
	}
	return b[:end]
}

func encodeCursor(list uint64, positions []int) string {
	b := binary.BigEndian.AppendUint64([]byte{cursorVersion}, list)
	for _, p := range positions {
		b = binary.AppendUvarint(b, uint64(p))
	}
	return seal(b)
}

// decodeCursor returns the count positions of a cursor for a list. Error: *api.Problem.
func decodeCursor(cursor string, list uint64, count int) ([]int, error) {
	b := unseal(cursor)
	if b == nil || b[0] != cursorVersion {
		return nil, damagedCursor()
	}
	var positions []int
	for rest := b[cursorHeader:]; len(rest) > 0; {
		p, n := binary.Uvarint(rest)
		if n <= 0 || p > maxPosition {
			return nil, damagedCursor()
		}
		positions, rest = append(positions, int(p)), rest[n:]
	}
	if binary.BigEndian.Uint64(b[1:]) != list || len(positions) != count {
		return nil, foreignCursor()
	}
	return positions, nil
}

func damagedCursor() error {
	return api.BadField("next", "the cursor is damaged; pass the value of next from the previous response unchanged")
}

func foreignCursor() error {
	return api.BadField("next", "the cursor belongs to another query; repeat the parameters that select and order the items, or begin again without next")
}

// The cursor of a list in the order of ids has its own version, one position, and then the last id that was examined.
const idCursorVersion = 2

func encodeIDCursor(list uint64, position int, id string) string {
	b := binary.BigEndian.AppendUint64([]byte{idCursorVersion}, list)
	b = append(binary.AppendUvarint(b, uint64(position)), id...)
	return seal(b)
}

// decodeIDCursor reads what encodeIDCursor wrote for a list. The empty cursor is the beginning. Error: *api.Problem.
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
