package command

import "encoding/binary"

const reserveVersion = 1

// EncodeReserve returns the payload of a KindReserve entry, which reserves count indexes, beginning with its own.
func EncodeReserve(count uint64) []byte {
	return binary.LittleEndian.AppendUint64([]byte{byte(KindReserve), reserveVersion}, count)
}
