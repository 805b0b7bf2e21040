package snapshot

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/transport/peer"
)

// The messages of the service Peer whose size depends on data fit into what a member receives. Raft messages are checked when
// they are sent, and the replies to other calls have a few fields of fixed size.
func TestLimits_PeerMessagesFit(t *testing.T) {
	t.Parallel()
	const envelope = 64 << 10 // a Hello and the other fields
	for name, largest := range map[string]int{
		"the header of a snapshot": maxManifestBytes,
		"a chunk of a snapshot":    chunkBytes,
		"a probe's genesis record": maxRosterBytes,
		// A void record is smaller than the entry that it describes.
		"a reply with log entries": 2 * (peer.LogReplyBytes + api.MaxBodyBytes),
		"a delivery of an outbox":  api.MaxBodyBytes + outbox.MaxOpBytes,
	} {
		if largest+envelope > peer.MaxMessageBytes {
			t.Errorf("%s can have %d bytes, limit %d", name, largest+envelope, peer.MaxMessageBytes)
		}
	}
}
