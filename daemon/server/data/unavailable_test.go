package data

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestShardUnavailableError_NamesAnyNumberOfMembers(t *testing.T) {
	t.Parallel()
	err := &ShardUnavailableError{Shards: []api.UnavailableShard{{Shard: 2}, {Shard: 3, Members: []string{"a"}}, {Shard: 4, Members: []string{"a", "b"}}}}
	const want = "no response from shard 2 (no member has a replica), shard 3 (on a), shard 4 (on a and b)"
	if got := err.Error(); got != want {
		t.Errorf("Error() = %q, want %q", got, want)
	}
}
