package change

import (
	"slices"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
)

// The last hash becomes the key_hash of a signal, so it must be the one that the client has sent.
func TestKeysOf_EndsWithTheRecordsOwnKey(t *testing.T) {
	t.Parallel()
	key := func(n byte) command.Key { return command.Key{Hash: [16]byte{n}} }
	records := command.MakeRecords(command.EncodeWrite(command.Write{
		Key:       new(key(2)),
		Records:   []command.Record{command.Keyed{Key: key(4), Record: command.Signal{Item: "a", Type: "view"}}},
		OtherKeys: command.OtherKeys{OfWrite: []command.Key{key(1)}, OfRecords: []command.OtherHash{{Own: key(4).Hash, Other: key(3).Hash}}},
	}))
	records.Next()

	if got, want := keysOf(&records), [][16]byte{{1}, {2}, {3}, {4}}; !slices.Equal(got, want) {
		t.Errorf("got the hashes %x, want %x", got, want)
	}
}
