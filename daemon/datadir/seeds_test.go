package datadir_test

import (
	"reflect"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/datadir"
)

// A member that restarts before it was admitted asks for the same role again.
func TestInvitation_SurvivesARestart(t *testing.T) {
	seeds := []string{"http://a:1", "http://b:2"}
	for _, want := range []datadir.Invitation{{Seeds: seeds}, {Seeds: seeds, NonVoter: true}, {Seeds: seeds, NonVoter: true, HoldShards: true}} {
		fs := vfs.NewMem()
		d := mustOpen(t, fs)
		if err := d.SetInvitation(want); err != nil {
			t.Fatal(err)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		d = mustOpen(t, fs)
		if got := d.Invitation(); !reflect.DeepEqual(got, want) {
			t.Errorf("Invitation = %+v, want %+v", got, want)
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
