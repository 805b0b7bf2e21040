package column

import "github.com/tidaldb/tidal/daemon/fields"

// Written returns the items whose cells are set or cleared by segments, the bytes that a commit appends to a
// block. It skips the values. If segments is malformed, it returns all items.
func Written(segments []byte) (written Bits) {
	d := fields.MakeReader(segments)
	for d.Len() > 0 {
		values, textBytes, items := d.Count(8+1), d.Count(1), d.Count(2)
		for range values {
			d.U64()
			d.Uvarint()
		}
		d.Take(textBytes)

		var offset int64
		for range items {
			offset += d.Varint()
			cell := d.Uvarint()
			var codes uint64
			if cell%2 == 0 {
				codes = cell / 2
			}
			if offset < 0 || offset >= BlockItems || codes > uint64(d.Len()) {
				return new(Bits).Not()
			}

			written.Add(uint32(offset))
			for range codes {
				d.Uvarint()
			}
		}
	}

	if d.End() != nil {
		return new(Bits).Not()
	}
	return written
}
