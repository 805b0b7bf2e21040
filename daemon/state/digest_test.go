package state

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zeebo/blake3"
)

// Members of different versions compare their digests, so a sum must not depend on how its value was hashed.
func TestSummer_HashesTheDocumentedLayoutAtAnySize(t *testing.T) {
	key := []byte("\x01key")
	random := rand.NewChaCha8([32]byte{})

	var summer Summer
	for _, size := range []int{0, 100, largestCopiedValue, largestCopiedValue + 1, 3<<20 + 7, 100} {
		value := make([]byte, size)
		if _, err := random.Read(value); err != nil {
			t.Fatal(err)
		}

		keyLength := binary.LittleEndian.AppendUint32(nil, uint32(len(key)))
		hash := blake3.Sum256(slices.Concat(keyLength, key, value))
		if got, want := summer.Pair(key, value), DecodeSum(hash[:]); got != want {
			t.Errorf("the sum of a value of %d bytes is %s, want %s", size, got, want)
		}
	}
}
