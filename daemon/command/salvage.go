package command

import "encoding/binary"

const salvageVersion = 1

// Salvaged is a collection's record as stored in a shard replica. Decode it with entity.DecodeCollection.
type Salvaged struct {
	Name   string
	Record []byte
}

// EncodeSalvage returns the payload of a KindSalvage entry.
func EncodeSalvage(s Salvaged) []byte {
	b := binary.AppendUvarint([]byte{byte(KindSalvage), salvageVersion}, uint64(len(s.Name)))
	b = append(b, s.Name...)
	return append(b, s.Record...)
}
