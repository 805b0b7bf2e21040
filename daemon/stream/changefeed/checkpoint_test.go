package changefeed_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// The leader has accepted a checkpoint, which enters the log only after a rewind.
func TestCheckpoint_InFlightDoesNotUndoARewind(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	write, err := r.source().Put("f", api.FeedSettings{}, "")
	r.apply(t, write, err)
	f := r.feed(t, "f")
	write, err = r.source().Put("other", api.FeedSettings{}, "")
	r.apply(t, write, err)
	late, err := r.source().Checkpoint("f", "", api.Checkpoint{After: r.feed(t, "f").Newest, Note: "late"})
	if err != nil {
		t.Fatal(err)
	}
	write, err = r.source().Put("f", api.FeedSettings{}, f.Checkpoint.After)
	r.apply(t, write, err)
	r.apply(t, late, nil)
	if now := r.feed(t, "f").Checkpoint; now.After != f.Checkpoint.After || now.Epoch <= f.Checkpoint.Epoch {
		t.Errorf("the checkpoint is %+v, want %s in an epoch after %d", now, f.Checkpoint.After, f.Checkpoint.Epoch)
	}
}

// A backup of a cluster with API keys can be restored into a cluster without any.
func TestMayCheckpoint_IgnoresAClaimWithoutAPIKeys(t *testing.T) {
	t.Parallel()
	r := newReplica(t)
	write, err := r.source().Put("f", api.FeedSettings{}, "")
	r.apply(t, write, err)
	write, err = r.source().Checkpoint("f", "indexer", api.Checkpoint{After: r.feed(t, "f").Newest})
	r.apply(t, write, err)

	for keyName, want := range map[string]api.Code{"indexer": "", "": "", "other": api.CodeNotAllowed} {
		if got := code(r.source().MayCheckpoint("f", keyName)); got != want {
			t.Errorf("the key %q gets %q, want %q", keyName, got, want)
		}
	}
}
